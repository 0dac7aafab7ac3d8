/**
 * The operation closeSession (-11), which runs when a client closes its session or when the session
 * expires (client.md "Rules of each operation").
 */
import type { ErrorCode } from '../../../lib/wire/errors.ts'
import { int64FromWords, type SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { CloseSessionTxn, DeleteTxn, MultiTxn } from '../../../lib/wire/records/txn.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation, WritePreparation } from './operation.ts'

export const closeSession: WriteOperation<void, CloseSessionTxn> = {
  route: 'write',
  name: 'CLOS',
  mayTakeLong: false,
  read: () => {},
  prepare,
}

/** Deletes one batch of an ending session's ephemeral znodes (see `session-closer.ts`). */
export const deleteEphemerals: WritePreparation<readonly [SessionId, most: number], MultiTxn> = {
  prepare(checks, _requester, [sessionId, most]) {
    const txns: DeleteTxn[] = []
    let lengthLeft = checks.config.limits.maxBufferBytes / 3
    for (const path of candidates(checks, sessionId)) {
      lengthLeft -= path.length + PART_BYTES
      if (txns.length === most || (lengthLeft < 0 && txns.length > 0)) break
      if (deleteOwned(checks, sessionId, path)) txns.push({ type: OpCode.delete, path })
    }
    return { type: OpCode.multi, txns }
  },
}

/**
 * The bytes that precede each path in a multi transaction: the operation's type and two length
 * fields.
 */
const PART_BYTES = 12

/**
 * Marks the session as closing, and deletes its ephemeral znodes, including those that pending
 * writes will create.
 */
function prepare(checks: WriteChecks, { sessionId }: Requester): CloseSessionTxn | ErrorCode {
  const { config, tracker } = checks
  const session = tracker.get(sessionId)
  if (session !== undefined) session.isClosing = true
  const paths: string[] = []
  for (const path of candidates(checks, sessionId)) {
    if (deleteOwned(checks, sessionId, path)) paths.push(path)
  }
  const isListed =
    config.sessions.closeSessionTxn && !isTooLong(paths, config.limits.maxBufferBytes)
  return { type: OpCode.closeSession, paths: isListed ? paths : null }
}

/**
 * Deletes one znode of the session. Returns false if it is already gone, or now belongs to another
 * session.
 */
function deleteOwned({ changes }: WriteChecks, sessionId: SessionId, path: string): boolean {
  const node = changes.lookup(path)
  if (node === undefined || int64FromWords(node.ownerHigh, node.ownerLow) !== sessionId)
    return false
  const parent = changes.parentOf(node)
  if (parent === undefined) return false
  changes.childChanged(parent, -1)
  changes.delete(node)
  return true
}

/**
 * Checks whether the list of a session's ephemeral paths is too long for a closeSession
 * transaction. Apache members can't read a transaction that exceeds the size limit for requests,
 * either from the leader or from a log. A list that is too long can safely be left out, because the
 * members then find and delete the session's znodes themselves. `maxBytes` is divided by three,
 * because a character takes up to three bytes.
 */
function isTooLong(paths: readonly string[], maxBytes: number): boolean {
  let length = 0
  for (const path of paths) length += path.length + 4
  return length > maxBytes / 3
}

/**
 * Yields the paths of the znodes that the session owns in the tree or in a pending change. A path
 * may appear more than once.
 */
function* candidates({ changes, tree }: WriteChecks, sessionId: SessionId): Generator<string> {
  for (const node of tree.ephemerals.of(sessionId)) yield tree.path(node)
  for (const node of changes.ephemeralsOf(sessionId)) yield node.path
}
