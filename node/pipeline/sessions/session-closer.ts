/**
 * Spreads the end of many sessions, or of one with many ephemeral znodes, over time. One
 * transaction that deletes a million znodes would stop every member for seconds, and the followers
 * would depose their leader.
 */
import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import { NO_ZXID, type SessionId } from '../../../lib/wire/ids.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import { Field } from '../../tree/memory/columns.ts'
import type { Pipeline, SessionCloserPort } from '../pipeline.ts'
import { proposeEphemeralDeletion, proposeSessionEnding } from '../writes/prepare.ts'

/**
 * The maximum number of deletions in flight. A session with fewer ephemeral znodes than this is
 * closed in one transaction.
 */
export const DELETIONS_IN_FLIGHT_MAX = 5000
/**
 * For the limit on deletions in flight, a znode with a long path counts as several znodes: one more
 * for every this many bytes of its path. The reason is that each deletion keeps several copies of
 * the path in memory.
 */
const USUAL_PATH_BYTES = 256
/**
 * The maximum number of sessions whose closeSession is in flight. Closing a session's connection is
 * slow, and all other clients would wait if thousands of these transactions were committed
 * together.
 */
export const CLOSING_SESSIONS_MAX = 150
const POLL_MS = 1

interface Closing {
  readonly id: SessionId
  /** Proposes the closeSession. */
  readonly close: () => void
  isRecorded: boolean
}

/**
 * Returns the number of the session's ephemeral znodes, where a znode with a long path counts
 * several times. Counting stops once the result exceeds `DELETIONS_IN_FLIGHT_MAX`.
 */
function weightOf({ columns, ephemerals }: DataTree, session: SessionId): number {
  let weight = ephemerals.countOf(session)
  for (const node of ephemerals.of(session)) {
    if (weight > DELETIONS_IN_FLIGHT_MAX) break
    weight += Math.floor(columns.get(node, Field.pathLength) / USUAL_PATH_BYTES)
  }
  return weight
}

export class SessionCloser implements SessionCloserPort {
  readonly #pipeline: Pipeline
  readonly #timers: Pick<Timers, 'after'>
  readonly #queue = new RingQueue<Closing>()
  readonly #queued = new Map<SessionId, Closing>()
  #alarm: Alarm | undefined = undefined
  /** The numbers of deletions and of closed sessions in flight, and the zxid of the last one. */
  #inFlight = 0
  #sessionsInFlight = 0
  #untilZxid: bigint = NO_ZXID

  constructor(pipeline: Pipeline, timers: Pick<Timers, 'after'>) {
    this.#pipeline = pipeline
    this.#timers = timers
  }

  close(id: SessionId, close: () => void): boolean {
    // Ignore a second request to close a session that is already queued. The connection that sent
    // that request is closed anyway when the session ends.
    if (this.#queued.has(id)) return false
    if (this.#closeAtOnce(id, close)) return true
    const closing = { id, close, isRecorded: false }
    this.#queued.set(id, closing)
    const session = this.#pipeline.sessions.global.get(id)
    if (session !== undefined) session.isClosing = true
    this.#queue.push(closing)
    this.#alarm ??= this.#timers.after(POLL_MS, this.#step)
    return false
  }

  /**
   * Closes a queued session now, unless it has too many znodes for that. Its client then needn't
   * wait for thousands of other sessions. And an Apache learner reports the expiry as soon as it
   * has our answer, so the closeSession must be proposed before the client's next session.
   */
  hurry(id: SessionId): void {
    const closing = this.#queued.get(id)
    if (closing !== undefined && this.#closeAtOnce(id, closing.close, true)) this.#queued.delete(id)
  }

  /**
   * Call this when the member's role ends. If the log already records that a session is ending, the
   * next leader finishes closing that session. The other queued sessions are left to expire.
   */
  stop(): void {
    this.#alarm?.cancel()
  }

  readonly #step = (): void => {
    const queue = this.#queue
    this.#pipeline.cycle(() => {
      for (let next = queue.peek(); next !== undefined; next = queue.peek()) {
        if (this.#queued.get(next.id) !== next) queue.shift()
        else if (this.#closeAtOnce(next.id, next.close)) this.#queued.delete(queue.shift()!.id)
        else if (this.#inFlight + this.#sessionsInFlight > 0) return
        // Delete some znodes of this large session. Then move the session to the back of the queue,
        // so that it doesn't hold up the other sessions.
        else queue.push(this.#deleteSome(queue.shift()!))
      }
    })
    this.#alarm = queue.length === 0 ? undefined : this.#timers.after(POLL_MS, this.#step)
  }

  #closeAtOnce(id: SessionId, close: () => void, isUrgent = false): boolean {
    const { database } = this.#pipeline
    if (database.lastZxid >= this.#untilZxid) this.#inFlight = this.#sessionsInFlight = 0
    if (this.#sessionsInFlight >= CLOSING_SESSIONS_MAX && !isUrgent) return false
    const count = weightOf(database.tree, id)
    if (this.#inFlight + count > DELETIONS_IN_FLIGHT_MAX) return false
    close()
    this.#sessionsInFlight++
    this.#proposed(count)
    return true
  }

  #deleteSome(closing: Closing): Closing {
    if (!closing.isRecorded) proposeSessionEnding(this.#pipeline, closing.id)
    closing.isRecorded = true
    // Use only half of the limit, so that small sessions can be closed at the same time.
    const count = DELETIONS_IN_FLIGHT_MAX / 2
    proposeEphemeralDeletion(this.#pipeline, closing.id, count)
    this.#proposed(count)
    return closing
  }

  #proposed(count: number): void {
    this.#inFlight += count
    this.#untilZxid = this.#pipeline.lastProposed
  }
}
