/** What a user may do that is confined to some subtrees. ACLs apply in addition. */
import { CONFIG_PATH, isWithin } from '../../lib/wire/paths.ts'

/** The paths of their tops. */
export type Subtrees = readonly string[]

/** Undefined: the user is not confined. */
export type SubtreesOf = (user: string) => Subtrees | undefined

export function mayChange(subtrees: Subtrees, path: string): boolean {
  return subtrees.some(top => isWithin(path, top))
}

/** Also for watches. Curator follows the configuration. */
export function mayRead(subtrees: Subtrees, path: string): boolean {
  return mayChange(subtrees, path) || path === CONFIG_PATH
}

/** For `exists`. Libraries ask for each parent of a path that they create. */
export function mayStat(subtrees: Subtrees, path: string): boolean {
  return mayRead(subtrees, path) || subtrees.some(top => isWithin(top, path))
}
