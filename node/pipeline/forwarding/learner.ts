/**
 * A learner's side of writes, sessions and syncs. It forwards them to the leader and replies to
 * its client when the commit arrives (quorum.md "Followers" and "Sessions across members").
 */
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt, JuteError, Reader } from '../../../lib/wire/reader.ts'
import type { Id } from '../../../lib/wire/records/data.ts'
import {
  encodeForwardedRequest,
  encodeRevalidate,
  PacketType,
  type QuorumPacket,
  readRevalidated,
  UNUSED_ZXID,
} from '../../../lib/wire/records/quorum.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { Session } from '../../sessions/tracker.ts'
import { type Connection, ConnectionPhase } from '../connections/connection.ts'
import { UNWEIGHED_BYTES } from '../limits/lanes.ts'
import type { WriteOperation } from '../ops/operation.ts'
import type { Pipeline } from '../pipeline.ts'
import { enqueueRequest, REQUEST_HEADER_BYTES } from '../requests/replies.ts'
import { ForwardedWrite, type OpenSync } from '../requests/request.ts'
import { completeHandshake, refuseEndedSession } from '../sessions/attach.ts'
import { awaitEarlierWrites } from '../sessions/earlier-writes.ts'
import { serveWaitingRequests } from '../writes/commit.ts'

const ROOT_PATH: Uint8Array = new Writer().string('/').copy()

/** Handles the leader's answer to a SYNC or REVALIDATE. */
export function onLeaderAnswer(pipeline: Pipeline, packet: QuorumPacket): void {
  if (packet.type === PacketType.sync) {
    const open = pipeline.sentToLeader.takeSync()
    if (open !== undefined) answerSync(pipeline, open.connection, open.sync)
  } else if (packet.type === PacketType.revalidate) {
    onRevalidated(pipeline, packet)
  }
}

function onRevalidated(pipeline: Pipeline, packet: QuorumPacket): void {
  let answer: ReturnType<typeof readRevalidated>
  try {
    answer = readRevalidated(packet.data ?? new Uint8Array(0))
  } catch (error) {
    if (error instanceof JuteError) return
    throw error
  }
  const open = pipeline.sentToLeader.takeRevalidation(answer.session)
  if (open === undefined) return
  // The leader may report the session as invalid although this member is already serving it on this
  // connection. Nothing needs to be done then, because the connection is closed when the end of the
  // session is committed.
  if (answer.isValid) pipeline.gate.confirmed(open.connection, open.doubt)
  if (open.connection.phase !== ConnectionPhase.attaching) return
  if (!answer.isValid) {
    const { connection, id, timeoutMs } = open
    refuseEndedSession(pipeline, connection, { id, timeoutMs }, 'the leader does not know it')
    return
  }
  completeHandshake(pipeline, open.connection, open.id, open.timeoutMs)
  awaitEarlierWrites(pipeline, open.connection, packet.zxid)
  pipeline.wake(open.connection)
}

/**
 * Makes the connection wait until the ensemble has confirmed the sync. `request` is its whole
 * frame.
 */
export function beginSync(
  pipeline: Pipeline,
  connection: Connection,
  request: Uint8Array,
): OpenSync {
  const receivedAtMs = pipeline.time.nowMs
  const sync: OpenSync = { waits: 'sync', bytes: request, receivedAtMs, isAnswered: false }
  enqueueRequest(pipeline, connection, sync)
  return sync
}

/** Answers a sync, then the requests that waited behind it. */
export function answerSync(pipeline: Pipeline, connection: Connection, sync: OpenSync): void {
  sync.isAnswered = true
  if (connection.isOpen) serveWaitingRequests(pipeline, connection)
}

/** Sends a REQUEST to the leader. Returns its data. */
function send(
  pipeline: Pipeline,
  session: SessionId,
  cxid: number,
  opcode: number,
  body: Reader,
  ids: readonly Id[],
): Uint8Array {
  const data = encodeForwardedRequest({ session, cxid, opcode }, body)
  const packet = { type: PacketType.request, zxid: UNUSED_ZXID, data, authinfo: ids }
  pipeline.ports.ensemble?.forward(packet)
  return data
}

/** Forwards a write to the leader; the connection waits for the commit. */
function sendWrite(
  pipeline: Pipeline,
  connection: Connection,
  session: SessionId,
  xid: number,
  type: number,
  body: Reader,
): void {
  const data = send(pipeline, session, xid, type, body, connection.ids)
  enqueueRequest(pipeline, connection, new ForwardedWrite(xid, type, data, pipeline.time.nowMs))
}

export function forwardWrite(
  pipeline: Pipeline,
  connection: Connection,
  _operation: WriteOperation,
  xid: number,
  type: number,
): void {
  const { session } = connection
  if (session?.isLocal === true) session.writesForwarded++
  sendWrite(pipeline, connection, connection.sessionId, xid, type, pipeline.reader)
}

export function forwardSession(
  pipeline: Pipeline,
  connection: Connection,
  timeoutMs: number,
): void {
  const id = pipeline.sessions.takeId()
  const body = new Reader(new Writer(4).int(timeoutMs).bytes)
  pipeline.sentToLeader.creating(id, connection)
  sendWrite(pipeline, connection, id, 0, OpCode.createSession, body)
}

/**
 * Makes a local session global. The write that needs the global session is sent next, on the same
 * link.
 */
export function forwardUpgrade(pipeline: Pipeline, session: Session): void {
  const body = new Reader(new Writer(4).int(session.timeoutMs).bytes)
  send(pipeline, session.id, 0, OpCode.createSession, body, [])
}

/** Asks the leader about a session, because only the leader knows whether it is still alive. */
export function revalidateSession(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
): void {
  // First close any earlier connection of the session, so that it can't send more requests. The
  // leader's answer will contain a zxid. This member assumes that every transaction of the session
  // after that zxid was requested on the new connection.
  const reason = 'its session is being attached by another connection'
  pipeline.sessions.attached.get(id)?.close(reason)
  pipeline.sentToLeader.closeRevalidating(id, reason)
  connection.wanted = { id, timeoutMs }
  claimSession(pipeline, connection, id, timeoutMs)
}

/**
 * Tells the leader that this member now serves the session, and asks whether the session is alive.
 */
export function claimSession(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
): void {
  sendRevalidate(pipeline, connection, id, timeoutMs, true)
}

/**
 * Asks the leader whether a session is alive. Unlike `claimSession`, this doesn't move the session
 * to this member, because the client may already be using a newer connection.
 */
export function confirmSession(pipeline: Pipeline, connection: Connection, session: Session): void {
  sendRevalidate(pipeline, connection, session.id, session.timeoutMs, false)
}

function sendRevalidate(
  pipeline: Pipeline,
  connection: Connection,
  id: SessionId,
  timeoutMs: number,
  isMove: boolean,
): void {
  pipeline.sentToLeader.revalidating({ connection, id, timeoutMs, doubt: connection.doubt })
  const agoMs = pipeline.gate.assumedPingAgoMs(connection)
  const data = encodeRevalidate({ session: id, timeoutMs, isMove, agoMs })
  const packet = { type: PacketType.revalidate, zxid: UNUSED_ZXID, data, authinfo: null }
  pipeline.ports.ensemble?.forward(packet)
}

export function forwardSync(pipeline: Pipeline, connection: Connection, request: Uint8Array): void {
  const sync = beginSync(pipeline, connection, request)
  pipeline.sentToLeader.syncing(connection, sync)
  // If the request is large, send `/` as its path and leave out the client's authenticated ids. The
  // leader ignores both in a sync, whether it runs zkcluster or Apache, so they would only use up
  // bandwidth.
  const isLong = request.length + connection.idBytes > UNWEIGHED_BYTES
  const body = new Reader(isLong ? ROOT_PATH : request.subarray(REQUEST_HEADER_BYTES))
  const ids = isLong ? [] : connection.ids
  send(pipeline, connection.sessionId, intAt(request, 0), OpCode.sync, body, ids)
}
