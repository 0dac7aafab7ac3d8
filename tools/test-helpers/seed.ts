/**
 * The seeds of randomised tests. They are fixed by default, so that the same commit always gives
 * the same result.
 */

function wholeNumber(variable: string, fallback: number): number {
  const text = process.env[variable] ?? ''
  if (text === '') return fallback
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new Error(`${variable} must be a whole number of at most nine digits, but it is "${text}".`)
}

export const SEED: number = wholeNumber('ZKCLUSTER_SEED', 1)

/** Consecutive seeds that begin with SEED. `ZKCLUSTER_SEEDS` overrides their number. */
export function seeds(count: number): readonly number[] {
  return Array.from({ length: wholeNumber('ZKCLUSTER_SEEDS', count) }, (_, i) => SEED + i)
}
