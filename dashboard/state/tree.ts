/** The tree of znodes as rows. Only open folders have been read. */
import { childPathOf } from '../../client/chroot.ts'
import { baseNameOf, parentOf, SYSTEM_PATH } from '../../lib/wire/paths.ts'

/** Maps the path of each open folder (an expanded znode) to the sorted names of its children. */
export type OpenFolders = ReadonlyMap<string, readonly string[]>

export interface TreeRow {
  readonly path: string
  readonly name: string
  readonly depth: number
  readonly isOpen: boolean
}

/** Sorts by code units, which is fast enough for 100,000 names. */
export function sortedNames(names: readonly string[]): readonly string[] {
  return [...names].sort()
}

/**
 * Returns the rows of the open folders. With a `filter`, it keeps only the rows whose name contains
 * that text, ignoring case, and their parents.
 */
export function treeRowsOf(folders: OpenFolders, filter: string = ''): readonly TreeRow[] {
  const rows: TreeRow[] = []
  const wanted = filter.toLowerCase()
  const isWanted = (name: string): boolean => name.toLowerCase().includes(wanted)
  const open = openNames(folders)
  const visit = (path: string, name: string, depth: number): void => {
    const names = folders.get(path)
    const openHere = open.get(path)
    const at = rows.length
    rows.push({ path, name, depth, isOpen: names !== undefined })
    for (const child of names ?? []) {
      if (openHere?.has(child) === true) visit(childPathOf(path, child), child, depth + 1)
      else if (wanted === '' || isWanted(child)) {
        rows.push({ path: childPathOf(path, child), name: child, depth: depth + 1, isOpen: false })
      }
    }
    if (wanted !== '' && depth > 0 && rows.length === at + 1 && !isWanted(name)) rows.pop()
  }
  visit('/', '/', 0)
  return rows
}

/** The parent folder: `/` for `/a`. */
export function parentFolderOf(path: string): string {
  return parentOf(path) || '/'
}

/**
 * Returns the paths that aren't below another of the paths. /zookeeper and the znodes below it are
 * left out.
 */
export function topmostPaths(paths: readonly string[]): readonly string[] {
  const all = new Set(paths)
  return paths.filter(path => {
    const isSystem = path === SYSTEM_PATH || path.startsWith(`${SYSTEM_PATH}/`)
    return !isSystem && !foldersAbove(path).some(above => all.has(above))
  })
}

/**
 * Groups the names of the open folders by their parent. A caller can then check by name whether a
 * child is open. For 100,000 children, that is ten times as fast as checking by full path.
 */
function openNames(folders: OpenFolders): ReadonlyMap<string, ReadonlySet<string>> {
  const open = new Map<string, Set<string>>()
  for (const path of folders.keys()) {
    if (path === '/') continue
    const parent = parentFolderOf(path)
    const names = open.get(parent) ?? new Set()
    open.set(parent, names.add(baseNameOf(path)))
  }
  return open
}

/**
 * Returns the index of the row for `path`, or -1. For speed, it compares `row.name` first, and so
 * rarely reads `row.path`. That path is a concatenated string, which JavaScript engines assemble
 * only when it is first read.
 */
export function rowIndexOf(rows: readonly TreeRow[], path: string): number {
  const wanted = baseNameOf(path) || '/'
  return rows.findIndex(row => row.name === wanted && row.path === path)
}

/** The folders that must be open to show a znode, such as `/` and `/a` for `/a/b`. */
export function foldersAbove(path: string): readonly string[] {
  const names = path.split('/').slice(1, -1)
  return ['/', ...names.map((_, i) => `/${names.slice(0, i + 1).join('/')}`)]
}

export interface RowRange {
  readonly from: number
  readonly to: number
}

/** Returns the range of the visible rows, plus a few rows above and below. */
export function visibleRows(
  count: number,
  topPx: number,
  heightPx: number,
  rowPx: number,
): RowRange {
  const from = Math.max(0, Math.floor(topPx / rowPx) - 8)
  return { from, to: Math.min(count, Math.ceil((topPx + heightPx) / rowPx) + 8) }
}
