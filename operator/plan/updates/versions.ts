/** Compares image versions by their tags. */

/**
 * Splits an image into `registry/name` and the numbers of a tag such as `v1.2.3-x`. Returns
 * undefined if the tag has no version.
 */
export function versionOf(
  image: string,
): { readonly name: string; readonly numbers: readonly number[] } | undefined {
  const [tagged = ''] = image.split('@')
  const match = /^(.+):v?(\d{1,9})\.(\d{1,9})\.(\d{1,9})(?:[-+._].*)?$/.exec(tagged)
  if (match === null) return undefined
  const [, name = '', ...numbers] = match
  return { name, numbers: numbers.map(Number) }
}

/**
 * Checks whether `image` is an older version of the image `than`. Returns false if they are
 * different images.
 */
export function isOlderVersion(image: string, than: string): boolean {
  const own = versionOf(image)
  const other = versionOf(than)
  if (own === undefined || other === undefined || own.name !== other.name) return false
  for (const [i, number] of own.numbers.entries()) {
    const difference = number - (other.numbers[i] ?? 0)
    if (difference !== 0) return difference < 0
  }
  return false
}
