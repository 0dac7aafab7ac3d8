/**
 * The operations delete (2) and deleteContainer (20), which are described in client.md "Rules of
 * each operation". deleteContainer is requested only by the server's `ZnodeReaper`, which cleans up
 * container and TTL znodes. A delete request has these fields:
 *
 *   path; int version
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { CONFIG_PATH, parentOf, QUOTA_PATH, SYSTEM_PATH } from '../../../lib/wire/paths.ts'
import type { DeleteTxn } from '../../../lib/wire/records/txn.ts'
import { OwnerKind } from '../../tree/owner.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation, WritePreparation } from './operation.ts'

export interface DeleteRequest {
  readonly path: string | null
  readonly version: number
}

/**
 * The znodes that can't be deleted. This is an array, because a Set would have to hash every path.
 */
const PROTECTED = ['/', SYSTEM_PATH, QUOTA_PATH, CONFIG_PATH]

export const deleteZnode: WriteOperation<DeleteRequest, DeleteTxn> = {
  route: 'write',
  name: 'DELE',
  mayTakeLong: false,
  read: reader => ({ path: reader.string(), version: reader.int() }),
  prepare,
  neededRight: ({ path }) => ({ path, perm: Perms.delete }),
  audit: 'delete',
  auditRequest: ({ path }) => ({ znode: path ?? undefined }),
}

/** Deletes an empty container or an expired TTL znode. Only the reaper requests it. */
export const deleteContainer: WritePreparation<string, DeleteTxn> = {
  prepare: (checks, _requester, path) => prepareDeleteContainer(checks, path),
}

function prepare(
  checks: WriteChecks,
  requester: Requester,
  { path, version }: DeleteRequest,
): DeleteTxn | ErrorCode {
  const sessionErr = checks.checkSession(requester)
  if (sessionErr !== ErrorCode.ok) return sessionErr
  if (path === null) return ErrorCode.marshallingError
  if (!isDeletable(path)) return ErrorCode.badArguments
  const node = checks.changes.lookup(path)
  const parent =
    node === undefined ? checks.changes.lookup(parentOf(path)) : checks.changes.parentOf(node)
  if (parent === undefined) return ErrorCode.noNode
  if (!checks.may(requester, parent.acl, Perms.delete)) return ErrorCode.noAuth
  if (node === undefined) return ErrorCode.noNode
  if (version !== -1 && version !== node.version) return ErrorCode.badVersion
  if (node.childCount > 0) return ErrorCode.notEmpty
  checks.changes.childChanged(parent, -1)
  checks.changes.delete(node)
  return { type: OpCode.delete, path }
}

function prepareDeleteContainer(checks: WriteChecks, path: string): DeleteTxn | ErrorCode {
  if (!isDeletable(path)) return ErrorCode.badArguments
  const node = checks.changes.lookup(path)
  if (node === undefined) return ErrorCode.noNode
  if (node.childCount > 0) return ErrorCode.notEmpty
  const kind = checks.changes.kindOf(node)
  if (kind !== OwnerKind.container && kind !== OwnerKind.ttl) return ErrorCode.badVersion
  const parent = checks.changes.lookup(parentOf(path))
  if (parent === undefined) return ErrorCode.noNode
  checks.changes.childChanged(parent, -1)
  checks.changes.delete(node)
  return { type: OpCode.deleteContainer, path }
}

function isDeletable(path: string): boolean {
  return path.includes('/') && !path.includes('\0') && !PROTECTED.includes(path)
}
