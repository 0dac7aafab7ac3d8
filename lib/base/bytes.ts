/**
 * Compares byte arrays. `isSameRange` in lib/wire/views.ts compares parts of arrays, for hot paths.
 */

/**
 * Whether two values have the same bytes. Null, the data of a znode without a value, equals only
 * null. Don't use this function for secrets, because it doesn't run in constant time.
 */
export function isSameBytes(a: ArrayLike<number> | null, b: ArrayLike<number> | null): boolean {
  if (a === null || b === null) return a === b
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
