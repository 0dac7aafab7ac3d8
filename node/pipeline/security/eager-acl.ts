/**
 * Implements enableEagerACLCheck. In an ensemble, the member that receives a write checks the ACL
 * in its own committed tree, before the write goes to the leader. It leaves other errors to the
 * leader: missing znodes, bad paths and malformed requests. The reply to a refused write is sent in
 * request order. In Apache, that reply may overtake earlier ones.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Perms } from '../../../lib/wire/opcodes.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import { fixUpAcl, INVALID_ACL, mayAccess } from '../../auth/acl.ts'
import { NOT_FOUND } from '../../tree/data-tree.ts'
import type { Connection } from '../connections/connection.ts'
import type { RequiredPermission, WriteOperation } from '../ops/operation.ts'
import type { Pipeline } from '../pipeline.ts'

/**
 * Checks a write's permission on this member, before the write goes to the leader. Returns the
 * error with which to refuse the write, or `ok`. The reader's position doesn't change.
 */
export function checkAclEagerly(
  pipeline: Pipeline,
  connection: Connection,
  operation: WriteOperation,
  type: number,
): ErrorCode {
  if (pipeline.role !== 'leader' && pipeline.role !== 'learner') return ErrorCode.ok
  if (operation.neededRight === undefined) return ErrorCode.ok
  const { reader } = pipeline
  const { position } = reader
  try {
    const needed = operation.neededRight(operation.read(reader, type))
    return needed === undefined ? ErrorCode.ok : check(pipeline, connection, needed)
  } catch (error) {
    if (error instanceof JuteError) return ErrorCode.ok
    throw error
  } finally {
    reader.position = position
  }
}

function check(
  { config, database, schemes }: Pipeline,
  { ids }: Connection,
  { acl, path, perm }: RequiredPermission,
): ErrorCode {
  if (
    acl !== undefined &&
    fixUpAcl(schemes, acl, ids, config.limits.maxBufferBytes) === INVALID_ACL
  ) {
    return ErrorCode.invalidAcl
  }
  const isOnParent = perm === Perms.create || perm === Perms.delete
  const subject = isOnParent ? parentPath(path) : path
  if (subject === null) return ErrorCode.ok
  const node = database.tree.find(subject)
  if (node === NOT_FOUND) return ErrorCode.ok
  return mayAccess(schemes, database.tree.acl(node), perm, ids) ? ErrorCode.ok : ErrorCode.noAuth
}

/** Returns the parent's path, or null if `path` is null or contains no slash. */
function parentPath(path: string | null): string | null {
  return path?.includes('/') === true ? parentOf(path) : null
}
