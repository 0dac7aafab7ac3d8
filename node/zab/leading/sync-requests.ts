/**
 * Handles `sync` on the leader. A sync is answered once all earlier proposals are committed. Unless
 * `isSyncConfirmed` is off, a quorum must also have answered a ping that was sent after the sync
 * arrived. Those answers prove that no newer leader can have committed anything before the sync. A
 * sync followed by a read is therefore linearizable (ZOOKEEPER-1675).
 *
 * A learner that runs Apache ZooKeeper gets its answer as it would from an Apache leader: without
 * waiting for a ping, and before the commit of any later write. That learner's CommitProcessor
 * accepts answers only in the order of its requests. An answer out of order would block all of the
 * learner's clients permanently.
 */
import { NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { type PeerCore, quorumPacket } from '../core.ts'
import type { LinkId } from '../inputs.ts'
import type { LearnerHandle } from './learner-handle.ts'

/** A pending sync from a learner that runs Apache ZooKeeper. */
interface PlainSync {
  readonly link: LinkId
  readonly zxid: Zxid
}

interface OpenSync {
  readonly token: number
  readonly link: LinkId | undefined
  readonly zxid: Zxid
  readonly round: number
}

export class SyncRequests {
  readonly #core: PeerCore
  readonly #handles: ReadonlyMap<PeerId, LearnerHandle>
  readonly #noted: (ping: QuorumPacket) => QuorumPacket
  readonly #open: OpenSync[] = []
  /**
   * The pending syncs from learners that run Apache ZooKeeper, oldest first. Each waits until the
   * proposals before it are committed, so they become ready in this order.
   */
  readonly #plain: PlainSync[] = []
  /**
   * `#round` is the number of the last round of pings that was sent. `#confirmed` is the number of
   * the last round that a quorum has answered.
   */
  #round = 0
  #confirmed = 0

  /**
   * Each ping is passed through the function `noted` before it is sent. That function adds the
   * leader's timeout, and whether the leader has stopped making progress.
   */
  constructor(
    core: PeerCore,
    handles: ReadonlyMap<PeerId, LearnerHandle>,
    noted: (ping: QuorumPacket) => QuorumPacket = ping => ping,
  ) {
    this.#noted = noted
    this.#core = core
    this.#handles = handles
  }

  /**
   * Queues a sync request. `lastProposed` is the zxid of the last proposal before the sync arrived.
   */
  add(token: number, link: LinkId | undefined, lastProposed: Zxid): void {
    if (link !== undefined && this.#isApaches(link)) {
      const { last, delivered } = this.#core.history
      this.#plain.push({ link, zxid: last })
      this.committed(delivered)
      return
    }
    const isConfirmed = this.#core.options.isSyncConfirmed
    const isIdle = this.#round === this.#confirmed
    // This sync must wait for the next round of pings. A round that is already under way began
    // before the sync arrived, so its answers don't prove that this member was still the leader
    // then.
    const round = isConfirmed ? this.#round + 1 : 0
    const zxid = this.#core.history.last
    this.#open.push({ token, link, zxid, round })
    if (isConfirmed && isIdle) this.beginRound(lastProposed)
    this.answer()
  }

  /**
   * Answers the Apache learners' syncs that were waiting for commits up to `zxid`. Call this right
   * after the commit of `zxid` is sent.
   */
  committed(zxid: Zxid): void {
    for (let first = this.#plain[0]; first !== undefined; first = this.#plain[0]) {
      if (first.zxid > zxid) return
      this.#plain.shift()
      this.#core.send([first.link], quorumPacket(PacketType.sync, NO_ZXID))
    }
  }

  /** Called when a learner has answered a ping. */
  onPingAnswer(lastProposed: Zxid): void {
    if (this.#round !== this.#confirmed) this.#confirm(lastProposed)
  }

  /**
   * Answers all syncs that are ready, oldest first. Apache's SYNC packet always has the zxid 0, but
   * ours has the zxid of the last proposal before the sync. An observer master needs that zxid. It
   * must send the transactions up to that zxid to its observer before it forwards the answer.
   */
  answer(): void {
    const { delivered } = this.#core.history
    let count = 0
    for (const sync of this.#open) {
      if (sync.zxid > delivered || sync.round > this.#confirmed) break
      count++
      if (sync.link === undefined) this.#core.emit({ do: 'synced', token: sync.token })
      else this.#core.send([sync.link], quorumPacket(PacketType.sync, sync.zxid))
    }
    if (count > 0) this.#open.splice(0, count)
  }

  /** Sends a PING to every learner that has been sent NEWLEADER. */
  ping(lastProposed: Zxid): void {
    const to: LinkId[] = []
    for (const handle of this.#handles.values()) {
      if (!handle.isAtLeast('syncing')) continue
      handle.pingSent(this.#round)
      to.push(handle.link)
    }
    this.#core.send(to, this.#noted(quorumPacket(PacketType.ping, lastProposed)))
  }

  forget(link: LinkId): void {
    const kept = this.#open.filter(sync => sync.link !== link)
    this.#open.splice(0, this.#open.length, ...kept)
    const plain = this.#plain.filter(sync => sync.link !== link)
    this.#plain.splice(0, this.#plain.length, ...plain)
  }

  #isApaches(link: LinkId): boolean {
    for (const handle of this.#handles.values()) {
      if (handle.link === link) return handle.features === 0
    }
    return false
  }

  /**
   * Starts a new round of pings to all learners, and returns the round's number. The round is
   * confirmed when a quorum has answered.
   */
  beginRound(lastProposed: Zxid): number {
    const round = ++this.#round
    this.ping(lastProposed)
    // Check right away whether the round is confirmed. A leader that is the only voter needs no
    // answers.
    this.#confirm(lastProposed)
    return round
  }

  #confirm(lastProposed: Zxid): void {
    const { me, members } = this.#core
    const isConfirmed = isQuorumOfAll(members.rules, id => {
      return id === me || (this.#handles.get(id)?.confirmedRound ?? 0) >= this.#round
    })
    if (!isConfirmed) return
    this.#confirmed = this.#round
    this.answer()
    if (this.#open.some(sync => sync.round > this.#confirmed)) this.beginRound(lastProposed)
  }
}
