import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import type { LearnerLease } from './learner-lease.ts'
import { NEVER, wholeMs } from './lease-times.ts'

/** What an observer master tells its leader about the leases of its observers. */
export class ObserverLeases {
  readonly #present = new Map<LearnerLease, PeerId>()
  /** The changes since the last report. */
  readonly #joined: PeerId[] = []
  readonly #lost: PeerId[] = []
  #lostEndMs = NEVER

  /** Adds an observer. Returns true if it is new, or had been reported as lost. */
  add(observer: LearnerLease, id: PeerId): boolean {
    if (this.#present.has(observer)) return false
    this.#present.set(observer, id)
    this.#joined.push(id)
    return true
  }

  /** Removes an observer that has handed its lease back. */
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
      // Treat an observer as lost when its lease ends. Don't wait for its link to close, which
      // takes syncLimit and may be far longer.
      if (observer.sendsNotices && observer.endMs <= nowMs) this.lose(observer)
      else lagMs = Math.max(lagMs, nowMs - observer.followedAtMs)
    }
    const lostEndMs = this.#lostEndMs
    this.#lostEndMs = NEVER
    return {
      observer: [...this.#present.values()],
      joined: this.#joined.splice(0),
      lost: this.#lost.splice(0),
      ...(lagMs === 0 ? {} : { 'observer-lag': wholeMs(lagMs) }),
      ...(lostEndMs === NEVER ? {} : { 'lost-lease': wholeMs(lostEndMs - nowMs) }),
    }
  }
}
