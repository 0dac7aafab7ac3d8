/**
 * Slows down a writer when most watchers of its changes are far behind (docs/reference/limits.md).
 * A commit doesn't pay for its notifications, so writes can produce events faster than watchers take
 * them. Without this brake, one client that writes in a loop could get all of them disconnected.
 *
 * A writer on another member is out of reach, and must not depend on this member anyway.
 */
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import type { EventFeed } from '../../tree/watches/event-feed.ts'
import type { Watches } from '../../tree/watches/watches.ts'
import type { Connection } from '../connections/connection.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import type { PipelinePorts } from '../ports.ts'
import type { CycleTime } from '../scheduling/cycle.ts'

/** A watcher is far behind if this much is waiting for it, or an eighth of the feeds' limit. */
const FAR_BEHIND_BYTES: number = 1 << 20
/** While watchers are far behind, writers may cause a million notifications per second. */
const MS_PER_NOTIFICATION = 0.001
/** A writer may cause this many events at once without a delay, so that locks aren't affected. */
const FREE_EVENTS = 16
const DEBT_MAX_MS = 2000
/** While writers are slowed down, few events arrive, so the watchers are measured by the clock. */
const RECHECK_MS = 100

interface Owner {
  readonly connections: Iterable<Connection>
  readonly memory: MemoryBudget
  readonly ports: PipelinePorts
  readonly time: Pick<CycleTime, 'nowMs'>
  readonly watches: Watches
}

export class EventPace {
  readonly #owner: Owner
  readonly #warnings: WarningLimiter
  /** The feeds in which most subscribers were far behind at the last check. */
  #congested = new WeakSet<EventFeed>()
  #isAnyCongested = false
  /** The next check is due after this many bytes of events, or when the feeds pass `#dueBytes`. */
  #creditBytes = 0
  #dueBytes = 0
  #checkedAtMs = 0
  /** What the current transaction has cost, in total and for its most expensive event. */
  #costMs = 0
  #eventCostMs = 0
  #congestedPath = ''
  /** For each writer, the time until which it has to pay for its own events. */
  readonly #paidUntilMs = new WeakMap<Connection, number>()
  readonly #delayed = new Set<Connection>()

  constructor(owner: Owner) {
    this.#owner = owner
    this.#warnings = new WarningLimiter(owner.ports.log, owner.ports.clock)
  }

  /** Records that a notification of this size was added to a feed. */
  stored(feed: EventFeed, bytes: number): void {
    this.#creditBytes -= bytes
    if (!this.#isAnyCongested || !this.#congested.has(feed)) return
    const costMs = feed.subscriberCount * MS_PER_NOTIFICATION
    this.#congestedPath = feed.shownPath
    this.#costMs += costMs
    this.#eventCostMs = Math.max(this.#eventCostMs, costMs)
    if (this.#owner.time.nowMs >= this.#checkedAtMs + RECHECK_MS) this.#creditBytes = -1
  }

  /** Call this after each transaction. `writer` is its client, if that is one of this member. */
  applied(writer: Connection | undefined): void {
    const costMs = this.#costMs
    if (costMs === 0) return
    const freeMs = FREE_EVENTS * this.#eventCostMs
    this.#costMs = this.#eventCostMs = 0
    if (writer?.session === undefined) return
    const { ports, time } = this.#owner
    const paidUntilMs = this.#paidUntilMs.get(writer) ?? Number.NEGATIVE_INFINITY
    const oldMs = Math.max(paidUntilMs - time.nowMs, -freeMs)
    const isDelayed = this.#delayed.has(writer)
    // The writers that exceed their free events share the rate, so each of them gets a part of it.
    const sharers = oldMs + costMs > 0 ? this.#delayed.size + (isDelayed ? 0 : 1) : 1
    const debtMs = Math.min(oldMs + costMs * sharers, DEBT_MAX_MS)
    this.#paidUntilMs.set(writer, time.nowMs + debtMs)
    if (debtMs < 1 || isDelayed) return
    const facts = { client: writer.client, session: writer.sessionId, path: this.#congestedPath }
    this.#warnings.warn(
      'a writer is slowed down until its watchers have caught up',
      facts,
      facts.path,
    )
    this.#delayed.add(writer)
    // The client's pings wait too, and it must not conclude that the member is dead.
    const delayMs = Math.min(debtMs, writer.session.timeoutMs / 4)
    writer.delay(delayMs, ports.timers, () => this.#delayed.delete(writer))
  }

  /** Call this at the end of a `Pipeline.cycle`. */
  checkIfDue(): void {
    const { memory, time, watches } = this.#owner
    const { bytes } = watches.feeds
    if (this.#creditBytes >= 0 && bytes <= this.#dueBytes) return
    const farBytes = Math.min(FAR_BEHIND_BYTES, memory.feedsMaxBytes / 8)
    this.#checkedAtMs = time.nowMs
    this.#creditBytes = farBytes / 2
    this.#dueBytes = bytes + farBytes / 2
    const congested = bytes > farBytes ? this.#findCongested(farBytes) : []
    this.#congested = new WeakSet(congested)
    this.#isAnyCongested = congested.length > 0
  }

  #findCongested(farBytes: number): EventFeed[] {
    const farCounts = new Map<EventFeed, number>()
    for (const { output } of this.#owner.connections) {
      const { events } = output
      if (events === undefined || events.lagBytes(farBytes) <= farBytes) continue
      for (const { endNumber, feed } of events.cursors) {
        if (endNumber === undefined) farCounts.set(feed, (farCounts.get(feed) ?? 0) + 1)
      }
    }
    return [...farCounts.keys()].filter(feed => farCounts.get(feed)! > feed.subscriberCount / 2)
  }
}
