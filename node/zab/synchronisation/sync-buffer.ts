/**
 * Collects the packets of a synchronisation, from the leader's DIFF, TRUNC or SNAP up to its
 * NEWLEADER. The member's memory and disk stay unchanged until all packets have arrived. So an
 * interrupted synchronisation leaves no half-applied state (ZOOKEEPER-3642, 5094).
 */

import type { Membership } from '../../../lib/wire/config-string.ts'
import { hex, type Zxid } from '../../../lib/wire/ids.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { isSameTxn } from '../../../lib/wire/records/txn-identity.ts'
import type { DiskStep } from '../effects.ts'
import { isSuccessor, type LogHistory } from '../history/history.ts'
import type { TxnEntry } from '../inputs.ts'
import { configOfTxn } from '../membership/membership-tracker.ts'

/**
 * How a synchronisation starts. `reset` means that this member must discard its data and the
 * leader's history is empty. The leader then sends a DIFF without any transactions.
 */
export type SyncKind = 'diff' | 'trunc' | 'snap' | 'reset'

/** The steps that make the disk hold the leader's history. */
export interface HistorySteps {
  readonly cut: DiskStep | undefined
  readonly append: DiskStep | undefined
}

export class SyncBuffer {
  readonly kind: SyncKind
  /** The zxid of the transaction just before the first one that the leader sends. */
  readonly start: Zxid
  readonly #entries: TxnEntry[] = []
  #last: Zxid
  #committed: Zxid

  constructor(kind: SyncKind, start: Zxid) {
    this.kind = kind
    this.start = start
    this.#last = start
    this.#committed = start
  }

  /**
   * The last zxid that the leader has sent as committed. The transactions up to it really count as
   * committed only once a quorum has accepted the leader.
   */
  get committed(): Zxid {
    return this.#committed
  }

  /** Proposals whose commit has not come yet. */
  get uncommitted(): Zxid[] {
    return this.#entries.filter(({ zxid }) => zxid > this.#committed).map(({ zxid }) => zxid)
  }

  /** The configurations of the collected reconfigs, oldest first. */
  get configs(): Membership[] {
    return this.#entries.flatMap(({ bytes }) => configOfTxn(bytes) ?? [])
  }

  /** Collects a packet, and returns what is wrong with it, if anything. */
  take(packet: QuorumPacket): string | undefined {
    switch (packet.type) {
      case PacketType.proposal:
        return this.#propose(packet.zxid, packet.data)
      case PacketType.commit:
      case PacketType.commitAndActivate:
        if (this.commit(packet.zxid, this.#last)) return undefined
        return `commit of ${hex(packet.zxid)}, which was never proposed`
      case PacketType.inform:
        return this.#inform(packet.zxid, packet.data)
      case PacketType.informAndActivate:
        return this.#inform(packet.zxid, packet.data?.subarray(8) ?? null)
      default:
        return undefined
    }
  }

  /**
   * Marks all transactions up to `zxid` as committed. Returns false and changes nothing if `zxid`
   * is greater than `last`.
   */
  commit(zxid: Zxid, last: Zxid): boolean {
    if (zxid > last) return false
    if (zxid > this.#committed) this.#committed = zxid
    return true
  }

  /**
   * Updates `history`, and returns the steps that make the same change to the disk and the tree.
   *
   * A leader may tell us to truncate entries (TRUNC) and then send the same entries again. Those
   * entries stay in the log, and must not be missing even for a moment. The reason is that this
   * member may have acknowledged them earlier, and an Apache leader still counts those acks.
   */
  steps(history: LogHistory): HistorySteps {
    let cut: DiskStep | undefined
    let entries = this.#entries
    switch (this.kind) {
      case 'diff':
        break
      case 'reset':
        cut = { step: 'reset' }
        history.reset(this.start)
        break
      case 'snap':
        cut = { step: 'install', zxid: this.start }
        history.reset(this.start)
        break
      case 'trunc': {
        const kept = this.#commonWith(history)
        entries = entries.slice(kept)
        const log = kept === 0 ? this.start : this.#entries[kept - 1]!.zxid
        cut = { step: 'truncate', log, tree: this.start }
        history.truncate(log, this.start)
      }
    }
    for (const entry of entries) history.append(entry)
    return { cut, append: entries.length > 0 ? { step: 'append', entries } : undefined }
  }

  /**
   * Counts the received entries that `history` already has. The comparison begins after `start`,
   * and stops at the first difference.
   */
  #commonWith(history: LogHistory): number {
    if (!history.has(this.start)) return 0
    const from = history.indexAfter(this.start)
    let kept = 0
    for (const entry of this.#entries) {
      const own = from + kept < history.count ? history.at(from + kept) : undefined
      if (own === undefined || own.zxid !== entry.zxid || !isSameTxn(own.bytes, entry.bytes)) break
      kept++
    }
    return kept
  }

  #propose(zxid: Zxid, data: Uint8Array | null): string | undefined {
    // Ignore duplicates. The leader may send a proposal twice: once as part of the history, and
    // once in the normal broadcast.
    if (zxid <= this.#last) return undefined
    if (data === null) return `proposal ${hex(zxid)} without a transaction`
    if (!isSuccessor(this.#last, zxid)) {
      return `proposal ${hex(zxid)} after ${hex(this.#last)}: something is missing`
    }
    this.#entries.push({ zxid, bytes: data })
    this.#last = zxid
    return undefined
  }

  #inform(zxid: Zxid, data: Uint8Array | null): string | undefined {
    const problem = this.#propose(zxid, data)
    if (problem === undefined) this.commit(zxid, this.#last)
    return problem
  }
}
