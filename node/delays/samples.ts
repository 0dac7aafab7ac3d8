/** Values that were measured recently. Times are those of the monotonic clock. */
export class RecentSamples {
  readonly #keptMs: number
  readonly #samples: { readonly atMs: number; readonly value: number }[] = []

  constructor(keptMs: number) {
    this.#keptMs = keptMs
  }

  add(value: number, nowMs: number): void {
    this.#samples.push({ atMs: nowMs, value })
    while (this.#samples[0]!.atMs < nowMs - this.#keptMs) this.#samples.shift()
  }

  since(fromMs: number): number[] {
    return this.#samples.filter(({ atMs }) => atMs >= fromMs).map(({ value }) => value)
  }
}

/** Returns the mean, or 0 for an empty list. */
export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)
}
