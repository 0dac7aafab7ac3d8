/**
 * How a leader synchronises its learners (quorum.md "DIFF, TRUNC or SNAP" and "Joining the
 * broadcast"): it sends history, then NEWLEADER. New proposals and commits then follow on the same
 * link, without a gap (ZOOKEEPER-3104). History comes from memory, from the log on disk when memory
 * does not reach back far enough, or as a snapshot.
 */

import { invariant } from '../../../lib/base/invariant.ts'
import { printMembership } from '../../../lib/wire/config-string.ts'
import { counterOf, hex, NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import {
  encodeAncestry,
  PacketType,
  ProtocolFeature,
  withCommittedConfig,
} from '../../../lib/wire/records/quorum.ts'
import { headerChecksumOf } from '../../../lib/wire/records/txn-identity.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { epochZxid, type PeerCore, quorumPacket } from '../core.ts'
import { type CommonPoint, commonPoint, NO_COMMON_POINT } from '../disks/ancestry.ts'
import { AlarmName, type LinkId, type LogSlice, type TxnEntry } from '../inputs.ts'
import type { LearnerHandle } from '../leading/learner-handle.ts'
import { isOpenReconfig } from '../membership/membership-tracker.ts'
import { planSync } from './sync-plan.ts'

/** Marks a link that is closed because its learner is too slow. */
export interface Lag {
  readonly hasFallenBehind: true
}

/**
 * The size limit of one slice of the history that is sent to a learner. The entry that crosses the
 * limit is still included.
 */
export const SYNC_SLICE_BYTES: number = 256 * 1024
/** Smaller slices are not worth compressing. */
const COMPRESSED_MIN_BYTES: number = 16 * 1024

/**
 * A learner gets extra time to acknowledge NEWLEADER: one tick for every this many bytes of history
 * that it was sent. With ticks of 2 s, that is enough for a link of 1 Mbit/s.
 */
const SLOW_BYTES_PER_TICK: number = 256 * 1024

/** The member that synchronises learners: a leader, or a follower that serves observers. */
export interface SyncSource {
  epoch(): number
  /**
   * Returns the last zxid that is committed, or that will be committed as soon as the leader is
   * established.
   */
  committedTo(): Zxid
  /** Closes the link of a learner that must connect again. */
  close(handle: LearnerHandle, reason: string, lag?: Lag): void
  /**
   * Called when a learner has been sent NEWLEADER, and so starts getting new proposals and commits.
   */
  onSyncing(): void
}

/**
 * How a learner is synchronised. A TRUNC counts as `diff`, because the missing transactions follow
 * it just as in a DIFF.
 */
type SyncMeans = 'diff' | 'snap'

/** The progress of sending history to one learner. */
class Transfer {
  /** The kind of synchronisation, or undefined until it is decided. */
  means: SyncMeans | undefined = undefined
  /**
   * The number that identifies this learner's `readLog` requests and their answers. It is -1 if the
   * transaction log isn't being read for this learner.
   */
  feed = -1
  isAwaitingLog = false
  /** The last zxid that was sent. */
  sentTo: Zxid = NO_ZXID
  sentBytes = 0
}

export class LearnerSync {
  readonly #core: PeerCore
  readonly #handles: ReadonlyMap<LinkId, LearnerHandle>
  readonly #source: SyncSource
  /**
   * The state of each running synchronisation. An entry exists from `begin` until the learner
   * acknowledges NEWLEADER.
   */
  readonly #transfers = new WeakMap<LearnerHandle, Transfer>()
  /**
   * Learners whose DIFF failed because the transaction log couldn't be read. They get a snapshot
   * next, because another DIFF would fail at the same place.
   */
  readonly #stranded = new Set<PeerId>()
  /**
   * Learners that were told to truncate their logs. They get a snapshot when they connect again.
   */
  readonly #truncated = new Set<PeerId>()

  constructor(core: PeerCore, handles: ReadonlyMap<LinkId, LearnerHandle>, source: SyncSource) {
    this.#core = core
    this.#handles = handles
    this.#source = source
  }

  /**
   * Begins to synchronise a learner. Later calls of `onCatchUp` and `onLogRead` continue the work.
   * The work ends when the learner has been sent NEWLEADER (the phase `syncing`). It also ends if
   * we close the link to make the learner connect again.
   */
  begin(handle: LearnerHandle): void {
    const { history, options } = this.#core
    const peer = handle.lastLogged
    handle.beginHistory()
    this.#transfers.set(handle, new Transfer())
    const isSnapshotOnly =
      this.#stranded.delete(handle.id) ||
      options.isSnapshotForced ||
      (handle.features & ProtocolFeature.snapshotOnly) !== 0
    const max = this.#source.committedTo()
    const common = commonPoint(history, peer, max)
    if (isSnapshotOnly) {
      // Also send `common`, the last transaction that both histories should share. With it, a
      // zkcluster learner can check whether it has transactions that this leader lacks. If so, the
      // learner may save a copy of its data first, or refuse the snapshot (see `DiskAdmission`).
      this.#sendSnapshot(handle, common)
      return
    }
    if (this.#isDoubtful(handle) && this.#replaceHistory(handle, max)) return
    const plan = planSync(peer, history, max)
    if (plan.kind !== 'snap') {
      const sentTo = plan.from === 0 ? history.base : history.zxidAt(plan.from - 1)
      this.#sendFirst(handle, plan.kind, plan.zxid, sentTo, common)
      this.#continue(handle)
    } else if (options.isLogSynced && peer > 0n && peer < history.base) {
      this.#readLog(handle, peer)
    } else {
      this.#sendSnapshot(handle, common)
    }
  }

  /** Called when the learner has acknowledged NEWLEADER. */
  onSynced(handle: LearnerHandle): void {
    this.#transfers.delete(handle)
    this.#core.survey.trustDisk(handle.id)
  }

  #transferTo(handle: LearnerHandle): Transfer {
    const transfer = this.#transfers.get(handle)
    invariant(transfer !== undefined, 'history goes to a learner that is being synchronised')
    return transfer
  }

  /**
   * Checks whether a learner needs a snapshot because its history can't be verified. An Apache
   * learner reports only the last zxid in its log. That proves little, because a log from another
   * ensemble may end with the same zxid. So an Apache learner gets a snapshot, unless we know that
   * it still has the same disk as when it was last synchronised.
   */
  #isDoubtful({ features, id, lastLogged }: LearnerHandle): boolean {
    const { options, survey } = this.#core
    // Only a learner with `ProtocolFeature.ancestry` can check that its history matches ours, so we
    // don't trust the zxid of any other learner. If that feature is turned off on this leader, we
    // trust every learner's zxid, as an Apache leader does.
    const isProofExpected = (options.features & ~features & ProtocolFeature.ancestry) !== 0
    return isProofExpected && lastLogged > 0n && !survey.hasSameDisk(id)
  }

  /**
   * Sends a snapshot to an Apache learner whose history can't be trusted.
   *
   * An Apache learner keeps its transaction log when it gets a snapshot. At its next start, it
   * would replay any log entries that are newer than the snapshot. So if its log is longer than
   * ours, we first make it truncate the log, and send the snapshot when it connects again. Returns
   * false if the learner's log is still too long after an earlier request to truncate it.
   */
  #replaceHistory(handle: LearnerHandle, max: Zxid): boolean {
    const { id, lastLogged, link } = handle
    if (lastLogged <= max || counterOf(lastLogged) === 0) {
      this.#sendSnapshot(handle, NO_COMMON_POINT)
      return true
    }
    if (this.#truncated.delete(id)) return false
    this.#truncated.add(id)
    this.#core.warn('truncates the log of an Apache member', {
      member: id,
      after: hex(max),
      end: hex(lastLogged),
      why: 'the ensemble does not have these transactions',
    })
    this.#core.send([link], quorumPacket(PacketType.trunc, max))
    this.#note(handle, 'trunc')
    this.#source.close(handle, 'gets a snapshot when it returns')
    return true
  }

  /** Sends each learner that is catching up its next slice of the history in memory. */
  onCatchUp(): void {
    for (const handle of this.#handles.values()) this.#continue(handle)
  }

  /** Handles a slice of the log, or the news that the log can't be read. */
  onLogRead(token: number, slice: LogSlice | undefined): void {
    for (const handle of this.#handles.values()) {
      const transfer = this.#transfers.get(handle)
      if (transfer?.feed !== token || !transfer.isAwaitingLog) continue
      transfer.isAwaitingLog = false
      handle.silence.reset()
      this.#take(handle, slice)
    }
  }

  #take(handle: LearnerHandle, slice: LogSlice | undefined): void {
    const transfer = this.#transferTo(handle)
    if (transfer.means === undefined) {
      const peer = handle.lastLogged
      // Send a snapshot if the learner's last transaction isn't in our log. The alternative would
      // be to make the learner truncate its log across epochs, which Apache learners can't do. No
      // snapshot is needed if the learner's last zxid has the counter 0. Such a zxid isn't a
      // transaction. It means that the learner has all transactions of the earlier epochs.
      const common =
        slice === undefined ? NO_COMMON_POINT : { zxid: slice.base, entry: slice.baseEntry }
      if (slice === undefined || (slice.base !== peer && counterOf(peer) !== 0)) {
        this.#sendSnapshot(handle, common)
        return
      }
      const to = this.#source.committedTo()
      if (!this.#sendFirst(handle, 'diff', to, slice.base, common)) return
    }
    if (slice === undefined || slice.base !== transfer.sentTo) {
      this.#stranded.add(handle.id)
      this.#source.close(handle, 'the log behind what it was sent cannot be read')
      return
    }
    this.#sendCommitted(handle, slice.entries)
    this.#continue(handle)
  }

  /** Sends DIFF or TRUNC. Returns false when the learner must connect again. */
  #sendFirst(
    handle: LearnerHandle,
    kind: 'diff' | 'trunc',
    zxid: Zxid,
    sentTo: Zxid,
    common: CommonPoint,
  ): boolean {
    if (!this.#mayBegin(handle, 'diff')) return false
    this.#sendAncestry(handle, common)
    const type = kind === 'diff' ? PacketType.diff : PacketType.trunc
    this.#core.send([handle.link], quorumPacket(type, zxid))
    this.#transferTo(handle).sentTo = sentTo
    this.#note(handle, kind)
    return true
  }

  /**
   * Sends an ANCESTRY packet, with which the learner can compare its history with ours. Apache
   * learners don't get the packet, because they don't understand it.
   */
  #sendAncestry(handle: LearnerHandle, { zxid, entry }: CommonPoint): void {
    const { disk, members, options } = this.#core
    if ((handle.features & options.features & ProtocolFeature.ancestry) === 0) return
    const data = encodeAncestry({
      ensembleId: disk.ensembleId,
      checksum: entry === undefined ? 0 : headerChecksumOf(entry),
      disk: this.#core.report(),
    })
    const packet = quorumPacket(PacketType.ancestry, zxid, data)
    // NEWLEADER names only the newest configuration. If that isn't committed, the learner must
    // count the quorum of the one before it too, and a snapshot doesn't show which that is.
    const { isReconfigEnabled, proven } = members
    this.#core.send(
      [handle.link],
      isReconfigEnabled ? withCommittedConfig(packet, printMembership(proven)) : packet,
    )
  }

  #sendSnapshot(handle: LearnerHandle, common: CommonPoint): void {
    if (!this.#mayBegin(handle, 'snap')) return
    this.#sendAncestry(handle, common)
    const { history, options } = this.#core
    const max = this.#source.committedTo()
    // A leader that isn't established yet has uncommitted transactions. Apply them to its tree now,
    // so that the snapshot includes them. An Apache leader always does that.
    //
    // An earlier leader may have committed these transactions, and the learner may have
    // acknowledged them. The snapshot replaces the learner's log, which holds them. If they were
    // sent after the snapshot, the learner could crash before they arrive, and would lose them.
    const tail = history.deliverTo(max)
    if (tail.length > 0) this.#core.emit({ do: 'deliverEarly', entries: tail })
    invariant(history.delivered === max, 'a snapshot is of all that is committed')
    const isCompressed = (handle.features & options.features & ProtocolFeature.compressedSnap) !== 0
    this.#core.emit({ do: 'sendSnapshot', to: handle.link, zxid: max, isCompressed })
    this.#transferTo(handle).sentTo = max
    this.#note(handle, 'snap')
    this.#continue(handle)
  }

  #note(handle: LearnerHandle, kind: string): void {
    this.#core.note('sync', {
      learner: handle.id,
      kind,
      peer: hex(handle.lastLogged),
      max: hex(this.#source.committedTo()),
      ...(this.#transferTo(handle).feed === -1 ? {} : { source: 'log' }),
    })
  }

  /**
   * Checks whether a synchronisation may begin now, like Apache's sync throttler. If too many of
   * the same kind are running, an observer is disconnected and must connect again later. Voters are
   * always served, because the quorum needs them.
   */
  #mayBegin(handle: LearnerHandle, means: SyncMeans): boolean {
    const { diffSyncsMax, snapSyncsMax } = this.#core.options
    let running = 0
    for (const each of this.#handles.values()) {
      if (this.#transfers.get(each)?.means === means) running++
    }
    if (handle.isObserver && running >= (means === 'diff' ? diffSyncsMax : snapSyncsMax)) {
      this.#source.close(handle, `${running} learners are being sent a ${means} already`)
      return false
    }
    this.#transferTo(handle).means = means
    this.#core.emit({ do: 'count', what: means, running: running + 1 })
    return true
  }

  #readLog(handle: LearnerHandle, after: Zxid): void {
    const transfer = this.#transferTo(handle)
    if (transfer.feed === -1) transfer.feed = this.#core.nextNumber()
    transfer.isAwaitingLog = true
    this.#core.emit({
      do: 'readLog',
      token: transfer.feed,
      link: handle.link,
      after,
      upTo: this.#core.history.base,
      // With `isLimited`, the read gives up if a snapshot would be cheaper than a DIFF. Set it only
      // while we can still choose between the two. Once a DIFF has begun, it is too late to switch
      // to a snapshot.
      isLimited: transfer.means === undefined,
      maxEntries: this.#core.options.sliceCount,
      maxBytes: SYNC_SLICE_BYTES,
    })
  }

  #sendCommitted(handle: LearnerHandle, entries: readonly TxnEntry[]): void {
    const last = entries.at(-1)
    if (last === undefined) return
    const transfer = this.#transferTo(handle)
    transfer.sentTo = last.zxid
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0)
    transfer.sentBytes += bytes
    const { features } = this.#core.options
    const isCompressed = (handle.features & features & ProtocolFeature.compressedDiff) !== 0
    if (isCompressed && bytes >= COMPRESSED_MIN_BYTES) {
      this.#core.emit({ do: 'sendHistory', to: handle.link, entries })
      return
    }
    for (const { zxid, bytes } of entries) {
      this.#core.send([handle.link], quorumPacket(PacketType.proposal, zxid, bytes))
      this.#core.send([handle.link], quorumPacket(PacketType.commit, zxid))
    }
  }

  /**
   * Sends the learner the next slice of history from memory. If the slice reaches the last
   * committed transaction, this method also sends the uncommitted proposals and NEWLEADER, and
   * marks the learner as `syncing`. All of that happens synchronously, so the learner misses no new
   * proposal.
   */
  #continue(handle: LearnerHandle): void {
    if (handle.phase !== 'catchingUp') return
    const transfer = this.#transferTo(handle)
    if (transfer.isAwaitingLog) return
    const { history, options } = this.#core
    if (!history.has(transfer.sentTo)) {
      if (options.isLogSynced) this.#readLog(handle, transfer.sentTo)
      else
        this.#source.close(handle, 'is slower than history is forgotten', { hasFallenBehind: true })
      return
    }
    const max = this.#source.committedTo()
    let bytesLeft = SYNC_SLICE_BYTES
    let index = history.indexAfter(transfer.sentTo)
    const entries: TxnEntry[] = []
    for (; index < history.count && history.zxidAt(index) <= max; index++) {
      if (entries.length === options.sliceCount || bytesLeft <= 0) {
        this.#sendCommitted(handle, entries)
        this.#core.emit({ do: 'setAlarm', name: AlarmName.catchUp, afterMs: 0 })
        return
      }
      const entry = history.at(index)
      entries.push(entry)
      bytesLeft -= entry.bytes.length
    }
    this.#sendCommitted(handle, entries)
    this.#finish(handle, index)
  }

  #finish(handle: LearnerHandle, from: number): void {
    const { history, members } = this.#core
    const to = [handle.link]
    for (let index = from; index < history.count && !handle.isObserver; index++) {
      const { zxid, bytes } = history.at(index)
      this.#core.send(to, quorumPacket(PacketType.proposal, zxid, bytes))
    }
    const syncedTo = this.#source.committedTo()
    // Allow extra time for a long history, because the learner sends nothing until it has received
    // all of it.
    const extraTicks = Math.floor(this.#transferTo(handle).sentBytes / SLOW_BYTES_PER_TICK)
    handle.newLeaderSent(syncedTo, this.#core.options.initLimitTicks + extraTicks)
    // A learner activates the configuration that it gets with NEWLEADER. If a reconfig isn't
    // committed yet, an observer must get the committed configuration instead of the proposed one,
    // because observers don't receive uncommitted proposals.
    const isOpen = isOpenReconfig(members.lastSeen, syncedTo)
    const named = handle.isObserver && isOpen ? members.committed : members.lastSeen
    const config = utf8Bytes(printMembership(named))
    this.#core.send(to, quorumPacket(PacketType.newLeader, epochZxid(this.#source.epoch()), config))
    this.#source.onSyncing()
  }
}
