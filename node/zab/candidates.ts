/**
 * Decides which members an election passes over, meaning that it doesn't vote for them, because
 * they have just failed to lead (decision 18). A member is passed over only while another voter can
 * get a quorum. This also lasts only for a limited time, because that member may be the only
 * reachable one with the newest history.
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import type { Core } from './core.ts'
import { isQuorumOfAll } from './quorum.ts'

export class Candidates {
  readonly #core: Core
  /**
   * For each member that was heard in this election, the candidates that it refuses to vote for
   * (`Stance.passesOver`).
   */
  readonly #objections = new Map<PeerId, number>()
  #passedOver: readonly PeerId[] = []
  #dispensable: readonly PeerId[] = []
  #isPatienceOver = false

  constructor(core: Core) {
    this.#core = core
  }

  /**
   * The members that this member won't vote for because it has itself seen them fail to lead. They
   * are encoded as a bit mask for `Stance.passesOver`.
   */
  get ownObjections(): number {
    const own = this.#passedOver.filter(id => this.#core.failedLeaders.has(id))
    return own.reduce((bits, id) => bits | this.#bitOf(id), 0)
  }

  isPassedOver(id: PeerId): boolean {
    return this.#passedOver.includes(id)
  }

  /** Whether the member is passed over, and the other voters are a quorum even without its vote. */
  isDispensable(id: PeerId): boolean {
    return this.#dispensable.includes(id)
  }

  hear(from: PeerId, objections: number): void {
    this.#objections.set(from, objections)
  }

  /** Recomputes which members are passed over, and returns whether that list has changed. */
  review(takesPart: (id: PeerId) => boolean): boolean {
    const { disk, failedLeaders, members, options } = this.#core
    const isQuorum = (has: (id: PeerId) => boolean): boolean =>
      isQuorumOfAll(members.rules, id => takesPart(id) && has(id))
    // Also skip a candidate that so many other voters reject that it can't get a quorum. Voting for
    // it would only block the election.
    const isBlocked = (candidate: PeerId): boolean =>
      !isQuorum(id => ((this.#objections.get(id) ?? 0) & this.#bitOf(candidate)) === 0)
    // A member that has lost its disk passes no candidate over. Such a member waits to hear from
    // every voter before it votes, so that it finds the newest history. Ignoring one voter would
    // defeat that, and the writes that only that voter still holds could be lost.
    const hasLostDisk = disk.isBlank || disk.hasHeardAll
    const isOn = options.leaderTimeoutMs > 0 && !this.#isPatienceOver && !hasLostDisk
    const passedOver: PeerId[] = []
    for (const id of isOn
      ? new Set([...failedLeaders.ids, ...members.voters.filter(isBlocked)])
      : []) {
      const stands = (other: PeerId): boolean => other !== id && !passedOver.includes(other)
      const helps = members.voters.some(
        other => stands(other) && takesPart(other) && this.#canVoteFor(id, other),
      )
      if (isQuorum(other => stands(other) || (other === id && helps))) passedOver.push(id)
    }
    this.#dispensable = passedOver.filter(id => isQuorum(other => other !== id))
    const text = passedOver.join(' ')
    if (text === this.#passedOver.join(' ')) return false
    this.#passedOver = passedOver
    this.#core.note('lets others go first', { failedToLead: text || 'none' })
    return true
  }

  /**
   * Makes all members candidates again if the election has taken too long while some of them were
   * passed over. Returns whether it did so.
   */
  readmitAfter(elapsedMs: number): boolean {
    const { failedLeaders } = this.#core
    if (this.#passedOver.length === 0 || elapsedMs < failedLeaders.patienceMs) return false
    failedLeaders.forgive()
    this.#isPatienceOver = true
    return true
  }

  /** Whether `voter` would stand back and vote for `candidate`, whose log is at least as long. */
  #canVoteFor(voter: PeerId, candidate: PeerId): boolean {
    const { contacts, history, me, survey } = this.#core
    const [own, other] = [voter, candidate].map(id =>
      id === me ? history.last : survey.reports.get(id)?.last,
    )
    if (own === undefined || other === undefined || contacts.givesNoStance(voter)) return false
    return own <= other
  }

  #bitOf(id: PeerId): number {
    const place = this.#core.members.voters.indexOf(id)
    return place < 0 ? 0 : 1 << place
  }
}
