/**
 * The operation check (13), which is described in client.md "Rules of each operation". It is
 * allowed only inside a multi. Its request has these fields:
 *
 *   path; int version
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { invalidPathReason } from '../../../lib/wire/paths.ts'
import type { CheckTxn } from '../../../lib/wire/records/txn.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import { type DeleteRequest, deleteZnode } from './delete.ts'
import type { PartOperation } from './operation.ts'

/** A check request has the same fields as a delete request. */
export const check: PartOperation<DeleteRequest> = {
  read: (reader, type) => deleteZnode.read(reader, type),
  prepare,
}

function prepare(
  checks: WriteChecks,
  requester: Requester,
  { path, version }: DeleteRequest,
): CheckTxn | ErrorCode {
  const sessionErr = checks.checkSession(requester)
  if (sessionErr !== ErrorCode.ok) return sessionErr
  if (path === null || invalidPathReason(path) !== undefined) return ErrorCode.badArguments
  const node = checks.changes.lookup(path)
  if (node === undefined) return ErrorCode.noNode
  if (!checks.may(requester, node.acl, Perms.read)) return ErrorCode.noAuth
  if (version !== -1 && version !== node.version) return ErrorCode.badVersion
  return { type: OpCode.check, path, version: (node.version + 1) | 0 }
}
