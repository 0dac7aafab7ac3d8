/**
 * The first stage of the request pipeline. It reads a request's header, decides whether the request
 * may run now, and passes it to its handler.
 */

import { failInvariant } from '../../../lib/base/invariant.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import type { AllowedSubtrees } from '../../auth/subtrees.ts'
import { type Connection, ConnectionPhase } from '../connections/connection.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import { writeWeight } from '../limits/lanes.ts'
import { isLargeRead } from '../memory/large-reads.ts'
import { WAITS_FOR } from '../observe/slow-requests.ts'
import type { Operation, WriteOperation } from '../ops/operation.ts'
import { operationOf } from '../ops/table.ts'
import type { Pipeline } from '../pipeline.ts'
import {
  handleAuth,
  handleSasl,
  missingAuth,
  refuseWithoutAuth,
} from '../security/auth-requests.ts'
import { checkConfinement } from '../security/confinement.ts'
import { checkAclEagerly } from '../security/eager-acl.ts'
import { handleConnect } from '../sessions/handshake.ts'
import { admitLocalWrite, closeLocalSession } from '../sessions/local-sessions.ts'
import {
  copyRequestFrame,
  enqueueRequest,
  REQUEST_HEADER_BYTES,
  sendErrorInOrder,
  sendHeader,
} from './replies.ts'
import { serveRead } from './serve-read.ts'

/**
 * Handles a whole frame from a client. Returns false if no further frame should be taken for now.
 */
export function onFrame(
  pipeline: Pipeline,
  connection: Connection,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  pipeline.stats.packetsReceived++
  connection.stats.received++
  const { reader } = pipeline
  reader.reset(bytes, start, end)
  if (connection.phase === ConnectionPhase.fresh) return handleConnect(pipeline, connection, reader)
  if (end - start < REQUEST_HEADER_BYTES) {
    connection.refuse('a frame shorter than a request header', 'malformed')
    return false
  }
  const xid = reader.int()
  const type = reader.int()
  const { stats } = connection
  stats.lastOperation = type
  // Don't record the xids of pings and other special requests, so that the statistics keep showing
  // the last real request.
  if (xid >= 0) stats.lastCxid = xid
  if (connection.isClosePostponed && type !== OpCode.ping) return true
  return admit(pipeline, connection, xid, type)
}

/**
 * Decides whether to execute, delay or refuse the request. Returns false if the connection must not
 * process its next frame now.
 */
function admit(pipeline: Pipeline, connection: Connection, xid: number, type: number): boolean {
  const operation = operationOf(type)
  if (operation === undefined || operation.route === 'unknown') {
    sendHeader(pipeline, connection, xid, -1n, ErrorCode.unimplemented)
    connection.endAfterFlush(`unknown operation ${type}`)
    return false
  }
  if (operation.route === 'auth' || operation.route === 'sasl') {
    const handle = operation.route === 'auth' ? handleAuth : handleSasl
    return (
      handle(pipeline, connection, xid, pipeline.reader) && mayGoOn(pipeline, connection, false)
    )
  }
  const missing = missingAuth(pipeline, connection)
  if (missing !== undefined) {
    if (connection.session?.isLocal === true) pipeline.sessions.local.remove(connection.session.id)
    refuseWithoutAuth(pipeline, connection, xid, type, missing)
    return false
  }
  const { session } = connection
  if (session === undefined || session.isGone) {
    // Apache silently drops a request whose session is gone. We close the connection instead, so
    // that the client notices.
    connection.close('its session is not known any more')
    return false
  }
  const { limits, reader } = pipeline
  const sizeBytes = reader.remaining + REQUEST_HEADER_BYTES
  if (!limits.hasCapacityFor(sizeBytes)) {
    pipeline.metrics.large_requests_rejected.value++
    connection.refuse(
      `a request of ${sizeBytes} bytes while many large ones are on their way`,
      'throttled',
    )
    return false
  }
  if (type === OpCode.ping) pipeline.gate.pinged(connection, session)
  pipeline.touch(connection, session)
  connection.retryOutput()
  if (type === OpCode.ping && waitsForClose(connection)) {
    sendHeader(pipeline, connection, Xid.ping, pipeline.database.lastZxid, ErrorCode.ok)
    return mayGoOn(pipeline, connection, false)
  }
  const { subtrees } = connection
  if (
    (limits.sessions.hasRate && isRefusedForRate(pipeline, connection, operation, xid, type)) ||
    (subtrees !== undefined && isRefusedForPath(pipeline, connection, subtrees, xid, type))
  ) {
    return mayGoOn(pipeline, connection, false)
  }
  const weight = operation.route === 'write' ? weightOf(pipeline, connection, type) : 0
  if (limits.mustWait(weight)) {
    // Record the time of the last read from the socket (`heardAtMs`) as the request's arrival time.
    // The request arrived with that read or an earlier one. Nothing more is read from this
    // connection while the request waits.
    limits.throttle(connection, {
      bytes: copyRequestFrame(reader),
      weight,
      receivedAtMs: connection.heardAtMs,
    })
    return false
  }
  execute(pipeline, connection, operation, xid, type)
  return mayGoOn(pipeline, connection, operation.mayTakeLong)
}

/**
 * Whether the client is waiting for a closeSession that the leader may put off for seconds
 * (`SessionCloser`). Its pings are then answered out of order, which clients accept. Otherwise the
 * client would give up the connection, and never learn that its session was closed.
 */
function waitsForClose({ isClosePostponed, waiting }: Connection): boolean {
  const oldest = waiting.peek()
  return isClosePostponed || (oldest?.waits === 'forwarded' && oldest.type === OpCode.closeSession)
}

/**
 * A busy connection regularly checks whether it should pause so that other clients can be served.
 * The check reads the clock, which would be too costly after every cheap request. This is the
 * number of cheap requests between two checks. It must be a power of two.
 */
export const REQUESTS_PER_YIELD_CHECK = 16
/**
 * If a connection has more unsent output than this, the member checks after every request whether
 * it should serve other clients first.
 */
const MUCH_OUTPUT_BYTES: number = 64 << 10

/** Whether the connection may process its next request right away, instead of waiting. */
function mayGoOn({ limits }: Pipeline, connection: Connection, mayTakeLong: boolean): boolean {
  if (!limits.mayRead(connection)) return false
  const isCheckDue =
    (connection.stats.received & (REQUESTS_PER_YIELD_CHECK - 1)) === 0 ||
    mayTakeLong ||
    connection.output.length > MUCH_OUTPUT_BYTES
  return !isCheckDue || !connection.yieldIfBusy()
}

/**
 * Checks whether a read is so large that it may have to wait until there is memory for its reply.
 * Always returns false during a role change, when the member resubmits a connection's unanswered
 * requests all at once. A read among those requests must not wait, because a write right behind it
 * could overtake it.
 */
function needsRoom({ database, reader }: Pipeline, connection: Connection, type: number): boolean {
  return !connection.isPausedFor(PauseReason.noRole) && isLargeRead(database.tree, type, reader)
}

/** Whether the next request of the connection has to wait until there is room for its reply. */
export function nextNeedsRoom(pipeline: Pipeline, connection: Connection): boolean {
  const { database, limits, memory, reader } = pipeline
  const next = connection.waiting.peek()
  if (!memory.isShortOfRoom || next?.waits !== 'turn') return false
  reader.reset(next.bytes, 4, next.bytes.length)
  next.isLarge = isLargeRead(database.tree, reader.int(), reader)
  return limits.waitsForRoom(connection)
}

function weightOf({ reader }: Pipeline, { idBytes }: Connection, type: number): number {
  return writeWeight(type, reader.bytes, reader.position, reader.end, idBytes)
}

/**
 * Counts the request towards its session's rate limit. If the limit refuses the request, replies
 * with an error and returns true.
 */
function isRefusedForRate(
  pipeline: Pipeline,
  connection: Connection,
  { route }: Operation,
  xid: number,
  type: number,
): boolean {
  const err = pipeline.limits.sessions.rateRefusal(connection, type, pipeline.time.nowMs)
  if (err === ErrorCode.ok) return false
  const { bytes, position, end } = pipeline.reader
  pipeline.ranking.counts?.request(connection, type, route === 'write', bytes, position, end, 0)
  sendErrorInOrder(pipeline, connection, xid, err)
  return true
}

/**
 * Checks the request of a user who is confined to certain subtrees. If the request names a path
 * outside them, replies with an error and returns true.
 */
function isRefusedForPath(
  pipeline: Pipeline,
  connection: Connection,
  subtrees: AllowedSubtrees,
  xid: number,
  type: number,
): boolean {
  const err = checkConfinement(subtrees, pipeline.reader, type)
  if (err !== ErrorCode.ok) sendErrorInOrder(pipeline, connection, xid, err)
  return err !== ErrorCode.ok
}

/** Executes a request that was admitted before and had to wait; `bytes` is its whole frame. */
export function executeFrame(pipeline: Pipeline, connection: Connection, bytes: Uint8Array): void {
  const { reader } = pipeline
  reader.reset(bytes, 0, bytes.length)
  const xid = reader.int()
  const type = reader.int()
  const operation = operationOf(type)
  if (operation === undefined) failInvariant('only known operations are put off', { type })
  execute(pipeline, connection, operation, xid, type)
}

/**
 * Executes a request. A read that needn't wait is served right here. This is the hot path, so all
 * other work is in `dispatch`.
 */
function execute(
  pipeline: Pipeline,
  connection: Connection,
  operation: Operation,
  xid: number,
  type: number,
): void {
  const isLocalRead =
    operation.route === 'read' ||
    (operation.route === 'sync' && pipeline.roleStages.sync === undefined)
  const before = connection.waiting.length
  if (!isLocalRead || before > 0 || connection.session?.isClosing === true) {
    dispatch(pipeline, connection, operation, xid, type)
  } else if (pipeline.memory.isShortOfRoom && needsRoom(pipeline, connection, type)) {
    defer(pipeline, connection)
    pipeline.limits.hold(connection)
  } else serveRead(pipeline, connection, operation, xid, type, connection.cameAtMs, 'queue')
}

/**
 * Passes a request to its handler. The handler of a write or sync depends on the member's role. If
 * the handler doesn't answer at once, the request's size counts towards the limits for requests in
 * flight.
 */
function dispatch(
  pipeline: Pipeline,
  connection: Connection,
  operation: Operation,
  xid: number,
  type: number,
): void {
  const { limits, reader, roleStages: role } = pipeline
  const sizeBytes = reader.remaining + REQUEST_HEADER_BYTES
  const before = connection.waiting.length
  const weight = operation.route === 'write' ? weightOf(pipeline, connection, type) : sizeBytes
  const { clock } = pipeline.ports
  const beganMs = operation.mayTakeLong ? clock.monotonicMs() : 0
  if (operation.route === 'write') {
    const { bytes, position, end } = reader
    pipeline.ranking.counts?.request(connection, type, true, bytes, position, end, 0)
    limits.pace.charge(connection, sizeBytes, pipeline.time.nowMs)
    const err = refusalOf(pipeline, connection, operation, type)
    if (err !== ErrorCode.ok) sendErrorInOrder(pipeline, connection, xid, err)
    else if (connection.session?.isLocal === true)
      dispatchLocalWrite(pipeline, connection, operation, xid, type)
    else role.write(pipeline, connection, operation, xid, type)
  } else if (connection.session?.isClosing === true) {
    // The session is closing, so refuse the request. The error is sent after the replies to earlier
    // requests.
    sendErrorInOrder(pipeline, connection, xid, ErrorCode.sessionExpired)
  } else if (operation.route === 'sync' && role.sync !== undefined) {
    role.sync(pipeline, connection, copyRequestFrame(reader))
  } else if (operation.route === 'read' || operation.route === 'sync') {
    defer(pipeline, connection)
  } else {
    connection.refuse(`operation ${type} is not for clients`, 'malformed')
  }
  const tookMs = operation.mayTakeLong ? clock.monotonicMs() - beganMs : 0
  const newest = connection.waiting.at(before)
  if (newest === undefined) return
  limits.beginLarge(newest, sizeBytes)
  limits.weigh(connection, newest, operation, weight)
  const { slowRequests, time } = pipeline
  const queueMs = time.nowMs - connection.cameAtMs
  if (queueMs + tookMs >= slowRequests.notableMs) slowRequests.taken(newest, queueMs, tookMs)
}

/**
 * Returns an error code if the write must be refused right away, without creating a transaction.
 * Otherwise returns `ok`.
 */
function refusalOf(
  pipeline: Pipeline,
  connection: Connection,
  operation: WriteOperation,
  type: number,
): ErrorCode {
  const { config, limits } = pipeline
  const isReadOnly = connection.listener.isReadOnly === true && type !== OpCode.closeSession
  if (isReadOnly || !limits.takesWrite(type, pipeline.time.nowMs)) return ErrorCode.notReadOnly
  if (!config.auth.eagerAclCheck) return ErrorCode.ok
  return checkAclEagerly(pipeline, connection, operation, type)
}

/** Routes a write from a local session, which is a session that only this member knows about. */
function dispatchLocalWrite(
  pipeline: Pipeline,
  connection: Connection,
  operation: WriteOperation,
  xid: number,
  type: number,
): void {
  const { session } = connection
  if (session === undefined) return
  if (type === OpCode.closeSession) {
    if (connection.waiting.length === 0) {
      closeLocalSession(pipeline, connection, session, xid)
      return
    }
    session.isCloseAsked = true
    defer(pipeline, connection)
  } else if (session.isCloseAsked) {
    // Refuse the write, because the client has already asked to close this local session. The write
    // might upgrade the session to a global one. The pending close would then end only the local
    // session, and the global session would stay open.
    sendErrorInOrder(pipeline, connection, xid, ErrorCode.sessionExpired)
  } else if (admitLocalWrite(pipeline, connection, session, xid, type)) {
    pipeline.roleStages.write(pipeline, connection, operation, xid, type)
  }
}

/**
 * Copies the request's frame and queues it. The request waits until an earlier write of its session
 * has finished, or until there is memory for its reply.
 */
function defer(pipeline: Pipeline, connection: Connection): void {
  const bytes = copyRequestFrame(pipeline.reader)
  enqueueRequest(pipeline, connection, { waits: 'turn', bytes, receivedAtMs: connection.cameAtMs })
}

/** Serves a deferred request once the earlier requests of its connection have been answered. */
export function serveDeferred(
  pipeline: Pipeline,
  connection: Connection,
  bytes: Uint8Array,
  receivedAtMs: number,
): void {
  const { reader } = pipeline
  reader.reset(bytes, 0, bytes.length)
  const xid = reader.int()
  const type = reader.int()
  const operation = operationOf(type)
  const { session } = connection
  if (type === OpCode.closeSession && session?.isLocal === true) {
    closeLocalSession(pipeline, connection, session, xid)
    return
  }
  if (operation?.route !== 'read' && operation?.route !== 'sync') {
    failInvariant('only reads are deferred', { type })
  }
  const waited = operation.route === 'sync' ? WAITS_FOR[pipeline.role] : 'order'
  serveRead(pipeline, connection, operation, xid, type, receivedAtMs, waited)
}
