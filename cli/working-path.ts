/** Paths relative to the znode that `cd` has chosen. */

/**
 * Resolves a relative path. An absolute path or an empty string is returned unchanged, so that the
 * server validates it.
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
