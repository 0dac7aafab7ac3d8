import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import type { EarlierLeases } from './earlier-leases.ts'
import type { LearnerLease } from './learner-lease.ts'
import { moveTimeMs, provenSilenceMs } from './lease-times.ts'
import { type LostLease, LostLeases } from './lost-leases.ts'
import type { Session } from './tracker.ts'

interface LeaderLeasesOptions {
  readonly tickMs: number
  readonly hasObserverMasters: boolean
  /** The lease of each learner, keyed by the id of the learner's link to the leader. */
  readonly learners: ReadonlyMap<number, LearnerLease>
  /** Returns all global sessions. After the leader's role has ended, it returns none. */
  readonly sessions: () => Iterable<Session>
}

/**
 * Tracks the leases of the other members for an established leader. The leases show whether another
 * member may still be serving a session, even though the leader hasn't heard from that session.
 */
export class LeaderLeases {
  readonly epoch: number
  readonly earlier: EarlierLeases
  readonly lost: LostLeases = new LostLeases()
  readonly #options: LeaderLeasesOptions

  constructor(epoch: number, earlier: EarlierLeases, options: LeaderLeasesOptions) {
    this.epoch = epoch
    this.earlier = earlier
    this.#options = options
  }

  mayBeServed(session: Session, nowMs: number): boolean {
    const { heardAtMs, isInherited, links, lostLeases, timeoutMs } = session
    if (isInherited && nowMs < this.earlier.endMs + timeoutMs) return true
    if (lostLeases.some(({ endMs }) => this.#mayMove(session, endMs, nowMs))) return true
    const silentToMs = heardAtMs + provenSilenceMs(timeoutMs)
    return links.some(link => {
      const learner = this.#options.learners.get(link)
      if (learner === undefined || learner.reportedToMs >= silentToMs) return false
      return this.#mayMove(session, learner.endMs, nowMs)
    })
  }

  /**
   * Handles a report in which an observer master lists the observers that it has gained or lost.
   * Call this before `learner.pingAnswered` is called for the same report.
   */
  onObservers(link: number, learner: LearnerLease, notes: PingNotes, nowMs: number): void {
    for (const id of notes.joined ?? []) {
      learner.observers.add(id)
      this.earlier.joined(id, notes, nowMs)
    }
    const lostMs = notes['lost-lease']
    // The observer master has lost its connection to some observers, which may still be serving
    // clients. The leader can't tell their sessions from the master's own sessions, because the
    // master reported both together. So keep all sessions that the master has reported from
    // expiring until the lease of the lost observers ends.
    if (lostMs !== undefined) {
      this.#keepSessions(link, learner, this.lost.add(notes.lost, nowMs + lostMs, nowMs))
    }
  }

  /**
   * Records that a learner has joined or answered a ping. If the learner is an observer master,
   * `observers` lists all observers that are connected to it.
   */
  onPresent(learner: LearnerLease, observers: readonly PeerId[], nowMs: number): void {
    if (learner.member !== undefined) this.lost.present(learner.member, learner.followedAtMs, nowMs)
    learner.observers.clear()
    for (const id of observers) {
      learner.observers.add(id)
      this.lost.present(id, learner.observedAtMs, nowMs)
    }
  }

  /**
   * Records that a learner's link has ended. `isLost` is true if the learner didn't give up its
   * lease first.
   */
  onGone(link: number, learner: LearnerLease, isLost: boolean, nowMs: number): void {
    if (isLost) {
      this.#keepSessions(link, learner, this.lost.add(this.holders(learner), learner.endMs, nowMs))
    }
    for (const session of this.#options.sessions()) {
      if (session.links.includes(link)) session.links = session.links.filter(each => each !== link)
    }
  }

  /**
   * Returns the ids of the learner and of the observers that are connected to it. Returns undefined
   * if the learner may have observers that it doesn't report to the leader.
   */
  holders({ member, observers, takesLease }: LearnerLease): readonly PeerId[] | undefined {
    if (member === undefined) return []
    return takesLease || !this.#options.hasObserverMasters ? [member, ...observers] : undefined
  }

  /**
   * Delays the expiry of sessions until `lease` has ended. This applies to the sessions that the
   * learner on `link` has reported. The members that hold `lease` may still be serving those
   * sessions, but can no longer report them to the leader.
   */
  #keepSessions(link: number, { reportedToMs }: LearnerLease, lease: LostLease): void {
    for (const session of this.#options.sessions()) {
      const { heardAtMs, links, lostLeases, timeoutMs } = session
      if (!links.includes(link) || reportedToMs >= heardAtMs + provenSilenceMs(timeoutMs)) continue
      const lasting = lostLeases.filter(({ endMs }) =>
        this.#mayMove(session, endMs, lease.lostAtMs),
      )
      session.lostLeases = [...lasting, lease]
    }
  }

  #mayMove({ timeoutMs }: Session, leaseEndMs: number, nowMs: number): boolean {
    return nowMs < leaseEndMs + moveTimeMs(timeoutMs, this.#options.tickMs)
  }
}
