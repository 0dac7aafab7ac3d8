/**
 * Decides which members an election passes over, meaning that it doesn't vote for them, because
 * they have just failed to lead (decision 18). A member is passed over only while the other voters
 * are a quorum without it, and only for a limited time: it may be the only reachable member with
 * the newest history.
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import type { Core } from './core.ts'
import { isQuorumOfAll } from './quorum.ts'

export class Candidates {
  readonly #core: Core
  /** `Stance.passesOver` of each member that was heard in this election. */
  readonly #objections = new Map<PeerId, number>()
  #passedOver: readonly PeerId[] = []
  #isPatienceOver = false

  constructor(core: Core) {
    this.#core = core
  }

  /**
   * The members that this one passes over because it has itself seen them fail to lead, as bits for
   * `Stance.passesOver`.
   */
  get ownObjections(): number {
    const own = this.#passedOver.filter(id => this.#core.failedLeaders.has(id))
    return own.reduce((bits, id) => bits | this.#bitOf(id), 0)
  }

  isPassedOver(id: PeerId): boolean {
    return this.#passedOver.includes(id)
  }

  hear(from: PeerId, objections: number): void {
    this.#objections.set(from, objections)
  }

  /** Recomputes which members are passed over, and returns whether that list has changed. */
  review(takesPart: (id: PeerId) => boolean): boolean {
    const { disk, failedLeaders, members, options } = this.#core
    const isQuorum = (has: (id: PeerId) => boolean): boolean =>
      isQuorumOfAll(members.rules, id => takesPart(id) && has(id))
    // A vote for a candidate that too many others pass over would only block the election.
    const isBlocked = (candidate: PeerId): boolean =>
      !isQuorum(id => ((this.#objections.get(id) ?? 0) & this.#bitOf(candidate)) === 0)
    // A member that has lost its disk votes only once it has heard every voter. Passing one over
    // would undo that, and the writes that only this voter still holds could be lost.
    const hasLostDisk = disk.isBlank || disk.hasHeardAll
    const isOn = options.leaderTimeoutMs > 0 && !this.#isPatienceOver && !hasLostDisk
    const passedOver: PeerId[] = []
    for (const id of isOn
      ? new Set([...failedLeaders.ids, ...members.voters.filter(isBlocked)])
      : []) {
      if (isQuorum(other => other !== id && !passedOver.includes(other))) passedOver.push(id)
    }
    const text = passedOver.join(' ')
    if (text === this.#passedOver.join(' ')) return false
    this.#passedOver = passedOver
    this.#core.note('lets others go first', { failedToLead: text || 'none' })
    return true
  }

  /**
   * Makes all members candidates again if no leader has been found in time without those that were
   * passed over. Returns whether it did so.
   */
  readmitAfter(elapsedMs: number): boolean {
    const { failedLeaders } = this.#core
    if (this.#passedOver.length === 0 || elapsedMs < failedLeaders.patienceMs) return false
    failedLeaders.forgive()
    this.#isPatienceOver = true
    return true
  }

  #bitOf(id: PeerId): number {
    const place = this.#core.members.voters.indexOf(id)
    return place < 0 ? 0 : 1 << place
  }
}
