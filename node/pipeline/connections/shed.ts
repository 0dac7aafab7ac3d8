/** Disconnects some clients of a member that keeps serving, so that they choose another one. */
import type { Random } from '../../../lib/base/ports.ts'
import type { ShedRequest } from '../../../lib/base/rebalance.ts'
import type { Pipeline } from '../pipeline.ts'
import { type Connection, ConnectionPhase } from './connection.ts'
import { DRAIN_PAUSE_WAIT_MS, IdleCloser } from './drain.ts'

/**
 * These two constants help to close a connection when its client is unlikely to send a request. The
 * timing matters for Apache's Java client. When its connection is closed, that client fails the
 * requests in flight, and also any request made in the next 100 ms. So the member closes a
 * connection shortly after a reply, when the client has probably just begun a pause. It also closes
 * a connection whose client has been silent for a long time.
 */
export const SHED_AFTER_REPLY_MS = 30
export const SHED_IDLE_MS = 1500
/**
 * How long to wait for a connection to become idle, so that it can be closed. A connection that
 * stays busy for this long is left open, unless `ShedRequest.closesBusy` is set.
 */
export const SHED_MAX_MS: number = 2 * DRAIN_PAUSE_WAIT_MS

export class ClientShedding {
  readonly #closer: IdleCloser
  readonly #chosen: Set<Connection>
  readonly #endMs: number
  readonly #pipeline: Pipeline
  readonly #closesBusy: boolean
  #closedBusy = 0

  /**
   * Begins to disconnect clients. Returns undefined if the member is already disconnecting some
   * clients (shedding) or all of them (draining).
   */
  static begin(
    pipeline: Pipeline,
    request: ShedRequest,
    nowMs: number,
  ): ClientShedding | undefined {
    return pipeline.onFlushed === undefined
      ? new ClientShedding(pipeline, request, nowMs)
      : undefined
  }

  private constructor(pipeline: Pipeline, request: ShedRequest, nowMs: number) {
    const { clock, random } = pipeline.ports
    const { olderThanMs = Number.NEGATIVE_INFINITY } = request
    const isOwner = (connection: Connection): boolean => ownsEphemerals(pipeline, connection)
    // This condition is checked when the connections are chosen, and again before each one is
    // closed. A chosen session may create an ephemeral znode in between, for example to take a
    // lock.
    const mayClose = (connection: Connection): boolean =>
      request.exemptsOwners !== true || !isOwner(connection)
    // Leave local sessions alone. No other member knows them, so their clients would lose them.
    const movable = [...pipeline.connections]
      .filter(
        ({ phase, session }) => phase === ConnectionPhase.attached && session?.isLocal === false,
      )
      .filter(({ establishedAtMs }) => clock.wallMs() - establishedAtMs >= olderThanMs)
      .filter(mayClose)
    const size = Math.floor((movable.length * request.percentage + random.int(100)) / 100)
    const first = sample(
      movable.filter(each => !isOwner(each)),
      size,
      random,
    )
    const rest = sample(movable.filter(isOwner), size - first.size, random)
    this.#chosen = new Set([...first, ...rest])
    this.#closer = new IdleCloser(pipeline, this.#chosen, 'shed_connections', nowMs)
    this.#closer.mayClose = mayClose
    this.#endMs = nowMs + SHED_MAX_MS
    this.#pipeline = pipeline
    this.#closesBusy = request.closesBusy === true
  }

  get closedCount(): number {
    return this.#closer.closedCount + this.#closedBusy
  }

  /**
   * Closes the chosen connections that are idle now. Returns true when all of them are closed or
   * the time is up. Call this right after the sockets were read.
   */
  poll(nowMs: number): boolean {
    this.#closer.closeIdle(nowMs, SHED_IDLE_MS, SHED_AFTER_REPLY_MS)
    for (const connection of this.#chosen) if (!connection.isOpen) this.#chosen.delete(connection)
    if (this.#chosen.size > 0 && nowMs < this.#endMs) return false
    this.#closer.stop()
    if (this.#closesBusy) this.#pipeline.cycle(() => this.#closeBusy())
    return true
  }

  #closeBusy(): void {
    const busy = [...this.#chosen].filter(this.#closer.mayClose)
    for (const connection of busy) connection.close('shed_connections')
    this.#closedBusy = busy.length
  }
}

/**
 * Whether a session owns ephemeral znodes. Such a client may hold a lock or a leadership, which
 * many libraries give up on a disconnect.
 */
export function ownsEphemerals({ database }: Pipeline, { sessionId }: Connection): boolean {
  return database.tree.ephemerals.countOf(sessionId) > 0
}

/**
 * Chooses up to `size` items at random. With a fixed order, we could disconnect the same clients
 * every time. If those clients know no other member, they would always come back, and no load would
 * move.
 */
function sample<T>(items: readonly T[], size: number, random: Random): Set<T> {
  const chosen = new Set<T>()
  for (const [i, item] of items.entries()) {
    if (random.int(items.length - i) < size - chosen.size) chosen.add(item)
  }
  return chosen
}
