/** Measures how fast a figure grows, such as the used part of a disk, for `/commands/outlook`. */

export const TREND_SAMPLE_MS = 5000

/** The periods over which growth is measured: ten minutes, six hours and a week. */
const PERIODS = [
  { everyMs: TREND_SAMPLE_MS, count: 120 },
  { everyMs: 5 * 60_000, count: 72 },
  { everyMs: 2 * 3_600_000, count: 84 },
] as const

const SAMPLES_MIN = 6

export interface GrowthRate {
  /** The length of the measured period. */
  readonly seconds: number
  /** The growth per second, or 0 if the figure doesn't grow steadily. */
  readonly perSecond: number
}

interface Sample {
  readonly atMs: number
  readonly value: number
}

export class GrowthTrend {
  readonly #periods = PERIODS.map(period => ({ ...period, samples: [] as Sample[] }))

  /** Call this every TREND_SAMPLE_MS. */
  add(atMs: number, value: number): void {
    for (const { everyMs, count, samples } of this.#periods) {
      const sinceMs = atMs - (samples.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY)
      if (sinceMs < everyMs - TREND_SAMPLE_MS / 2) continue
      if (samples.push({ atMs, value }) > count) samples.shift()
    }
  }

  /** Returns the growth over each period that has enough samples, shortest period first. */
  growths(): readonly GrowthRate[] {
    const measured = this.#periods.filter(({ samples }) => samples.length >= SAMPLES_MIN)
    return measured.map(({ samples }) => growthOf(samples))
  }
}

/**
 * Computes how fast the samples grow steadily. It splits the samples into thirds, and takes the
 * minimum of each third. It then computes the growth rate from the first minimum to the second, and
 * from the second to the third. The result is the lower rate. So a value that only rises and falls,
 * or that jumps once, doesn't count as growing.
 */
function growthOf(samples: readonly Sample[]): GrowthRate {
  const count = Math.floor(samples.length / 3)
  const [first, second, third] = [3, 2, 1].map(back => {
    const part = samples.slice(-back * count).slice(0, count)
    return { atMs: part[0]!.atMs, value: Math.min(...part.map(({ value }) => value)) }
  }) as [Sample, Sample, Sample]
  const slope = (a: Sample, b: Sample): number => ((b.value - a.value) * 1000) / (b.atMs - a.atMs)
  return {
    seconds: Math.round((samples.at(-1)!.atMs - first.atMs) / 1000),
    perSecond: Math.max(0, Math.min(slope(first, second), slope(second, third))),
  }
}
