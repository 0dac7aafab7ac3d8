/** Paths relative to the znode that `cd` has chosen. */

/**
 * Resolves a relative path. Absolute paths and the empty word are left unchanged, so that the
 * server validates them.
 */
export function resolvePath(here: string | undefined, word: string): string {
  if (here === undefined || word === '' || word.startsWith('/')) return word
  const names: string[] = []
  for (const name of `${here}/${word}`.split('/')) {
    if (name === '..') names.pop()
    else if (name !== '' && name !== '.') names.push(name)
  }
  return `/${names.join('/')}`
}
