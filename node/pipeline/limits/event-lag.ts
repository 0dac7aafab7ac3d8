/**
 * Limits how far persistent watchers may fall behind (docs/reference/limits.md). A commit doesn't
 * pay for its notifications, so writes can produce events faster than watchers take them.
 *
 * A writer on this member is slowed down when most watchers of its changes are far behind. A writer
 * on another member is out of reach, and must not depend on this member anyway. If the events still
 * pile up, the watchers that are furthest behind are disconnected.
 */
import { shownBytes } from '../../../lib/base/amounts.ts'
import type { EventFeed } from '../../tree/event-feed.ts'
import type { Connection } from '../connection.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import { Pause } from '../pause.ts'
import type { PipelinePorts } from '../ports.ts'
import type { TurnTime } from '../turn.ts'
import { UNREAD_REPLIES_MAX_BYTES } from './unread-replies.ts'

/** A watcher is far behind if this much is waiting for it, or an eighth of the limit. */
export const FAR_BEHIND_BYTES: number = 1 << 20
/** While watchers are far behind, writers may cause a million notifications per second. */
const MS_PER_NOTIFICATION = 0.001
const PAUSE_MAX_MS = 2000
/** While writers are slowed down, few events arrive, so the watchers are measured by the clock. */
const RECHECK_MS = 100
/** Closing a connection is slow, so thousands of them are spread over several turns. */
const CLOSED_AT_ONCE = 64

interface Owner {
  readonly connections: Iterable<Connection>
  readonly memory: MemoryBudget
  readonly ports: PipelinePorts
  readonly time: Pick<TurnTime, 'nowMs'>
}

interface Lag {
  readonly connection: Connection
  readonly byFeed: ReadonlyMap<EventFeed, number>
  readonly bytes: number
}

export class EventLag {
  readonly #owner: Owner
  /** The memory of all feeds at the last check. */
  #heldBytes = 0
  /** How many more bytes of events may be stored before the next check. */
  #creditBytes = 0
  #checkedAtMs = 0
  /** The pause that the current transaction has earned its writer. */
  #owedMs = 0
  #paidUntilMs = 0

  constructor(owner: Owner) {
    this.#owner = owner
  }

  /** Measures the memory of the events that are waiting in feeds. */
  measureBytes(): number {
    if (this.#heldBytes > 0) this.#heldBytes = sizeOf(this.#lags())
    return this.#heldBytes
  }

  /** Records that an event has added `bytes` to a feed. */
  stored(feed: EventFeed, bytes: number): void {
    this.#creditBytes -= bytes
    if (!feed.isCongested) return
    this.#owedMs += feed.subscriberCount * MS_PER_NOTIFICATION
    if (this.#owner.time.nowMs >= this.#checkedAtMs + RECHECK_MS) this.#creditBytes = -1
  }

  /** Call this after each transaction. `writer` is its client, if that is one of this member. */
  applied(writer: Connection | undefined): void {
    const owedMs = this.#owedMs
    if (owedMs === 0) return
    this.#owedMs = 0
    if (writer?.session === undefined) return
    const { nowMs } = this.#owner.time
    const waitMs = Math.min(Math.max(0, this.#paidUntilMs - nowMs) + owedMs, PAUSE_MAX_MS)
    this.#paidUntilMs = nowMs + waitMs
    if (waitMs < 1 || writer.isPausedFor(Pause.watchers)) return
    writer.pause(Pause.watchers)
    // The client's pings wait too, and it must not conclude that the member is dead.
    const pauseMs = Math.ceil(Math.min(waitMs, writer.session.timeoutMs / 4))
    this.#owner.ports.timers.after(pauseMs, () => writer.resume(Pause.watchers))
  }

  /** Call this at the end of a `Pipeline.turn`. */
  checkIfDue(): void {
    if (this.#creditBytes >= 0) return
    const { memory, time } = this.#owner
    const maxBytes = Math.min(memory.unreadMaxBytes, memory.besideTreeBytes / 4)
    const farBytes = Math.min(FAR_BEHIND_BYTES, maxBytes / 8)
    const lags = this.#lags()
    this.#checkedAtMs = time.nowMs
    this.#creditBytes = farBytes / 2
    this.#heldBytes = sizeOf(lags)
    this.#markCongested(lags, farBytes)
    if (this.#heldBytes > Math.min(maxBytes, UNREAD_REPLIES_MAX_BYTES)) this.#limit(lags, maxBytes)
  }

  #lags(): Lag[] {
    const lags: Lag[] = []
    for (const connection of this.#owner.connections) {
      const byFeed = connection.output.events?.heldBytes()
      if (byFeed === undefined) continue
      let bytes = 0
      for (const each of byFeed.values()) bytes += each
      lags.push({ connection, byFeed, bytes })
    }
    return lags
  }

  #markCongested(lags: readonly Lag[], farBytes: number): void {
    const farCounts = new Map<EventFeed, number>()
    for (const { byFeed, bytes } of lags) {
      const isFar = Number(bytes > farBytes)
      for (const feed of byFeed.keys()) farCounts.set(feed, (farCounts.get(feed) ?? 0) + isFar)
    }
    for (const [feed, count] of farCounts) feed.isCongested = count > feed.subscriberCount / 2
  }

  /** Keeps the watchers that are least behind, as far as their events fit into `maxBytes`. */
  #limit(lags: Lag[], maxBytes: number): void {
    const kept = new FeedSizes()
    const excess: Lag[] = []
    for (const lag of lags.sort((a, b) => a.bytes - b.bytes)) {
      if (lag.bytes <= UNREAD_REPLIES_MAX_BYTES && kept.bytesWith(lag) <= maxBytes) kept.add(lag)
      else excess.push(lag)
    }
    if (excess.length > CLOSED_AT_ONCE) this.#creditBytes = -1
    for (const { connection, bytes } of excess.slice(-CLOSED_AT_ONCE)) {
      const limit =
        bytes > UNREAD_REPLIES_MAX_BYTES
          ? `${shownBytes(UNREAD_REPLIES_MAX_BYTES)} for one client`
          : `${shownBytes(maxBytes)} for all clients together`
      connection.refuse(
        `it is ${shownBytes(bytes)} of watch events behind, and the limit is ${limit}`,
      )
    }
  }
}

/** The memory of feeds. Each is as large as its part that the slowest watcher hasn't read. */
class FeedSizes {
  bytes = 0
  readonly #byFeed = new Map<EventFeed, number>()

  bytesWith({ byFeed }: Lag): number {
    let { bytes } = this
    for (const [feed, own] of byFeed) bytes += Math.max(0, own - (this.#byFeed.get(feed) ?? 0))
    return bytes
  }

  add(lag: Lag): void {
    this.bytes = this.bytesWith(lag)
    for (const [feed, own] of lag.byFeed) {
      this.#byFeed.set(feed, Math.max(own, this.#byFeed.get(feed) ?? 0))
    }
  }
}

function sizeOf(lags: readonly Lag[]): number {
  const sizes = new FeedSizes()
  for (const lag of lags) sizes.add(lag)
  return sizes.bytes
}
