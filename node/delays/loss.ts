/**
 * Notices a link that loses too few packets to raise its mean round trip much. A lost packet shows
 * as one round trip that is late by TCP's retransmission timeout. The result is only reported, and
 * no remedy depends on it.
 */
import { RecentSamples } from './samples.ts'

/** Linux retransmits after 200 ms at the earliest. A far longer delay is an outage instead. */
const RETRANSMISSION_MS = { least: 150, most: 1500 }
const WINDOW_MS = 120_000
/** At a loss of 10 % in one direction, this many pings are hit within about 40 seconds. */
const LOSSES_LEAST = 4
/** A link counts as repaired after this long without a loss. */
const QUIET_MS = 45_000

export class LossCounter {
  readonly #losses = new RecentSamples(WINDOW_MS)
  #wasLate = false
  #doubtedUntilMs = Number.NEGATIVE_INFINITY

  /** `excessMs` is the time that a round trip has taken on top of the link's distance. */
  add(excessMs: number, nowMs: number): void {
    const isLate = excessMs >= RETRANSMISSION_MS.least
    // One interruption delays several pings in a row, and counts once.
    const isNew = isLate && !this.#wasLate && excessMs <= RETRANSMISSION_MS.most
    if (isNew && nowMs >= this.#doubtedUntilMs) this.#losses.add(1, nowMs)
    this.#wasLate = isLate
  }

  /** Call this while pauses of a process or heavy traffic can explain late round trips. */
  doubt(nowMs: number): void {
    this.#doubtedUntilMs = nowMs + QUIET_MS
  }

  isLossy(nowMs: number): boolean {
    return (
      nowMs >= this.#doubtedUntilMs &&
      this.#losses.since(nowMs - WINDOW_MS).length >= LOSSES_LEAST &&
      this.#losses.since(nowMs - QUIET_MS).length > 0
    )
  }
}
