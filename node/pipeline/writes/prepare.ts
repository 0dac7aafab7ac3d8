/**
 * Second stage of a write: checks it against the tree plus all changes in flight, and turns it
 * into a transaction (client.md "Pending changes" and "Failed writes"). A refused write becomes a
 * transaction too.
 */
import { type Membership, parseMembership } from '../../../lib/wire/config-string.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { zxid as asZxid, type SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import type { RawAcl } from '../../../lib/wire/records/data.ts'
import {
  type CreateSessionTxn,
  DIGEST_VERSION,
  type TxnBody,
} from '../../../lib/wire/records/txn.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { RecordWriter } from '../../../lib/wire/writer.ts'
import { ENDING_TIMEOUT_MS, LOCAL_OWNER, type Session } from '../../sessions/tracker.ts'
import type { Connection } from '../connections/connection.ts'
import { isHugeMulti, txnWeight } from '../limits/lanes.ts'
import {
  canListEphemerals,
  closeSession,
  deleteEphemerals,
  deletionBatches,
} from '../ops/close-session.ts'
import { deleteContainer } from '../ops/delete.ts'
import { firstErrorOf, NoTransaction, refusedGrowthTxn } from '../ops/multi.ts'
import type { WriteOperation, WritePreparation } from '../ops/operation.ts'
import { setAcl } from '../ops/set-acl.ts'
import type { Pipeline } from '../pipeline.ts'
import { copyRequestFrame, sendErrorInOrder } from '../requests/replies.ts'
import { WriteRequest } from '../requests/request.ts'
import type { Requester } from './write-checks.ts'

/** Turns a request that couldn't be parsed into an error transaction. */
const REFUSAL: WritePreparation<ErrorCode> = { prepare: (_checks, _requester, err) => err }

const createSession: WritePreparation<number, CreateSessionTxn> = {
  prepare: (_checks, _requester, timeoutMs) => ({ type: OpCode.createSession, timeoutMs }),
}

/**
 * Holds a copy of each write request's bytes. A transaction points into the bytes of its request,
 * so those bytes must stay unchanged until the transaction has been applied.
 */
const records = new RecordWriter()

export function prepareWrite(
  pipeline: Pipeline,
  connection: Connection,
  operation: WriteOperation,
  xid: number,
  type: number,
): void {
  const { view, position, remaining } = pipeline.reader
  if (isHugeMulti(type, remaining)) pipeline.memory.review()
  const frame = pipeline.audit.isEnabled ? copyRequestFrame(pipeline.reader) : undefined
  const kept = records.begin(remaining).rawRange(view, position, remaining)
  const keptReader = pipeline.checks.reader
  keptReader.reset(kept.bytes, records.start, kept.length)
  let preparation: WritePreparation = operation
  let record: unknown
  try {
    record = operation.read(keptReader, type)
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    // If a request can't be parsed, only reply with the error and create no transaction. Apache
    // does log an error transaction in this case, but doesn't use up a zxid for it. The exception
    // is a multi that can't be parsed. Apache gives that a new zxid, so we create a transaction for
    // it.
    if (type !== OpCode.multi || error instanceof NoTransaction) {
      sendErrorInOrder(pipeline, connection, xid, ErrorCode.marshallingError)
      return
    }
    preparation = REFUSAL
    record = ErrorCode.marshallingError
  }
  const requester: Requester = {
    sessionId: connection.sessionId,
    session: connection.session,
    ids: connection.ids,
    isInternal: false,
    owner: LOCAL_OWNER,
  }
  if (type === OpCode.closeSession) {
    proposeClose(pipeline, connection, requester, xid, frame)
    return
  }
  const request = propose(pipeline, connection, requester, xid, type, preparation, record)
  request.frame = frame
  connection.waiting.push(request)
}

/**
 * Prepares a write that a learner has forwarded for one of its clients. The learner replies to the
 * client when it receives the commit.
 */
export function prepareForwardedWrite(
  pipeline: Pipeline,
  requester: Requester,
  operation: WriteOperation,
  xid: number,
  type: number,
  reader: Reader,
): void {
  if (type === OpCode.closeSession) {
    proposeClose(pipeline, undefined, requester, xid)
    return
  }
  if (isHugeMulti(type, reader.remaining)) pipeline.memory.review()
  let preparation: WritePreparation = operation
  let record: unknown
  try {
    record = operation.read(reader, type)
    if (!pipeline.limits.takesWrite(type, pipeline.time.nowMs)) {
      preparation = REFUSAL
      record = ErrorCode.notReadOnly
    }
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    preparation = REFUSAL
    record = ErrorCode.marshallingError
  }
  propose(pipeline, undefined, requester, xid, type, preparation, record)
}

/** Proposes closing a session that has expired or has no client. */
export function proposeCloseSession(pipeline: Pipeline, sessionId: SessionId): void {
  proposeClose(pipeline, undefined, internal(sessionId), 0)
}

function proposeClose(
  pipeline: Pipeline,
  connection: Connection | undefined,
  requester: Requester,
  xid: number,
  frame?: Uint8Array,
): void {
  const close = (): void => {
    if (!canListEphemerals(pipeline.checks, requester.sessionId)) {
      proposeAllDeletions(pipeline, requester.sessionId)
    }
    const open = connection?.isOpen === true ? connection : undefined
    const type = OpCode.closeSession
    const request = propose(pipeline, open, requester, xid, type, closeSession, undefined)
    request.frame = frame
    open?.waiting.push(request)
  }
  if (pipeline.closer === undefined) close()
  else if (!pipeline.closer.close(requester.sessionId, close) && connection !== undefined) {
    connection.isClosePostponed = true
  }
}

/**
 * Proposes a transaction that marks a session as being closed. The transaction is a createSession
 * with the special timeout `ENDING_TIMEOUT_MS`. Later transactions delete the session's ephemeral
 * znodes in batches. Without the mark, a client could resume the session after a leader change,
 * although some of its ephemeral znodes are gone.
 */
export function proposeSessionEnding(pipeline: Pipeline, sessionId: SessionId): void {
  proposeInternal(pipeline, sessionId, OpCode.createSession, createSession, ENDING_TIMEOUT_MS)
}

/** Proposes one multi that deletes up to `most` ephemeral znodes of an ending session. */
export function proposeEphemeralDeletion(pipeline: Pipeline, owner: SessionId, most: number): void {
  const [paths = []] = deletionBatches(pipeline.checks, owner, most)
  proposeDeletion(pipeline, owner, paths)
}

function proposeAllDeletions(pipeline: Pipeline, owner: SessionId): void {
  const batches = [...deletionBatches(pipeline.checks, owner, Number.POSITIVE_INFINITY)]
  if (batches.length > 0) proposeSessionEnding(pipeline, owner)
  for (const paths of batches) proposeDeletion(pipeline, owner, paths)
}

function proposeDeletion(pipeline: Pipeline, owner: SessionId, paths: readonly string[]): void {
  proposeInternal(pipeline, 0n as SessionId, OpCode.multi, deleteEphemerals, [owner, paths])
}

/** Proposes the deletion of an empty container or an expired TTL znode. */
export function proposeReap(pipeline: Pipeline, path: string): void {
  proposeInternal(pipeline, 0n as SessionId, OpCode.deleteContainer, deleteContainer, path)
}

/**
 * Proposes an ACL change that comes from the member itself, not from a client. Use it only for a
 * znode whose current ACL gives everyone all permissions.
 */
export function proposeAcl(pipeline: Pipeline, path: string, acl: readonly RawAcl[]): void {
  proposeInternal(pipeline, 0n as SessionId, OpCode.setAcl, setAcl, { path, acl, version: -1 })
}

/**
 * Proposes turning a local session of this member into a global one. Call this just before
 * proposing a write that needs a global session.
 */
export function proposeSessionUpgrade(pipeline: Pipeline, { id, timeoutMs }: Session): void {
  proposeInternal(pipeline, id, OpCode.createSession, createSession, timeoutMs)
}

function proposeInternal<Request>(
  pipeline: Pipeline,
  sessionId: SessionId,
  type: number,
  operation: WritePreparation<Request>,
  record: Request,
): void {
  propose(pipeline, undefined, internal(sessionId), 0, type, operation, record)
}

function internal(sessionId: SessionId): Requester {
  return { sessionId, ids: [], isInternal: true, owner: LOCAL_OWNER }
}

/** Proposes a new session for a learner's client, with the id that the learner has chosen. */
export function proposeForwardedSession(
  pipeline: Pipeline,
  requester: Requester,
  timeoutMs: number,
): void {
  const session = pipeline.sessions.global.add(requester.sessionId, timeoutMs, pipeline.time.nowMs)
  session.owner = requester.owner
  session.heardOn(requester.owner)
  propose(pipeline, undefined, requester, 0, OpCode.createSession, createSession, timeoutMs)
}

/**
 * Proposes a new session, and starts tracking it right away. The client gets its reply when the
 * createSession transaction is applied.
 */
export function proposeSession(
  pipeline: Pipeline,
  connection: Connection,
  timeoutMs: number,
): void {
  const sessionId = pipeline.sessions.takeId()
  pipeline.sessions.global.add(sessionId, timeoutMs, pipeline.time.nowMs).owner = LOCAL_OWNER
  const { ids } = connection
  const requester: Requester = { sessionId, ids, isInternal: false, owner: LOCAL_OWNER }
  const type = OpCode.createSession
  connection.waiting.push(
    propose(pipeline, connection, requester, 0, type, createSession, timeoutMs),
  )
}

/**
 * Turns a request into the next transaction, and proposes that transaction. Returns the
 * WriteRequest that represents the write until it is committed.
 */
function propose<Request>(
  pipeline: Pipeline,
  connection: Connection | undefined,
  requester: Requester,
  xid: number,
  type: number,
  operation: WritePreparation<Request>,
  record: Request,
): WriteRequest {
  const { checks } = pipeline
  const { changes } = checks
  const zxid = asZxid(pipeline.lastProposed + 1n)
  pipeline.lastProposed = zxid
  const timeMs = pipeline.time.wallMs()
  changes.begin(zxid, timeMs)
  const outcome = operation.prepare(checks, requester, record)
  let body: TxnBody = typeof outcome === 'number' ? { type: OpCode.error, err: outcome } : outcome
  if (firstErrorOf(body) !== undefined) changes.undo()
  // A reconfig is accepted even if the tree has reached its memory limit. The limit may be low
  // because one voter has too little memory, and only a reconfig can remove that voter.
  else if (checks.growth.admits(requester.sessionId, type === OpCode.reconfig)) changes.keep()
  else {
    changes.undo()
    // The tree has no memory left for this write. Refuse it with the same error code as for a full
    // disk, because every client library knows that code.
    body = refusedGrowthTxn(body, ErrorCode.notReadOnly)
  }
  // As in Apache, an error transaction has no digest, because it changes nothing.
  const digest =
    checks.tree.options.digestEnabled && body.type !== OpCode.error
      ? { version: DIGEST_VERSION, treeDigest: changes.digest }
      : null
  const txn = { clientId: requester.sessionId, cxid: xid, zxid, timeMs, body, digest }
  const request = new WriteRequest(connection, type, txn, pipeline.time.nowMs)
  request.growthBytes = changes.growthBytes
  pipeline.proposed.push(request)
  pipeline.limits.taken(request)
  const sizeBytes = pipeline.proposals.propose(request, proposedConfig(body))
  request.sizeBytes = sizeBytes
  // To save memory, drop the parsed form of a huge multi, and keep only its serialized log entry.
  // Each member may have one huge multi in flight, so the leader may have to hold as many of them
  // as there are members.
  if (isHugeMulti(body.type, request.bytes.length)) request.dropParsed()
  else pipeline.memory.charge(txnWeight(body, sizeBytes))
  pipeline.stats.proposal.observe(sizeBytes)
  pipeline.metrics.proposal_count.value++
  return request
}

/**
 * Returns the new configuration if the transaction is a reconfig. The consensus code must use that
 * configuration from this transaction on.
 */
function proposedConfig(body: TxnBody): Membership | undefined {
  if (body.type !== OpCode.reconfig || body.data === null) return undefined
  return parseMembership(decodeUtf8(body.data, 0, body.data.length), true)
}
