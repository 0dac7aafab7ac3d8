import { LOST_ACL, LOST_ACL_PATHS_MAX, type LostAcls } from '../../lib/wire/lost-acl.ts'
import { type DataTree, ROOT } from './data-tree.ts'
import { Field } from './memory/columns.ts'

/** Finds the znodes whose ACL is lost. A tree that has none is not scanned. */
export function findLostAcls(tree: DataTree, pathsMax: number = LOST_ACL_PATHS_MAX): LostAcls {
  const lost = tree.acls.usageOf(LOST_ACL)
  if (lost === undefined) return { count: 0, paths: [] }
  const paths: string[] = []
  const wanted = Math.min(lost.users, pathsMax)
  for (let id = ROOT; id !== -1 && paths.length < wanted; id = tree.nextInScan(id)) {
    if (tree.columns.get(id, Field.aclId) === lost.id) paths.push(tree.path(id) || '/')
  }
  return { count: lost.users, paths: paths.sort() }
}
