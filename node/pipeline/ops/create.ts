/**
 * create (1), create2 (15), createContainer (19), createTTL (21): client.md "Rules of each
 * operation".
 *
 *   path; buffer data; vector<ACL> acl; int flags; [createTTL: long ttl]
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode, OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { isPlainPath, parentLength } from '../../../lib/wire/path-bytes.ts'
import { invalidPathReason } from '../../../lib/wire/paths.ts'
import { CreateTxn } from '../../../lib/wire/records/create.ts'
import { type RawAcl, readRawAcls } from '../../../lib/wire/records/data.ts'
import {
  type PathAndData,
  readPathAndData,
  withSuffix,
} from '../../../lib/wire/records/path-and-data.ts'
import { INVALID_ACL, UNREADABLE_ACL } from '../../auth/acl.ts'
import { OwnerKind, ownerWords, TTL_MS_MAX } from '../../tree/owner.ts'
import { writeNodeStat } from '../../tree/replies/replies.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation } from './operation.ts'
import { isInvalidQuotaZnode } from './quota-znodes.ts'

export interface CreateRequest {
  readonly type: CreateTxn['type']
  readonly znode: PathAndData
  readonly acl: readonly RawAcl[] | null
  readonly flags: number
  /** The TTL, or -1 if the record has none. */
  readonly ttlMs: number
}

export const create: WriteOperation<CreateRequest, CreateTxn> = {
  route: 'write',
  name: 'CREA',
  mayTakeLong: false,
  read: (reader, type) => ({
    type: type as CreateTxn['type'],
    znode: readPathAndData(reader),
    acl: readRawAcls(reader),
    flags: reader.int(),
    ttlMs: type === OpCode.createTtl ? reader.longAsNumber() : -1,
  }),
  prepare,
  writeResult: (out, _tree, { znode }) => {
    out.range(znode.view, znode.pathStart, znode.pathLength)
  },
  neededRight: ({ type, znode, acl }) =>
    isContainerOrTtl(type) ? undefined : { path: znode.pathOrNull, perm: Perms.create, acl },
  audit: 'create',
  auditRequest: ({ type, znode, flags }) => ({
    znode: znode.pathOrNull ?? undefined,
    znodeType: type === OpCode.createContainer ? 'container' : MODE_NAMES[flags],
  }),
  auditTxn: txn => ({ znodeType: znodeType(txn) }),
}

/** create2, createContainer and createTTL, whose replies include the Stat. */
export const create2: WriteOperation<CreateRequest, CreateTxn> = {
  ...create,
  writeResult: (out, tree, { znode }, node) => {
    out.range(znode.view, znode.pathStart, znode.pathLength)
    writeNodeStat(tree, out, node)
  },
}

/** Names in the audit log, indexed by the flags of a create. */
const MODE_NAMES: readonly string[] = [
  'persistent',
  'ephemeral',
  'persistent_sequential',
  'ephemeral_sequential',
  'container',
  'persistent_with_ttl',
  'persistent_sequential_with_ttl',
]

function znodeType(txn: CreateTxn): string {
  if (txn.type === OpCode.createContainer) return 'container'
  if (txn.type === OpCode.createTtl) return 'persistent_with_ttl'
  return txn.ephemeral ? 'ephemeral' : 'persistent'
}

export function isCreateMode(flags: number): boolean {
  return flags >= CreateMode.persistent && flags <= CreateMode.persistentSequentialWithTtl
}

export function isTtlMode(flags: number): boolean {
  return flags === CreateMode.persistentWithTtl || flags === CreateMode.persistentSequentialWithTtl
}

export function isEphemeralMode(flags: number): boolean {
  return flags === CreateMode.ephemeral || flags === CreateMode.ephemeralSequential
}

export function isSequentialMode(flags: number): boolean {
  return (
    flags === CreateMode.persistentSequential ||
    flags === CreateMode.ephemeralSequential ||
    flags === CreateMode.persistentSequentialWithTtl
  )
}

function prepare(
  checks: WriteChecks,
  requester: Requester,
  request: CreateRequest,
): CreateTxn | ErrorCode {
  const { type, flags, znode: asked } = request
  const modeErr = checkMode(checks, request)
  if (modeErr !== ErrorCode.ok) return modeErr
  if (isEphemeralMode(flags) && requester.session?.isLocal === true) {
    return ErrorCode.ephemeralOnLocalSession
  }
  const sessionErr = checks.checkSession(requester, isEphemeralMode(flags))
  if (sessionErr !== ErrorCode.ok) return sessionErr
  if (asked.pathLength < 0) return ErrorCode.marshallingError
  const isPlain = isPlainPath(asked.view, asked.pathStart, asked.pathLength)
  const slash = parentLength(asked.view, asked.pathStart, asked.pathLength)
  if (slash < 0 || (!isPlain && asked.path.includes('\0'))) return ErrorCode.badArguments
  const acl = checks.acls.fixUp(request.acl, requester.ids)
  if (acl === INVALID_ACL) return ErrorCode.invalidAcl
  if (acl === UNREADABLE_ACL) return ErrorCode.marshallingError
  const { changes } = checks
  const parent = changes.lookupBytes(asked.view, asked.pathStart, slash)
  if (parent === undefined) return ErrorCode.noNode
  if (!checks.may(requester, parent.acl, Perms.create)) return ErrorCode.noAuth
  const znode = isSequentialMode(flags) ? withSuffix(asked, sequenceSuffix(parent.cversion)) : asked
  if (!isPlain && invalidPathReason(znode.path) !== undefined) return ErrorCode.badArguments
  const { view, pathStart, pathLength, dataLength } = znode
  if (changes.lookupBytes(view, pathStart, pathLength) !== undefined) return ErrorCode.nodeExists
  if (changes.kindOf(parent) === OwnerKind.ephemeral) return ErrorCode.noChildrenForEphemerals
  if (isInvalidQuotaZnode(znode)) return ErrorCode.badArguments
  if (!checks.tree.quotas.isEmpty) {
    const quotaErr = checks.checkQuota(znode.path, 1, Math.max(0, dataLength))
    if (quotaErr !== ErrorCode.ok) return quotaErr
  }
  const ephemeral = isEphemeralMode(flags) && !isContainerOrTtl(type)
  const limitErr = ephemeral ? checks.checkEphemerals(requester) : ErrorCode.ok
  if (limitErr !== ErrorCode.ok) return limitErr
  const ttlMs = type === OpCode.createTtl ? request.ttlMs : 0
  const parentCVersion = (parent.cversion + 1) | 0
  const txn = new CreateTxn(type, znode, acl, ephemeral, parentCVersion, ttlMs)
  const [high, low] = ownerWords(txn, requester.sessionId)
  changes.childChanged(parent, 1)
  changes.create(txn, high, low)
  return txn
}

/**
 * Validates the create mode. The checks run in this order: the flags must be valid, a TTL mode
 * needs `extendedTypesEnabled`, and the TTL must be in range.
 */
function checkMode(checks: WriteChecks, request: CreateRequest): ErrorCode {
  const { flags, ttlMs } = request
  if (!isCreateMode(flags)) return ErrorCode.badArguments
  if (!isTtlMode(flags)) {
    // Refuse a createTTL request whose flags aren't a TTL mode. The resulting transaction would
    // crash an Apache member that replays it.
    const fits = request.type !== OpCode.createTtl && ttlMs < 0
    return fits ? ErrorCode.ok : ErrorCode.badArguments
  }
  if (!checks.config.features.extendedTypes) return ErrorCode.unimplemented
  return ttlMs >= 1 && ttlMs <= TTL_MS_MAX ? ErrorCode.ok : ErrorCode.badArguments
}

function isContainerOrTtl(type: CreateTxn['type']): boolean {
  return type === OpCode.createContainer || type === OpCode.createTtl
}

/**
 * Formats the counter like Java's `%010d`, in which the sign of a negative counter is one of the
 * ten characters (client.md "Sequence numbers").
 */
function sequenceSuffix(cversion: number): string {
  if (cversion >= 0) return String(cversion).padStart(10, '0')
  return `-${String(-cversion).padStart(9, '0')}`
}
