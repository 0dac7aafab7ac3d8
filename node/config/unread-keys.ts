/**
 * Handles unknown keys: it finds the key that was probably meant, and decides whether the value may
 * be shown.
 */
import { isKeyFamily, type Key } from './key.ts'
import { findKey, nearestKey } from './keys.ts'
import { soundsSecret } from './secret-typos.ts'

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
export const OF_EVERY_JVM: RegExp = /^(?:user|file|java\.io)\./
/** Matches the properties that Apache's scripts set for its log, such as `zookeeper.log.dir`. */
const OF_LOGGING = /^(?:log|root|console|tracelog)\./
const PLAIN_VALUE = /^(?:-?\d{1,10}|true|false|)$/i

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
   * Checks whether the value of a system property must be hidden. That is true for keys that are
   * declared as secret, and for unknown names that sound like a secret. The value of a misspelt
   * password key is still a password, so other unknown keys only show numbers and booleans.
   */
  isSecret(name: string, value: string): boolean {
    const isOurs = name.startsWith(PROPERTY_PREFIX)
    const own = isOurs ? name.slice(PROPERTY_PREFIX.length) : name
    const key = findKey(own)
    if (key !== undefined) return isKeyFamily(key) ? soundsSecret(name) : key.type.kind === 'secret'
    const isMeantForUs = isOurs ? !OF_LOGGING.test(own) : name.startsWith('javax.net.ssl.')
    if (isMeantForUs && !PLAIN_VALUE.test(value)) return true
    if (this.nearest(own)?.type.kind === 'secret') return true
    // Beyond the first `COMPARED_MAX` names, we haven't checked whether this is a misspelt key.
    return !this.#nearest.has(own) || soundsSecret(name)
  }
}
