/** Decides what a user who is confined to some subtrees may do. ACLs apply in addition. */
import { CONFIG_PATH, isWithin } from '../../lib/wire/paths.ts'

/** The root paths of the subtrees that a user is confined to. */
export type AllowedSubtrees = readonly string[]

/** Returns the subtrees of a user, or undefined if the user isn't confined. */
export type AllowedSubtreesLookup = (user: string) => AllowedSubtrees | undefined

export function mayChange(subtrees: AllowedSubtrees, path: string): boolean {
  return subtrees.some(top => isWithin(path, top))
}

/**
 * Whether the user may read or watch a path. `/zookeeper/config` is always allowed, because Curator
 * watches it.
 */
export function mayRead(subtrees: AllowedSubtrees, path: string): boolean {
  return mayChange(subtrees, path) || path === CONFIG_PATH
}

/**
 * Whether the user may call `exists` on a path. Ancestors are allowed too, because libraries check
 * each parent of a path that they create.
 */
export function mayStat(subtrees: AllowedSubtrees, path: string): boolean {
  return mayRead(subtrees, path) || subtrees.some(top => isWithin(top, path))
}
