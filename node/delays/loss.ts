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
/** Each reason for doubt can explain this many late round trips. */
const EXPLAINED_BY_DOUBT = 2

export class LossCounter {
  readonly #losses = new RecentSamples(WINDOW_MS)
  readonly #doubts = new RecentSamples(WINDOW_MS)
  #wasLate = false

  /** `excessMs` is the time that a round trip has taken on top of the link's distance. */
  add(excessMs: number, nowMs: number): void {
    const isLate = excessMs >= RETRANSMISSION_MS.least
    // One interruption delays several pings in a row, and counts once.
    if (isLate && !this.#wasLate && excessMs <= RETRANSMISSION_MS.most) this.#losses.add(1, nowMs)
    this.#wasLate = isLate
  }

  /**
   * Call this while pauses of a process or heavy traffic can explain late round trips. The members
   * report averages, so one pause gives reason for doubt during `lastsMs`.
   */
  doubt(lastsMs: number, nowMs: number): void {
    if (this.#doubts.since(nowMs - lastsMs + 1).length === 0) this.#doubts.add(1, nowMs)
  }

  isLossy(nowMs: number): boolean {
    const explained = EXPLAINED_BY_DOUBT * this.#doubts.since(nowMs - WINDOW_MS).length
    return (
      this.#losses.since(nowMs - WINDOW_MS).length >= LOSSES_LEAST + explained &&
      this.#losses.since(nowMs - QUIET_MS).length > 0
    )
  }
}
