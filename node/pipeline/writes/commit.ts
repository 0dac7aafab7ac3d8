/**
 * The last stages of a write: apply it to the tree, reply to the client, and resume the requests
 * that waited behind it.
 */
import { failInvariant, invariant } from '../../../lib/base/invariant.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt, Reader, UNLIMITED_FIELD_BYTES } from '../../../lib/wire/reader.ts'
import { readTxn, type SingleTxn, type Txn, type TxnBody } from '../../../lib/wire/records/txn.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import type { OnOperationApplied } from '../../tree/database.ts'
import type { TxnEntry } from '../../zab/inputs.ts'
import type { Connection } from '../connections/connection.ts'
import { isHugeMulti, txnWeight, UNWEIGHED_BYTES } from '../limits/lanes.ts'
import { hasTooMuchUnreadOutput, limitUnreadReplies } from '../limits/unread-replies.ts'
import {
  firstErrorOf,
  resultType,
  writeErrorResult,
  writeMultiEnd,
  writeMultiHeader,
} from '../ops/multi.ts'
import { operationOf } from '../ops/table.ts'
import type { Pipeline } from '../pipeline.ts'
import { nextNeedsRoom, REQUESTS_PER_YIELD_CHECK, serveDeferred } from '../requests/receive.ts'
import {
  beginReply,
  closeIfSessionEnding,
  countReply,
  endReply,
  observeLatency,
  REQUEST_HEADER_BYTES,
  sendHeader,
} from '../requests/replies.ts'
import { type ForwardedWrite, type WaitingRequest, WriteRequest } from '../requests/request.ts'
import { auditCommit } from '../security/audit.ts'
import { completeHandshake, refuseSession } from '../sessions/attach.ts'
import { resumeAfterEarlierWrites } from '../sessions/earlier-writes.ts'

const entryReader = new Reader(undefined, UNLIMITED_FIELD_BYTES, true)

/**
 * Applies the transactions of a standalone server up to `upTo`. Without other members, a
 * transaction is committed as soon as it is durable.
 */
export function deliverUpTo(pipeline: Pipeline, upTo: Zxid): void {
  const { commits, proposed } = pipeline
  pipeline.cycle(() => {
    for (;;) {
      // The oldest proposals may already be waiting in the backlog.
      const own = proposed.at(commits.length)
      if (own === undefined || own.zxid > upTo) return
      commits.add(own)
    }
  })
}

/**
 * Applies a transaction that the ensemble has committed, and replies if a client of this member
 * sent the request. While the member is between two roles, this is also called for transactions
 * that aren't committed yet. `isCommitted` is then false.
 */
export function deliverEntry(
  pipeline: Pipeline,
  entry: TxnEntry,
  isCommitted: boolean = true,
): void {
  // A leader that was re-elected may still have to apply proposals that it made in its previous
  // epoch. No client is waiting for those proposals any more (`isAbandoned`), so treat them like
  // transactions from another member.
  if (entry instanceof WriteRequest && !entry.isAbandoned) {
    commitOwn(pipeline, entry)
  } else {
    entryReader.resetToPart(entry.bytes)
    const txn = readTxn(entryReader)
    commitOfOthers(pipeline, txn, isCommitted)
    pipeline.limits.committed(txn)
    pipeline.memory.charge(txnWeight(txn.body, entry.bytes.length))
  }
  resumeAfterEarlierWrites(pipeline)
}

/** Applies a committed write that this member has prepared. */
function commitOwn(pipeline: Pipeline, request: WriteRequest): void {
  invariant(pipeline.proposed.shift() === request, 'own proposals are committed in their order')
  pipeline.limits.answered(request)
  if (isHugeMulti(request.txn.body.type, request.bytes.length)) {
    pipeline.memory.review()
    entryReader.resetToPart(request.bytes)
    request.txn = readTxn(entryReader)
  }
  const { txn, connection } = request
  if (connection !== undefined) answerSyncsBefore(pipeline, connection, request)
  const answers = connection !== undefined && connection.isOpen
  apply(pipeline, txn, answers, true)
  pipeline.eventPace.applied(connection)
  pipeline.checks.changes.applied(txn.zxid)
  pipeline.checks.growth.applied(request.growthBytes)
  if (pipeline.audit.isEnabled && connection !== undefined) auditCommit(pipeline, request, txn)
  settleSession(pipeline, txn, connection)
  if (answers) answer(pipeline, connection, request, txn)
  // Free the parts of the request that are no longer needed. The consensus code keeps this request
  // so that it can send the transaction to learners. But that code counts only the log entry
  // towards its memory limit, so nothing would limit the memory of the other parts.
  request.frame = undefined
  if (request.sizeBytes > UNWEIGHED_BYTES) request.dropParsed()
}

/**
 * Applies a transaction that another member has prepared. A client of this member may be waiting
 * for it. If `isCommitted` is false, the transaction may still be undone, so that client is
 * disconnected without a reply.
 */
function commitOfOthers(pipeline: Pipeline, txn: Txn, isCommitted: boolean): void {
  const found = pipeline.sentToLeader.askedBy(pipeline.sessions, txn)
  if (!isCommitted) found?.connection.close('what it asked is applied, and may still be undone')
  else if (found !== undefined) answerSyncsBefore(pipeline, found.connection, found.request)
  const asked = found?.connection.isOpen === true ? found : undefined
  apply(pipeline, txn, asked !== undefined, false)
  pipeline.eventPace.applied(asked?.connection)
  const { body } = txn
  const isRefused = body.type === OpCode.error && body.err === ErrorCode.notReadOnly
  // If the leader has refused a write because its disk is full, this member refuses writes itself
  // for a while. But a leader that is short of memory sends the same error, and still accepts some
  // writes. So conclude that the disk is full only if the write was small and the tree isn't near
  // its memory limit.
  const isSmall = found !== undefined && found.request.heavy === undefined
  if (isRefused && isSmall && !pipeline.memory.tree.isNearlyFull) {
    pipeline.limits.refusedByLeader(pipeline.time.nowMs)
  }
  if (pipeline.isServing) pipeline.checkDigest(txn)
  if (pipeline.audit.isEnabled && asked !== undefined) {
    const { connection, request } = asked
    auditCommit(pipeline, { connection, type: request.type, frame: request.bytes }, txn)
  }
  settleSession(pipeline, txn, asked?.connection)
  if (asked !== undefined) answer(pipeline, asked.connection, asked.request, txn)
}

/**
 * Answers the syncs that are queued ahead of `request`, a write that has just been committed. A
 * sync must wait for proof that a quorum still followed the leader after the sync arrived. The
 * write arrived after the sync, so its commit is such a proof. The syncs and the reads behind them
 * are answered now, before the write changes the tree.
 */
function answerSyncsBefore(
  pipeline: Pipeline,
  connection: Connection,
  request: WaitingRequest,
): void {
  for (let next = connection.waiting.peek(); next !== request; next = connection.waiting.peek()) {
    if (next?.waits !== 'sync') return
    next.isAnswered = true
    serveWaitingRequests(pipeline, connection)
  }
}

function apply(pipeline: Pipeline, txn: Txn, answers: boolean, isOwn: boolean): void {
  const { database, scratch, traffic } = pipeline
  const { body, zxid } = txn
  const isFailed = firstErrorOf(body) !== undefined
  scratch.clear()
  // Serialize the result of each operation while the transaction is being applied. That way, each
  // Stat in a multi shows the znode as it was right after that operation.
  const err = database.apply(txn, answers ? resultWriter(pipeline, body, isFailed) : undefined)
  // A transaction from another member may fail to apply, if the tree was loaded from a fuzzy
  // snapshot that already contains its change. This member's own transactions were checked against
  // its tree, so applying them must always succeed.
  if (isOwn && err !== ErrorCode.ok) {
    failInvariant('what was checked before its proposal can be applied', { zxid, err })
  }
  if (!isFailed && err === ErrorCode.ok) traffic.wrote(body)
  // Don't record a digest while the member is being synchronised. Its tree may already contain
  // later transactions, so the digest wouldn't belong to this zxid.
  if (isOwn || pipeline.isServing) pipeline.digests.after(zxid, database.tree)
  if (isOwn) pipeline.metrics.commit_count.value++
  // `timeMs` comes from the leader's clock, so on other members this latency includes the clock
  // skew.
  pipeline.metrics.propagation_latency.observe(pipeline.time.wallMs() - txn.timeMs)
}

function resultWriter(
  pipeline: Pipeline,
  { type }: TxnBody,
  isFailed: boolean,
): OnOperationApplied {
  const isMulti = type === OpCode.multi
  return (body, node, err) => {
    if (isMulti && isFailed) writeErrorResult(pipeline.scratch, err)
    else if (err === ErrorCode.ok) writeResult(pipeline, pipeline.scratch, body, node, isMulti)
  }
}

/**
 * Writes the result of one operation, alone or inside a multi (client.md "Operations and records").
 */
function writeResult(
  { database }: Pipeline,
  out: Writer,
  body: SingleTxn,
  node: number,
  isMulti: boolean,
): void {
  if (isMulti) writeMultiHeader(out, resultType(body.type), false, 0)
  const operation = operationOf(body.type)
  if (operation?.route === 'write') operation.writeResult?.(out, database.tree, body, node)
}

/**
 * After a closeSession, forgets the session, closes any connection that is still attached to it,
 * and answers a client that wants to resume it.
 */
function settleSession(pipeline: Pipeline, txn: Txn, connection: Connection | undefined): void {
  if (txn.body.type !== OpCode.closeSession) return
  pipeline.sessions.global.remove(txn.clientId)
  const attached = pipeline.sessions.attached.get(txn.clientId)
  if (attached !== undefined && attached !== connection) attached.close('its session expired')
  pipeline.whereabouts.forget(txn.clientId)
  const returned = pipeline.sessions.awaitingEnd.get(txn.clientId)
  pipeline.sessions.awaitingEnd.delete(txn.clientId)
  if (returned?.isOpen === true) refuseSession(pipeline, returned, txn.clientId, 'expired')
}

function answer(
  pipeline: Pipeline,
  connection: Connection,
  request: WriteRequest | ForwardedWrite,
  txn: Txn,
): void {
  const xid = txn.cxid
  if (connection.waiting.shift() !== request) {
    failInvariant('replies leave in the order of the requests')
  }
  // A write that this member prepared itself was already marked as answered in `commitOwn`.
  if (request.waits === 'forwarded') pipeline.limits.answered(request)
  const latencyMs = pipeline.time.nowMs - request.receivedAtMs
  observeLatency(pipeline, connection, pipeline.metrics.updatelatency, latencyMs, txn.zxid)
  if (txn.body.type === OpCode.createSession) {
    completeHandshake(pipeline, connection, txn.clientId, txn.body.timeoutMs)
    pipeline.wake(connection)
    return
  }
  const err = firstErrorOf(txn.body)?.err
  if (err === ErrorCode.sessionExpired && closeIfSessionEnding(pipeline, connection)) return
  if (err === ErrorCode.sessionMoved) {
    // The client never gets this error. Its session has moved to another member, so the old
    // connection is just closed (client.md "Error codes").
    connection.close('its session has moved to another member')
    return
  }
  if (txn.body.type === OpCode.error) {
    // As in Apache, the connection's statistics don't show a failed operation as its last
    // operation.
    connection.stats.lastOperation = undefined
    sendHeader(pipeline, connection, xid, txn.zxid, txn.body.err)
  } else {
    const out = connection.out()
    const mark = beginReply(out, xid, txn.zxid)
    out.rawRange(pipeline.scratch.view, 0, pipeline.scratch.length)
    if (txn.body.type === OpCode.multi) writeMultiEnd(out)
    if (err !== undefined) pipeline.refusals.noteError(connection, err)
    endReply(out, mark, ErrorCode.ok)
    countReply(pipeline, connection, out.length - mark - 4)
  }
  if (err === ErrorCode.noAuth) {
    const frame = request.waits === 'forwarded' ? request.bytes : request.frame
    pipeline.refusals.nameDenied(connection, request.type, frame?.subarray(REQUEST_HEADER_BYTES))
  }
  if (request.type === OpCode.closeSession) connection.endAfterFlush('session closed by its client')
  else serveWaitingRequests(pipeline, connection)
}

/**
 * Answers the requests that were queued behind a write, up to the next write. It stops early if the
 * client isn't reading its replies, if there is no memory for a large reply, or if other clients
 * must be served first. `isItsTurn` means that the `FairQueue` has just chosen this connection, so
 * its first request doesn't wait for other clients.
 */
export function serveWaitingRequests(
  pipeline: Pipeline,
  connection: Connection,
  isItsTurn = false,
): void {
  const { limits } = pipeline
  let mayHold: boolean | undefined
  let count = 0
  for (let next = connection.waiting.peek(); next !== undefined; next = connection.waiting.peek()) {
    if (next.waits === 'commit' || next.waits === 'forwarded') return
    if (next.waits === 'sync' && !next.isAnswered) return
    const isCheckDue =
      ++count % REQUESTS_PER_YIELD_CHECK === 0 || (isLong(next) && (count > 1 || !isItsTurn))
    if (
      isCheckDue &&
      next.waits === 'turn' &&
      (mayHold ??= isWithoutWrites(pipeline, connection))
    ) {
      if (connection.yieldIfBusy()) return
    }
    const needsRoom = nextNeedsRoom(pipeline, connection)
    if (needsRoom && (mayHold ??= isWithoutWrites(pipeline, connection))) {
      limits.hold(connection)
      return
    }
    connection.waiting.shift()
    limits.answered(next)
    if (next.waits === 'answer') {
      sendHeader(pipeline, connection, next.xid, pipeline.database.lastZxid, next.err)
    } else {
      serveDeferred(pipeline, connection, next.bytes, next.receivedAtMs)
      limitUnreadReplies(connection)
    }
    if (connection.isDropped) pipeline.memory.endDropped()
    if (!connection.isOpen) return
    if (hasTooMuchUnreadOutput(connection) && (mayHold ??= isWithoutWrites(pipeline, connection))) {
      limits.hold(connection)
      return
    }
  }
}

function isLong(request: WaitingRequest): boolean {
  return request.waits === 'turn' && operationOf(intAt(request.bytes, 4))?.mayTakeLong === true
}

/**
 * Returns true if none of the connection's waiting requests is a write. Only then may the member
 * postpone them. A waiting write could be applied while the requests before it are postponed, and
 * its reply would then overtake their replies.
 */
function isWithoutWrites({ limits }: Pipeline, connection: Connection): boolean {
  // A write may still join `connection.waiting` later. That can happen if the connection has a
  // throttled request, or if `SessionCloser` has postponed the closing of its session.
  if (limits.throttled.has(connection) || connection.session?.isClosing === true) return false
  const { waiting } = connection
  for (let i = 0; i < waiting.length; i++) {
    const { waits } = waiting.at(i)!
    if (waits === 'commit' || waits === 'forwarded') return false
  }
  return true
}
