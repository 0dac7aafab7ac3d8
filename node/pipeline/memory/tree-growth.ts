/**
 * Decides whether a write may make the tree larger. It adds up the tree's size and the net growth
 * from this write and all writes in flight, and compares the sum with the tree's limit. A member
 * creates a new `TreeGrowth` each time it starts to lead or to serve standalone.
 */
import type { SessionId } from '../../../lib/wire/ids.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import type { PendingChanges } from '../pending-changes.ts'
import { Reserve } from './reserve.ts'
import type { TreeLimit } from './tree-limit.ts'

/**
 * The last write that is accepted before the tree is full may take the tree over its limit. The
 * excess may be at most this fraction of the memory that is reserved for coordination
 * (`reserve.ts`).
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
  #reserve: Reserve | undefined = undefined

  constructor(tree: DataTree, changes: PendingChanges, limit: TreeLimit) {
    this.#tree = tree
    this.#changes = changes
    this.#limit = limit
  }

  /**
   * Checks whether the transaction that is being prepared may be proposed. If so, the bytes that it
   * adds count towards the tree's size from now on. Call `applied` once the tree itself contains
   * them.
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
      // The reserve normally begins at the limit. But the tree may already be larger than the limit
      // plus the reserve, if the limit was lowered or the previous leader was an Apache server.
      // Locks must still work in that case, so the reserve then begins at the tree's current size.
      const startBytes = sizeBytes > limitBytes + reserveBytes ? sizeBytes : limitBytes
      // If a reserve already exists, don't let the new one begin at a larger tree size, unless the
      // limit itself is now higher. Otherwise each change of a fluctuating limit would grant a
      // fresh reserve, and the tree would keep growing.
      const formerBytes = Math.max(limitBytes, this.#reserve?.startBytes ?? startBytes)
      this.#reserve = new Reserve(Math.min(startBytes, formerBytes), reserveBytes)
    }
    return this.#reserve.grants(session, this.#changes, sizeBytes)
  }
}
