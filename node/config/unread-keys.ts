/**
 * Handles unknown keys: it finds the key that was probably meant, and decides whether the value may
 * be shown.
 */
import { isKeyFamily, type Key } from './key.ts'
import { findKey, nearestKey } from './keys.ts'

export const PROPERTY_PREFIX = 'zookeeper.'

/**
 * The maximum number of unknown names for which we look for a similar known key. The search is
 * slow, and a file with more unknown names than this has bigger problems than typos.
 */
const COMPARED_MAX = 100
/**
 * Matches properties that every JVM has, such as `user.home`. They aren't compared with the known
 * keys, because that would slow down every start.
 */
const OF_EVERY_JVM = /^(?:user|file|java\.io)\./

export class UnreadKeys {
  readonly #nearest = new Map<string, Key | undefined>()
  /**
   * The number of unknown key names that got no warning, because `COMPARED_MAX` other unknown names
   * had already been seen.
   */
  #more = 0

  get more(): number {
    return this.#more
  }

  /**
   * Checks whether a warning may be issued for this unknown key name. Only the first `COMPARED_MAX`
   * unknown names get a warning. Further names are only counted.
   */
  takes(name: string): boolean {
    if (this.#nearest.has(name) || this.#nearest.size < COMPARED_MAX) return true
    this.#more++
    return false
  }

  nearest(name: string): Key | undefined {
    if (this.#nearest.has(name)) return this.#nearest.get(name)
    if (this.#nearest.size >= COMPARED_MAX) return undefined
    const key = OF_EVERY_JVM.test(name) ? undefined : nearestKey(name)
    this.#nearest.set(name, key)
    return key
  }

  /**
   * Checks whether the value of a property must be hidden. That is true for keys that are declared
   * as secret, and for names that look like a secret. It is also true for unknown names beyond the
   * first `COMPARED_MAX`, because we haven't checked whether those are misspelt secret keys.
   */
  isSecret(name: string): boolean {
    const own = name.startsWith(PROPERTY_PREFIX) ? name.slice(PROPERTY_PREFIX.length) : name
    const key = findKey(own)
    if (key !== undefined && !isKeyFamily(key)) return key.type.kind === 'secret'
    if (key === undefined) {
      // Also hide the value if the name resembles a secret key. The value of a misspelt password
      // key is still a password.
      if (this.nearest(own)?.type.kind === 'secret') return true
      if (!this.#nearest.has(own)) return true
    }
    return /pass|pwd|secret|digest|credential|token/i.test(name) && !/path$/i.test(name)
  }
}
