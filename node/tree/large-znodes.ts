/**
 * Tracks the znodes whose value or list of children is large, so that a member can warn before one
 * of them outgrows `jute.maxbuffer`. Small znodes aren't tracked, so writing one costs only a
 * comparison.
 */
import { type Columns, Field } from './memory/columns.ts'

/** Smaller values aren't tracked. This is under 2 % of the default `jute.maxbuffer`. */
export const LARGE_VALUE_BYTES: number = 16 << 10
/**
 * Shorter lists aren't tracked. To come near the default `jute.maxbuffer`, they would need names of
 * more than 10 kB.
 */
export const MANY_CHILDREN = 64
/**
 * A list stays tracked until it has shrunk below this. Measuring a list visits all children, which
 * must not happen at every other write if their number hovers around `MANY_CHILDREN`.
 */
const FEW_CHILDREN = MANY_CHILDREN / 2
/** The fixed parts of a getChildren2 reply: the header, the number of names, and the stat. */
const LIST_HEAD_BYTES: number = 16 + 4 + 68

export interface LargestZnode {
  readonly id: number
  readonly bytes: number
}

export class LargeZnodes {
  readonly #columns: Columns
  readonly #values = new Set<number>()
  /** The size of the getChildren2 reply for each znode whose list is tracked. */
  readonly #lists = new Map<number, number>()

  constructor(columns: Columns) {
    this.#columns = columns
  }

  largestValue(): LargestZnode | undefined {
    let largest: LargestZnode | undefined
    for (const id of this.#values) {
      const bytes = this.#columns.get(id, Field.dataLength)
      if (bytes > (largest?.bytes ?? 0)) largest = { id, bytes }
    }
    return largest
  }

  /** The znode with the largest list of children, and the size of the reply that lists them. */
  largestChildList(): LargestZnode | undefined {
    let largest: LargestZnode | undefined
    for (const [id, bytes] of this.#lists) {
      if (bytes <= (largest?.bytes ?? 0)) continue
      if (this.#columns.get(id, Field.childCount) >= MANY_CHILDREN) largest = { id, bytes }
    }
    return largest
  }

  /** Records a new size of a value. For a deleted znode, the new size is 0. */
  valueResized(id: number, oldBytes: number, newBytes: number): void {
    if (newBytes >= LARGE_VALUE_BYTES) {
      if (oldBytes < LARGE_VALUE_BYTES) this.#values.add(id)
    } else if (oldBytes >= LARGE_VALUE_BYTES) this.#values.delete(id)
  }

  /** Call this after the child is linked. `count` includes that child. */
  childAdded(parent: number, child: number, count: number): void {
    if (count <= FEW_CHILDREN) return
    const bytes = this.#lists.get(parent)
    if (bytes !== undefined) this.#lists.set(parent, bytes + this.#nameBytes(parent, child))
    else if (count >= MANY_CHILDREN) this.#lists.set(parent, this.#measureList(parent))
  }

  /** Call this before the child's record is freed. `count` still includes that child. */
  childRemoved(parent: number, child: number, count: number): void {
    const bytes = count < FEW_CHILDREN ? undefined : this.#lists.get(parent)
    if (bytes === undefined) return
    if (count === FEW_CHILDREN) this.#lists.delete(parent)
    else this.#lists.set(parent, bytes - this.#nameBytes(parent, child))
  }

  /** Follows a znode to which compaction has given a new id. */
  moved(id: number, newId: number): void {
    if (this.#values.delete(id)) this.#values.add(newId)
    const bytes = this.#lists.get(id)
    if (bytes === undefined) return
    this.#lists.delete(id)
    this.#lists.set(newId, bytes)
  }

  clear(): void {
    this.#values.clear()
    this.#lists.clear()
  }

  #measureList(parent: number): number {
    const columns = this.#columns
    let bytes = LIST_HEAD_BYTES
    let child = columns.get(parent, Field.firstChild) - 1
    for (; child >= 0; child = columns.get(child, Field.next) - 1) {
      bytes += this.#nameBytes(parent, child)
    }
    return bytes
  }

  /** The size of a child's name in a reply, including its length field. */
  #nameBytes(parent: number, child: number): number {
    const columns = this.#columns
    return 4 + columns.get(child, Field.pathLength) - columns.get(parent, Field.pathLength) - 1
  }
}
