/** Measures the round trips to one other member. Times are those of the monotonic clock. */
import type { LinkReport } from '../../lib/wire/frames/delay-frame.ts'
import { LossCounter } from './loss.ts'
import { meanOf, RecentSamples } from './samples.ts'

/** The period over which round trips and other delays are averaged. */
export const DELAY_WINDOW_MS = 6000
/**
 * A link that has become slower counts as faulty for this long. Only then is its delay accepted as
 * the distance between the two members.
 */
const DISTANCE_KEPT_MS = 3_600_000
/**
 * The maximum number of unanswered pings to remember. If there are more, the oldest one is
 * forgotten.
 */
const UNANSWERED_MAX = 30

/** The round trips of one link during the last `DELAY_WINDOW_MS`. */
export interface RecentRoundTrips {
  readonly fastestMs: number
  readonly meanMs: number
}

export class LinkMeter {
  readonly loss: LossCounter = new LossCounter()
  readonly #roundTrips = new RecentSamples(DELAY_WINDOW_MS)
  readonly #unanswered: { readonly sequence: number; readonly sentAtMs: number }[] = []
  #heardAtMs = Number.NEGATIVE_INFINITY
  #answeredAtMs = Number.NEGATIVE_INFINITY
  #leastMs = Number.POSITIVE_INFINITY
  #leastAtMs = 0

  pinged(sequence: number, nowMs: number): void {
    if (this.#unanswered.push({ sequence, sentAtMs: nowMs }) > UNANSWERED_MAX) {
      this.#unanswered.shift()
    }
  }

  heard(nowMs: number): void {
    this.#heardAtMs = nowMs
  }

  /**
   * Records the answer to a ping. Any earlier ping that is still unanswered must have been lost
   * when the connection was replaced. Such a ping is treated as if it had been answered now.
   *
   * A whole window without answers was an outage, or a pause of either process. The pings that have
   * waited for its end say nothing about the link as it is now, so they are forgotten.
   */
  answered(sequence: number, nowMs: number): void {
    const waitingSinceMs = Math.max(this.#answeredAtMs, this.#unanswered[0]?.sentAtMs ?? nowMs)
    if (nowMs - waitingSinceMs > DELAY_WINDOW_MS) this.#unanswered.length = 0
    this.#answeredAtMs = nowMs
    for (let next = this.#unanswered[0]; next !== undefined; next = this.#unanswered[0]) {
      if (next.sequence > sequence) return
      this.#roundTrips.add(nowMs - next.sentAtMs, nowMs)
      this.loss.add(nowMs - next.sentAtMs - this.#leastMs, nowMs)
      this.#unanswered.shift()
    }
  }

  /**
   * Updates the link's "distance", which is its round-trip time without any queueing. The shortest
   * recent round trip serves as the distance. During heavy traffic, the distance is never raised.
   * Every ping may then have to wait in a queue, and that wait must not be mistaken for distance.
   */
  updateDistance(hasHeavyTraffic: boolean, nowMs: number): void {
    const leastMs = Math.min(...this.#roundTrips.since(Number.NEGATIVE_INFINITY))
    const isOutdated = !hasHeavyTraffic && nowMs - this.#leastAtMs >= DISTANCE_KEPT_MS
    if (leastMs > this.#leastMs && !isOutdated) return
    this.#leastMs = leastMs
    this.#leastAtMs = nowMs
  }

  /** Returns the link's current measurements, or undefined if no ping has been answered yet. */
  read(nowMs: number): Pick<LinkReport, 'isSilent' | 'leastMs' | 'meanMs'> | undefined {
    if (!Number.isFinite(this.#leastMs)) return undefined
    return {
      leastMs: this.#leastMs,
      meanMs: this.recent(nowMs).meanMs,
      isSilent: nowMs - this.#heardAtMs > DELAY_WINDOW_MS,
    }
  }

  recent(nowMs: number): RecentRoundTrips {
    const recent = this.#roundTrips.since(nowMs - DELAY_WINDOW_MS)
    // Take unanswered pings into account too. Their round trip is at least as long as the time
    // since they were sent.
    const answeredMs = meanOf(recent)
    const late = this.#unanswered.map(each => nowMs - each.sentAtMs).filter(ms => ms > answeredMs)
    return {
      fastestMs: recent.length === 0 ? this.#leastMs : Math.min(...recent),
      meanMs: meanOf([...recent, ...late]),
    }
  }
}
