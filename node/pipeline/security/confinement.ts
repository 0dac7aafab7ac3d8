/**
 * Confines a SASL user to the user's subtrees (sasl.md "Subtrees"), even if the ACL of a znode
 * outside them grants access. The check looks only at the request, so a member can refuse a request
 * without asking the leader.
 */

import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { type AllowedSubtrees, mayChange, mayRead, mayStat } from '../../auth/subtrees.ts'
import { create, isSequentialMode } from '../ops/create.ts'
import { deleteZnode } from '../ops/delete.ts'
import { setData } from '../ops/set-data.ts'
import type { Pipeline } from '../pipeline.ts'

/**
 * The size limit for the path and ACL in a confined user's request. Quotas don't count the size of
 * paths or ACLs, so without this limit a user could use them to get around a quota.
 */
const PATH_AND_ACL_MAX_BYTES = 4096

/**
 * Returns `ok` if the request stays within the subtrees, and otherwise the error with which to
 * refuse it. The reader's position doesn't change.
 */
export function checkConfinement(
  subtrees: AllowedSubtrees,
  reader: Reader,
  type: number,
): ErrorCode {
  const { position } = reader
  try {
    return isAllowed(subtrees, reader, type) ? ErrorCode.ok : ErrorCode.noAuth
  } catch (error) {
    if (error instanceof JuteError) return ErrorCode.marshallingError
    throw error
  } finally {
    reader.position = position
  }
}

function isAllowed(subtrees: AllowedSubtrees, reader: Reader, type: number): boolean {
  switch (type) {
    // These requests concern only the session, so they are always allowed. setWatches itself skips
    // the paths that are outside the subtrees.
    case OpCode.ping:
    case OpCode.closeSession:
    case OpCode.sync:
    case OpCode.whoAmI:
    case OpCode.getEphemerals:
    case OpCode.checkWatches:
    case OpCode.removeWatches:
    case OpCode.setWatches:
    case OpCode.setWatches2:
      return true
    case OpCode.exists:
      return mayStat(subtrees, reader.text())
    case OpCode.getAcl:
    case OpCode.getAllChildrenNumber:
    case OpCode.getChildren2:
    case OpCode.addWatch:
      return mayRead(subtrees, reader.text())
    case OpCode.setAcl:
      return reader.remaining <= PATH_AND_ACL_MAX_BYTES && mayChange(subtrees, reader.text())
    case OpCode.multi:
    case OpCode.multiRead:
      return areAllAllowed(subtrees, reader)
    default:
      return isPartAllowed(subtrees, reader, type)
  }
}

function areAllAllowed(subtrees: AllowedSubtrees, reader: Reader): boolean {
  for (;;) {
    const type = reader.int()
    const isEnd = reader.boolean()
    reader.int()
    if (isEnd) return true
    if (!isPartAllowed(subtrees, reader, type)) return false
  }
}

/**
 * Checks whether one operation of the kind that can appear in a multi is allowed, and reads its
 * whole record. Returns false for all other kinds of operation.
 */
function isPartAllowed(subtrees: AllowedSubtrees, reader: Reader, type: number): boolean {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl: {
      const { position } = reader
      const { znode, flags } = create.read(reader, type)
      if (reader.position - position - znode.dataLength > PATH_AND_ACL_MAX_BYTES) return false
      const path = znode.pathOrNull ?? ''
      // For a sequential znode, check the parent instead of the path. The server appends a number
      // to the path. If the path is the root of an allowed subtree, the new znode would be a
      // sibling of that root, and so outside the subtree.
      return mayChange(subtrees, isSequentialMode(flags) ? parentOf(path) : path)
    }
    case OpCode.delete:
    case OpCode.check:
      return mayChange(subtrees, deleteZnode.read(reader, type).path ?? '')
    case OpCode.setData:
      return mayChange(subtrees, setData.read(reader, type).znode.pathOrNull ?? '')
    case OpCode.getData:
    case OpCode.getChildren: {
      const path = reader.text()
      reader.boolean()
      return mayRead(subtrees, path)
    }
    default:
      return false
  }
}

/**
 * Updates the open connections after the subtrees that SASL users may access have changed. If a
 * user has lost access to a subtree, the user's connections are closed, because they may still have
 * watches in that subtree.
 */
export function updateConfinements(pipeline: Pipeline): void {
  pipeline.cycle(() => {
    for (const connection of pipeline.connections) {
      const user = connection.ids.find(({ scheme }) => scheme === 'sasl')?.id
      const { sasl } = pipeline.schemes
      // If the SASL user has been removed, the connection keeps the subtrees that it is confined
      // to. The connection may stay open, and removing its user must not give it access to the
      // whole tree.
      if (user === undefined || sasl?.hasUser(user) !== true) continue
      const [before = ['/'], now] = [connection.subtrees, sasl.subtreesOf(user)]
      if (now === undefined || before.every(top => mayChange(now, top))) connection.subtrees = now
      else connection.close('its SASL user has lost a subtree')
    }
  })
}
