/**
 * What has really happened in an ensemble, as no single member knows it: the history with which
 * each epoch began, the reconfigs, and what is committed. The steps of safety.md are checked
 * against it. A history is named by its last zxid, because an epoch has only one leader.
 */
import { findMember, type Membership } from '../../../lib/wire/config-string.ts'
import { counterOf, epochOf, type PeerId, type Zxid, zxid } from '../../../lib/wire/ids.ts'

export interface Epoch {
  readonly leader: PeerId
  /** The end of the leader's history when a quorum had promised to follow it. */
  readonly initial: bigint
  /** The newest commit at that time. */
  readonly committedBefore: bigint
}

export interface Reconfig {
  readonly config: Membership
  /** The configuration that was in force when it was proposed. */
  readonly before: Membership
}

export class Ledger {
  readonly epochs: Map<number, Epoch> = new Map()
  /** By their versions. */
  readonly reconfigs: Map<bigint, Reconfig> = new Map()
  #committed = 0n
  #establishedEpoch = 0

  get committed(): bigint {
    return this.#committed
  }

  commit(upTo: bigint): void {
    if (upTo > this.#committed) this.#committed = upTo
  }

  /** A quorum has the initial history of this epoch. */
  establish(epoch: number): void {
    const known = this.epochs.get(epoch)
    if (known === undefined) return
    this.commit(known.initial)
    this.#establishedEpoch = Math.max(this.#establishedEpoch, epoch)
  }

  /**
   * Whether the history that ends with `last` has the transaction `wanted`. Undefined if the answer
   * lies before the first epoch that the ledger knows.
   */
  contains(last: bigint, wanted: bigint): boolean | undefined {
    if (wanted <= 0n) return true
    for (let end = last; end >= wanted; ) {
      if (epochAt(end) === epochAt(wanted)) return true
      const epoch = this.epochs.get(epochAt(end))
      if (epoch === undefined) return undefined
      end = epoch.initial
    }
    return false
  }

  /** The transaction before this one, if its epoch is known. */
  before(transaction: bigint): bigint | undefined {
    const isFirst = counterOf(transaction as Zxid) === 1
    return isFirst ? this.epochs.get(epochAt(transaction))?.initial : transaction - 1n
  }

  isCommitted(transaction: bigint): boolean | undefined {
    return this.contains(this.#committed, transaction)
  }

  /** Whether a later epoch was established without it, so that no history with it can lead. */
  isAbandoned(transaction: bigint): boolean {
    return this.#establishedEpoch > epochAt(transaction) && this.isCommitted(transaction) === false
  }

  /** How many reconfigs, committed or not, remove this member. */
  removalsOf(id: PeerId): number {
    return [...this.reconfigs.values()].filter(
      ({ before, config }) =>
        findMember(before, id) !== undefined && findMember(config, id) === undefined,
    ).length
  }

  newestReconfigIn(last: bigint): Reconfig | undefined {
    const held = [...this.reconfigs.keys()].filter(version => this.contains(last, version) === true)
    return this.reconfigs.get(held.reduce((a, b) => (a > b ? a : b), 0n))
  }
}

export function epochAt(transaction: bigint): number {
  return epochOf(zxid(transaction))
}
