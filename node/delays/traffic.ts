/** Decides whether a member's own traffic may be the reason why its links are slow. */
import { DELAY_WINDOW_MS } from './link-meter.ts'
import { meanOf, RecentSamples } from './samples.ts'

/**
 * Fewer writes than this fill no line that is fit for an ensemble. The limit can't hide serious
 * packet loss, because TCP doesn't reach this rate on a link that loses so many packets.
 */
const HEAVY_BYTES_PER_SECOND = 1_100_000
/**
 * The limit while the member synchronises a learner. A snapshot is sent as fast as the line allows,
 * so it fills a thin line too. A transfer that is slower still is probably held up by packet loss.
 */
const HEAVY_TRANSFER_BYTES_PER_SECOND = 100_000
/**
 * A line that has just carried some traffic without delay isn't filled by little more than that.
 */
const RISE_LEAST = 1.25

export class TrafficMeter {
  readonly #recent = new RecentSamples(DELAY_WINDOW_MS)
  /** The rates of the last minute in which a link was fast. */
  readonly #carried = new RecentSamples(10 * DELAY_WINDOW_MS)
  /** Whether the member is synchronising a learner. */
  isTransferring = false

  /** Records the present rate. `isQueued` says whether all of the member's links are slow. */
  isHeavy(bytesPerSecond: number, isQueued: boolean, nowMs: number): boolean {
    this.#recent.add(bytesPerSecond, nowMs)
    if (!isQueued) this.#carried.add(bytesPerSecond, nowMs)
    const carried = meanOf(this.#carried.since(Number.NEGATIVE_INFINITY))
    const recent = meanOf(this.#recent.since(nowMs - DELAY_WINDOW_MS))
    const least = this.isTransferring ? HEAVY_TRANSFER_BYTES_PER_SECOND : HEAVY_BYTES_PER_SECOND
    return recent >= Math.max(least, RISE_LEAST * carried)
  }
}
