/** Deletes a subtree: it checks the permissions first, and says what is gone after a failure. */

import { shownName } from '../../lib/base/shown.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { CONFIG_PATH, parentOf, QUOTA_PATH, SYSTEM_PATH } from '../../lib/wire/paths.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { op } from '../multi.ts'
import { hasCode } from '../persist.ts'
import { isOpenFor } from '../znodes.ts'
import type { Walk } from './job.ts'
import { SubtreeError, UnfinishedError } from './job.ts'
import { pathsOf, readSubtree } from './paths.ts'
import { batchesOf, failureOf, mapMany } from './requests.ts'

/** Number of znodes that one request deletes, as in zkCli.sh. */
export const DELETE_BATCH = 1000
/** Retries, because other clients may change the subtree meanwhile. */
const ATTEMPTS = 5
const RESERVED = [SYSTEM_PATH, CONFIG_PATH, QUOTA_PATH]

/** The paths of a subtree, parents first. Rejects if the user cannot delete all of them. */
export async function deletablePaths(walk: Walk, top: string): Promise<readonly string[]> {
  const { zk, progress } = walk
  if (top === '/' || RESERVED.includes(zk.chroot + top)) {
    throw new SubtreeError(`${top} cannot be deleted`, 'name a znode below it')
  }
  const unread: string[] = []
  const paths = pathsOf(await readSubtree({ ...walk, skip: path => unread.push(path) }, top))
  // The ACL of the parent decides. One child is tried for each ACL, because only the server knows
  // super users, `skipACL` and the rules of each scheme.
  const families = [...new Map(paths.map(path => [parentOf(path) || '/', path]))]
  const onChecked = (done: number): void => progress?.('checking', done, families.length)
  const tries = await mapMany(
    families,
    async ([parent, child]) => [await aclKeyOf(zk, parent), child] as const,
    onChecked,
  )
  const children = new Map(tries.filter(([key]) => key !== undefined)).values()
  for (const path of new Set([...unread, ...children])) {
    onChecked(families.length)
    const failure = await failureOf(zk, op.delete(path))
    // A znode that the user may not read can be deleted if it has no children.
    if (failure === 'noAuth' || (failure === 'notEmpty' && unread.includes(path))) {
      const error = new ZkError('noAuth', { operation: 'delete', path })
      throw new UnfinishedError(error, 'nothing was deleted')
    }
  }
  return paths
}

/** Equal for parents with equal ACLs. Undefined if all clients may delete its children. */
async function aclKeyOf(zk: ZkClient, parent: string): Promise<string | undefined> {
  try {
    const { acl } = await zk.getAcl(parent)
    if (isOpenFor(acl, Perms.delete)) return undefined
    return acl.some(({ id }) => id.endsWith(':x')) ? parent : JSON.stringify(acl)
  } catch (error) {
    if (hasCode(error, 'noAuth', 'noNode')) return parent
    throw error
  }
}

interface Deleting {
  readonly batchSize?: number
  /** Gets the number of znodes before the first is deleted. It rejects to keep them. */
  readonly confirm?: (count: number) => Promise<void>
}

/** Returns the number of deleted znodes. */
export async function deleteSubtree(
  walk: Walk,
  top: string,
  { batchSize = DELETE_BATCH, confirm }: Deleting = {},
): Promise<number> {
  let paths = await deletablePaths(walk, top)
  await confirm?.(paths.length)
  let [deleted, total] = [0, paths.length]
  const onDeleted = (count: number): void => void (deleted += count)
  try {
    for (let attempt = 1; ; attempt++) {
      try {
        const znodes = paths.map(path => ({ path }))
        await deleteZnodes(walk, znodes, batchSize, onDeleted)
        return deleted
      } catch (error) {
        if (!hasCode(error, 'noNode', 'notEmpty') || attempt === ATTEMPTS) throw error
      }
      if ((await walk.zk.exists(top)) === undefined) return deleted
      paths = pathsOf(await readSubtree({ ...walk, skip: () => {} }, top))
      total = deleted + paths.length
    }
  } catch (error) {
    const least = error instanceof ZkError && error.mayHaveHappened ? 'at least ' : ''
    const outcome = `${least}${deleted} of ${total} znodes of ${shownName(top)} are deleted`
    throw new UnfinishedError(error, outcome)
  }
}

/**
 * Deletes znodes that were read earlier. Their versions protect what other clients have written
 * since. After a failure, `outcome` says how far the command has come.
 */
export async function deleteUnchanged(
  walk: Walk,
  znodes: readonly { readonly path: string; readonly version: number }[],
  outcome: (deleted: number) => string,
  remedy: string,
): Promise<void> {
  let deleted = 0
  try {
    await deleteZnodes(walk, znodes, DELETE_BATCH, count => (deleted += count))
  } catch (error) {
    const cause = hasCode(error, 'badVersion', 'notEmpty', 'noNode')
      ? new SubtreeError(`Another client has changed ${shownName(error.path ?? '')}`)
      : error
    throw new UnfinishedError(cause, outcome(deleted), remedy)
  }
}

/** Deletes from the last znode to the first. A znode with a `version` must still have it. */
async function deleteZnodes(
  { zk, progress }: Walk,
  znodes: readonly { readonly path: string; readonly version?: number }[],
  batchSize: number,
  onDeleted: (count: number) => void,
): Promise<void> {
  const sizeOf = ({ path }: { path: string }): number => 3 * (zk.chroot + path).length + 20
  let done = 0
  for (const batch of batchesOf(znodes.toReversed(), batchSize, sizeOf)) {
    progress?.('deleting', done, znodes.length)
    await zk.multi(batch.map(({ path, version }) => op.delete(path, version)))
    done += batch.length
    onDeleted(batch.length)
  }
}
