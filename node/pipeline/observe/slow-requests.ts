/** Logs slow requests with the stage that took the time (load.md "Slow requests"). */
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { errorName } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import type { Connection } from '../connections/connection.ts'
import type { ForwardedWrite, WaitingRequest, WriteRequest } from '../requests/request.ts'
import { pathsInRequest } from './request-paths.ts'

export type RequestStage = 'queue' | 'execution' | 'order' | 'log' | 'quorum' | 'leader' | 'apply'

type Role = 'standalone' | 'leader' | 'learner' | 'readOnly'

/**
 * The time that a request spent before it began to wait for the ensemble, or for earlier requests
 * on its connection. `queue` is how long it was queued, and `execution` is how long the member took
 * to check it.
 */
interface Before {
  readonly queue: number
  readonly execution: number
}

/**
 * A write or a sync may be slow because it waited for the disk or for other members. This table
 * gives the name that the log uses for that wait, depending on the member's role.
 */
export const WAITS_FOR: Readonly<Record<Role, RequestStage>> = {
  standalone: 'log',
  leader: 'quorum',
  learner: 'leader',
  readOnly: 'leader',
}

const NO_TIME: Before = { queue: 0, execution: 0 }
/**
 * A partial duration is recorded only if it reaches this fraction of the threshold for slow
 * requests. This applies to the time that a request spends being queued and checked, and to the
 * duration of a write to the transaction log.
 */
const NOTABLE_PART: number = 1 / 10
/**
 * The maximum number of slow requests that are logged per stage in each `PERIOD_MS`. One request
 * that stalls the member can make thousands of others slow. Each stage has its own limit, so that
 * the lines about the delayed requests can't crowd out the line about the request that caused the
 * stall.
 */
export const LINES_PER_STAGE = 5
const PERIOD_MS = 10_000
const PATH_MAX_LENGTH = 500
const HEADER_BYTES = 8

const NAMES = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]))

export class SlowRequests {
  /** The threshold for a slow request. If it is infinite, nothing is logged. */
  readonly thresholdMs: number
  /**
   * If queueing and checking a request took less than this in total, callers need not record the
   * times with `taken`.
   */
  readonly notableMs: number
  readonly #clock: Clock
  readonly #log: Log
  /**
   * For each request, how long it was queued and checked, as recorded by `taken()`. A write is
   * looked up by its request object. A sync, or a request that waits behind an earlier write, is
   * looked up by the array that holds its bytes.
   */
  readonly #before = new WeakMap<object, Before>()
  #notedAtMs: number = Number.NEGATIVE_INFINITY
  #logWrite = { endedAtMs: Number.NEGATIVE_INFINITY, durationMs: 0 }
  readonly #lines = new Map<RequestStage, number>()
  #periodFromMs: number = Number.NEGATIVE_INFINITY
  #unlogged = 0

  constructor(thresholdMs: number, { clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.thresholdMs = thresholdMs > 0 ? thresholdMs : Number.POSITIVE_INFINITY
    this.notableMs = this.thresholdMs * NOTABLE_PART
    this.#clock = clock
    this.#log = log
  }

  /** Records the duration of a write to the transaction log. */
  logWritten(durationMs: number): void {
    if (durationMs < this.notableMs) return
    this.#logWrite = { endedAtMs: this.#clock.monotonicMs(), durationMs }
  }

  /**
   * Records how long a request spent in the queue, and how long the member then took to check it.
   * The methods `read` and `written` use these times if the request turns out to be slow.
   */
  taken(request: WaitingRequest, queue: number, execution: number): void {
    if (request.waits === 'answer') return
    const isRead = request.waits === 'turn' || request.waits === 'sync'
    this.#before.set(isRead ? request.bytes : request, { queue, execution })
    if (!isRead) this.#notedAtMs = request.receivedAtMs
  }

  /**
   * Logs a read whose `totalMs` has reached the threshold. bytes[start, end) holds the serialised
   * request. `waited` is the stage in which the read waited before it was executed.
   */
  read(
    connection: Connection,
    type: number,
    [bytes, start, end]: readonly [Uint8Array, number, number],
    waited: RequestStage,
    totalMs: number,
    execution: number,
  ): void {
    const waitedMs = totalMs - execution
    const queue = Math.min(waitedMs, this.#before.get(bytes)?.queue ?? 0)
    const stages = { queue, execution, [waited]: waited === 'queue' ? waitedMs : waitedMs - queue }
    this.#write(connection, type, stages, () => ({ path: firstPath(type, bytes, start, end) }))
  }

  /**
   * Checks cheaply whether a write may have been slow. This rules out most writes without reading
   * the clock. `written` does the exact check.
   */
  mayBeSlow({ type, receivedAtMs }: WriteRequest | ForwardedWrite, committedMs: number): boolean {
    const mayApplyLong = type === OpCode.multi || type === OpCode.closeSession
    return committedMs >= this.notableMs || mayApplyLong || receivedAtMs <= this.#notedAtMs
  }

  /**
   * Logs a write if it was slow. `committedMs` is the time from accepting the write to sending its
   * reply. It is approximate, because the clock is read only once per I/O event (`Pipeline.cycle`).
   */
  written(
    connection: Connection,
    request: WriteRequest | ForwardedWrite,
    committedMs: number,
    role: Role,
  ): void {
    const { type, receivedAtMs } = request
    const { queue, execution } = this.#before.get(request) ?? NO_TIME
    const sinceMs = this.#clock.monotonicMs() - receivedAtMs
    if (queue + sinceMs < this.thresholdMs) return
    const waitedMs = Math.max(0, committedMs - execution)
    const { endedAtMs, durationMs } = this.#logWrite
    const isOwnDisk = endedAtMs > receivedAtMs && durationMs >= waitedMs / 2
    const apply = sinceMs - committedMs
    const stages = { queue, execution, [isOwnDisk ? 'log' : WAITS_FOR[role]]: waitedMs, apply }
    this.#write(connection, type, stages, () => factsOf(request))
  }

  #write(
    { client, sessionId }: Connection,
    type: number,
    stages: Partial<Record<RequestStage, number>>,
    facts: () => Facts,
  ): void {
    const times = Object.entries(stages) as [RequestStage, number][]
    const [stage, stageMs] = times.reduce((most, each) => (each[1] > most[1] ? each : most))
    if (!this.#mayLog(stage)) return
    const { path, error } = facts()
    this.#log.warn('slow request', {
      client,
      session: sessionId,
      operation: NAMES.get(type),
      path: (path?.length ?? 0) > PATH_MAX_LENGTH ? `${path?.slice(0, PATH_MAX_LENGTH)}…` : path,
      error,
      durationMs: Math.round(times.reduce((sum, [, ms]) => sum + ms, 0)),
      stage,
      stageMs: Math.round(stageMs),
      unlogged: this.#unlogged,
    })
    this.#unlogged = 0
  }

  #mayLog(stage: RequestStage): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#periodFromMs >= PERIOD_MS) {
      this.#lines.clear()
      this.#periodFromMs = nowMs
    }
    const lines = (this.#lines.get(stage) ?? 0) + 1
    this.#lines.set(stage, lines)
    if (lines > LINES_PER_STAGE) this.#unlogged++
    return lines <= LINES_PER_STAGE
  }
}

interface Facts {
  readonly path?: string | undefined
  readonly error?: string
}

/**
 * Returns the path and the error of a write, for the log message. A leader or standalone server
 * keeps only the write's transaction, not the request. If the write failed, that transaction has no
 * path, so the path is unknown.
 */
function factsOf(request: WriteRequest | ForwardedWrite): Facts {
  const { type, bytes } = request
  if (request.waits === 'forwarded')
    return { path: firstPath(type, bytes, HEADER_BYTES, bytes.length) }
  const { body } = request.txn
  const parts = body.type === OpCode.multi ? body.txns : [body]
  const path = parts.find(part => 'path' in part)?.path
  const failure = parts.find(part => part.type === OpCode.error)
  return failure === undefined ? { path } : { path, error: errorName(failure.err) }
}

function firstPath(type: number, bytes: Uint8Array, from: number, end: number): string | undefined {
  const [first] = pathsInRequest(type, bytes, from, end)
  return first && decodeUtf8(bytes, first.start, first.start + first.length)
}
