/** Exponential backoff. Callers add the jitter that they need. */

/** Returns `firstMs`, doubled for each earlier retry, but at most `maxMs`. */
export function backoffMs(firstMs: number, maxMs: number, retries: number): number {
  return Math.min(firstMs * 2 ** retries, maxMs)
}

/** Pauses that double after each failure. */
export class Backoff {
  readonly #firstMs: number
  readonly #maxMs: number
  #failures = 0

  constructor(firstMs: number, maxMs: number) {
    this.#firstMs = firstMs
    this.#maxMs = maxMs
  }

  nextMs(): number {
    return backoffMs(this.#firstMs, this.#maxMs, this.#failures++)
  }

  reset(): void {
    this.#failures = 0
  }
}
