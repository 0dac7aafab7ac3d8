/** Decides whether a member's own traffic may be the reason why its links are slow. */
import { DELAY_WINDOW_MS } from './link-meter.ts'
import { meanOf, RecentSamples } from './samples.ts'

/**
 * Less traffic than this fills no line that is fit for an ensemble. The limit can't hide serious
 * packet loss, because TCP doesn't reach this rate on a link that loses so many packets.
 */
const HEAVY_BYTES_PER_SECOND = 1_100_000
/**
 * A line that has just carried some traffic without delay isn't filled by little more than that.
 */
const RISE_LEAST = 1.25

export class TrafficMeter {
  readonly #recent = new RecentSamples(DELAY_WINDOW_MS)
  /** The rates of the last minute in which a link was fast. */
  readonly #carried = new RecentSamples(10 * DELAY_WINDOW_MS)

  /** Records the present rate. `isQueued` says whether all of the member's links are slow. */
  isHeavy(bytesPerSecond: number, isQueued: boolean, nowMs: number): boolean {
    this.#recent.add(bytesPerSecond, nowMs)
    if (!isQueued) this.#carried.add(bytesPerSecond, nowMs)
    const carried = meanOf(this.#carried.since(Number.NEGATIVE_INFINITY))
    const recent = meanOf(this.#recent.since(nowMs - DELAY_WINDOW_MS))
    return recent >= Math.max(HEAVY_BYTES_PER_SECOND, RISE_LEAST * carried)
  }
}
