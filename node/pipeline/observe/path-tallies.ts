/**
 * Counts the load by path in a table of fixed size. If there is no free slot for a path, its load
 * is added to its nearest ancestor that has a slot. So a million different paths still show up as
 * their subtree, and a busy path almost always gets a slot before the table is full.
 */
import { FIGURES, type PathRates } from '../../../lib/wire/top.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { Tally } from './tally.ts'

/**
 * How many paths are counted separately. For znodes of the first two levels the limit is twice as
 * high, so that one deep subtree can't use up the limit and hide the other subtrees.
 */
export const BRANCHES_MAX = 4096
const CHILDREN_MAX = 256
const PATH_MAX_BYTES = 500
/**
 * A path gets its own row if it has at least this share of a figure's total. The load of a path
 * with a smaller share is added to its parent's row.
 */
const ROW_PART: number = 1 / 50
const SLASH = 0x2f

class Branch {
  readonly path: string
  readonly parent: Branch | undefined
  children = 0
  readonly own: Tally = new Tally()
  readonly below: Tally = new Tally()

  constructor(path: string, parent: Branch | undefined) {
    this.path = path
    this.parent = parent
  }
}

export class PathTallies {
  readonly #root = new Branch('/', undefined)
  /**
   * The branches, by 30 bits of their path's hash. Siblings with the same bits share a row, which
   * is rare.
   */
  readonly #branches = new Map<number, Branch>()

  get size(): number {
    return this.#branches.size
  }

  /** The tally for the path bytes[start, start + length). No string is made for a known path. */
  of(bytes: Uint8Array, start: number, length: number): Tally {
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

  /** Returns rows that add up to the whole load. Call this only once. */
  rows(seconds: number): readonly PathRates[] {
    const all = [this.#root, ...this.#branches.values()]
    const sum = new Tally()
    for (const { own, below } of all) {
      sum.add(own)
      sum.add(below)
    }
    const rows: PathRates[] = []
    const place = ({ path, parent }: Branch, tally: Tally, below: boolean): void => {
      const part = parent === undefined ? 0 : ROW_PART
      if (FIGURES.some(name => tally[name] > 0 && tally[name] >= sum[name] * part)) {
        rows.push({ path, below, ...tally.per(seconds) })
      } else parent?.below.add(tally)
    }
    // Go backwards, so that children are added to their parents first. Parents were created before
    // their children.
    for (const branch of all.reverse()) {
      place(branch, branch.own, false)
      place(branch, branch.below, true)
    }
    return rows
  }

  #hasSpace({ children }: Branch, depth: number): boolean {
    return children < CHILDREN_MAX && this.size < BRANCHES_MAX * (depth <= 2 ? 2 : 1)
  }
}
