/**
 * The keys that turn a protection on. A member only warns about a typo in any other key, as Apache
 * does. With these keys it refuses to start, because it would otherwise run without the protection,
 * and nothing that works would show the mistake.
 */
import type { Key } from './key.ts'
import { CONFIG_KEYS, editDistance, findKey } from './keys.ts'

const EVERY_ADDRESS = '0.0.0.0'

/**
 * Each protective key, with the value that asks for no protection if there is such a value.
 *
 * Keys that open something, such as `skipACL`, are not listed, because a typo in them leaves the
 * protection on. Nor are key stores and JAAS settings, without which nobody can log in.
 */
const OFF_VALUES: ReadonlyMap<string, string | undefined> = new Map([
  ['sessionRequireClientSASLAuth', 'false'],
  ['enforce.auth.enabled', 'false'],
  ['enforce.auth.schemes', undefined],
  ['sasl.rootUsers', undefined],
  ['DigestAuthenticationProvider.enabled', 'true'],
  ['session.passwords', 'public'],
  ['fips-mode', 'false'],
  ['audit.enable', 'false'],
  ['enforceQuota', 'false'],
  ['client.tlsRequired', 'false'],
  ['secureClientPort', undefined],
  ['clientPortAddress', EVERY_ADDRESS],
  ['secureClientPortAddress', EVERY_ADDRESS],
  ['sslQuorum', 'false'],
  ['quorum.auth.enableSasl', 'false'],
  ['quorum.auth.learnerRequireSasl', 'false'],
  ['quorum.auth.serverRequireSasl', 'false'],
  ...['ssl.', 'ssl.quorum.'].flatMap((prefix): [string, string | undefined][] => [
    [`${prefix}clientAuth`, 'none'],
    [`${prefix}hostnameVerification`, 'false'],
    [`${prefix}clientHostnameVerification`, 'false'],
    [`${prefix}protocol`, undefined],
    [`${prefix}enabledProtocols`, undefined],
    [`${prefix}ciphersuites`, undefined],
    [`${prefix}crl`, 'false'],
    [`${prefix}ocsp`, 'false'],
  ]),
  ['admin.enableServer', 'true'],
  ['admin.serverAddress', EVERY_ADDRESS],
  ['admin.forceHttps', 'false'],
  ['admin.needClientAuth', 'false'],
  ['admin.snapshot.enabled', 'true'],
  ['admin.restore.enabled', 'true'],
  ['dashboard.credentials', undefined],
  ['metricsProvider.httpHost', EVERY_ADDRESS],
  ['metricsProvider.httpsPort', undefined],
  ['metricsProvider.ssl.need.client.auth', 'false'],
])

export const PROTECTIVE_NAMES: readonly string[] = [...OFF_VALUES.keys()]

export function isProtective({ name }: Key): boolean {
  return OFF_VALUES.has(name)
}

/** Whether this value of a protective key asks for no protection, so that ignoring it is safe. */
export function isOffValue({ name }: Key, value: string): boolean {
  return value === '' || value.toLowerCase() === OFF_VALUES.get(name)
}

const EDITS_MAX = 4

/** Reduces a name to what people don't get wrong: its letters and digits, in lower case. */
function lettersOf(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z0-9]/g, '')
}

/**
 * Returns the protective key that a name was probably meant to be. Case, punctuation and the prefix
 * `zookeeper.` don't count, and a quarter of the other characters may differ. A name that is even
 * closer to an ordinary key is a typo in that key.
 */
export function protectiveKeyLike(name: string): Key | undefined {
  const written = lettersOf(name)
  const distanceTo = (key: string, limit: number): number => {
    const wanted = lettersOf(key)
    return Math.min(...['', 'zookeeper'].map(start => editDistance(written, start + wanted, limit)))
  }
  let nearest: { readonly name: string; readonly edits: number } | undefined
  for (const each of PROTECTIVE_NAMES) {
    const limit = Math.min(EDITS_MAX, Math.floor(lettersOf(each).length / 4)) + 1
    const edits = distanceTo(each, limit)
    if (edits < Math.min(limit, nearest?.edits ?? limit)) nearest = { name: each, edits }
  }
  if (nearest === undefined) return undefined
  const { edits } = nearest
  const isOther = CONFIG_KEYS.some(key => distanceTo(key.name, edits) < edits)
  return isOther ? undefined : findKey(nearest.name)
}
