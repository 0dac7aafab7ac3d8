/**
 * The operation setACL (7), which is described in client.md "Rules of each operation". Its request
 * has these fields:
 *
 *   path; vector<ACL> acl; int version
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { invalidPathReason } from '../../../lib/wire/paths.ts'
import { type RawAcl, readRawAcls } from '../../../lib/wire/records/data.ts'
import type { SetAclTxn } from '../../../lib/wire/records/txn.ts'
import { aclText, fixUpAcl, INVALID_ACL, UNREADABLE_ACL } from '../../auth/acl.ts'
import { writeNodeStat } from '../../tree/replies/replies.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation } from './operation.ts'

interface SetAclRequest {
  readonly path: string | null
  readonly acl: readonly RawAcl[] | null
  readonly version: number
}

export const setAcl: WriteOperation<SetAclRequest, SetAclTxn> = {
  route: 'write',
  name: 'SETA',
  mayTakeLong: false,
  read: reader => ({ path: reader.string(), acl: readRawAcls(reader), version: reader.int() }),
  prepare,
  writeResult: (out, tree, _txn, node) => writeNodeStat(tree, out, node),
  neededRight: ({ path, acl }) => ({ path, perm: Perms.admin, acl }),
  audit: 'setAcl',
  auditRequest: ({ path, acl }) => ({ znode: path ?? undefined, acl: rawAclText(acl ?? []) }),
  auditTxn: ({ acl }) => ({ acl: aclText(acl) }),
}

function rawAclText(acl: readonly RawAcl[]): string {
  return aclText(
    acl.map(({ perms, scheme, id }) => ({ perms, id: { scheme: scheme ?? '', id: id ?? '' } })),
  )
}

function prepare(
  checks: WriteChecks,
  requester: Requester,
  request: SetAclRequest,
): SetAclTxn | ErrorCode {
  const { path, version } = request
  const sessionErr = checks.checkSession(requester)
  if (sessionErr !== ErrorCode.ok) return sessionErr
  if (path === null || invalidPathReason(path) !== undefined) return ErrorCode.badArguments
  const { maxBufferBytes } = checks.config.limits
  const acl = fixUpAcl(checks.schemes, request.acl, requester.ids, maxBufferBytes)
  if (acl === INVALID_ACL) return ErrorCode.invalidAcl
  if (acl === UNREADABLE_ACL) return ErrorCode.marshallingError
  const node = checks.changes.lookup(path)
  if (node === undefined) return ErrorCode.noNode
  if (!checks.may(requester, node.acl, Perms.admin)) return ErrorCode.noAuth
  if (version !== -1 && version !== node.aversion) return ErrorCode.badVersion
  const next = (node.aversion + 1) | 0
  checks.changes.setAcl(node, acl)
  return { type: OpCode.setAcl, path, acl, version: next }
}
