/**
 * The leader's side of requests that its learners forward (quorum.md "Proposals" and "Sessions
 * across members").
 */
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import {
  encodeRevalidated,
  PacketType,
  type QuorumPacket,
  readForwardedRequest,
  readRevalidate,
  readSessionTouches,
} from '../../../lib/wire/records/quorum.ts'
import type { Connection } from '../connections/connection.ts'
import { operationOf } from '../ops/table.ts'
import type { Pipeline } from '../pipeline.ts'
import { lastZxidOfSession } from '../sessions/earlier-writes.ts'
import { prepareForwardedWrite, proposeForwardedSession } from '../writes/prepare.ts'
import { answerSync, beginSync } from './learner.ts'

/**
 * Answers a client's `sync` request, after a quorum has confirmed that this member is still the
 * leader.
 */
export function syncConfirmed(pipeline: Pipeline, token: number): void {
  const open = pipeline.leaderSyncs.get(token)
  pipeline.leaderSyncs.delete(token)
  if (open !== undefined) answerSync(pipeline, open.connection, open.sync)
}

/**
 * Handles a sync from this member's own client. A quorum confirms it before the reply
 * (ZOOKEEPER-1675).
 */
export function syncOnLeader(
  pipeline: Pipeline,
  connection: Connection,
  request: Uint8Array,
): void {
  const token = pipeline.nextSyncToken++
  pipeline.leaderSyncs.set(token, { connection, sync: beginSync(pipeline, connection, request) })
  pipeline.ports.ensemble?.sync(token, undefined)
}

/**
 * Handles a REQUEST or REVALIDATE from the learner on `link`. An unreadable packet is logged and
 * dropped.
 */
export function onForwardedPacket(pipeline: Pipeline, link: number, packet: QuorumPacket): void {
  try {
    if (packet.type === PacketType.revalidate) onRevalidate(pipeline, link, packet)
    else onRequest(pipeline, link, packet)
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    pipeline.ports.log.warn('unreadable packet of a learner', { link, error: error.message })
  }
}

function onRequest(pipeline: Pipeline, link: number, packet: QuorumPacket): void {
  const { reader } = pipeline.checks
  reader.resetToPart(packet.data ?? NOTHING)
  const { session, cxid, opcode } = readForwardedRequest(reader)
  const requester = {
    sessionId: session,
    ids: packet.authinfo ?? [],
    isInternal: false,
    owner: link,
  }
  if (opcode === OpCode.sync) {
    pipeline.ports.ensemble?.sync(pipeline.nextSyncToken++, link)
  } else if (opcode === OpCode.createSession) {
    proposeForwardedSession(pipeline, requester, reader.int())
  } else {
    const operation = operationOf(opcode)
    if (operation?.route === 'write') {
      prepareForwardedWrite(pipeline, requester, operation, cxid, opcode, reader)
    } else {
      pipeline.ports.log.warn('a learner forwarded an operation that is no write', { link, opcode })
    }
  }
}

function onRevalidate(pipeline: Pipeline, link: number, packet: QuorumPacket): void {
  const { session: id, timeoutMs, isMove, agoMs = 0 } = readRevalidate(packet.data ?? NOTHING)
  if (isMove) pipeline.metrics.revalidate_count.value++
  const session = pipeline.sessions.global.get(id)
  const isValid = session !== undefined && !session.isClosing
  if (isValid) {
    const heardAtMs = Math.max(session.heardAtMs, pipeline.time.nowMs - agoMs)
    pipeline.sessions.global.add(id, timeoutMs, heardAtMs).heardOn(link)
  } else pipeline.closer?.hurry(id)
  if (isValid && isMove) {
    session.owner = link
    // The session has moved to the learner, so any connection that it still has on the leader is
    // stale.
    pipeline.sessions.attached.get(id)?.close('its session has moved to another member')
  }
  const data = encodeRevalidated(id, isValid)
  // A zkcluster learner applies the transactions up to this zxid before it serves the client's new
  // connection. Apache's learners ignore the zxid.
  const zxid = lastZxidOfSession(pipeline, id)
  const answer = { type: PacketType.revalidate, zxid, data, authinfo: null }
  pipeline.ports.ensemble?.answer(link, answer)
}

/**
 * Handles a learner's report of the sessions whose clients it has heard from. An observer master
 * passes the report on to the leader.
 */
export function onSessionTouches(pipeline: Pipeline, link: number, touches: Uint8Array): void {
  try {
    const isLeader = pipeline.role === 'leader'
    for (const { session: id, timeoutMs } of readSessionTouches(touches)) {
      const session = isLeader ? pipeline.sessions.global.get(id) : undefined
      if (session !== undefined) {
        // The client may have negotiated another time-out since the session was created.
        session.timeoutMs = timeoutMs
        session.heardOn(link)
        pipeline.sessions.global.touch(session, pipeline.time.nowMs)
      } else if (!isLeader) pipeline.sentToLeader.relayTouch(id, timeoutMs)
    }
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    pipeline.ports.log.warn('unreadable touches of a learner', { error: error.message })
  }
}

const NOTHING: Uint8Array = new Uint8Array(0)
