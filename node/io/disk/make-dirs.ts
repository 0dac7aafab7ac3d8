import { existsSync, mkdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'

/**
 * Makes a directory and its parents. Returns the first one that was missing. We avoid the recursive
 * `mkdir` of Node.js, because it hangs if a parent exists but doesn't allow new directories, as in
 * /proc.
 */
export function makeDirs(dir: string): string | undefined {
  try {
    mkdirSync(dir)
    return dir
  } catch (error) {
    if (statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true) return undefined
    const isParentMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    if (!isParentMissing || existsSync(dirname(dir))) throw error
  }
  const first = makeDirs(dirname(dir))
  return makeDirs(dir) === undefined ? first : (first ?? dir)
}
