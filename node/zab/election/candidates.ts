/**
 * Decides which members this member passes over in an election, that is, refuses to vote for. A
 * member is passed over if it has just failed as a leader
 * (docs/internals/decisions/0018-a-healthy-majority-serves.md), provided that another voter can get
 * a quorum. After a time limit, the failed leader becomes eligible again, because it may be the
 * only reachable member with the newest history. A member that this member can't hear is passed
 * over too, without a time limit.
 */
import { type Membership, votersOf } from '../../../lib/wire/config-string.ts'
import { type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import type { PeerCore } from '../core.ts'
import { parseConfig } from '../membership/membership-tracker.ts'

export class CandidateFilter {
  readonly #core: PeerCore
  /**
   * Maps each member that has been heard from in this election to the candidates that it refuses to
   * vote for (`LeaderContactReport.passesOver`).
   */
  readonly #objections = new Map<PeerId, number>()
  /** The voters that support a candidate whose weight is 0 here, and those candidates. */
  readonly #supported = new Map<PeerId, PeerId>()
  #passedOver: readonly PeerId[] = []
  #dispensable: readonly PeerId[] = []
  #unheard: readonly PeerId[] = []
  #isPatienceOver = false

  constructor(core: PeerCore) {
    this.#core = core
  }

  /**
   * The members that this member won't vote for, and against which it has evidence of its own: it
   * has seen them fail as leaders, or it can't hear them. The value is a bit mask, and is sent to
   * the other members as `LeaderContactReport.passesOver`.
   */
  get ownObjections(): number {
    const { failedLeaders } = this.#core
    const own = [...this.#passedOver.filter(id => failedLeaders.has(id)), ...this.#unheard]
    return own.reduce((bits, id) => bits | this.#bitOf(id), 0)
  }

  /**
   * Voters of weight 0 may not lead. But an open reconfig that this member lacks may give one of
   * them a weight, and the voters that have the reconfig may be unable to elect any other. They
   * show that by supporting it, which they wouldn't do otherwise.
   */
  mayLead(id: PeerId): boolean {
    return this.#core.members.mayLead(id) || [...this.#supported.values()].includes(id)
  }

  isPassedOver(id: PeerId): boolean {
    return this.#passedOver.includes(id) || this.#unheard.includes(id)
  }

  /**
   * Returns true if this election skips the member `id` as a candidate, and the other voters form a
   * quorum without its vote.
   */
  isDispensable(id: PeerId): boolean {
    return this.#dispensable.includes(id)
  }

  /**
   * The mask names voters by their position in the sender's committed configuration. So it is
   * ignored if that has other voters than ours, as can happen during a reconfig.
   *
   * Only a member that is looking for a leader sends the mask. One that has finished its election
   * keeps its objections, except to its own leader. Otherwise, the member that it has just elected
   * could go back to voting for the failed leader.
   */
  hear(from: PeerId, { config, leader, stance, state }: Notification): void {
    this.#noteSupport(from, Number(leader), config)
    if (state !== SenderState.looking) {
      this.#objections.set(from, (this.#objections.get(from) ?? 0) & ~this.#bitOf(Number(leader)))
      return
    }
    const objections = stance?.passesOver ?? 0
    const ours = this.#core.members.proven
    const theirs = objections === 0 || config === undefined ? ours : parseConfig(config)
    const isComparable = sortedVoters(theirs ?? ours).join() === sortedVoters(ours).join()
    this.#objections.set(from, isComparable ? objections : 0)
  }

  #noteSupport(from: PeerId, candidate: PeerId, config: string | undefined): void {
    const { members } = this.#core
    this.#supported.delete(from)
    if (members.mayLead(candidate) || !members.isVoter(candidate) || !members.mayLead(from)) return
    // A voter with an older configuration may only have missed that the weight was taken away.
    const version = parseConfig(config ?? '')?.version ?? -1n
    if (members.isReconfigEnabled && version >= members.committed.version) {
      this.#supported.set(from, candidate)
    }
  }

  /**
   * Recomputes the list of members that this member won't vote for. Returns whether the list has
   * changed. `hasJustStarted` is true until the others have had time to hear this process.
   */
  review(takesPart: (id: PeerId) => boolean, hasJustStarted: boolean): boolean {
    const { contacts, disk, failedLeaders, me, members, options, voting } = this.#core
    const isQuorum = (has: (id: PeerId) => boolean): boolean =>
      isQuorumOfAll(members.rules, id => takesPart(id) && has(id))
    // Also skip a candidate if it can't get a quorum because too many other voters reject it.
    // Voting for that candidate would only block the election.
    const isBlocked = (candidate: PeerId): boolean =>
      !isQuorum(id => ((this.#objections.get(id) ?? 0) & this.#bitOf(candidate)) === 0)
    // A member that has lost its disk considers every candidate. To find the newest history, it
    // waits to hear from all voters before it votes. If it then skipped the only voter with the
    // newest writes, those writes could be lost.
    const hasLostDisk = disk.isBlank || disk.hasHeardAll
    const isOn = options.leaderTimeoutMs > 0 && !hasLostDisk
    // Another voter may hear a candidate that this member can't reach, and pass on its vote. Apache
    // would never drop such a candidate, so with its members it has to be tried. A member
    // that was heard earlier isn't dropped, because the votes would then follow its crash loop.
    const isMixed = members.voters.some(id => contacts.givesNoStance(id))
    const dropsAbsent = isOn && !isMixed && isQuorum(() => true)
    // Once dropped, it stays so until it is back. If this member's objection came and went with
    // that of another voter, the two would echo each other without end.
    const mayDrop = (id: PeerId): boolean => !this.#objections.has(id) || this.#unheard.includes(id)
    const absent = members.voters.filter(id => dropsAbsent && !takesPart(id) && mayDrop(id))
    // The first votes that a process receives object to it because it was down. If it stood back
    // for that reason, it would elect another member just as the others elect it.
    const isExempt = (id: PeerId): boolean => absent.includes(id) || (id === me && hasJustStarted)
    const blocked = members.voters.filter(id => !isExempt(id) && isBlocked(id))
    const passedOver: PeerId[] = []
    for (const id of isOn ? new Set([...failedLeaders.ids, ...blocked]) : []) {
      const stands = (other: PeerId): boolean => other !== id && !passedOver.includes(other)
      const helps = members.voters.some(
        other => stands(other) && takesPart(other) && this.#canVoteFor(id, other),
      )
      if (isQuorum(other => stands(other) || (other === id && helps))) passedOver.push(id)
    }
    const unheard = [...absent, ...passedOver.filter(id => !takesPart(id))]
    const hasOtherUnheard = unheard.join() !== this.#unheard.join()
    this.#unheard = unheard
    this.#dispensable = passedOver.filter(id => isQuorum(other => other !== id))
    const text = passedOver.join(' ')
    if (text === this.#passedOver.join(' ')) return hasOtherUnheard
    this.#passedOver = passedOver
    // If all members are stopped together, a successor exits before it leads. That is no failure.
    if (!voting.isStopping)
      this.#core.note('lets others go first', { failedToLead: text || 'none' })
    return true
  }

  /**
   * How long after the start of the election the failed leaders become eligible again. This doesn't
   * keep growing with the failures, because the more leaders fail, the more of them are healthy.
   */
  get readmitAtMs(): number {
    const { failedLeaders, options } = this.#core
    if (this.#isPatienceOver || this.#passedOver.length === 0) return Number.POSITIVE_INFINITY
    const mostMs = Math.max(options.leaderTimeoutMs, 2 * options.maxNotificationMs)
    return Math.min(failedLeaders.patienceMs, mostMs)
  }

  /**
   * Makes the failed leaders eligible for election again if the election has taken too long.
   * Returns true if it has done so.
   */
  readmitAfter(elapsedMs: number): boolean {
    const atMs = this.readmitAtMs
    if (!Number.isFinite(atMs) || elapsedMs < atMs) return false
    this.#core.failedLeaders.forgive()
    this.#isPatienceOver = true
    return true
  }

  /**
   * Checks whether `voter` would vote for `candidate` instead of for itself. That requires the
   * candidate's log to be at least as new as the voter's.
   */
  #canVoteFor(voter: PeerId, candidate: PeerId): boolean {
    const { contacts, history, me, survey } = this.#core
    const [own, other] = [voter, candidate].map(id =>
      id === me ? history.last : survey.reports.get(id)?.last,
    )
    if (own === undefined || other === undefined || contacts.givesNoStance(voter)) return false
    return own <= other
  }

  #bitOf(id: PeerId): number {
    const place = sortedVoters(this.#core.members.proven).indexOf(id)
    return place < 0 ? 0 : 1 << place
  }
}

function sortedVoters(config: Membership): readonly PeerId[] {
  return votersOf(config)
    .map(({ id }) => id)
    .sort((a, b) => a - b)
}
