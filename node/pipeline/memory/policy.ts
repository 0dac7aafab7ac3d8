/**
 * The memory policy for clients. It is a pure function that turns measurements into a decision.
 *
 * Replies can wait, so they are slowed down long before memory runs out. Clients are disconnected
 * only because of memory use that can't be postponed: watches, connections, notifications, and
 * requests that have already arrived.
 *
 * In `decideOnMemory`, each call of `clients.limit` enforces one limit by disconnecting clients.
 * Three more limits are enforced elsewhere:
 * - `watchersToDrop` adds the events in feeds to the unread output. Clients share those events, so
 *   only disconnecting a client shows how much memory that frees.
 * - `limitUnreadReplies` limits the output of a single client, which can't wait for the next call.
 * - `MemoryBudget.beforeLargeOutput` disconnects a client that is about to get a large output, if
 *   disconnecting other clients wouldn't free memory soon enough.
 */
import type { MemoryShares } from '../../config/memory.ts'

/**
 * A connection may always have this much unsent output, so that replies to lock requests and pings
 * never have to wait for memory.
 */
export const SMALL_OUTPUT_BYTES: number = 16 << 10
/**
 * The member stops executing a client's requests while the client has more than this many bytes of
 * unread replies.
 */
export const UNREAD_REPLIES_PAUSE_BYTES: number = 1 << 20
/** A client for which this much output is waiting (mostly notifications) is disconnected. */
export const UNREAD_REPLIES_MAX_BYTES: number = 64 << 20
/** A client that has taken none of its output for this long has stopped reading. */
export const CLIENT_STALLED_MS = 5000
/**
 * The feeds may always use this share of their limit. Up to that size, they aren't the cause of a
 * shortage, and the clients with the most output of their own are disconnected instead.
 */
export const FEEDS_LEAST_PART: number = 1 / 4

/**
 * When replies fill this share of the memory available to them, further large replies are streamed
 * from the tree instead of being copied.
 */
const STREAMED_PART: number = 1 / 4
/**
 * When unsent replies fill more than this share of the memory available to them, large reads are
 * delayed for a limited time.
 */
const DELAYED_PART: number = 1 / 2
/**
 * When unsent replies fill more than this share of the memory available for replies, large reads
 * wait until enough memory is free again.
 */
const STOPPED_PART: number = 3 / 4
/**
 * Two thresholds for the memory that all connections and watches use together. Both are shares of
 * the memory that is available for clients.
 *
 * At REFUSED_PART, the clients with the most watches can't add more. The IP addresses that use the
 * most memory can't open more sessions or connections. Above RETAINED_PART, the clients that use
 * the most memory are disconnected, so that some remains for requests and replies.
 */
const REFUSED_PART: number = 5 / 8
const RETAINED_PART: number = 3 / 4
/**
 * The member reads ahead only while clients use less than this share of their memory. Reading ahead
 * means taking requests from a socket before they can be executed.
 */
const READ_AHEAD_PART: number = 1 / 2
/**
 * A client or an IP address is blamed for a memory shortage if it uses more than this share of the
 * memory that is available for clients. The clients that have stopped reading are treated as one
 * group, and are blamed if their total exceeds this share.
 */
const CAUSE_PART: number = 1 / 4
/**
 * When the clients exceed a memory limit, enough of them are disconnected to leave this share of
 * the limit free. That keeps the remaining clients from exceeding the limit again right away.
 */
const HYSTERESIS_PART: number = 1 / 8
/**
 * Limits how much more memory the clients may use before the member measures them all again. The
 * limit is this share of `clientBytes` or of the memory available for replies, whichever is
 * smaller.
 */
const CREDIT_PART: number = 1 / 8
/**
 * This share of the clients' memory is always available for watches, no matter how many connections
 * there are.
 */
const WATCHES_LEAST_PART: number = 1 / 8
/**
 * The memory use of one client or IP address counts as negligible next to that of another if it is
 * less than this fraction of it.
 */
const MINOR_PART: number = 1 / 8
/** A session counts as small if its watches use no more than this share of `clientBytes`. */
const SMALL_PART: number = 1 / 128
/** A client is never disconnected because of its buffers if they are no larger than this. */
const TRIVIAL_BYTES: number = 4 << 10
/**
 * When the member chooses clients to disconnect, old buffers weigh more than new ones. The weight
 * of a client's buffers starts at 1, and grows by 1 each time the client reads nothing for this
 * long. It stops growing after `CLIENT_STALLED_MS`.
 */
const AGE_STEP_MS = 250

/** The memory that the member uses for one client. */
export interface MemoryUsage {
  readonly address: string
  readonly hasSession: boolean
  readonly baseBytes: number
  readonly watchBytes: number
  readonly requestBytes: number
  /** The memory of the replies and notifications that are still buffered in this process. */
  readonly replyBytes: number
  /**
   * The memory of replies and notifications in the kernel's socket buffer. It is counted only while
   * all sockets together use a lot of memory, and is 0 otherwise.
   */
  readonly kernelBytes: number
  /**
   * The age of the client's buffered requests and output. It restarts from 0 whenever the client
   * reads some of its output.
   */
  readonly stillMs: number
  /**
   * Whether the client reads its output. It is `unknown` if no output has had to wait for the
   * client, or if the wait has only just begun.
   */
  readonly reader: 'reading' | 'stalled' | 'unknown'
}

export interface MemoryMeasurements<Client extends MemoryUsage> {
  readonly shares: MemoryShares
  readonly unreadMaxBytes: number
  /** The memory of the tree, the sessions, and the replies and events that clients share. */
  readonly dataBytes: number
  /** The part of `dataBytes` that is events in feeds. */
  readonly feedBytes: number
  /**
   * How far the memory of the process and its sockets exceeds `MemoryShares.safeBytes`. The value
   * is usually negative.
   */
  readonly excessBytes: number
  /**
   * The memory for the unsent output of clients that were just disconnected. Their sockets release
   * it only at the end of the current iteration of the event loop.
   */
  readonly pinnedBytes: number
  /** All clients, in the order of their arrival. */
  readonly clients: readonly Client[]
}

export interface ClientToDrop<Client> {
  readonly client: Client
  /**
   * How much memory all clients used together. It exceeded the limit `maxBytes`, which is why this
   * client is disconnected.
   */
  readonly allBytes: number
  readonly maxBytes: number
}

/** Decides which clients may still add watches, create sessions and open connections. */
export interface MemoryAdmission {
  /**
   * When all watches together use this much memory, each client's watches are limited to
   * `clientWatchesMaxBytes`.
   */
  readonly watchesMaxBytes: number
  readonly clientWatchesMaxBytes: number
  /**
   * The IP addresses whose clients are exempt from `clientWatchesMaxBytes`. An address is exempt if
   * its clients' watches use far less memory than the watches from some other address. That way,
   * one large session isn't limited when the shortage comes from many smaller sessions at another
   * address.
   */
  readonly exemptFromWatchLimit: ReadonlySet<string>
  readonly refusedSessions: ReadonlySet<string>
  readonly refusedConnections: ReadonlySet<string>
  /**
   * How much memory must be available for clients so that the current small sessions stay below the
   * threshold for refusals. `SMALL_PART` defines a small session.
   */
  readonly wantedBytes: number
}

export interface MemoryDecision<Client> {
  readonly drops: readonly ClientToDrop<Client>[]
  /**
   * `usedBytes` is the memory that clients still use after those in `drops` have been disconnected.
   * `maxBytes` is the limit for that memory.
   */
  readonly usedBytes: number
  readonly maxBytes: number
  /** How many bytes of unsent output one connection may have. */
  readonly allowanceBytes: number
  readonly largeReads: 'served' | 'delayed' | 'stopped'
  /**
   * Whether a connection may keep reading requests from its socket while they can't be executed yet
   * (`limits/read-ahead.ts`).
   */
  readonly mayReadAhead: boolean
  /** The longest reply that may be put together in memory. */
  readonly replyMaxBytes: number
  /**
   * The limit for `pinnedBytes`, the memory that the sockets of disconnected clients haven't
   * released yet. Above this limit, disconnecting other clients wouldn't free memory soon enough.
   * So a client that is about to get a large output is disconnected itself.
   */
  readonly pinnedMaxBytes: number
  readonly admission: MemoryAdmission
  /**
   * True if the size of the process has passed the midpoint between `MemoryShares.safeBytes` and
   * the memory limit.
   */
  readonly isCritical: boolean
  /** The decision stays valid until clients have used this much more memory. */
  readonly creditBytes: number
}

export function decideOnMemory<Client extends MemoryUsage>(
  measured: MemoryMeasurements<Client>,
): MemoryDecision<Client> {
  const { excessBytes, pinnedBytes, shares, unreadMaxBytes } = measured
  const clients = new Clients(measured.clients)
  const smallBytes = shares.clientBytes * SMALL_PART
  const isCritical = excessBytes > (shares.limitBytes - shares.safeBytes) / 2
  const availableBytes = Math.min(
    shares.dataBytes + shares.clientBytes - measured.dataBytes,
    // Also derive a limit from the measured size of the process. The limit above is based on our
    // own accounting, which misses uncollected garbage, memory that is allocated but unused, and
    // the connections between members.
    clients.sums.all + pinnedBytes - excessBytes,
  )
  const maxBytes = Math.floor(Math.max(shares.clientBytes / 2, availableBytes))
  const buffersLeastBytes = maxBytes * (1 - RETAINED_PART)

  clients.limit('retained', maxBytes * RETAINED_PART, all => byRetained(all, smallBytes))
  const allMaxBytes = isCritical ? clients.sums.retained + buffersLeastBytes : maxBytes
  const roomBytes = (): number =>
    Math.max(buffersLeastBytes, allMaxBytes - clients.sums.all + clients.sums.output)
  const filledPart = (pinned: number): number =>
    Math.max((clients.sums.output + pinned) / roomBytes(), clients.sums.unread / unreadMaxBytes)
  // A client that has stopped reading may only be pausing, and resume later. So disconnect it only
  // if other clients need the memory that it uses.
  const isInTheWay = filledPart(0) > DELAYED_PART
  const contestedBytes = isInTheWay ? Math.min(roomBytes(), unreadMaxBytes) : maxBytes
  clients.limit('stalled', contestedBytes * CAUSE_PART, all => byBuffers(all, 'stalled'))
  // `slice` spares the last client in the order, so this limit never disconnects the only client
  // with unread output. A separate limit covers the output of a single client
  // (`unread-replies.ts`).
  const feedBytes = Math.min(measured.feedBytes, unreadMaxBytes * FEEDS_LEAST_PART)
  clients.limit('unread', unreadMaxBytes, all => byBuffers(all, 'unread').slice(0, -1), feedBytes)
  clients.limit('all', allMaxBytes, all => byBuffers(all, 'buffers', maxBytes * CAUSE_PART))

  const { all, output, retained, unread } = clients.sums
  const pinned = clients.drops.reduce((sum, { client }) => sum + client.replyBytes, pinnedBytes)
  const filled = filledPart(pinned)
  const repliesMaxBytes = Math.min(roomBytes(), unreadMaxBytes)
  const freeBytes = Math.floor(repliesMaxBytes * STREAMED_PART - output - pinned)
  const nextLimitBytes = Math.min(maxBytes * REFUSED_PART - retained, maxBytes - all)
  return {
    drops: clients.drops,
    usedBytes: all,
    maxBytes,
    allowanceBytes: Math.max(SMALL_OUTPUT_BYTES, freeBytes),
    largeReads: filled > STOPPED_PART ? 'stopped' : filled > DELAYED_PART ? 'delayed' : 'served',
    mayReadAhead: all + pinned < allMaxBytes * READ_AHEAD_PART,
    replyMaxBytes: roomBytes() * (1 - STOPPED_PART),
    pinnedMaxBytes: Math.max(shares.clientBytes * CAUSE_PART, -excessBytes),
    admission: admit(clients, maxBytes, smallBytes),
    isCritical,
    creditBytes: Math.min(
      Math.min(shares.clientBytes, repliesMaxBytes) * CREDIT_PART,
      Math.max(nextLimitBytes, buffersLeastBytes * CREDIT_PART),
      Math.max(unreadMaxBytes - unread, unreadMaxBytes * SMALL_PART),
    ),
  }
}

export function hasBuffers(client: MemoryUsage): boolean {
  return BYTES.buffers(client) > TRIVIAL_BYTES
}

/** The part of a client's own output that counts towards `client.unreadMaxBytes`. */
export function unreadBytesOf(client: MemoryUsage): number {
  return BYTES.unread(client)
}

type Kind = 'retained' | 'output' | 'buffers' | 'unread' | 'stalled' | 'all'

const BYTES: Readonly<Record<Kind, (client: MemoryUsage) => number>> = {
  /**
   * The memory of the connection and its watches. Unlike buffers, it isn't freed when the client
   * reads its replies.
   */
  retained: client => client.baseBytes + client.watchBytes,
  output: client => client.replyBytes + client.kernelBytes,
  /**
   * The memory of the client's requests, replies and notifications. It is freed as the requests
   * complete and the client reads its output.
   */
  buffers: client => client.requestBytes + BYTES.output(client),
  unread: client => (client.reader === 'reading' ? 0 : client.replyBytes),
  stalled: client => (client.reader === 'stalled' ? BYTES.buffers(client) : 0),
  all: client => BYTES.retained(client) + BYTES.buffers(client),
}

/**
 * Tracks which clients stay connected during one call of `decideOnMemory`, and how much memory they
 * use together.
 */
class Clients<Client extends MemoryUsage> {
  readonly drops: ClientToDrop<Client>[] = []
  readonly sums = { retained: 0, output: 0, unread: 0, stalled: 0, all: 0 }
  left: readonly Client[]

  constructor(all: readonly Client[]) {
    this.left = all
    for (const client of all) this.#count(client, 1)
  }

  /**
   * Enforces a limit on one kind of memory, summed over all clients. If the sum exceeds `maxBytes`,
   * this method picks clients to disconnect until the sum is somewhat below `maxBytes`. The
   * function `order` decides which clients go first. `sharedBytes` counts towards the limit too.
   */
  limit(
    kind: Exclude<Kind, 'buffers'>,
    maxBytes: number,
    order: (all: readonly Client[]) => readonly Client[],
    sharedBytes = 0,
  ): void {
    const allBytes = this.sums[kind] + sharedBytes
    if (allBytes <= maxBytes) return
    const left = new Set(this.left)
    for (const client of order(this.left)) {
      this.drops.push({ client, allBytes, maxBytes })
      this.#count(client, -1)
      left.delete(client)
      if (this.sums[kind] + sharedBytes <= maxBytes * (1 - HYSTERESIS_PART)) break
    }
    this.left = [...left]
  }

  #count(client: Client, sign: 1 | -1): void {
    const { sums } = this
    sums.retained += sign * BYTES.retained(client)
    sums.output += sign * BYTES.output(client)
    sums.unread += sign * BYTES.unread(client)
    sums.stalled += sign * BYTES.stalled(client)
    sums.all += sign * BYTES.all(client)
  }
}

/**
 * Sorts clients by the size and age of their buffers, with the largest and oldest first. By size
 * alone, a client that is just sending one large request could come before clients that have
 * stopped reading. The memory of a client's connection and watches counts only if it exceeds
 * `giantBytes`. It is then treated like a buffer of the maximum age.
 */
function byBuffers<Client extends MemoryUsage>(
  all: readonly Client[],
  kind: Kind,
  giantBytes: number = Number.POSITIVE_INFINITY,
): Client[] {
  const aged = (bytes: number, leastBytes: number, ms: number): number =>
    bytes > leastBytes ? bytes * (1 + Math.min(ms, CLIENT_STALLED_MS) / AGE_STEP_MS) : 0
  return descending(
    all,
    client =>
      aged(BYTES[kind](client), TRIVIAL_BYTES, client.stillMs) +
      aged(BYTES.retained(client), giantBytes, CLIENT_STALLED_MS),
  )
}

/**
 * Sorts clients by the memory of their connections and watches, largest first. Small sessions (see
 * `SMALL_PART`) from the same IP address count as a group. Such a group comes before a large
 * session only if it uses far more memory than that session. Among sessions of similar size in a
 * group, the newest comes first.
 */
function byRetained<Client extends MemoryUsage>(
  all: readonly Client[],
  smallBytes: number,
): Client[] {
  const small = all.filter(client => client.watchBytes <= smallBytes)
  const sizeClass = (client: Client): number =>
    Math.floor(client.watchBytes / (smallBytes * MINOR_PART))
  const ofAddress = new Map<string, number>()
  const rank = new Map<Client, number>()
  for (const client of small.sort((a, b) => sizeClass(a) - sizeClass(b))) {
    const bytes = (ofAddress.get(client.address) ?? 0) + BYTES.retained(client)
    ofAddress.set(client.address, bytes)
    rank.set(client, bytes * MINOR_PART)
  }
  return descending(all, client => rank.get(client) ?? BYTES.retained(client))
}

/** Sorts by descending rank, and leaves out the items of rank 0. */
function descending<T>(all: readonly T[], rankOf: (each: T) => number): T[] {
  return all.filter(each => rankOf(each) > 0).sort((a, b) => rankOf(b) - rankOf(a))
}

function admit(
  { left, sums }: Clients<MemoryUsage>,
  maxBytes: number,
  smallBytes: number,
): MemoryAdmission {
  let watchesBytes = 0
  let largestBytes = 0
  let ofSmallBytes = 0
  for (const client of left) {
    watchesBytes += client.watchBytes
    largestBytes = Math.max(largestBytes, client.watchBytes)
    if (client.watchBytes <= smallBytes) ofSmallBytes += BYTES.retained(client)
  }
  const freeBytes = maxBytes * REFUSED_PART - sums.retained
  const watchesMaxBytes = Math.floor(
    Math.max(maxBytes * WATCHES_LEAST_PART, watchesBytes + freeBytes),
  )
  // The sums per IP address are needed only to decide which addresses to refuse. Nothing is refused
  // unless the clients are near a limit, so most calls can skip computing them.
  const addresses = freeBytes <= 0 || watchesBytes >= watchesMaxBytes / 2 ? byAddress(left) : []
  const where = (applies: (sums: AddressSums) => boolean): ReadonlySet<string> =>
    new Set(addresses.filter(applies).map(({ address }) => address))
  const mostBytes = addresses.reduce((most, { watchBytes }) => Math.max(most, watchBytes), 0)
  const causeBytes = freeBytes <= 0 ? maxBytes * CAUSE_PART : Number.POSITIVE_INFINITY
  return {
    watchesMaxBytes,
    clientWatchesMaxBytes: Math.max(smallBytes, largestBytes * (1 - MINOR_PART)),
    exemptFromWatchLimit: where(({ watchBytes }) => watchBytes < mostBytes * MINOR_PART),
    refusedSessions: where(({ baseBytes }) => baseBytes > Math.max(largestBytes, causeBytes)),
    refusedConnections: where(({ sessionlessBytes }) => sessionlessBytes > causeBytes * CAUSE_PART),
    wantedBytes: ofSmallBytes / REFUSED_PART,
  }
}

interface AddressSums {
  readonly address: string
  watchBytes: number
  baseBytes: number
  /** The part of `baseBytes` that comes from connections without a session. */
  sessionlessBytes: number
}

function byAddress(clients: readonly MemoryUsage[]): AddressSums[] {
  const all = new Map<string, AddressSums>()
  for (const { address, baseBytes, hasSession, watchBytes } of clients) {
    const sums = all.get(address) ?? { address, watchBytes: 0, baseBytes: 0, sessionlessBytes: 0 }
    sums.watchBytes += watchBytes
    sums.baseBytes += baseBytes
    if (!hasSession) sums.sessionlessBytes += baseBytes
    all.set(address, sums)
  }
  return [...all.values()]
}
