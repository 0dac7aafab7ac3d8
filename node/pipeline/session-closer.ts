/**
 * Spreads the deletion of many ephemeral znodes over time. One transaction that deletes a million
 * of them would stop every member for seconds, and the followers would depose their leader.
 */
import type { Alarm, Timers } from '../../lib/base/ports.ts'
import { Ring } from '../../lib/base/ring.ts'
import { NO_ZXID, type SessionId } from '../../lib/wire/ids.ts'
import { Field } from '../tree/columns.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { Closer, Pipeline } from './pipeline.ts'
import { proposeEnding, proposeEphemeralDeletion } from './prepare.ts'

/** The limit of deletions in flight. A session with fewer znodes ends in one transaction. */
export const CLOSED_AT_ONCE_MAX = 5000
/** A deletion holds several copies of its path, so a longer path counts as several deletions. */
const USUAL_PATH_BYTES = 256
const POLL_MS = 1

interface Closing {
  readonly id: SessionId
  /** Proposes the closeSession. */
  readonly close: () => void
  isRecorded: boolean
}

/**
 * Returns how many deletions the end of the session counts as. Counting stops once the result
 * exceeds `CLOSED_AT_ONCE_MAX`.
 */
function weightOf({ columns, ephemerals }: DataTree, session: SessionId): number {
  let weight = ephemerals.countOf(session)
  for (const node of ephemerals.of(session)) {
    if (weight > CLOSED_AT_ONCE_MAX) break
    weight += Math.floor(columns.get(node, Field.pathLength) / USUAL_PATH_BYTES)
  }
  return weight
}

export class SessionCloser implements Closer {
  readonly #pipeline: Pipeline
  readonly #timers: Pick<Timers, 'after'>
  readonly #queue = new Ring<Closing>()
  readonly #queued = new Set<SessionId>()
  #alarm: Alarm | undefined = undefined
  /** Deletions in flight, and the zxid of the last of them. */
  #inFlight = 0
  #untilZxid: bigint = NO_ZXID

  constructor(pipeline: Pipeline, timers: Pick<Timers, 'after'>) {
    this.#pipeline = pipeline
    this.#timers = timers
  }

  close(id: SessionId, close: () => void): void {
    // A second request to close a queued session is ignored. Its connection is closed anyway when
    // the session ends.
    if (this.#queued.has(id) || this.#closeAtOnce(id, close)) return
    this.#queued.add(id)
    const session = this.#pipeline.sessions.global.get(id)
    if (session !== undefined) session.isClosing = true
    this.#queue.push({ id, close, isRecorded: false })
    this.#alarm ??= this.#timers.after(POLL_MS, this.#step)
  }

  /**
   * Stops when the role ends. The next leader finishes the sessions whose end is recorded, and lets
   * the others expire.
   */
  stop(): void {
    this.#alarm?.cancel()
  }

  readonly #step = (): void => {
    const queue = this.#queue
    this.#pipeline.turn(() => {
      for (let next = queue.peek(); next !== undefined; next = queue.peek()) {
        if (this.#closeAtOnce(next.id, next.close)) this.#queued.delete(queue.shift()!.id)
        else if (this.#inFlight > 0) return
        // A large session takes turns with the others.
        else queue.push(this.#deleteSome(queue.shift()!))
      }
    })
    this.#alarm = queue.length === 0 ? undefined : this.#timers.after(POLL_MS, this.#step)
  }

  #closeAtOnce(id: SessionId, close: () => void): boolean {
    const { database } = this.#pipeline
    if (database.lastZxid >= this.#untilZxid) this.#inFlight = 0
    const count = weightOf(database.tree, id)
    if (this.#inFlight + count > CLOSED_AT_ONCE_MAX) return false
    close()
    if (count > 0) this.#proposed(count)
    return true
  }

  #deleteSome(closing: Closing): Closing {
    // Record the ending first. Otherwise the client could continue under the next leader, without
    // some of its znodes.
    if (!closing.isRecorded) proposeEnding(this.#pipeline, closing.id)
    closing.isRecorded = true
    // Use only half of the limit, so that small sessions can end meanwhile.
    const count = CLOSED_AT_ONCE_MAX / 2
    proposeEphemeralDeletion(this.#pipeline, closing.id, count)
    this.#proposed(count)
    return closing
  }

  #proposed(count: number): void {
    this.#inFlight += count
    this.#untilZxid = this.#pipeline.lastProposed
  }
}
