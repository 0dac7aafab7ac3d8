/**
 * How large the tree may grow. Its size is computed from the data, so it does not depend on the
 * garbage collector, and all members agree on it.
 */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { MemoryShares } from '../../config/memory.ts'
import type { Database } from '../../tree/database.ts'

/** A tree counts as nearly full from this share of its limit on. */
const NEARLY = 0.9
/**
 * When many small sessions need memory, the tree's limit is lowered in steps of this share. It is
 * lowered by at most a quarter.
 */
const STEP: number = 1 / 32
const STEPS_MAX = 8

export interface VoterLimit {
  readonly bytes: number
  /**
   * The voter with this limit. It is undefined for this member itself, or if the leader hasn't
   * named the voter.
   */
  readonly member?: PeerId
}

export class TreeLimit {
  /**
   * On a leader, the smallest limit of the other voters. On a learner, the limit that its leader
   * has announced.
   */
  ofOthers: VoterLimit | undefined = undefined
  /** The number of writes refused since the start. */
  refusedWrites = 0
  readonly #budget: { readonly shares: MemoryShares }
  readonly #owner: { readonly database: Database }
  readonly #heapLimitBytes: number
  #leftPart = 0

  constructor(
    budget: { readonly shares: MemoryShares },
    owner: { readonly database: Database },
    heapLimitBytes: number,
  ) {
    this.#budget = budget
    this.#owner = owner
    this.#heapLimitBytes = heapLimitBytes
  }

  /** The size of the largest tree that this member can hold. */
  get ownBytes(): number {
    const { dataBytes, reserveBytes } = this.#budget.shares
    const bytes = Math.floor((dataBytes - reserveBytes) * (1 - this.#leftPart))
    // ACL lists are on the JavaScript heap, whose limit doesn't grow when the memory limit of a
    // running member is raised.
    const isHeapFull = this.#owner.database.tree.acls.footprintBytes >= this.#heapLimitBytes
    return isHeapFull ? Math.min(bytes, this.#heapLimitBytes) : bytes
  }

  /** The size at which the tree counts as full. */
  get bytes(): number {
    return Math.min(this.ownBytes, this.ofOthers?.bytes ?? Number.POSITIVE_INFINITY)
  }

  /** The reserve of the voter that sets the limit. */
  get reserveBytes(): number {
    const { dataBytes, reserveBytes } = this.#budget.shares
    return (this.bytes * reserveBytes) / (dataBytes - reserveBytes)
  }

  /** Whether this member's own limit is lower because of its clients. */
  get isLowered(): boolean {
    return this.#leftPart > 0
  }

  get isNearlyFull(): boolean {
    return this.#owner.database.tree.footprintBytes >= this.bytes * NEARLY
  }

  /**
   * `bytes` is the memory that small sessions need. If that is more than the clients' share, this
   * lowers the tree's limit to cover the difference, by at most `STEPS_MAX` steps. Otherwise one
   * client that fills the tree could leave no memory for those sessions.
   */
  leaveToClients(bytes: number): void {
    const { clientBytes, dataBytes } = this.#budget.shares
    const steps = Math.ceil(Math.max(0, bytes - clientBytes) / (dataBytes * STEP))
    this.#leftPart = Math.min(steps, STEPS_MAX) * STEP
  }
}
