/**
 * Attaches a connection to its session, or refuses it (client.md "Handshake" and "Re-attaching a
 * session").
 */
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { PASSWORD_BYTES } from '../../sessions/ids.ts'
import type { Session } from '../../sessions/tracker.ts'
import { type Connection, ConnectionPhase } from '../connections/connection.ts'
import type { Pipeline } from '../pipeline.ts'

/**
 * Tells a client that its session can't be attached. This is the only way for a client to learn
 * that its session has expired (client.md "Re-attaching a session").
 */
export function refuseSession(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  reason: string,
): void {
  // If our leader may be outdated, close the connection instead of reporting an expiry. The client
  // treats an expiry as final, but the session may have been created under a newer leader.
  if (pipeline.role !== 'readOnly' && pipeline.ports.ensemble?.isLeaseOverdue === true) {
    connection.close('the leader may be outdated, and does not know the session')
    return
  }
  pipeline.refusals.noteExpiredSession(connection.remote.address, id)
  pipeline.ports.log.info('session not attached', { session: id, reason })
  sendConnectResponse(pipeline, connection, 0n as SessionId, 0)
  connection.endAfterFlush('invalid session')
}

/**
 * Refuses a session that has ended or is being closed. The client learns of the expiry only after
 * the session's ephemeral znodes are gone. Otherwise it could open a new session, find its old
 * znodes still there, and lose them a moment later.
 */
export function refuseEndedSession(
  pipeline: Pipeline,
  connection: Connection,
  wanted: Pick<Session, 'id' | 'timeoutMs'>,
  reason: string,
): void {
  const { id } = wanted
  const { ensemble } = pipeline.ports
  // A leader that may be outdated may never commit the closeSession, so don't wait for it.
  if (!pipeline.database.sessions.has(id) || ensemble?.isLeaseOverdue === true) {
    refuseSession(pipeline, connection, id, reason)
    return
  }
  const { awaitingEnd } = pipeline.sessions
  awaitingEnd.get(id)?.close('its session is being attached by another connection')
  awaitingEnd.set(id, connection)
  connection.wanted = wanted
}

/** Tells the client that its session exists, and starts reading its next frames. */
export function completeHandshake(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
): void {
  // Close the session's old connection first, and add the session afterwards. A learner forgets a
  // session when the session's last connection closes, so closing later would undo the `add`.
  pipeline.sessions.attached.get(id)?.close('its session was attached by another connection')
  const session = pipeline.sessions.global.add(id, timeoutMs, pipeline.time.nowMs)
  if (session.isClosing) connection.close('its session ended while it was being made')
  else attachSession(pipeline, connection, session)
}

export function attachSession(pipeline: Pipeline, connection: Connection, session: Session): void {
  const { id } = session
  pipeline.sessions.attached.get(id)?.close('its session was attached by another connection')
  connection.session = session
  connection.wanted = undefined
  connection.phase = ConnectionPhase.attached
  pipeline.sessions.attached.set(id, connection)
  pipeline.whereabouts.onChange(id)
  sendConnectResponse(pipeline, connection, id, session.timeoutMs)
  pipeline.stats.packetsSent++
  connection.stats.lastOperation = OpCode.createSession
  connection.stats.lastCxid = 0
  pipeline.ports.log.debug('session attached', {
    session: id,
    client: connection.client,
    timeoutMs: session.timeoutMs,
  })
}

const NO_PASSWORD: Uint8Array = new Uint8Array(PASSWORD_BYTES)

function sendConnectResponse(
  { ports, role }: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
): void {
  const out = connection.out()
  const mark = out.beginFrame()
  out.int(0).int(timeoutMs).long(id)
  out.buffer(id === 0n ? NO_PASSWORD : ports.passwords.of(id))
  if (connection.hasReadOnlyByte) out.boolean(role === 'readOnly')
  out.endFrame(mark)
  connection.stats.sent++
}
