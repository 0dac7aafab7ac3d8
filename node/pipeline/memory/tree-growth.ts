/**
 * Decides whether a write may make the tree larger. The check starts from the tree's size, adds the
 * net growth that this write and all writes in flight will cause, and compares the sum with the
 * tree's limit. A member creates a new `TreeGrowth` each time it becomes the leader or starts as a
 * standalone server.
 */
import type { SessionId } from '../../../lib/wire/ids.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import type { PendingChanges } from '../writes/pending-changes.ts'
import { MemoryReserve } from './reserve.ts'
import type { TreeLimit } from './tree-limit.ts'

/**
 * While the tree is below its limit, a write may take it slightly over the limit. The tree then
 * uses memory that is reserved for locks and other coordination (`reserve.ts`). Such a write may
 * use at most this fraction of the reserved memory.
 */
const OVERSHOOT: number = 1 / 4

export class TreeGrowth {
  readonly #tree: DataTree
  readonly #changes: PendingChanges
  readonly #limit: TreeLimit
  /** The bytes that the proposed transactions will add to the tree when they are applied. */
  #pendingBytes = 0
  /**
   * The extra memory that is set aside for locks and other coordination. It is defined only while
   * the tree is full or nearly full.
   */
  #reserve: MemoryReserve | undefined = undefined

  constructor(tree: DataTree, changes: PendingChanges, limit: TreeLimit) {
    this.#tree = tree
    this.#changes = changes
    this.#limit = limit
  }

  /**
   * Checks whether the transaction that is being prepared may be proposed. If so, the bytes that it
   * will add count towards the tree's size from now on. Call `applied` after the transaction has
   * been applied to the tree, so that those bytes aren't counted twice.
   */
  admits(session: SessionId, isExempt: boolean): boolean {
    const { growthBytes } = this.#changes
    if (growthBytes > 0 && !isExempt && !this.#fits(session, growthBytes)) {
      this.#limit.refusedWrites++
      return false
    }
    this.#reserve?.refund(this.#changes)
    this.#pendingBytes += growthBytes
    return true
  }

  applied(growthBytes: number): void {
    this.#pendingBytes -= growthBytes
  }

  #fits(session: SessionId, growthBytes: number): boolean {
    const sizeBytes = this.#tree.footprintBytes + this.#pendingBytes
    const limitBytes = this.#limit.bytes
    if (this.#reserve === undefined && sizeBytes + growthBytes < limitBytes) return true
    const { reserveBytes } = this.#limit
    if (sizeBytes < limitBytes) {
      this.#reserve = undefined
      return sizeBytes + growthBytes <= limitBytes + reserveBytes * OVERSHOOT
    }
    if (this.#reserve?.sizeBytes !== reserveBytes) {
      // The reserve is a range of tree sizes that is kept for locks and other coordination. It
      // normally begins at the tree's limit. But the tree may already be beyond the end of that
      // range, if the limit was lowered or the previous leader was an Apache server. Locks must
      // still work in that case, so the reserve then begins at the tree's current size.
      const startBytes = sizeBytes > limitBytes + reserveBytes ? sizeBytes : limitBytes
      // If this reserve replaces an earlier one, it must not begin at a larger tree size than the
      // earlier one did. The exception is a tree limit that is now above that size. Without this
      // rule, each change of a fluctuating limit would grant a fresh reserve, and the tree would
      // keep growing.
      const formerBytes = Math.max(limitBytes, this.#reserve?.startBytes ?? startBytes)
      this.#reserve = new MemoryReserve(Math.min(startBytes, formerBytes), reserveBytes)
    }
    return this.#reserve.grants(session, this.#changes, sizeBytes)
  }
}
