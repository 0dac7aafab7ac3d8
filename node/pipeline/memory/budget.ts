/**
 * One budget for all that clients can make a member hold (docs/troubleshooting/memory.md). The tree has
 * a fixed part of it. Clients have the rest, and what the tree leaves free.
 *
 * Exact sums would slow every request down. So requests and replies only use up a credit, which is
 * no larger than the free memory. Then a review measures all holders, and drops the largest.
 */
import type { Clock, Log, Timers } from '../../../lib/base/ports.ts'
import type { Config } from '../../config/config.ts'
import { type MemoryShares, memoryShares } from '../../config/memory.ts'
import type { Database } from '../../tree/database.ts'
import {
  addressesAbove,
  byBuffers,
  byRetained,
  descending,
  type Holder,
  Holding,
  modestAddresses,
  sum,
} from './holdings.ts'
import { Offenders } from './offenders.ts'
import { SessionCount } from './session-count.ts'
import type { SystemMemory } from './system-memory.ts'
import { TreeLimit } from './tree-limit.ts'

/**
 * Parts of the clients' memory. When connections and watches reach the first, the largest holders
 * get no more. Above the second they are disconnected, so that requests and replies keep the rest.
 */
const REFUSED_PART: number = 5 / 8
const RETAINED_PART: number = 3 / 4
/** Clients are disconnected until the sum is below this part of its limit. */
const LOW_WATERMARK: number = 7 / 8
/** A holder with this part of what the largest one holds counts as one of the largest. */
const AS_LARGE: number = 7 / 8
/** The watches of a small session need at most this part of `clientBytes`. */
const SMALL_PART: number = 1 / 128
/** The default of `client.unreadMaxBytes`, as a part of the limit. */
const UNREAD_PART: number = 1 / 8
/** More than one value of the longest usual size. */
const REPLY_LEAST_BYTES: number = 3 << 19

interface Ports {
  readonly clock: Clock
  readonly log: Log
  readonly memory: SystemMemory
  readonly timers: Pick<Timers, 'after'>
}

interface Owner {
  readonly config: Config
  readonly database: Database
  readonly sessionCount: number
  turn(work: () => void): void
}

export class MemoryBudget {
  readonly tree: TreeLimit
  readonly offenders: Offenders
  readonly #sessions: SessionCount
  readonly #owner: Owner
  readonly #ports: Ports
  #shares: MemoryShares
  /** In the order of arrival. */
  readonly #holdings = new Map<Holder, Holding>()
  #dropped: { readonly holder: Holder; readonly reason: string }[] = []
  /** Output of dropped holders. A socket releases it only when the round of the event loop ends. */
  #pinnedBytes = 0
  #creditBytes = 0
  /** These are of the last review. */
  #usedBytes = 0
  #maxBytes: number
  /** By how much the process is larger than `safeBytes`. */
  #excessBytes = 0
  #baseBytes = 0
  #largestWatchBytes = 0
  /** Addresses with too many connections, and those with too many that have no session. */
  #limitedAddresses: ReadonlySet<string> = new Set()
  #flooding: ReadonlySet<string> = new Set()
  /** A session from these may be the largest one, but many smaller ones are the cause. */
  #modest: ReadonlySet<string> = new Set()
  #areSocketsLarge = false

  constructor(owner: Owner, ports: Ports) {
    this.#owner = owner
    this.#ports = ports
    this.#shares = memoryShares(owner.config, ports.memory.limitBytes())
    this.#maxBytes = this.#shares.clientBytes
    this.offenders = new Offenders(ports)
    this.tree = new TreeLimit(this, owner, ports.memory.heapLimitBytes)
    this.#sessions = new SessionCount(this, owner)
  }

  get shares(): MemoryShares {
    return this.#shares
  }

  /** What clients hold beside the tree. */
  get clientsBytes(): number {
    return this.#usedBytes
  }

  get clientsMaxBytes(): number {
    return this.#maxBytes
  }

  /** What the budget has beside the tree, without any client. */
  get besideTreeBytes(): number {
    const { clientBytes, dataBytes } = this.#shares
    return clientBytes + Math.max(0, dataBytes - this.#owner.database.tree.footprintBytes)
  }

  /** From here on the largest holders get no further watch. */
  get watchesMaxBytes(): number {
    const leastBytes = this.#maxBytes * (RETAINED_PART - REFUSED_PART)
    return Math.floor(Math.max(leastBytes, this.#maxBytes * REFUSED_PART - this.#baseBytes))
  }

  get unreadMaxBytes(): number {
    return this.#owner.config.limits.unreadMaxBytes || this.#shares.limitBytes * UNREAD_PART
  }

  /** The longest reply that may be put together in memory. */
  get replyMaxBytes(): number {
    return Math.max(REPLY_LEAST_BYTES, (this.#maxBytes - this.#usedBytes) / 4)
  }

  /** For one learner. Rather than be killed, a leader drops the learners that are far behind. */
  get backlogMaxBytes(): number {
    return this.#shares.backlogBytes / (this.#isCritical ? 4 : 1)
  }

  /** For transactions that wait for the next write of the log. */
  get unwrittenMaxBytes(): number {
    const { backlogBytes, laneBytes } = this.#shares
    // The buffer that holds them grows by doubling.
    return Math.max(2 * laneBytes, Math.min(backlogBytes, -this.#excessBytes / 4))
  }

  /** The kernel holds much for sockets. It would go on holding that for one that is only closed. */
  get areSocketsLarge(): boolean {
    return this.#areSocketsLarge
  }

  /** Large reads wait for the next round of the event loop. */
  get isFreeing(): boolean {
    return this.#pinnedBytes > this.#shares.clientBytes / 8
  }

  /**
   * The holder has large output that could not wait. If dropping others frees nothing in time, the
   * holder itself is dropped.
   */
  beforeLargeOutput(holder: Holder, bytes: number): void {
    const holding = this.#holdings.get(holder)
    const maxBytes = Math.max(this.#shares.clientBytes / 4, -this.#excessBytes)
    if (holding === undefined || this.#pinnedBytes <= maxBytes) return
    holding.replyBytes += bytes
    this.#drop(holding, this.#usedBytes + this.#pinnedBytes, maxBytes)
  }

  add(holder: Holder): void {
    this.#holdings.set(holder, new Holding(holder, this.#ports.clock.monotonicMs()))
    this.#creditBytes -= holder.baseBytes()
    if (this.#creditBytes < 0) this.#owner.turn(() => this.review())
  }

  /** Its socket is closed. */
  forget(holder: Holder): void {
    this.#holdings.delete(holder)
  }

  /** The member may hold this much more from now on. Only within a turn. */
  charge(bytes: number): void {
    this.#creditBytes -= bytes
    if (this.#creditBytes < 0) this.review()
  }

  /** Whether the holder may set a new watch that needs this much. */
  admitsWatch(holder: Holder, bytes: number): boolean {
    if (this.#owner.database.watches.heldBytes < this.watchesMaxBytes) return true
    if (this.#modest.has(holder.remote.address)) return true
    const heldBytes = holder.watchBytes() + bytes
    return heldBytes <= this.#smallBytes || heldBytes < this.#largestWatchBytes * AS_LARGE
  }

  /** Four-letter words pass even if sessions do not, so that probes and `zk status` work. */
  admitsConnection(address: string): boolean {
    if (!this.#flooding.has(address)) return true
    this.offenders.refusedAddress(address, 'connections')
    return false
  }

  /** Whether a connection from this address may have a session. */
  admitsSession(address: string, isNew: boolean): boolean {
    if (!this.#limitedAddresses.has(address) && (!isNew || this.#sessions.admits(address)))
      return true
    this.offenders.refusedAddress(address, 'sessions')
    return false
  }

  /** Reads the limit again. Returns whether it has changed. */
  followLimit(): boolean {
    const { limitBytes } = this.#shares
    this.#shares = memoryShares(this.#owner.config, this.#ports.memory.limitBytes())
    return this.#shares.limitBytes !== limitBytes
  }

  /** Measures all holders, and drops the largest if needed. Only within a turn. */
  review(): void {
    const nowMs = this.#ports.clock.monotonicMs()
    this.#measure(nowMs)
    const maxBytes = this.#maxBytes
    const retained = this.#limit(
      each => each.retainedBytes,
      maxBytes * RETAINED_PART,
      all => byRetained(all, this.#smallBytes),
    )
    const unread = this.#limit(
      each => each.replyBytes,
      this.unreadMaxBytes,
      // A single client has a limit of its own (`unread-replies.ts`).
      all => descending(all, each => each.aged(each.replyBytes, nowMs)).slice(0, -1),
    )
    this.#usedBytes = this.#limit(
      each => each.retainedBytes + each.bufferBytes,
      this.#isCritical ? retained + maxBytes * (1 - RETAINED_PART) : maxBytes,
      all => byBuffers(all, maxBytes / 4, nowMs),
    )
    this.#findLargest(retained >= maxBytes * REFUSED_PART)
    this.#creditBytes = Math.min(
      this.#shares.clientBytes / 8,
      Math.max(maxBytes * REFUSED_PART - retained, maxBytes / 32),
      Math.max(maxBytes - this.#usedBytes, maxBytes / 32),
      Math.max(this.unreadMaxBytes - unread, this.unreadMaxBytes / 128),
    )
  }

  /** Ends the connections that were dropped in this turn. */
  endDropped(): void {
    if (this.#dropped.length === 0) return
    const dropped = this.#dropped
    this.#dropped = []
    for (const { holder, reason } of dropped) holder.refuse(reason)
  }

  /** The process has used up half of the margin between `safeBytes` and its limit. */
  get #isCritical(): boolean {
    return this.#excessBytes > (this.#shares.limitBytes - this.#shares.safeBytes) / 2
  }

  get #smallBytes(): number {
    return this.#shares.clientBytes * SMALL_PART
  }

  #measure(nowMs: number): void {
    const { memory } = this.#ports
    const { clientBytes, dataBytes, safeBytes } = this.#shares
    const socketBytes = memory.socketBytes()
    this.#areSocketsLarge = socketBytes > this.#maxBytes / 4
    const byPeer = this.#areSocketsLarge ? memory.socketBytesByPeer() : undefined
    let [heldBytes, kernelBytes] = [0, 0]
    for (const each of this.#holdings.values()) {
      each.measure(byPeer?.get(each.holder.client) ?? 0, nowMs)
      heldBytes += each.retainedBytes + each.bufferBytes
      kernelBytes += each.kernelBytes
    }
    const othersBytes = this.#owner.database.tree.footprintBytes + this.#sessions.bytes
    // The sums know nothing of garbage, free blocks and the links between members.
    const processMaxBytes = safeBytes - Math.max(socketBytes, kernelBytes)
    this.#excessBytes = memory.usedBytes(processMaxBytes) - processMaxBytes
    const maxBytes = Math.min(
      dataBytes + clientBytes - othersBytes,
      heldBytes + this.#pinnedBytes - this.#excessBytes,
    )
    this.#maxBytes = Math.floor(Math.max(clientBytes / 2, maxBytes))
  }

  /** Drops holders in the order of `payers` if they exceed a limit. Returns what the rest holds. */
  #limit(
    bytesOf: (each: Holding) => number,
    maxBytes: number,
    payers: (all: readonly Holding[]) => readonly Holding[],
  ): number {
    const allBytes = sum(this.#holdings.values(), bytesOf)
    let bytes = allBytes
    if (bytes <= maxBytes) return bytes
    for (const payer of payers([...this.#holdings.values()])) {
      this.#drop(payer, allBytes, maxBytes)
      bytes -= bytesOf(payer)
      if (bytes <= maxBytes * LOW_WATERMARK) break
    }
    return bytes
  }

  #drop(payer: Holding, allBytes: number, maxBytes: number): void {
    const { holder, replyBytes } = payer
    this.#dropped.push({ holder, reason: this.offenders.disconnected(payer, allBytes, maxBytes) })
    this.forget(holder)
    holder.drop()
    if (this.#pinnedBytes === 0 && replyBytes > 0) {
      this.#ports.timers.after(0, () => this.#owner.turn(() => (this.#pinnedBytes = 0)))
    }
    this.#pinnedBytes += replyBytes
  }

  #findLargest(isFull: boolean): void {
    const smallBytes = this.#smallBytes
    let ofSmallBytes = 0
    this.#baseBytes = 0
    this.#largestWatchBytes = 0
    for (const { baseBytes, retainedBytes, watchBytes } of this.#holdings.values()) {
      this.#baseBytes += baseBytes
      this.#largestWatchBytes = Math.max(this.#largestWatchBytes, watchBytes)
      if (watchBytes <= smallBytes) ofSmallBytes += retainedBytes
    }
    const all = isFull ? [...this.#holdings.values()] : []
    const withoutSession = all.filter(each => each.holder.sessionId === 0n)
    this.#limitedAddresses = addressesAbove(
      all,
      Math.max(this.#largestWatchBytes, this.#maxBytes / 4),
    )
    this.#flooding = addressesAbove(withoutSession, this.#maxBytes / 16)
    const hasManyWatches = this.#owner.database.watches.heldBytes >= this.watchesMaxBytes / 2
    this.#modest = modestAddresses(hasManyWatches ? this.#holdings.values() : [])
    this.tree.leaveToClients(ofSmallBytes / REFUSED_PART)
  }
}
