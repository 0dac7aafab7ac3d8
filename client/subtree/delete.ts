/**
 * Deletes a subtree. The permissions are checked first. If the deletion fails partway, the error
 * reports what has already been deleted.
 */

import { escapeName } from '../../lib/base/escape-text.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { CONFIG_PATH, parentOf, QUOTA_PATH, SYSTEM_PATH } from '../../lib/wire/paths.ts'
import { ChildNameReader } from '../child-list.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { op } from '../multi.ts'
import { readEach } from '../read-each.ts'
import { hasErrorCode, ignoreErrorCode } from '../retry.ts'
import { walkSubtree } from '../walk.ts'
import { type AclEntry, grantsToEveryone } from '../znodes.ts'
import type { SubtreeWalkOptions } from './job.ts'
import { atLeastAfter, SubtreeError, UnfinishedError } from './job.ts'
import { isDigestHidden } from './read.ts'
import {
  BATCH_BYTES,
  ignoreDeletedZnode,
  mapConcurrently,
  probeWrite,
  splitIntoBatches,
} from './requests.ts'
import type { WritePace } from './write-pace.ts'

/** Number of znodes that one request deletes, as in zkCli.sh. */
export const DELETE_BATCH = 1000
/**
 * The number of times that a delete is attempted. It can fail if another client changes the subtree
 * at the same time.
 */
const ATTEMPTS = 5
const RESERVED = [SYSTEM_PATH, CONFIG_PATH, QUOTA_PATH]
/**
 * The limit for the total length, in characters, of the remembered ACLs. An ACL is remembered after
 * its delete permission has been tested, so that it isn't tested again.
 */
const TRIED_CHARACTERS = 200_000

/** Counts the znodes of a subtree. Rejects if the user cannot delete all of them. */
export async function countDeletable(
  { zk, progress }: SubtreeWalkOptions,
  top: string,
): Promise<number> {
  const needsTry = triesOfAcls()
  const outside = { needsTry: await checkTop(zk, top, needsTry) }
  let count = 0
  await walkSubtree<typeof outside, boolean>(top, {
    readBatch: paths => findLeaves(zk, paths),
    enter: async (path, parent = outside, isLeaf) => {
      if (isLeaf === true && !parent.needsTry) {
        count++
        return undefined
      }
      const request = ignoreErrorCode('noAuth', readFamily(zk, path)).then(
        each => each ?? ('denied' as const),
      )
      const found = await (path === top ? request : ignoreDeletedZnode(request))
      if (found === undefined) return undefined
      count++
      if (parent.needsTry || found === 'denied') {
        parent.needsTry = false
        await tryDelete(zk, path, found === 'denied')
      }
      if (found === 'denied' || found.children === undefined) return undefined
      return { state: { needsTry: needsTry(found.acl) }, children: found.children }
    },
    progress: done => progress?.('checking', done, undefined),
  })
  return count
}

/**
 * Rejects if the user cannot delete all of these znodes, which are a whole subtree with parents
 * first. It sends one request for each ACL of a parent that doesn't let everyone delete.
 */
export async function checkDeletable(
  zk: ZkClient,
  znodes: readonly { readonly path: string; readonly acl: readonly AclEntry[] }[],
): Promise<void> {
  const top = znodes[0]!.path
  const needsTry = triesOfAcls()
  const tries = (await checkTop(zk, top, needsTry)) ? [top] : []
  const untried = new Map<string, readonly AclEntry[]>()
  for (const { path, acl } of znodes) {
    const above = untried.size === 0 ? undefined : untried.get(parentOf(path))
    if (above !== undefined && untried.delete(parentOf(path)) && needsTry(above)) tries.push(path)
    if (!grantsToEveryone(acl, Perms.delete)) untried.set(path, acl)
  }
  await mapConcurrently(tries, path => tryDelete(zk, path, false))
}

/** Throws SubtreeError if `top` is a znode that can never be deleted. */
function refuseReserved(zk: ZkClient, top: string): void {
  if (top === '/' || RESERVED.includes(zk.chroot + top)) {
    throw new SubtreeError(`${top} cannot be deleted`, 'name a znode below it')
  }
}

/** Returns whether the deletion of `top` itself must be tried. */
async function checkTop(
  zk: ZkClient,
  top: string,
  needsTry: (acl: readonly AclEntry[]) => boolean,
): Promise<boolean> {
  refuseReserved(zk, top)
  const above = await ignoreErrorCode('noAuth', ignoreDeletedZnode(zk.getAcl(parentOf(top) || '/')))
  return above === undefined || needsTry(above.acl)
}

async function tryDelete(zk: ZkClient, path: string, isUnreadable: boolean): Promise<void> {
  const failure = await probeWrite(zk, op.delete(path))
  // The user can delete a znode without permission to read it, but only if the znode has no
  // children.
  if (failure === 'noAuth' || (failure === 'notEmpty' && isUnreadable)) {
    const error = new ZkError('noAuth', { operation: 'delete', path })
    throw new UnfinishedError(error, 'nothing was deleted')
  }
}

const LEAF = { state: null }

async function findLeaves(zk: ZkClient, paths: readonly string[]): Promise<readonly boolean[]> {
  const counts = await readEach(zk, 'exists', paths, stat => stat.numChildren)
  return counts.map(count => count === 0)
}

async function readFamily(
  zk: ZkClient,
  path: string,
): Promise<{ readonly acl: readonly AclEntry[]; readonly children?: ChildNameReader }> {
  const [children, { acl }] = await Promise.all([ChildNameReader.open(zk, path), zk.getAcl(path)])
  return children.listBytes === 0 ? { acl } : { acl, children }
}

/**
 * Returns a function that takes a parent znode's ACL and says whether that ACL still needs to be
 * tested. The test asks the server whether one child of that parent may be deleted, and is needed
 * once for each distinct ACL. The client can't evaluate an ACL itself, because only the server
 * knows the super users, `skipACL` and the rules of each scheme.
 */
function triesOfAcls(): (acl: readonly AclEntry[]) => boolean {
  const tried = new Set<string>()
  let characters = 0
  return acl => {
    if (grantsToEveryone(acl, Perms.delete)) return false
    const key = JSON.stringify(acl)
    if (tried.has(key)) return false
    // The server hides the password hashes in an ACL from clients that may not change the ACL.
    // Don't remember an ACL with hidden hashes, because a different ACL could look the same and
    // would then not be tested.
    if (!acl.some(isDigestHidden) && (characters += key.length) < TRIED_CHARACTERS) tried.add(key)
    return true
  }
}

interface Deleting {
  readonly batchSize?: number
  /**
   * Called with the number of znodes before anything is deleted. If it rejects, nothing is deleted.
   */
  readonly confirm?: (count: number) => Promise<void>
}

/** Returns the number of deleted znodes. */
export async function deleteSubtree(
  walk: SubtreeWalkOptions,
  top: string,
  { batchSize = DELETE_BATCH, confirm }: Deleting = {},
): Promise<number> {
  const total = await countDeletable(walk, top)
  await confirm?.(total)
  const { zk, progress } = walk
  const pace = walk.pace ?? walk.usualPace
  const batch = new DeleteBatch(zk, pace?.batchSize(batchSize) ?? batchSize, pace)
  const report = (): void => progress?.('deleting', batch.deleted, Math.max(total, batch.deleted))
  try {
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      await walkSubtree<null, boolean>(top, {
        readBatch: paths => findLeaves(zk, paths),
        enter: async (path, _, isLeaf) => {
          if (isLeaf === true) return LEAF
          return {
            state: null,
            children: await ignoreErrorCode(
              'noAuth',
              ignoreDeletedZnode(ChildNameReader.open(zk, path)),
            ),
          }
        },
        leave: path => {
          if (batch.fits(path)) return batch.add(path)
          return batch.send().then(() => {
            report()
            batch.add(path)
          })
        },
        progress: report,
      })
      // `send` returns whether the last znode of the batch is gone. In this final batch, the last
      // znode is the root of the subtree.
      if (await batch.send()) return batch.deleted
    }
    throw new SubtreeError(
      'Other clients keep creating znodes',
      'stop them, and repeat the command',
    )
  } catch (error) {
    const { deleted } = batch
    const least = atLeastAfter(error)
    const part = deleted < total ? `${deleted} of ${total}` : deleted
    throw new UnfinishedError(error, `${least}${part} znodes of ${escapeName(top)} are deleted`)
  }
}

/** The znodes that the next request deletes, children first. */
class DeleteBatch {
  deleted = 0
  readonly #zk: ZkClient
  readonly #countMax: number
  readonly #pace: WritePace | undefined
  readonly #paths: string[] = []
  #bytes = 0

  constructor(zk: ZkClient, countMax: number, pace: WritePace | undefined) {
    this.#zk = zk
    this.#pace = pace
    this.#countMax = countMax
  }

  fits(path: string): boolean {
    const { length } = this.#paths
    return (
      length === 0 ||
      (length < this.#countMax && this.#bytes + requestBytes(this.#zk, path) <= BATCH_BYTES)
    )
  }

  add(path: string): void {
    this.#paths.push(path)
    this.#bytes += requestBytes(this.#zk, path)
  }

  /** Deletes the znodes of the batch. Returns whether the last of them is gone. */
  async send(): Promise<boolean> {
    const paths = this.#paths.splice(0)
    this.#bytes = 0
    if (this.#pace !== undefined) await this.#pace.wait(paths.length)
    try {
      await this.#zk.multi(paths.map(path => op.delete(path)))
      this.deleted += paths.length
      return true
    } catch (error) {
      if (!hasErrorCode(error, 'noNode', 'notEmpty')) throw error
      return (await mapConcurrently(paths, path => this.#deleteOne(path))).at(-1) === true
    }
  }

  /**
   * Deletes a single znode, after a batch has failed because the subtree changed. Returns false if
   * the znode has a new child.
   */
  async #deleteOne(path: string): Promise<boolean> {
    try {
      await this.#zk.delete(path)
      this.deleted++
      return true
    } catch (error) {
      if (!hasErrorCode(error, 'noNode', 'notEmpty')) throw error
      return error.code === 'noNode'
    }
  }
}

/** An upper bound for the size of one delete in a multi. */
function requestBytes({ chroot }: ZkClient, path: string): number {
  return 3 * (chroot.length + path.length) + 20
}

/**
 * Deletes znodes that were read earlier. Each delete expects the version that was read, so it fails
 * if another client has changed the znode since then. After a failure, `outcome` is called with the
 * number of deleted znodes, and its result becomes part of the error message.
 */
export async function deleteUnchanged(
  { zk, pace, progress }: SubtreeWalkOptions,
  znodes: readonly { readonly path: string; readonly version: number }[],
  outcome: (deleted: string) => string,
  remedy: string,
): Promise<void> {
  let deleted = 0
  try {
    const sizeOf = ({ path }: { path: string }): number => requestBytes(zk, path)
    const batchSize = pace?.batchSize(DELETE_BATCH) ?? DELETE_BATCH
    for (const batch of splitIntoBatches(znodes.toReversed(), batchSize, sizeOf)) {
      await pace?.wait(batch.length)
      progress?.('deleting', deleted, znodes.length)
      await zk.multi(batch.map(({ path, version }) => op.delete(path, version)))
      deleted += batch.length
    }
  } catch (error) {
    const cause = hasErrorCode(error, 'badVersion', 'notEmpty', 'noNode')
      ? new SubtreeError(`Another client has changed ${escapeName(error.path ?? '')}`)
      : error
    throw new UnfinishedError(cause, outcome(`${atLeastAfter(error)}${deleted}`), remedy)
  }
}
