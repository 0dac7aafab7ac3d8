/**
 * Saves work for the followers that the leader doesn't need for a quorum. We call them spared
 * followers. The leader holds each proposal back from them, and sends it together with its commit.
 * So they wake up once per write instead of twice. They can also log the proposal later
 * (`LogWriter.flushLater`), because no commit waits for them. If a commit takes too long, the
 * leader goes back to sending proposals to all followers immediately.
 */
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { type PeerCore, quorumPacket } from '../core.ts'
import { AlarmName, type LinkId, type TxnEntry } from '../inputs.ts'
import type { LearnerHandle } from './learner-handle.ts'

/**
 * How much a late commit subtracts from `#credit`. Every commit adds one, up to CREDIT_MAX. While
 * `#credit` is negative, no proposals are held back.
 */
const LATE_COST = 200
const CREDIT_MAX = 1000
/**
 * When this many writes are in flight, all followers get their proposals immediately. Holding
 * proposals back would save little, because under such load a follower handles many packets each
 * time it wakes up.
 */
const BUSY_IN_FLIGHT = 8
/**
 * Determines how long the leader keeps holding proposals back from the same followers. It chooses
 * them again after `TERM_FACTOR` times as many commits as the option `deferAfterCommits` specifies.
 */
const TERM_FACTOR = 32

interface Follower {
  readonly handle: LearnerHandle
  /**
   * The number of recent proposals that this follower had already acknowledged when they were
   * committed.
   */
  commitsInTime: number
}

export class DeferredProposals {
  readonly #core: PeerCore
  #followers: readonly Follower[] = []
  /** The links that get a proposal at once. The other links get it together with its commit. */
  #asked: readonly LinkId[] = []
  #spared: readonly LinkId[] = []
  /**
   * The leader holds proposals back from the followers in `#spared`. This is the zxid of the last
   * proposal that they have been sent.
   */
  #sentTo: Zxid
  /**
   * The zxid of a proposal that should be committed by the time the alarm fires. If it isn't, the
   * commit is late. Undefined if no alarm is set.
   */
  #watched: Zxid | undefined = undefined
  /**
   * A score that grows with each commit, and drops sharply when a commit takes too long. While the
   * score is negative, the leader holds no proposals back.
   */
  #credit = 0
  /**
   * The number of commits until the leader next changes its mode. If it is holding proposals back,
   * it stops when this reaches 0. If it isn't, it may start again when this reaches 0.
   */
  #left: number

  constructor(core: PeerCore, lastProposed: Zxid) {
    this.#core = core
    this.#sentTo = lastProposed
    this.#left = core.options.deferAfterCommits
  }

  /**
   * Sets the followers that get proposals from now on. They must already have been sent all earlier
   * proposals.
   */
  follow(followers: readonly LearnerHandle[]): void {
    const links = followers.map(({ link }) => link)
    this.#spared = this.#spared.filter(link => links.includes(link))
    this.#followers = followers.map(handle => ({ handle, commitsInTime: 0 }))
    this.askAll()
  }

  /**
   * Stops holding proposals back. Sends the proposals that have been held back so far, and from now
   * on all followers get each proposal immediately.
   */
  askAll(): void {
    const { history } = this.#core
    if (this.#spared.length > 0) {
      for (let at = history.indexAfter(this.#sentTo); at < history.count; at++) {
        this.#send(this.#spared, history.at(at))
      }
      this.#spared = []
    }
    this.#asked = this.#followers.map(({ handle }) => handle.link)
    this.#left = this.#core.options.deferAfterCommits
    for (const each of this.#followers) each.commitsInTime = 0
  }

  propose(entry: TxnEntry): void {
    this.#send(this.#asked, entry)
    if (this.#spared.length === 0) return
    if (this.#core.history.undelivered >= BUSY_IN_FLIGHT) this.askAll()
    else this.#watch(entry.zxid)
  }

  /**
   * Sends the PROPOSAL for `entry` to the followers from which it was held back. Call this before
   * the entry's COMMIT is sent.
   */
  beforeCommit(entry: TxnEntry): void {
    if (this.#spared.length === 0 || entry.zxid <= this.#sentTo) return
    this.#send(this.#spared, entry)
    this.#sentTo = entry.zxid
  }

  /**
   * Decides whether to start or stop holding proposals back from some followers. Call this after
   * commits. Proposals are held back only if `isQuick` is true, which means that this member's disk
   * synced almost instantly. We then assume that the followers' disks are fast too, so commits
   * don't slow down if they depend on fewer followers.
   */
  afterCommits(isQuick: boolean): void {
    if (this.#credit < CREDIT_MAX) this.#credit++
    this.#left--
    if (this.#spared.length > 0) {
      if (!isQuick || this.#left <= 0) this.askAll()
      return
    }
    const { delivered, undelivered } = this.#core.history
    for (const each of this.#followers) if (each.handle.acked >= delivered) each.commitsInTime++
    if (isQuick && undelivered === 0 && this.#left <= 0 && this.#credit >= 0) this.#choose()
  }

  /**
   * Called every half tick. The leader holds proposals back from the same followers until it has
   * counted down a fixed number of commits. If commits are rare, that could take hours. So this
   * method also advances the countdown as time passes.
   */
  onTick(): void {
    if (this.#spared.length > 0) this.#left -= this.#core.options.deferAfterCommits
  }

  /**
   * Chooses the followers that get proposals at once from now on: the quickest ones, and just
   * enough of them to form a quorum with this member.
   */
  #choose(): void {
    const { history, me, members, options } = this.#core
    // Don't hold proposals back if this feature is off, or during a reconfig. A reconfig needs acks
    // from a quorum of both the old and the new configuration.
    if (options.deferAfterCommits === 0 || members.rules.length > 1) return
    const asked = new Set<PeerId>([me])
    const isQuorum = (): boolean => isQuorumOfAll(members.rules, id => asked.has(id))
    for (const { handle } of this.#followers.toSorted(byCommits)) {
      if (!isQuorum()) asked.add(handle.id)
    }
    const handles = this.#followers.map(({ handle }) => handle)
    const linksOf = (isAsked: boolean): readonly LinkId[] =>
      handles.filter(({ id }) => asked.has(id) === isAsked).map(({ link }) => link)
    this.#asked = linksOf(true)
    this.#spared = linksOf(false)
    this.#sentTo = history.last
    this.#left = options.deferAfterCommits * TERM_FACTOR
  }

  #watch(zxid: Zxid): void {
    if (this.#watched !== undefined) return
    this.#watched = zxid
    const afterMs = this.#core.options.lateCommitMs
    this.#core.emit({ do: 'setAlarm', name: AlarmName.deferred, afterMs })
  }

  onAlarm(): void {
    const { delivered, last } = this.#core.history
    const isLate = this.#watched !== undefined && this.#watched > delivered
    this.#watched = undefined
    if (this.#spared.length === 0 || delivered === last) return
    if (isLate) {
      this.#credit -= LATE_COST
      this.askAll()
    } else {
      this.#watch(last)
    }
  }

  #send(to: readonly LinkId[], { zxid, bytes }: TxnEntry): void {
    this.#core.send(to, quorumPacket(PacketType.proposal, zxid, bytes))
  }
}

function byCommits(one: Follower, other: Follower): number {
  return other.commitsInTime - one.commitsInTime
}
