/** Disconnects some clients of a member that goes on serving, so that they choose another one. */
import type { Random } from '../../lib/base/ports.ts'
import { type Connection, Phase } from './connection.ts'
import { DRAIN_PAUSE_WAIT_MS, IdleCloser } from './drain.ts'
import type { Pipeline } from './pipeline.ts'

/**
 * Apache's Java client also fails the requests of the 100 ms after a close. So the member waits
 * for the beginning of a client's pause, unless the client has been silent for long.
 */
export const SHED_AFTER_REPLY_MS = 30
export const SHED_IDLE_MS = 1500
/** A connection that always awaits a reply for this long stays open. */
export const SHED_MAX_MS: number = 2 * DRAIN_PAUSE_WAIT_MS

export class Shedding {
  readonly #closer: IdleCloser
  readonly #chosen: Set<Connection>
  readonly #endMs: number

  /** Undefined while the member sheds or drains already. */
  static begin(pipeline: Pipeline, percentage: number, nowMs: number): Shedding | undefined {
    return pipeline.onFlushed === undefined ? new Shedding(pipeline, percentage, nowMs) : undefined
  }

  private constructor(pipeline: Pipeline, percentage: number, nowMs: number) {
    // No other member knows a local session, so its client would lose it.
    const movable = [...pipeline.connections].filter(
      ({ phase, session }) => phase === Phase.attached && session?.isLocal === false,
    )
    this.#chosen = sample(movable, percentage, pipeline.ports.random)
    this.#closer = new IdleCloser(pipeline, this.#chosen, 'shed_connections', nowMs)
    this.#endMs = nowMs + SHED_MAX_MS
  }

  get closedCount(): number {
    return this.#closer.closedCount
  }

  /** True when the shedding is over. Call it right after the sockets were read. */
  poll(nowMs: number): boolean {
    this.#closer.closeIdle(nowMs, SHED_IDLE_MS, SHED_AFTER_REPLY_MS)
    for (const connection of this.#chosen) if (!connection.isOpen) this.#chosen.delete(connection)
    if (this.#chosen.size > 0 && nowMs < this.#endMs) return false
    this.#closer.stop()
    return true
  }
}

/**
 * Each item has the same probability, as in Apache, but the size is exact apart from rounding.
 * Any fixed order could choose the same clients each time, and those may know no other member.
 */
function sample<T>(items: readonly T[], percentage: number, random: Random): Set<T> {
  const size = Math.floor((items.length * percentage + random.int(100)) / 100)
  const chosen = new Set<T>()
  for (const [i, item] of items.entries()) {
    if (random.int(items.length - i) < size - chosen.size) chosen.add(item)
  }
  return chosen
}
