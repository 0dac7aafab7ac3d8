/** Resumes what back-pressure held back, once `Limits` allows it. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import { serveWaiting } from '../commit.ts'
import type { Connection } from '../connection.ts'
import { beginSession } from '../handshake.ts'
import { Pause } from '../pause.ts'
import type { Pipeline } from '../pipeline.ts'
import { executeFrame } from '../receive.ts'
import { answerInTurn } from '../replies.ts'
import type { Limits, ThrottledRequest } from './limits.ts'
import { isUnread } from './unread-replies.ts'

/**
 * Up to this many connections held back are checked every turn, more of them only every few
 * milliseconds.
 */
const ALWAYS_SCANNED = 100
const SCAN_EVERY_MS = 5
/** The turn of a single connection seldom releases others, so it checks them only this often. */
const OTHERS_EVERY_MS = 50

/**
 * A turn ends: resumes connections that need not be held back any more. `subject` is the only
 * connection that the turn has handled, if there is one.
 */
export function release(pipeline: Pipeline, subject: Connection | undefined): void {
  const { limits } = pipeline
  const { nowMs } = pipeline.time
  // Throttled requests can use up every round, so deferred reads come first when a round begins.
  if (limits.heldBackSeenAtMs === Number.NEGATIVE_INFINITY && !limits.isRoundOver) {
    for (const connection of [...limits.heldBack]) {
      if (connection.waiting.peek()?.waits === 'turn') releaseIfAllowed(pipeline, connection)
    }
  }
  const hasTaken = limits.throttled.size > 0 && releaseThrottled(pipeline)
  const isRecent = nowMs - limits.heldBackSeenAtMs < OTHERS_EVERY_MS
  if (subject?.isOpen === true && isRecent && !hasTaken) {
    if (limits.heldBack.has(subject)) releaseIfAllowed(pipeline, subject)
    return
  }
  if (mayDeferScan(limits, nowMs)) return
  limits.heldBackSeenAtMs = nowMs
  for (const connection of limits.heldBack) releaseIfAllowed(pipeline, connection)
}

function releaseIfAllowed(pipeline: Pipeline, connection: Connection): void {
  const { limits } = pipeline
  // Without a role no request is taken. The connection is checked again when there is one.
  if (connection.isPausedFor(Pause.noRole)) return
  connection.adjustReading()
  if (limits.waitsForRoom(connection)) {
    // This wait is caused by the member, so it must not cost the client its session.
    if (!isUnread(connection)) connection.keepSession()
    return
  }
  if (limits.mustHold(connection)) return
  limits.heldBack.delete(connection)
  // Requests that waited for a slow reader come first, and may hold the connection back again.
  serveWaiting(pipeline, connection)
  if (!limits.heldBack.has(connection)) connection.resume(Pause.backPressure)
}

/**
 * Checking thousands of connections costs more than a request, so not every turn does it. While
 * more requests are in flight than allowed, another turn will come.
 */
function mayDeferScan(limits: Limits, nowMs: number): boolean {
  const { heldBack, heldBackSeenAtMs, outstanding, outstandingLimit } = limits
  if (heldBack.size <= ALWAYS_SCANNED || outstanding <= outstandingLimit) return false
  return nowMs - heldBackSeenAtMs < SCAN_EVERY_MS
}

/** Takes waiting requests until the limit is reached or they took long. Returns if it took any. */
function releaseThrottled(pipeline: Pipeline): boolean {
  const { limits } = pipeline
  let hasTaken = false
  for (const [connection, request] of limits.throttled) {
    if (limits.isFull || limits.isRoundOver) break
    if (connection.isPausedFor(Pause.noRole)) continue
    if ('bytes' in request && limits.isLaneFull(request.weight)) continue
    limits.unthrottle(connection)
    proceed(pipeline, connection, request)
    hasTaken = true
  }
  return hasTaken
}

function proceed(pipeline: Pipeline, connection: Connection, request: ThrottledRequest): void {
  const { config, metrics } = pipeline
  const { dropStale, staleLatencyCheck, throttledOpWaitMs } = config.throttle.requests
  const waitedMs = pipeline.time.nowMs - request.receivedAtMs
  const lifeMs = connection.session?.timeoutMs ?? Number.POSITIVE_INFINITY
  metrics.request_throttle_queue_time_ms.observe(waitedMs)
  if (dropStale && staleLatencyCheck && waitedMs > lifeMs) {
    metrics.stale_requests_dropped.value++
    connection.close('its request waited longer than its session lives')
    return
  }
  if ('timeoutMs' in request) {
    beginSession(pipeline, connection, request.timeoutMs)
    return
  }
  const { bytes } = request
  const isLate = throttledOpWaitMs > 0 && waitedMs > throttledOpWaitMs
  if (isLate && !NEVER_LATE.has(intAt(bytes, 4))) {
    metrics.throttled_ops.value++
    answerInTurn(pipeline, connection, intAt(bytes, 0), ErrorCode.throttledOp)
  } else {
    executeFrame(pipeline, connection, bytes)
  }
}

/** Executed however long they waited. */
const NEVER_LATE: ReadonlySet<number> = new Set([OpCode.ping, OpCode.closeSession])
