/** Waiting between attempts. */
import { setTimeout } from 'node:timers/promises'

/** Resolves early at `signal`. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await setTimeout(ms, undefined, { signal }).catch(() => undefined)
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
    return Math.min(this.#firstMs * 2 ** this.#failures++, this.#maxMs)
  }

  reset(): void {
    this.#failures = 0
  }
}
