/**
 * Decides whether a write may make the tree larger. It considers the write's net growth, and that
 * of all writes in flight. A leader or standalone server creates one instance for each role.
 */
import type { SessionId } from '../../../lib/wire/ids.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import type { PendingChanges } from '../pending-changes.ts'
import { Reserve } from './reserve.ts'
import type { TreeLimit } from './tree-limit.ts'

/**
 * The write that makes the tree reach its limit may exceed that limit by this share of the reserve.
 */
const OVERSHOOT: number = 1 / 4

export class TreeGrowth {
  readonly #tree: DataTree
  readonly #changes: PendingChanges
  readonly #limit: TreeLimit
  /** The growth by transactions that are proposed and not yet applied. */
  #pendingBytes = 0
  /** The reserve, which exists only while the tree is full or nearly full. */
  #reserve: Reserve | undefined = undefined

  constructor(tree: DataTree, changes: PendingChanges, limit: TreeLimit) {
    this.#tree = tree
    this.#changes = changes
    this.#limit = limit
  }

  /**
   * Whether the current transaction of `changes` may be proposed. If so, its growth counts as
   * pending.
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
      // The tree may already exceed the limit and the reserve, after the limit was lowered or under
      // an Apache leader. Locks must still work then, so the reserve starts at the current size.
      const startBytes = sizeBytes > limitBytes + reserveBytes ? sizeBytes : limitBytes
      // Never raise the tree size at which the reserve begins. Otherwise a fluctuating limit would
      // grant a new reserve each time, and the tree would keep growing.
      const formerBytes = Math.max(limitBytes, this.#reserve?.startBytes ?? startBytes)
      this.#reserve = new Reserve(Math.min(startBytes, formerBytes), reserveBytes)
    }
    return this.#reserve.grants(session, this.#changes, sizeBytes)
  }
}
