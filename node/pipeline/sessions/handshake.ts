/** ConnectRequest and ConnectResponse (client.md "Handshake"). */

import { epochOf, hex, type SessionId, sessionId, zxid } from '../../../lib/wire/ids.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { type ConnectRequest, connectRequest } from '../../../lib/wire/records/proto.ts'
import type { Failure } from '../../../lib/wire/status/failure-kinds.ts'
import type { RefusalKind } from '../../../lib/wire/status/refusals.ts'
import { LOCAL_OWNER } from '../../sessions/tracker.ts'
import { type Connection, ConnectionPhase } from '../connections/connection.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import type { WantedSession } from '../limits/connection-throttle.ts'
import type { Pipeline } from '../pipeline.ts'
import { onlySuperUser } from '../security/auth-requests.ts'
import { completeHandshake, refuseEndedSession, refuseSession } from './attach.ts'
import { awaitEarlierWrites, lastZxidOfSession } from './earlier-writes.ts'
import { openLocalSession, reattachLocalSession } from './local-sessions.ts'

/** Handles the first frame of a connection. No further frame is taken until the session exists. */
export function handleConnect(pipeline: Pipeline, connection: Connection, reader: Reader): boolean {
  pipeline.metrics.connection_request_count.value++
  pipeline.metrics.connection_token_deficit.observe(pipeline.limits.connectRequests.deficit)
  let request: ConnectRequest
  try {
    request = connectRequest.read(reader)
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    connection.refuse(`unreadable ConnectRequest: ${error.message}`, 'notZookeeper')
    return false
  }
  if (pipeline.awaitingElection === undefined) return connect(pipeline, connection, request)
  // An election is running, so the request waits. The socket is not paused, so that the member
  // notices if the client gives up.
  const passwd = request.passwd && Uint8Array.from(request.passwd)
  pipeline.awaitingElection.set(connection, { ...request, passwd })
  return false
}

/**
 * Makes ConnectRequests wait for the election from now on. Refusing them would be slower, because a
 * refused client backs off for much longer.
 */
export function holdConnects(pipeline: Pipeline): void {
  pipeline.awaitingElection ??= new Map()
}

/**
 * Answers the ConnectRequests that were held back during an election. If the member still isn't
 * serving, they are refused.
 */
export function releaseConnects(pipeline: Pipeline): void {
  const waiting = pipeline.awaitingElection
  if (waiting === undefined) return
  pipeline.awaitingElection = undefined
  pipeline.cycle(() => {
    for (const [connection, request] of waiting) {
      // Don't attach a client that has given up. It may have moved to another member, and its
      // session must stay there.
      if (connection.isHungUp) connection.close('the client closed its side')
      if (connection.isOpen && connect(pipeline, connection, request)) pipeline.wake(connection)
    }
  })
}

/** Handles a ConnectRequest. Returns true if the connection's next request may be taken at once. */
function connect(pipeline: Pipeline, connection: Connection, request: ConnectRequest): boolean {
  const refusal = refusalOf(pipeline, connection, request)
  if (refusal !== undefined) {
    const { kind, text: reason } = refusal
    const { address } = connection.remote
    if (kind === 'newerZxid') pipeline.refusals.noteNewerZxid(address, request.lastZxidSeen, reason)
    else pipeline.refusals.note(kind, address, reason)
    pipeline.ports.log.info('connection refused', { client: connection.client, reason })
    connection.close(reason)
    return false
  }
  if (!pipeline.memory.admitsSession(connection.remote.address, request.sessionId === 0n)) {
    pipeline.metrics.connection_rejected.value++
    pipeline.refusals.note('memory', connection.remote.address, 'memory is short')
    connection.close('memory is short')
    return false
  }
  connection.hasReadOnlyByte = request.readOnly !== undefined
  connection.phase = ConnectionPhase.attaching
  connection.touchedAtMs = pipeline.time.nowMs
  const timeoutMs = negotiate(pipeline, request.timeOut)
  if (request.sessionId === 0n) {
    const { limits } = pipeline
    // Only a new session is throttled. Re-attaching to an existing one never waits.
    if (limits.mustQueue()) {
      limits.throttle(connection, { timeoutMs, weight: 0, receivedAtMs: connection.heardAtMs })
    } else beginSession(pipeline, connection, timeoutMs)
    return takesRequests(connection)
  }
  const id = sessionId(request.sessionId)
  if (request.passwd === null || !pipeline.ports.passwords.matches(id, request.passwd)) {
    // Check the password before the session's current connection is closed, so that a wrong
    // password can't disconnect the real client.
    refuseSession(pipeline, connection, id, 'wrong password')
    return false
  }
  pipeline.metrics.connection_revalidate_count.value++
  if (!reattachLocalSession(pipeline, connection, id, timeoutMs)) {
    pipeline.roleStages.reattach(pipeline, connection, id, timeoutMs)
  }
  return takesRequests(connection)
}

export function beginSession(pipeline: Pipeline, connection: Connection, timeoutMs: number): void {
  const { sessions } = pipeline.config
  // On some ports, a client is allowed only if it authenticates as the super user.
  // But a client needs a session before it can authenticate. So give it a local session at first,
  // which needs no transaction. A client that never authenticates then writes nothing to the log.
  const isOnTrial =
    onlySuperUser(pipeline, connection.listener) !== undefined && pipeline.role !== 'readOnly'
  if (sessions.localEnabled || isOnTrial) openLocalSession(pipeline, connection, timeoutMs)
  else pipeline.roleStages.newSession(pipeline, connection, timeoutMs)
}

function takesRequests(connection: Connection): boolean {
  const { phase } = connection
  return phase === ConnectionPhase.attached && !connection.isPausedFor(PauseReason.earlierWrites)
}

/** Returns the reason to close the connection without a reply, or undefined if it may continue. */
function refusalOf(
  pipeline: Pipeline,
  { listener }: Connection,
  request: ConnectRequest,
): Failure<RefusalKind> | undefined {
  if (!pipeline.isServing || pipeline.ports.ensemble?.isWithoutLease === true) {
    pipeline.metrics.cnxn_closed_without_zk_server_running.value++
    return { kind: 'notServing', text: 'not serving' }
  }
  if (pipeline.role === 'readOnly' && request.readOnly !== true) {
    return { kind: 'readOnly', text: 'read-only mode' }
  }
  // A port for the super user resumes no session, because anyone who knows the session id could
  // take the session from a client of another port.
  const refusal = request.sessionId === 0n ? undefined : onlySuperUser(pipeline, listener)
  if (refusal !== undefined) return refusal
  if (
    !pipeline.limits.connectRequests.admit(wantedSession(pipeline, request), pipeline.time.nowMs)
  ) {
    pipeline.metrics.connection_rejected.value++
    return { kind: 'throttled', text: 'connection throttle' }
  }
  const { lastZxid } = pipeline.database
  // A client is normally refused if it has seen a later zxid than ours. But a recovery from a lost
  // quorum can discard transactions, so the client may have seen a zxid that no member will ever
  // reach. So accept the client if its zxid is from a finished epoch, and we have all of that
  // epoch's committed transactions.
  const isOfPast = epochOf(zxid(request.lastZxidSeen)) < pipeline.lastRole.wholeBelow
  if (request.lastZxidSeen > lastZxid && !isOfPast) {
    const text = `client has seen zxid ${hex(request.lastZxidSeen)}, this member is at ${hex(lastZxid)}`
    return { kind: 'newerZxid', text }
  }
  return undefined
}

function wantedSession({ config }: Pipeline, request: ConnectRequest): WantedSession {
  if (request.sessionId !== 0n) return 'renewed'
  return config.sessions.localEnabled ? 'local' : 'global'
}

function negotiate(pipeline: Pipeline, askedMs: number): number {
  const { minTimeoutMs, maxTimeoutMs } = pipeline.config.sessions
  return Math.min(Math.max(askedMs, minTimeoutMs), maxTimeoutMs)
}

/**
 * Re-attaches a session without asking another member. Only a standalone member and the leader can
 * do that, because they know all sessions.
 */
export function reattachHere(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
): void {
  const known = pipeline.sessions.global.get(id)
  if (known === undefined || known.isClosing) {
    pipeline.closer?.hurry(id)
    refuseEndedSession(pipeline, connection, { id, timeoutMs }, 'unknown or expired')
    return
  }
  known.owner = LOCAL_OWNER
  completeHandshake(pipeline, connection, id, timeoutMs)
  awaitEarlierWrites(pipeline, connection, lastZxidOfSession(pipeline, id))
}
