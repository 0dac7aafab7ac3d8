/** Changes the ACLs of a whole subtree. */

import { ignoreErrorCode } from '../retry.ts'
import {
  atLeastAfter,
  ignoreSkippedZnode,
  type SubtreeWalkOptions,
  UnfinishedError,
} from './job.ts'
import { readSubtree, subtreePaths } from './paths.ts'
import { ignoreDeletedZnode, mapConcurrently } from './requests.ts'

/**
 * Calls `setAcl` for each znode at and below `top`, and returns the number of changed znodes. After
 * the first change, a failure is an UnfinishedError that says how many ACLs are changed.
 */
export async function setSubtreeAcl(
  walk: SubtreeWalkOptions,
  top: string,
  setAcl: (path: string) => Promise<unknown>,
): Promise<number> {
  const paths = subtreePaths(await readSubtree(walk, top))
  let [changed, total] = [0, paths.length]
  const change = async (path: string): Promise<void> => {
    const request = setAcl(path).then(() => changed++)
    await ignoreSkippedZnode(walk, path, request, 'you may not change its ACL')
  }
  const report = (): void => walk.progress?.('changing', changed, total)
  try {
    // Change the children before their parents, and the top only after all others. A parent's new
    // ACL may lock the user out, who could then not repeat an interrupted run.
    await mapConcurrently(paths.slice(1).reverse(), change, report)
    await change(top)
    // Other clients may have created znodes under the old ACLs while those were being replaced.
    const again = readSubtree({ ...walk, skip: () => {} }, top)
    const now = await ignoreErrorCode('noAuth', ignoreDeletedZnode(again))
    const known = new Set(paths)
    const added = now === undefined ? [] : subtreePaths(now).filter(path => !known.has(path))
    total += added.length
    await mapConcurrently(added.toReversed(), change, report)
    return changed
  } catch (error) {
    const least = atLeastAfter(error)
    throw new UnfinishedError(error, `${least}${changed} of ${total} ACLs are changed`)
  }
}
