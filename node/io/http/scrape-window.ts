/**
 * Decides which period the quantiles in a Prometheus scrape cover. This window is the last minute,
 * or the time since the previous scrape if that is longer. So a single scraper misses no
 * measurements, even if it scrapes less than once a minute. If there are several scrapers, each
 * must scrape at least once a minute to miss none.
 */
import type { Summary, SummaryMark } from '../../../lib/base/metrics.ts'

/** The window advances in steps of this length. */
export const SCRAPE_WINDOW_STEP_MS = 12_000
const MINUTE_STEPS = 5
/** After ten minutes without a scrape, the scraper is considered gone. */
const LONGEST_STEPS = 50

interface Mark {
  readonly step: number
  readonly mark: SummaryMark
}

export class ScrapeWindow {
  readonly #marks = new WeakMap<Summary, readonly Mark[]>()
  #step = 0
  /** The value of `#step` at the time of the last scrape. */
  #scrapedStep = Number.POSITIVE_INFINITY

  /**
   * Returns the copy of the summary's distribution that was saved at the start of the window.
   * Returns undefined if no copy is that old.
   */
  begin(summary: Summary): SummaryMark | undefined {
    const first = this.#firstStep
    return this.#marks.get(summary)?.findLast(({ step }) => step <= first)?.mark
  }

  /** Records that a scrape has finished, so that the next one covers the time from now on. */
  scraped(): void {
    this.#scrapedStep = this.#step
  }

  /**
   * Advances the window by one step. Call this every `SCRAPE_WINDOW_STEP_MS`, with the summaries
   * that need a window.
   */
  moveOn(summaries: Iterable<Summary>): void {
    this.#step++
    for (const summary of summaries) this.#mark(summary)
  }

  get #firstStep(): number {
    const isOver = this.#step - this.#scrapedStep > LONGEST_STEPS
    const scraped = isOver ? Number.POSITIVE_INFINITY : this.#scrapedStep
    return Math.min(this.#step - MINUTE_STEPS, scraped)
  }

  /**
   * Saves a mark, which is a copy of the summary's current distribution. Also drops the older marks
   * that are no longer needed. It keeps the mark at which the window starts now, and the marks from
   * the last minute, because the window may later start at any of them.
   */
  #mark(summary: Summary): void {
    const first = this.#firstStep
    const marks = [...(this.#marks.get(summary) ?? []), { step: this.#step, mark: summary.mark() }]
    const begin = marks.findLast(({ step }) => step <= first)
    const kept = marks.filter(one => one === begin || one.step >= this.#step - MINUTE_STEPS)
    this.#marks.set(summary, kept)
  }
}
