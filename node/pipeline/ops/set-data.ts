/**
 * setData (5): client.md "Rules of each operation".
 *
 *   path; buffer data; int version
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { invalidPathReason } from '../../../lib/wire/paths.ts'
import { readSetDataRecord, SetDataRecord } from '../../../lib/wire/records/set-data.ts'
import { writeNodeStat } from '../../tree/replies/replies.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation } from './operation.ts'
import { isInvalidQuotaZnode } from './quota-znodes.ts'

/**
 * The setData operation. Requests and transactions use the same record type. Its version is the
 * expected version in a request, and the znode's new version in a transaction.
 */
export const setData: WriteOperation<SetDataRecord, SetDataRecord> = {
  route: 'write',
  name: 'SETD',
  mayTakeLong: false,
  read: reader => readSetDataRecord(OpCode.setData, reader),
  prepare,
  writeResult: (out, tree, _txn, node) => writeNodeStat(tree, out, node),
  neededRight: request => ({ path: request.znode.pathOrNull, perm: Perms.write }),
  audit: 'setData',
  auditRequest: request => ({ znode: request.znode.pathOrNull ?? undefined }),
}

function prepare(
  checks: WriteChecks,
  requester: Requester,
  request: SetDataRecord,
): SetDataRecord | ErrorCode {
  const sessionErr = checks.checkSession(requester)
  if (sessionErr !== ErrorCode.ok) return sessionErr
  const { changes } = checks
  const { version, znode } = request
  const { view, pathStart, pathLength } = znode
  // Check the path's syntax only if no znode is found, because the path of an existing znode is
  // always valid.
  const node = pathLength > 0 ? changes.lookupBytes(view, pathStart, pathLength) : undefined
  if (node === undefined) {
    return invalidPathReason(request.path) === undefined ? ErrorCode.noNode : ErrorCode.badArguments
  }
  if (!checks.may(requester, node.acl, Perms.write)) return ErrorCode.noAuth
  if (isInvalidQuotaZnode(znode)) return ErrorCode.badArguments
  const difference = Math.max(0, znode.dataLength) - changes.dataLength(node)
  if (!checks.tree.quotas.isEmpty) {
    const quotaErr = checks.checkQuota(request.path, 0, difference)
    if (quotaErr !== ErrorCode.ok) return quotaErr
  }
  if (version !== -1 && version !== node.version) return ErrorCode.badVersion
  const txn = new SetDataRecord(request.type, znode, (node.version + 1) | 0)
  changes.setData(node, txn)
  return txn
}
