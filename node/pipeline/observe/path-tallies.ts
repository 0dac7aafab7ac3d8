/**
 * Counts the load by path in a table of fixed size. If there is no free slot for a path, its load
 * is added to its nearest ancestor that has a slot. So the load on a million different paths still
 * shows up, under the root of their subtree. A busy path almost always has its own slot, because it
 * is likely to be used before the table is full.
 */
import { LOAD_FIGURES, type PathRates } from '../../../lib/wire/status/top.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { LoadTally } from './tally.ts'

/**
 * The maximum number of paths that are counted separately. Once this limit is reached, paths in the
 * top two levels of the tree are still added, up to twice the limit. That way, one deep subtree
 * can't take all slots and hide the other subtrees.
 */
export const TALLIED_PATHS_MAX = 4096
const CHILDREN_MAX = 256
const PATH_MAX_BYTES = 500
/**
 * A path gets its own row in the result if it accounts for at least this share of the total in any
 * measure of load (`LOAD_FIGURES`), such as requests or bytes. Otherwise its load is added to its
 * parent's row.
 */
const ROW_PART: number = 1 / 50
const SLASH = 0x2f

class Branch {
  readonly path: string
  readonly parent: Branch | undefined
  children = 0
  readonly own: LoadTally = new LoadTally()
  readonly below: LoadTally = new LoadTally()

  constructor(path: string, parent: Branch | undefined) {
    this.path = path
    this.parent = parent
  }
}

export class PathTallies {
  readonly #root = new Branch('/', undefined)
  /**
   * The counted paths, keyed by 30 bits of the path's hash. In the rare case that two siblings have
   * the same key, their load is counted together.
   */
  readonly #branches = new Map<number, Branch>()

  get size(): number {
    return this.#branches.size
  }

  /**
   * Returns the tally for the path in bytes[start, start + length). A path that is already in the
   * table isn't decoded into a string.
   */
  of(bytes: Uint8Array, start: number, length: number): LoadTally {
    let branch = this.#root
    if (length === 0 || bytes[start] !== SLASH) return branch.below
    if (length === 1) return branch.own
    const end = start + length
    let hash = 0x811c9dc5 | 0
    for (let at = start + 1, depth = 1; at <= end; at++) {
      if (at - start > PATH_MAX_BYTES) return branch.below
      if (at === end || bytes[at] === SLASH) {
        const key = hash >> 2
        let child = this.#branches.get(key)
        if (child === undefined && this.#hasSpace(branch, depth)) {
          child = new Branch(decodeUtf8(bytes, start, at), branch)
          branch.children++
          this.#branches.set(key, child)
        }
        if (child?.parent !== branch) return branch.below
        branch = child
        depth++
      }
      if (at < end) hash = Math.imul(hash ^ bytes[at]!, 0x01000193)
    }
    return branch.own
  }

  /**
   * Returns rows that add up to the whole load. Don't call this twice, because it changes the
   * tallies.
   */
  rows(seconds: number): readonly PathRates[] {
    const all = [this.#root, ...this.#branches.values()]
    const sum = new LoadTally()
    for (const { own, below } of all) {
      sum.add(own)
      sum.add(below)
    }
    const rows: PathRates[] = []
    const place = ({ path, parent }: Branch, tally: LoadTally, below: boolean): void => {
      const part = parent === undefined ? 0 : ROW_PART
      if (LOAD_FIGURES.some(name => tally[name] > 0 && tally[name] >= sum[name] * part)) {
        rows.push({ path, below, ...tally.per(seconds) })
      } else parent?.below.add(tally)
    }
    // Go through `all` backwards, so that each child is handled before its parent. If a child gets
    // no row of its own, its load must be added to its parent before the parent's row is made.
    for (const branch of all.reverse()) {
      place(branch, branch.own, false)
      place(branch, branch.below, true)
    }
    return rows
  }

  #hasSpace({ children }: Branch, depth: number): boolean {
    return children < CHILDREN_MAX && this.size < TALLIED_PATHS_MAX * (depth <= 2 ? 2 : 1)
  }
}
