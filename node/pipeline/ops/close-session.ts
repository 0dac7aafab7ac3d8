/**
 * The operation closeSession (-11), which runs when a client closes its session or when the session
 * expires (client.md "Rules of each operation").
 */

import type { ErrorCode } from '../../../lib/wire/errors.ts'
import { int64FromWords, type SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { CloseSessionTxn, MultiTxn } from '../../../lib/wire/records/txn.ts'
import { Field } from '../../tree/memory/columns.ts'
import type { PendingNode } from '../writes/pending-nodes.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation, WritePreparation } from './operation.ts'

export const closeSession: WriteOperation<void, CloseSessionTxn> = {
  route: 'write',
  name: 'CLOS',
  mayTakeLong: false,
  read: () => {},
  prepare,
}

/** Deletes these znodes of an ending session. They come from `deletionBatches`. */
export const deleteEphemerals: WritePreparation<
  readonly [SessionId, paths: readonly string[]],
  MultiTxn
> = {
  prepare: (checks, _requester, [sessionId, paths]) => ({
    type: OpCode.multi,
    txns: deleteOwned(checks, sessionId, paths).map(path => ({ type: OpCode.delete, path })),
  }),
}

/** The bytes that precede each path in a closeSession: its length. */
const LISTED_BYTES = 4
/**
 * The bytes that precede each path in a multi transaction: the operation's type and two length
 * fields.
 */
const PART_BYTES = 12

/**
 * Marks the session as closing, and deletes its ephemeral znodes, including those that pending
 * writes will create. The caller has dealt with a session for which `canListEphemerals` is false.
 */
function prepare(checks: WriteChecks, { sessionId }: Requester): CloseSessionTxn | ErrorCode {
  const session = checks.tracker.get(sessionId)
  if (session !== undefined) session.isClosing = true
  const paths = deleteOwned(checks, sessionId, candidates(checks, sessionId))
  return { type: OpCode.closeSession, paths: checks.config.sessions.closeSessionTxn ? paths : null }
}

/**
 * Whether a closeSession can name all ephemeral znodes of the session. If not, multis must delete
 * them first. The log has to name each deleted znode, because a fuzzy snapshot may show another
 * znode at that path, or none, and a replay couldn't tell that the session once owned it.
 */
export function canListEphemerals(checks: WriteChecks, sessionId: SessionId): boolean {
  const { changes, config, tree } = checks
  // Every member can read a list that is as long as the largest request.
  let bytesLeft = config.sessions.closeSessionTxn ? config.limits.maxBufferBytes : 0
  for (const node of tree.ephemerals.of(sessionId)) {
    bytesLeft -= tree.columns.get(node, Field.pathLength) + LISTED_BYTES
    if (bytesLeft < 0) return false
  }
  for (const { length } of changes.ephemeralsOf(sessionId)) bytesLeft -= length + LISTED_BYTES
  return bytesLeft >= 0
}

/** Divides up to `most` ephemeral znodes of the session into batches that each fit into a multi. */
export function* deletionBatches(
  checks: WriteChecks,
  sessionId: SessionId,
  most: number,
): Generator<readonly string[]> {
  const seen = new Set<string>()
  let batch: string[] = []
  let length = 0
  for (const path of candidates(checks, sessionId)) {
    if (seen.size === most) break
    if (seen.has(path) || ownedAt(checks, sessionId, path) === undefined) continue
    seen.add(path)
    if (length + path.length + PART_BYTES > lengthMax(checks) && batch.length > 0) {
      yield batch
      batch = []
      length = 0
    }
    batch.push(path)
    length += path.length + PART_BYTES
  }
  if (batch.length > 0) yield batch
}

/**
 * The most characters that a multi may list. Apache members can't read a transaction that
 * exceeds the size limit for requests, either from the leader or from a log, and a character takes
 * up to three bytes.
 */
function lengthMax({ config }: WriteChecks): number {
  return config.limits.maxBufferBytes / 3
}

/** Deletes those of the znodes that the session still owns, and returns their paths. */
function deleteOwned(checks: WriteChecks, sessionId: SessionId, paths: Iterable<string>): string[] {
  const { changes } = checks
  const deleted: string[] = []
  for (const path of paths) {
    const node = ownedAt(checks, sessionId, path)
    const parent = node && changes.parentOf(node)
    if (node === undefined || parent === undefined) continue
    changes.childChanged(parent, -1)
    changes.delete(node)
    deleted.push(path)
  }
  return deleted
}

/** Returns undefined if the znode is already gone, or now belongs to another session. */
function ownedAt(
  { changes }: WriteChecks,
  owner: SessionId,
  path: string,
): PendingNode | undefined {
  const node = changes.lookup(path)
  return node && int64FromWords(node.ownerHigh, node.ownerLow) === owner ? node : undefined
}

/**
 * Yields the paths of the znodes that the session owns in the tree or in a pending change. A path
 * may appear more than once.
 */
function* candidates({ changes, tree }: WriteChecks, sessionId: SessionId): Generator<string> {
  for (const node of tree.ephemerals.of(sessionId)) yield tree.path(node)
  for (const node of changes.ephemeralsOf(sessionId)) yield node.path
}
