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
 * steps. Each step is this fraction of the limit. With at most `STEPS_MAX` steps, the limit drops
 * by no more than a quarter.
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
    // Unlike the rest of the tree, ACLs are stored on the JavaScript heap. So also check them
    // against the heap's limit, which doesn't grow when a running member is given more memory.
    const isHeapFull = this.#owner.database.tree.acls.footprintBytes >= this.#heapLimitBytes
    return isHeapFull ? Math.min(bytes, this.#heapLimitBytes) : bytes
  }

  /** The size at which the tree counts as full. */
  get bytes(): number {
    return Math.min(this.ownBytes, this.ofOthers?.bytes ?? Number.POSITIVE_INFINITY)
  }

  /**
   * How far the tree may grow beyond its limit (`bytes`), so that clients' locks, elections and
   * registrations keep working in a full tree. This reserve is a fixed proportion of the limit,
   * even if the limit comes from another voter.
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
   * Lowers the tree's limit, to leave memory for small sessions (those with few watches). Otherwise
   * one client that fills the tree could leave no memory for those sessions.
   *
   * `bytes` is the memory that clients need so that no small session is refused. If `bytes` exceeds
   * the clients' part of the memory budget, the tree's limit drops by the difference. It drops by
   * at most `STEPS_MAX` steps.
   */
  leaveToClients(bytes: number): void {
    const { clientBytes, dataBytes } = this.#budget.shares
    const steps = Math.ceil(Math.max(0, bytes - clientBytes) / (dataBytes * STEP))
    this.#leftPart = Math.min(steps, STEPS_MAX) * STEP
  }
}
