/**
 * Limits how far persistent watchers may fall behind (docs/reference/limits.md). A commit doesn't
 * pay for its notifications, so writes can produce events faster than watchers take them.
 *
 * A writer on this member is slowed down when most watchers of its changes are far behind. A writer
 * on another member is out of reach, and must not depend on this member anyway. If the events still
 * pile up, the watchers that are furthest behind are disconnected.
 */
import { formatBytes } from '../../../lib/base/amounts.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import type { EventFeed, FeedCursor } from '../../tree/event-feed.ts'
import type { Connection } from '../connections/connection.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import type { PipelinePorts } from '../ports.ts'
import type { TurnTime } from '../scheduling/turn.ts'
import { UNREAD_REPLIES_MAX_BYTES } from './unread-replies.ts'

/** A watcher is far behind if this much is waiting for it, or an eighth of the limit. */
const FAR_BEHIND_BYTES: number = 1 << 20
/** While watchers are far behind, writers may cause a million notifications per second. */
const MS_PER_NOTIFICATION = 0.001
const PAUSE_MAX_MS = 2000
/** While writers are slowed down, few events arrive, so the watchers are measured by the clock. */
const RECHECK_MS = 100
/** Closing a connection is slow, so thousands of them are spread over several turns. */
const CLOSED_AT_ONCE = 64
const SHOWN_PATH_MAX = 200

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
  readonly #warnings: WarningLimiter
  /** The memory of all feeds at the last check. */
  #heldBytes = 0
  /** How many more bytes of events may be stored before the next check. */
  #creditBytes = 0
  #checkedAtMs = 0
  /** The pause that the current transaction has earned its writer. */
  #owedMs = 0
  #congestedPath = ''
  #paidUntilMs = 0

  constructor(owner: Owner) {
    this.#owner = owner
    this.#warnings = new WarningLimiter(owner.ports.log, owner.ports.clock)
  }

  /** Measures the memory of the events that are waiting in feeds. */
  measureBytes(): number {
    if (this.#heldBytes > 0) this.#measure()
    return this.#heldBytes
  }

  /** Records that an event has added `bytes` to a feed. */
  stored(feed: EventFeed, bytes: number): void {
    this.#creditBytes -= bytes
    if (!feed.isCongested) return
    this.#congestedPath = shownPath(feed)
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
    if (waitMs < 1 || writer.isPausedFor(PauseReason.watchers)) return
    writer.pause(PauseReason.watchers)
    const facts = { client: writer.client, session: writer.sessionId, path: this.#congestedPath }
    this.#warnings.warn(
      'a writer is slowed down until its watchers have caught up',
      facts,
      facts.path,
    )
    // The client's pings wait too, and it must not conclude that the member is dead.
    const pauseMs = Math.ceil(Math.min(waitMs, writer.session.timeoutMs / 4))
    this.#owner.ports.timers.after(pauseMs, () => writer.resume(PauseReason.watchers))
  }

  /** Call this at the end of a `Pipeline.turn`. */
  checkIfDue(): void {
    if (this.#creditBytes >= 0) return
    this.#checkedAtMs = this.#owner.time.nowMs
    this.#creditBytes = this.#farBytes / 2
    this.#measure()
    if (this.#heldBytes > Math.min(this.#maxBytes, UNREAD_REPLIES_MAX_BYTES)) this.#limit()
  }

  get #maxBytes(): number {
    const { besideTreeBytes, unreadMaxBytes } = this.#owner.memory
    return Math.min(unreadMaxBytes, besideTreeBytes / 4)
  }

  get #farBytes(): number {
    return Math.min(FAR_BEHIND_BYTES, this.#maxBytes / 8)
  }

  /**
   * Measures all feeds, and marks those whose watchers are far behind. There may be a million
   * cursors, so nothing is allocated for each of them.
   */
  #measure(): void {
    const farBytes = this.#farBytes
    const feeds = new Map<EventFeed, { bytes: number; farCount: number; countedFor?: Connection }>()
    for (const connection of this.#owner.connections) {
      const cursors = connection.output.events?.cursors
      if (cursors === undefined) continue
      let ownBytes = 0
      for (const cursor of cursors) ownBytes += bytesFrom(cursor)
      for (const cursor of cursors) {
        let seen = feeds.get(cursor.feed)
        if (seen === undefined) feeds.set(cursor.feed, (seen = { bytes: 0, farCount: 0 }))
        seen.bytes = Math.max(seen.bytes, bytesFrom(cursor))
        if (ownBytes <= farBytes || seen.countedFor === connection) continue
        seen.countedFor = connection
        seen.farCount++
      }
    }
    this.#heldBytes = 0
    for (const [feed, { bytes, farCount }] of feeds) {
      this.#heldBytes += bytes
      feed.isCongested = farCount > feed.subscriberCount / 2
    }
  }

  /** Keeps the watchers that are least behind, as far as their events fit into the limits. */
  #limit(): void {
    const maxBytes = this.#maxBytes
    const lags = [...this.#owner.connections].map(lagOf).filter(({ bytes }) => bytes > 0)
    const kept = new FeedSizes()
    const excess: Lag[] = []
    for (const lag of lags.sort((a, b) => a.bytes - b.bytes)) {
      if (lag.bytes <= UNREAD_REPLIES_MAX_BYTES && kept.bytesWith(lag) <= maxBytes) kept.add(lag)
      else excess.push(lag)
    }
    if (excess.length > CLOSED_AT_ONCE) this.#creditBytes = -1
    for (const { byFeed, bytes, connection } of excess.slice(-CLOSED_AT_ONCE)) {
      const [feed] = [...byFeed].reduce((most, each) => (each[1] > most[1] ? each : most))
      const limit =
        bytes > UNREAD_REPLIES_MAX_BYTES
          ? `${formatBytes(UNREAD_REPLIES_MAX_BYTES)} for one client`
          : `${formatBytes(maxBytes)} for all clients together`
      const lag = `it is ${formatBytes(bytes)} of watch events behind, mostly of ${shownPath(feed)}`
      connection.refuse(`${lag}, and the limit is ${limit}`)
    }
  }
}

function shownPath({ path }: EventFeed): string {
  return path.length > SHOWN_PATH_MAX ? `${path.slice(0, SHOWN_PATH_MAX)}...` : path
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

/** The memory of the events that a cursor keeps alive. */
function bytesFrom({ feed, run }: FeedCursor): number {
  return feed.totalBytes - run.position
}

function lagOf(connection: Connection): Lag {
  const byFeed = new Map<EventFeed, number>()
  let bytes = 0
  for (const cursor of connection.output.events?.cursors ?? []) {
    const before = byFeed.get(cursor.feed) ?? 0
    if (bytesFrom(cursor) <= before) continue
    byFeed.set(cursor.feed, bytesFrom(cursor))
    bytes += bytesFrom(cursor) - before
  }
  return { connection, byFeed, bytes }
}
