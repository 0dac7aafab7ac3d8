/** Merges zoo.cfg and system properties with Apache's precedence (see `KeySource` in key.ts). */
import type { SystemPropertyLookup } from './jaas.ts'
import type { Key } from './key.ts'
import { findKey } from './keys.ts'
import type { ConfigFindings } from './problems.ts'
import { trailingCommentWarning } from './properties.ts'
import { REDACTED_TEXT } from './secret.ts'
import { quotableName, quotableValue } from './secret-typos.ts'
import type { RawSettings } from './settings.ts'
import { PROPERTY_PREFIX, UnreadKeys } from './unread-keys.ts'

interface Gathered {
  readonly given: RawSettings
  /**
   * All system properties that an Apache server would have with this configuration. Secrets are
   * hidden.
   */
  readonly properties: ReadonlyMap<string, string>
  /**
   * Looks up a system property by name. Unlike `properties`, this function returns the real values
   * of secrets.
   */
  readonly propertyOf: SystemPropertyLookup
  /** Returns what may be shown of a line of zoo.cfg, or undefined if nothing may. */
  readonly shownLine: (name: string, value: string) => readonly [string, string] | undefined
  /**
   * The keys in zoo.cfg that resemble no known key. They must not be shown, because a password that
   * has slipped onto its own line is read as such a key.
   */
  readonly strays: ReadonlySet<string>
}

/** Prefix of the properties for the key and trust store of a whole Java process. */
const JAVA_STORES = 'javax.net.ssl.'
/** Many guides for Kafka recommend this key, and their readers believe that it requires a login. */
const GUIDES_KEY = 'requireClientAuthScheme'

/**
 * Merges zoo.cfg and the system properties. If both set a key, zoo.cfg wins. An unknown key causes
 * a warning that suggests the most similar known key. The value of an unknown key is never shown,
 * because it may be a secret. `lineOf` finds a key in zoo.cfg.
 */
export function mergeConfigSources(
  entries: ReadonlyMap<string, string>,
  systemProperties: ReadonlyMap<string, string>,
  findings: ConfigFindings,
  lineOf: (name: string) => number | undefined = () => undefined,
): Gathered {
  const given = new Map<string, string>()
  const properties = new Map(systemProperties)
  const unread = new UnreadKeys()
  const strays = new Set<string>()
  for (const [name, value] of systemProperties) {
    const own = nameOfProperty(name, unread, findings)
    if (own !== undefined) given.set(own, value)
  }
  for (const [name, value] of entries) {
    const key = findKey(name)
    if (key === undefined || key.source === 'property') {
      properties.set(PROPERTY_PREFIX + name, value)
    }
    if (name === GUIDES_KEY) {
      findings.warn(
        `${name} has no effect, here or in Apache; to refuse clients without a login, ` +
          'set sessionRequireClientSASLAuth=true',
      )
      continue
    }
    if (key === undefined && !resemblesAKey(name, unread)) {
      strays.add(name)
      if (unread.takes(name)) {
        findings.warn(`line ${lineOf(name)} of zoo.cfg has no effect; it begins with no known key`)
      }
      continue
    }
    if (key === undefined || key.source === 'jvm') {
      if (unread.takes(name)) findings.warn(unreadKeysInZooCfg(name, unread))
      continue
    }
    const comment = key.type.kind === 'secret' ? undefined : trailingCommentWarning(name, value)
    if (comment !== undefined) findings.warn(comment)
    const before = given.get(name)
    if (before !== undefined && before !== value) {
      findings.warn(`${name}: the value in zoo.cfg overrides -D${PROPERTY_PREFIX}${name}`)
    }
    given.set(name, value)
  }
  if (unread.more > 0) findings.warn(`${unread.more} more keys in zoo.cfg have no effect`)
  const shown = (name: string, value: string): readonly [string, string] => {
    const isKnown = findKey(withoutPrefix(name)) !== undefined
    return [
      isKnown ? name : quotableName(name),
      unread.isSecret(name, value) ? REDACTED_TEXT : quotableValue(name, value),
    ]
  }
  return {
    given,
    properties: new Map(
      [...properties]
        .filter(
          ([name]) => systemProperties.has(name) || !strays.has(name.slice(PROPERTY_PREFIX.length)),
        )
        .map(([name, value]) => shown(name, value)),
    ),
    propertyOf: name => properties.get(name),
    shownLine: (name, value) => {
      if (strays.has(name)) return undefined
      const [key, text] = shown(PROPERTY_PREFIX + name, value)
      return [withoutPrefix(key), text]
    },
    strays,
  }
}

/** Whether zoo.cfg or a system property of this name sets a key that isn't meant for a secret. */
export function isOrdinaryKey(name: string): boolean {
  const key = findKey(withoutPrefix(name))
  return key !== undefined && key.type.kind !== 'secret'
}

function withoutPrefix(name: string): string {
  return name.startsWith(PROPERTY_PREFIX) ? name.slice(PROPERTY_PREFIX.length) : name
}

function resemblesAKey(name: string, unread: UnreadKeys): boolean {
  return name.startsWith(PROPERTY_PREFIX) || unread.nearest(name) !== undefined
}

/**
 * Converts the name of a system property to the name of its key in keys.ts. Returns undefined if
 * the property isn't one of our keys.
 */
function nameOfProperty(
  name: string,
  unread: UnreadKeys,
  findings: ConfigFindings,
): string | undefined {
  const key = findKey(name)
  if (!name.startsWith(PROPERTY_PREFIX)) {
    if (key?.source === 'jvm') return name
    if (key !== undefined && isProperty(key)) {
      findings.warn(`-D${name} has no effect; write it as -D${PROPERTY_PREFIX}${name}`)
    } else if (name.startsWith(JAVA_STORES)) {
      // Warn about `javax.net.ssl.*`. Apache's members fall back to these key and trust stores if
      // no others are configured, but our members don't.
      findings.warn(
        `-D${quotableName(name)} has no effect; stores are named by ssl.* and ssl.quorum.*`,
      )
    } else if (key === undefined && unread.nearest(name)?.source === 'jvm') {
      findings.warn(`-D${quotableName(name)} has no effect${suggestion(name, unread)}`)
    }
    // Ignore all other properties, which belong to Java itself.
    return undefined
  }
  const own = name.slice(PROPERTY_PREFIX.length)
  const ownKey = findKey(own)
  if (ownKey !== undefined && isProperty(ownKey)) return own
  findings.warn(unreadProperty(name, own, ownKey, unread))
  return undefined
}

function isProperty(key: Key): boolean {
  return key.source === 'property' || key.source === 'both'
}

function unreadProperty(
  name: string,
  own: string,
  key: Key | undefined,
  unread: UnreadKeys,
): string {
  if (key?.source === 'zoo.cfg') return `-D${name} has no effect; ${own} belongs in zoo.cfg`
  if (key?.source === 'jvm') return `-D${name} has no effect; write it as -D${own}`
  return `-D${quotableName(name)} has no effect${suggestion(own, unread)}`
}

/** Explains why a key has no effect in zoo.cfg. */
export function unreadKeysInZooCfg(name: string, unread: UnreadKeys): string {
  const start = `${quotableName(name)} in zoo.cfg has no effect`
  if (findKey(name)?.source === 'jvm') {
    return `${start}; it is a JVM system property, so set -D${name} in SERVER_JVMFLAGS`
  }
  if (name.startsWith(PROPERTY_PREFIX)) {
    const own = name.slice(PROPERTY_PREFIX.length)
    if (findKey(own) !== undefined) return `${start}; in zoo.cfg, write it as ${own}`
  }
  return `${start}${suggestion(name, unread)}`
}

function suggestion(name: string, unread: UnreadKeys): string {
  const nearest = unread.nearest(name)
  if (nearest === undefined) return ''
  const isBare = nearest.source === 'jvm'
  return `; the nearest key is ${isBare ? `-D${nearest.name}` : nearest.name}`
}
