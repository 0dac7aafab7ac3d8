/**
 * The memory policy for clients: one pure function from measurements to a decision.
 *
 * Replies can wait, so they are slowed down long before memory runs out. Clients are disconnected
 * only over memory that can't be deferred: watches, connections, notifications, and requests that
 * have already arrived.
 *
 * Each call of `clients.limit` in `decide` is one reason for a disconnect. Two more reasons can't
 * wait for a review, and are handled elsewhere. `limitUnread` limits the output of a single client,
 * and `MemoryBudget.beforeLargeOutput` applies when disconnecting other clients would free their
 * memory too late.
 */
import type { MemoryShares } from '../../config/memory.ts'

/**
 * A connection may always have this much unsent output, so that replies to lock requests and pings
 * never have to wait for memory.
 */
export const SMALL_OUTPUT_BYTES: number = 16 << 10
/** A client that has taken none of its output for this long has stopped reading. */
export const STALLED_MS = 5000

/**
 * Once replies use this share of the memory available for replies, large replies are streamed from
 * the tree instead of being copied.
 */
const STREAMED_PART: number = 1 / 4
/** From this share of the clients' memory on, large reads are delayed for a limited time. */
const DELAYED_PART: number = 1 / 2
/** From this share of the clients' memory on, large reads wait until there is room. */
const STOPPED_PART: number = 3 / 4
/**
 * Two thresholds, as shares of the clients' memory. When connections and watches together reach the
 * first threshold, the clients that hold the most are refused further watches, and the addresses
 * that hold the most are refused further sessions or connections. Above the second, the clients
 * that hold the most are disconnected, so that the rest stays available for requests and replies.
 */
const REFUSED_PART: number = 5 / 8
const RETAINED_PART: number = 3 / 4
/**
 * Requests that can't be executed yet are read only while clients use less than this share of their
 * memory.
 */
const READ_AHEAD_PART: number = 1 / 2
/**
 * A client, an address or all stalled clients together count as the cause of a shortage if they use
 * more than this share of the clients' memory.
 */
const CAUSE_PART: number = 1 / 4
/**
 * Clients are disconnected until the total is this share below its limit, so that it doesn't exceed
 * the limit again right away.
 */
const HYSTERESIS_PART: number = 1 / 8
/**
 * The member measures all clients again, at the latest, when their memory use has grown by this
 * share of `clientBytes` or of the memory available for replies, whichever is smaller.
 */
const CREDIT_PART: number = 1 / 8
/** Watches may use this share of the clients' memory, however many connections there are. */
const WATCHES_LEAST_PART: number = 1 / 8
/**
 * When clients are compared, a size or difference is ignored if it is below this share of the
 * larger client.
 */
const MINOR_PART: number = 1 / 8
/** A session counts as small if its watches need at most this share of `clientBytes`. */
const SMALL_PART: number = 1 / 128
/** A client is never disconnected because of its buffers if they are no larger than this. */
const TRIVIAL_BYTES: number = 4 << 10
/**
 * When the member chooses clients to disconnect, a client's buffers weigh more the longer it hasn't
 * read anything. Their size is added once more for each period of this length, up to `STALLED_MS`.
 */
const AGE_STEP_MS = 250

/** What one client makes the member hold. */
export interface MemoryUsage {
  readonly address: string
  readonly hasSession: boolean
  readonly baseBytes: number
  readonly watchBytes: number
  readonly requestBytes: number
  /** The memory of replies and notifications in the process. */
  readonly replyBytes: number
  /** The memory of replies and notifications in the kernel, if that counts towards the limit. */
  readonly kernelBytes: number
  /** How long the client has had buffers without reading any output. */
  readonly stillMs: number
  /**
   * Whether the client reads its output. It is `unknown` if no output has had to wait for the
   * client, or if the wait has only just begun.
   */
  readonly reader: 'reading' | 'stalled' | 'unknown'
}

export interface Measurements<Client extends MemoryUsage> {
  readonly shares: MemoryShares
  readonly unreadMaxBytes: number
  /** The memory of the tree and the sessions. */
  readonly dataBytes: number
  /** By how much the process and its sockets are larger than `safeBytes`. Usually negative. */
  readonly excessBytes: number
  /**
   * The memory of the output of clients that were just disconnected. Sockets release it when the
   * round of the event loop ends.
   */
  readonly pinnedBytes: number
  /** All clients, in the order of their arrival. */
  readonly clients: readonly Client[]
}

export interface Drop<Client> {
  readonly client: Client
  /** The total memory use that exceeded its limit, and that limit. */
  readonly allBytes: number
  readonly maxBytes: number
}

/** Which clients may get further watches, sessions and connections. */
export interface MemoryAdmission {
  /**
   * Once all watches together need this much memory, each client may hold only
   * `clientWatchesMaxBytes`.
   */
  readonly watchesMaxBytes: number
  readonly clientWatchesMaxBytes: number
  /**
   * The addresses that are exempt from `clientWatchesMaxBytes`. Each of these addresses uses little
   * memory in total. It may have the single largest session, but that session isn't to blame,
   * because the shortage is caused by many smaller sessions at another address.
   */
  readonly exemptFromWatchLimit: ReadonlySet<string>
  readonly refusedSessions: ReadonlySet<string>
  readonly refusedConnections: ReadonlySet<string>
  /** How much memory clients would need so that no small session is refused. */
  readonly wantedBytes: number
}

export interface MemoryDecision<Client> {
  readonly drops: readonly Drop<Client>[]
  /**
   * The memory that the clients still hold after this decision's disconnects, and the limit for
   * that memory.
   */
  readonly usedBytes: number
  readonly maxBytes: number
  /** The unsent output that one connection may have. */
  readonly allowanceBytes: number
  readonly largeReads: 'served' | 'delayed' | 'stopped'
  /** Whether waiting connections may go on reading their sockets (`limits/read-ahead.ts`). */
  readonly mayReadAhead: boolean
  /** The longest reply that may be put together in memory. */
  readonly replyMaxBytes: number
  /**
   * The limit for `pinnedBytes`. Above it, disconnecting more clients would free their memory too
   * late.
   */
  readonly pinnedMaxBytes: number
  readonly admission: MemoryAdmission
  /** True if the process has used up half of the margin between `safeBytes` and its limit. */
  readonly isCritical: boolean
  /** The decision stays valid until clients have used this much more memory. */
  readonly creditBytes: number
}

export function decide<Client extends MemoryUsage>(
  measured: Measurements<Client>,
): MemoryDecision<Client> {
  const { excessBytes, pinnedBytes, shares, unreadMaxBytes } = measured
  const clients = new Clients(measured.clients)
  const smallBytes = shares.clientBytes * SMALL_PART
  const isCritical = excessBytes > (shares.limitBytes - shares.safeBytes) / 2
  const availableBytes = Math.min(
    shares.dataBytes + shares.clientBytes - measured.dataBytes,
    // Also take the size of the process into account, because our own sums don't include garbage,
    // free blocks or the links between members.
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
  // A stalled client, which may just be in a long pause, keeps its connection unless other clients
  // need its memory.
  const isInTheWay = filledPart(0) > DELAYED_PART
  const contestedBytes = isInTheWay ? Math.min(roomBytes(), unreadMaxBytes) : maxBytes
  clients.limit('stalled', contestedBytes * CAUSE_PART, all => byBuffers(all, 'stalled'))
  // Of the clients that have unread output, always spare the one that ranks last. The output of a
  // single client is limited separately (`unread-replies.ts`).
  clients.limit('unread', unreadMaxBytes, all => byBuffers(all, 'unread').slice(0, -1))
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

type Kind = 'retained' | 'output' | 'buffers' | 'unread' | 'stalled' | 'all'

const BYTES: Readonly<Record<Kind, (client: MemoryUsage) => number>> = {
  /** The memory that stays in use until the connection ends. */
  retained: client => client.baseBytes + client.watchBytes,
  output: client => client.replyBytes + client.kernelBytes,
  /** What a client frees by reading its replies and completing its requests. */
  buffers: client => client.requestBytes + BYTES.output(client),
  unread: client => (client.reader === 'reading' ? 0 : client.replyBytes),
  stalled: client => (client.reader === 'stalled' ? BYTES.buffers(client) : 0),
  all: client => BYTES.retained(client) + BYTES.buffers(client),
}

/** The clients that stay connected, and what they hold together. */
class Clients<Client extends MemoryUsage> {
  readonly drops: Drop<Client>[] = []
  readonly sums = { retained: 0, output: 0, unread: 0, stalled: 0, all: 0 }
  left: readonly Client[]

  constructor(all: readonly Client[]) {
    this.left = all
    for (const client of all) this.#count(client, 1)
  }

  /**
   * If all clients together use more than `maxBytes` of the memory named by `kind`, disconnects
   * clients in the given order until the total is somewhat below `maxBytes`.
   */
  limit(
    kind: Exclude<Kind, 'buffers'>,
    maxBytes: number,
    order: (all: readonly Client[]) => readonly Client[],
  ): void {
    const allBytes = this.sums[kind]
    if (allBytes <= maxBytes) return
    const left = new Set(this.left)
    for (const client of order(this.left)) {
      this.drops.push({ client, allBytes, maxBytes })
      this.#count(client, -1)
      left.delete(client)
      if (this.sums[kind] <= maxBytes * (1 - HYSTERESIS_PART)) break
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
 * Ranks clients by their buffers. Those that have held the most for the longest time come first, so
 * that a client in the middle of one large request does not outrank stalled ones. If a client's
 * connection and watches need more than `giantBytes`, they count like stalled buffers.
 */
function byBuffers<Client extends MemoryUsage>(
  all: readonly Client[],
  kind: Kind,
  giantBytes: number = Number.POSITIVE_INFINITY,
): Client[] {
  const aged = (bytes: number, leastBytes: number, ms: number): number =>
    bytes > leastBytes ? bytes * (1 + Math.min(ms, STALLED_MS) / AGE_STEP_MS) : 0
  return descending(
    all,
    client =>
      aged(BYTES[kind](client), TRIVIAL_BYTES, client.stillMs) +
      aged(BYTES.retained(client), giantBytes, STALLED_MS),
  )
}

/**
 * Ranks clients by the memory that they retain. The small sessions of an address count together,
 * and come first only if they far outweigh every large session. Among small sessions of about the
 * same size, the newest comes first.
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
  // Compute the sums by address only near the limits. Far from the limits nothing is refused, so
  // most reviews don't need those sums.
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
  /** The part of `baseBytes` for connections without a session. */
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
