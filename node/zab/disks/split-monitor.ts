/**
 * Detects members that serve under a different leader (consensus.md "Two ensembles"). A member that
 * has a leader sends no votes, so two ensembles would never notice each other. This class therefore
 * asks other members at intervals who their leader is. A new instance is created whenever this
 * member takes a role.
 */

import { NO_VOTE, type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import { NO_ZXID, type PeerId } from '../../../lib/wire/ids.ts'
import type { PeerCore } from '../core.ts'
import { type Advised, splitBrainText } from './disk-text.ts'
import { isForeignEnsemble, isSameEnsemble } from './ensemble-id.ts'

/**
 * These three times are in half ticks:
 * - ASK_EVERY: how often this member asks other members who their leader is.
 * - FORGET_AFTER: how long it remembers that a member has named a different leader.
 * - WARN_EVERY: how often it repeats its warning about a second ensemble.
 */
const ASK_EVERY = 4
const FORGET_AFTER = 4 * ASK_EVERY
const WARN_EVERY = 15 * ASK_EVERY
/**
 * An Apache member that looks for a leader repeats its vote only after a time without any message,
 * which grows to a minute. Our questions must leave it that time, or it would never ask the
 * followers again, and never learn that their leader has a quorum.
 */
const APACHE_QUIET_MS = 65_000

/**
 * A dummy vote with which we ask a member who its leader is. We have to pretend to be looking for a
 * leader, because an Apache member answers only the members that are looking. The vote doesn't
 * count in any election.
 */
const QUESTION = { leader: NO_VOTE, zxid: NO_ZXID, round: 0n, peerEpoch: NO_VOTE }

/**
 * Checks whether the notification is the dummy vote `QUESTION`, with which a member asks who our
 * leader is. The sender isn't really looking for a leader. Its next notification names its own
 * leader.
 */
export function isQuestionVote({ leader, round }: Notification): boolean {
  return leader === QUESTION.leader && round === QUESTION.round
}

/** Records that a member has named a different leader than ours. Times are in half ticks. */
interface Sighting {
  readonly leader: PeerId
  readonly firstAt: number
  readonly lastAt: number
  /**
   * True if the member has named another leader for longer than a normal change of leader could
   * explain.
   */
  readonly isRival: boolean
}

export class SplitBrainMonitor {
  readonly #core: PeerCore
  readonly #leader: PeerId
  readonly #sightings = new Map<PeerId, Sighting>()
  /**
   * The members whose last message was an election vote. We needn't ask them for a while, because
   * they are looking for a leader and send their votes anyway.
   */
  readonly #looking = new Map<PeerId, Pick<Sighting, 'firstAt' | 'lastAt'>>()
  #halfTicks = 0
  #askedAt = 0

  constructor(core: PeerCore, leader: PeerId) {
    this.#core = core
    this.#leader = leader
  }

  /** The members of the other ensemble, sorted by id. */
  get rivals(): readonly PeerId[] {
    const ids = [...this.#sightings].filter(([, { isRival }]) => isRival).map(([id]) => id)
    return ids.sort((a, b) => a - b)
  }

  /** A description for the administrator, or undefined if no other ensemble is known. */
  get description(): Advised | undefined {
    if (this.#sightings.size === 0) return undefined
    const { rivals } = this
    const other = this.#sightings.get(rivals[0] ?? -1)?.leader
    return other === undefined
      ? undefined
      : splitBrainText(this.#leader, other, rivals, this.areApache)
  }

  /**
   * Whether a second ensemble has been detected and has only Apache members. Apache members don't
   * support `zk recover`.
   */
  get areApache(): boolean {
    const { rivals } = this
    return rivals.length > 0 && rivals.every(id => !this.#core.survey.reports.has(id))
  }

  /** Handles another member's vote. Call this only while this member serves. */
  hear(from: PeerId, vote: Notification): void {
    if (!this.#core.members.isListed(from)) return
    if (vote.state === SenderState.looking) {
      const lastAt = this.#halfTicks
      this.#looking.set(from, { firstAt: this.#looking.get(from)?.firstAt ?? lastAt, lastAt })
      return
    }
    this.#looking.delete(from)
    const leader = Number(vote.leader)
    if (leader === this.#leader || this.#isSameThroughMaster(vote) || this.#isBehind(from, vote)) {
      this.#forget(from)
      return
    }
    const [former, lastAt] = [this.#sightings.get(from), this.#halfTicks]
    // A member that is still trying to join a leader doesn't show that this leader has a quorum.
    // After a failed hand-over, it may name one that has never led.
    const isJoining = vote.stance?.isServed === false
    const firstAt = former?.leader === leader && !isJoining ? former.firstAt : lastAt
    // A member repeats its last vote on every new connection, so this vote may be outdated. Trust
    // it only if we have asked again who the leader is (`QUESTION`) since the member first named
    // this leader.
    const isConfirmed =
      firstAt < this.#askedAt && lastAt - firstAt >= this.#graceHalfTicks(from, vote)
    const isRival = former?.isRival === true || isConfirmed
    const isFirstRival = isRival && this.rivals.length === 0
    this.#sightings.set(from, { leader, firstAt, lastAt, isRival })
    if (isFirstRival) this.#warn()
  }

  /**
   * Asks other members at intervals who their leader is, and returns the ids of the members to
   * which the caller must send this member's real vote. Those that were asked need it, because the
   * question takes the form of a dummy vote. `learners` are the ids of this member's learners.
   */
  onHalfTick(learners: readonly PeerId[]): readonly PeerId[] {
    const { me, members } = this.#core
    this.#halfTicks++
    for (const [id, { lastAt }] of this.#sightings) {
      if (learners.includes(id) || this.#halfTicks - lastAt > FORGET_AFTER) this.#forget(id)
    }
    for (const id of learners) this.#looking.delete(id)
    if (this.#halfTicks === 1) return this.#apacheObservers().filter(id => !learners.includes(id))
    if (this.#halfTicks % WARN_EVERY === 0) this.#warn()
    if (this.#halfTicks % ASK_EVERY !== 0) return []
    const isAway = (id: PeerId): boolean =>
      this.#leader === me && id !== me && !learners.includes(id) && !this.#isLeftAlone(id)
    const to = members.known.members
      .map(({ id }) => id)
      .filter(id => isAway(id) || this.#sightings.has(id))
    this.#askedAt = this.#halfTicks
    if (to.length === 0) return to
    this.#core.notify(to, QUESTION, SenderState.looking)
    return to
  }

  /** These hear of a new leader without asking, because their next vote may be a minute away. */
  #apacheObservers(): readonly PeerId[] {
    const { contacts, isObserver, members } = this.#core
    const ids = isObserver ? [] : members.known.members.map(({ id }) => id)
    return ids.filter(
      id => !members.isVoter(id) && contacts.givesNoStance(id) && !contacts.unreachable.has(id),
    )
  }

  /** The pause begins short, because a restarted member may be about to form a second ensemble. */
  #isLeftAlone(id: PeerId): boolean {
    const { contacts, options } = this.#core
    const looking = this.#looking.get(id)
    if (looking === undefined) return false
    const { firstAt, lastAt } = looking
    const most = contacts.givesNoStance(id) ? (2 * APACHE_QUIET_MS) / options.tickTimeMs : 0
    return this.#halfTicks - lastAt <= Math.max(ASK_EVERY, Math.min(2 * (lastAt - firstAt), most))
  }

  /**
   * Checks whether a vote comes from our own ensemble although it names a different leader than
   * ours. That can happen if the sender or this member is an observer. An observer master tells its
   * observers the epoch, but not who the leader is. So an observer may still name a former leader.
   */
  #isSameThroughMaster({ ensembleId, peerEpoch, state }: Notification): boolean {
    const { disk, isObserver, options } = this.#core
    if (!options.hasObserverMasters || isForeignEnsemble(ensembleId, disk.ensembleId)) return false
    return (
      (isObserver || state === SenderState.observing) && Number(peerEpoch) === disk.currentEpoch
    )
  }

  /**
   * Checks whether the sender merely hasn't noticed yet that our ensemble has a newer epoch. That
   * can take any length of time, because a member that is starved of CPU counts time in its own
   * ticks. Its leader can't accept writes, because a quorum of the same voters has promised our
   * epoch. Only an oracle lets a leader continue without such a quorum.
   */
  #isBehind(from: PeerId, vote: Notification): boolean {
    const { disk, options } = this.#core
    if (options.hasOracle || this.#isOfOtherHistory(from, vote)) return false
    return isSameEnsemble(vote.ensembleId, disk.ensembleId) && vote.peerEpoch < disk.currentEpoch
  }

  #isOfOtherHistory(from: PeerId, { ensembleId, peerEpoch }: Notification): boolean {
    const { disk, otherVoters } = this.#core
    return (
      isForeignEnsemble(ensembleId, disk.ensembleId) ||
      otherVoters.isIgnored(from) ||
      (disk.recovery !== undefined && peerEpoch < disk.recovery.epoch)
    )
  }

  /**
   * Returns the grace period for a member that names a different leader than ours. If the member
   * still does so after this period, we conclude that it belongs to a second ensemble. The period
   * is needed because a member of our own ensemble may keep naming a former leader until initLimit
   * and syncLimit have passed. An Apache member doesn't tell us that it is still joining, so it also
   * gets the time that it may spend on connecting.
   */
  #graceHalfTicks(from: PeerId, vote: Notification): number {
    if (this.#isOfOtherHistory(from, vote)) return 2
    const { connectLimitTicks, initLimitTicks, syncLimitTicks } = this.#core.options
    const connectTicks = vote.stance === undefined ? connectLimitTicks || initLimitTicks : 0
    return 2 * (connectTicks + initLimitTicks + syncLimitTicks)
  }

  #forget(id: PeerId): void {
    const wasRival = this.#sightings.get(id)?.isRival === true
    this.#sightings.delete(id)
    if (wasRival && this.rivals.length === 0) this.#core.note('no second ensemble is heard', {})
  }

  #warn(): void {
    const reason = this.description?.text
    if (reason !== undefined) this.#core.warn('two ensembles', { why: reason })
  }
}
