/**
 * Decides how large the tree may grow. The tree's size is computed from its data instead of being
 * measured. So the size doesn't depend on the garbage collector, and all members agree on it.
 */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { MemoryShares } from '../../config/memory.ts'
import type { Database } from '../../tree/database.ts'

/** A tree counts as nearly full from this share of its limit on. */
const NEARLY = 0.9
/**
 * When many small sessions (those with few watches) need memory, the tree's limit is lowered in
 * steps of this fraction. `STEPS_MAX` restricts the total reduction to a quarter.
 */
const STEP: number = 1 / 32
const STEPS_MAX = 8

export interface VoterLimit {
  readonly bytes: number
  /**
   * The voter that has this limit. It is undefined if the limit is this member's own, or if the
   * leader hasn't said whose limit it is.
   */
  readonly member?: PeerId
}

export class TreeLimit {
  /**
   * The tree size limit of the other members. On a leader, this is the smallest limit among the
   * other voters. On a learner, it is the limit that the leader has announced.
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

  /**
   * This member's own limit for the size of the tree, regardless of the limits of other members.
   */
  get ownBytes(): number {
    const { dataBytes, reserveBytes } = this.#budget.shares
    const bytes = Math.floor((dataBytes - reserveBytes) * (1 - this.#leftPart))
    // ACLs are stored on the JavaScript heap, so check the heap's limit too. That limit doesn't
    // grow when the memory limit of a running member is raised.
    const isHeapFull = this.#owner.database.tree.acls.footprintBytes >= this.#heapLimitBytes
    return isHeapFull ? Math.min(bytes, this.#heapLimitBytes) : bytes
  }

  /** The size at which the tree counts as full. */
  get bytes(): number {
    return Math.min(this.ownBytes, this.ofOthers?.bytes ?? Number.POSITIVE_INFINITY)
  }

  /**
   * The extra space beyond the limit (`bytes`) that keeps locks, elections and registrations
   * working in a full tree. It is a fixed proportion of that limit, even if the limit comes from
   * another voter.
   */
  get reserveBytes(): number {
    const { dataBytes, reserveBytes } = this.#budget.shares
    return (this.bytes * reserveBytes) / (dataBytes - reserveBytes)
  }

  /**
   * Whether this member has lowered its own limit for the tree to leave more memory to its clients.
   */
  get isLowered(): boolean {
    return this.#leftPart > 0
  }

  get isNearlyFull(): boolean {
    return this.#owner.database.tree.footprintBytes >= this.bytes * NEARLY
  }

  /**
   * Lowers the tree's limit to leave memory for small sessions (those with few watches). `bytes` is
   * the memory that clients need so that no small session is refused. If that exceeds the clients'
   * part of the budget, the limit drops by the difference, but by at most `STEPS_MAX` steps.
   * Without this, one client that fills the tree could leave no memory for those sessions.
   */
  leaveToClients(bytes: number): void {
    const { clientBytes, dataBytes } = this.#budget.shares
    const steps = Math.ceil(Math.max(0, bytes - clientBytes) / (dataBytes * STEP))
    this.#leftPart = Math.min(steps, STEPS_MAX) * STEP
  }
}
