/** Compares byte arrays. `isSameRange` in lib/wire/views.ts does so for ranges on hot paths. */

/** Null, the data of a znode without a value, equals only null. Not constant in time. */
export function isSameBytes(a: ArrayLike<number> | null, b: ArrayLike<number> | null): boolean {
  if (a === null || b === null) return a === b
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
