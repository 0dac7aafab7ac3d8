/** Reads values of JSON that another program has written. */

/** An object with the field names of `Fields`, whose values haven't been validated yet. */
export type Raw<Fields> = { readonly [Name in keyof Fields | 'error']?: unknown }

/**
 * Reads a finite number, which may have arrived as text. Returns undefined for anything else,
 * including `NaN`.
 */
export function asNumber(value: unknown): number | undefined {
  const number = asText(value) === undefined ? value : Number(value)
  return typeof number === 'number' && Number.isFinite(number) ? number : undefined
}

/** Reads a string. An empty one counts as absent. */
export function asText(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined
}

/** Reads a list, and keeps only the items that `read` accepts. */
export function asList<T>(value: unknown, read: (item: unknown) => T | undefined): readonly T[] {
  return Array.isArray(value) ? value.map(read).filter(item => item !== undefined) : []
}
