/**
 * Reports the delays of the event loop, with the gauge names that the prom-client library uses.
 * prom-client resets its gauges at every scrape, so with several scrapers each would miss some
 * delays. Our gauges cover the last minute or more instead (see `ScrapeWindow`).
 */
import { Summary } from '../../../lib/base/metrics.ts'
import type { Alarm, Clock, Timers } from '../../../lib/base/ports.ts'
import type { ScrapeWindow } from './scrape-window.ts'

const PERIOD_MS = 10
const MICROSECONDS_PER_MS = 1000
const MICROSECONDS_PER_SECOND = 1e6

/** The help text of each gauge, keyed by the part of its name after `nodejs_eventloop_lag_`. */
const LAGS = {
  min_seconds: 'The minimum recorded event loop delay.',
  max_seconds: 'The maximum recorded event loop delay.',
  mean_seconds: 'The mean of the recorded event loop delays.',
  stddev_seconds: 'The standard deviation of the recorded event loop delays.',
  p50_seconds: 'The 50th percentile of the recorded event loop delays.',
  p90_seconds: 'The 90th percentile of the recorded event loop delays.',
  p99_seconds: 'The 99th percentile of the recorded event loop delays.',
} as const
type Lag = keyof typeof LAGS

const PREFIX = 'nodejs_eventloop_lag_'
export const LAG_METRIC_NAMES: readonly string[] = Object.keys(LAGS).map(name => PREFIX + name)

interface LagSample {
  readonly name: string
  readonly help: string
  /** The delay in seconds, or NaN before the first measurement. */
  readonly value: number
}

export class EventLoopLag {
  /** The time between two runs of the periodic timer, in microseconds. */
  readonly summary: Summary = new Summary(PREFIX, true)
  readonly #alarm: Alarm

  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'every'>) {
    let lastMs = clock.monotonicMs()
    this.#alarm = timers.every(PERIOD_MS, () => {
      const nowMs = clock.monotonicMs()
      this.summary.observe((nowMs - lastMs) * MICROSECONDS_PER_MS)
      lastMs = nowMs
    })
  }

  samples(window: ScrapeWindow): readonly LagSample[] {
    const begin = window.begin(this.summary)
    const quantile = (q: number): number => this.summary.quantileSince(begin, q) ?? Number.NaN
    const values: Readonly<Record<Lag, number>> = {
      min_seconds: quantile(0),
      max_seconds: quantile(1),
      ...meanAndDeviation(this.summary.since(begin)),
      p50_seconds: quantile(0.5),
      p90_seconds: quantile(0.9),
      p99_seconds: quantile(0.99),
    }
    return Object.entries(LAGS).map(([name, help]) => ({
      name: PREFIX + name,
      help,
      value: values[name as Lag] / MICROSECONDS_PER_SECOND,
    }))
  }

  close(): void {
    this.#alarm.cancel()
  }
}

function meanAndDeviation(
  observed: Iterable<readonly [value: number, count: number]>,
): Pick<Readonly<Record<Lag, number>>, 'mean_seconds' | 'stddev_seconds'> {
  let count = 0
  let sum = 0
  let squares = 0
  for (const [value, times] of observed) {
    count += times
    sum += value * times
    squares += value * value * times
  }
  const mean = sum / count
  return { mean_seconds: mean, stddev_seconds: Math.sqrt(Math.max(0, squares / count - mean ** 2)) }
}
