/** Exponential backoff. Callers add the jitter that they need. */

/** `firstMs`, doubled for each earlier retry, up to `maxMs`. */
export function backoffMs(firstMs: number, maxMs: number, retries: number): number {
  return Math.min(firstMs * 2 ** retries, maxMs)
}
