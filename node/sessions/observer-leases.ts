import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import type { LearnerLease } from './learner-lease.ts'
import { NEVER, toWholeMs } from './lease-times.ts'

/**
 * Tracks the leases of an observer master's observers, so that the observer master can report them
 * to its leader.
 */
export class ObserverLeases {
  readonly #present = new Map<LearnerLease, PeerId>()
  /** The changes since the last report. */
  readonly #joined: PeerId[] = []
  readonly #lost: PeerId[] = []
  #lostEndMs = NEVER

  /** Adds an observer. Returns true if the observer is new, or was considered lost until now. */
  add(observer: LearnerLease, id: PeerId): boolean {
    if (this.#present.has(observer)) return false
    this.#present.set(observer, id)
    this.#joined.push(id)
    return true
  }

  /** Removes an observer that has returned its lease and so no longer serves clients. */
  remove(observer: LearnerLease): void {
    this.#present.delete(observer)
  }

  lose(observer: LearnerLease): void {
    const id = this.#present.get(observer)
    if (id === undefined) return
    this.#present.delete(observer)
    this.#lost.push(id)
    this.#lostEndMs = Math.max(this.#lostEndMs, observer.endMs)
  }

  loseAll(): void {
    for (const observer of this.#present.keys()) this.lose(observer)
  }

  takeReport(nowMs: number): PingNotes {
    let lagMs = 0
    for (const observer of this.#present.keys()) {
      // Treat an observer as lost as soon as its lease ends. Its link would close only after
      // syncLimit, which may be far longer than the lease.
      if (observer.takesLease && observer.endMs <= nowMs) this.lose(observer)
      else lagMs = Math.max(lagMs, nowMs - observer.followedAtMs)
    }
    const lostEndMs = this.#lostEndMs
    this.#lostEndMs = NEVER
    return {
      observer: [...this.#present.values()],
      joined: this.#joined.splice(0),
      lost: this.#lost.splice(0),
      ...(lagMs === 0 ? {} : { 'observer-lag': toWholeMs(lagMs) }),
      ...(lostEndMs === NEVER ? {} : { 'lost-lease': toWholeMs(lostEndMs - nowMs) }),
    }
  }
}
