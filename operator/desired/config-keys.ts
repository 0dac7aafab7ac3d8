/** Checks `spec.config` with the members' own table of keys and their own parser. */

import { systemPropertiesOf } from '../../node/config/jvm-flags.ts'
import { findKey } from '../../node/config/keys.ts'
import { unreadKeysInZooCfg } from '../../node/config/merge-sources.ts'
import { ConfigError, ConfigFindings } from '../../node/config/problems.ts'
import { parseProperties } from '../../node/config/properties.ts'
import { JAAS_KEY } from '../../node/config/sasl-users.ts'
import { UnreadKeys } from '../../node/config/unread-keys.ts'
import { parseZooCfg } from '../../node/config/zoo-cfg.ts'
import { REFUSED_CONFIG_KEYS } from '../api/limits.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { hasPasswords, SAMPLE_JAAS } from './auth.ts'
import { JAAS_PATH, jaasText } from './kerberos.ts'
import type { DesiredInput } from './settings.ts'

/**
 * Returns a message for each key in `config` that members ignore. Where possible, the message
 * suggests a similar key that members do read.
 */
export function unreadKeys(config: Readonly<Record<string, string>>): readonly string[] {
  const unread = new UnreadKeys()
  return Object.keys(config)
    .filter(name => !isRead(name))
    .sort()
    .map(name => unreadKeysInZooCfg(name, unread))
}

function isRead(name: string): boolean {
  const key = findKey(name)
  return key !== undefined && key.source !== 'jvm'
}

/**
 * Whether members behave the same with both versions of zoo.cfg. Lines that have no effect are
 * ignored.
 */
export function isSameConfig(a: string, b: string): boolean {
  return effectOf(a) === effectOf(b)
}

function effectOf(zooCfg: string): string {
  return linesOf(zooCfg, name => isRead(name) && findKey(name)?.use !== 'warned')
}

/**
 * Checks whether two versions of zoo.cfg have the same values for the keys that the operator sets.
 * These keys cover the ports, TLS, and all other settings that are recorded in the pods'
 * annotations.
 */
export function hasSameOperatorKeys(a: string, b: string): boolean {
  return linesOf(a, isOfOperator) === linesOf(b, isOfOperator)
}

/**
 * The zoo.cfg keys that the operator sets. An entry that ends with a dot is a prefix. The operator
 * sets some `client.` keys for TLS. That prefix is missing from REFUSED_CONFIG_KEYS, because users
 * may set `client.` keys in `spec.config` too.
 */
const OF_OPERATOR: readonly string[] = [...REFUSED_CONFIG_KEYS, 'client.']

function isOfOperator(name: string): boolean {
  return OF_OPERATOR.some(key => (key.endsWith('.') ? name.startsWith(key) : name === key))
}

function linesOf(zooCfg: string, isWanted: (name: string) => boolean): string {
  const lines = zooCfg.split('\n')
  return lines.filter(line => isWanted(line.slice(0, line.indexOf('=')))).join('\n')
}

/** Whether a variable holds Java flags, as `JVMFLAGS` and `JAVA_TOOL_OPTIONS` do. */
function isForJava(variable: unknown): boolean {
  return typeof variable === 'string' && /JVMFLAGS$|_OPTIONS$/.test(variable)
}

/**
 * Returns why members would refuse to start with this zoo.cfg, or undefined if they would start. It
 * also returns undefined if we can't tell. That is the case with a custom image, which may accept
 * more keys, and with JVM flags in the environment, which may add to the configuration.
 */
export function startupProblem(zooCfg: string, input: DesiredInput): string | undefined {
  const hasFlags = input.cluster.spec.pod.env?.some(({ name }) => isForJava(name)) === true
  return hasFlags ? undefined : problemWithFlags(zooCfg, input)
}

/**
 * Like `startupProblem`, but also judges JVM flags whose values the spec spells out. It returns
 * undefined if other flags are set, or if the flags name a file.
 */
export function problemWithFlags(
  zooCfg: string,
  { cluster: { spec }, settings, facts }: DesiredInput,
): string | undefined {
  const flags = literalFlags(spec)
  if ((spec.image ?? settings.image) !== settings.image || flags === undefined) return undefined
  const servers = facts.startList.split('\n').filter(line => line.startsWith('server.'))
  const [, id] = /^server\.(\d+)=/.exec(servers[0] ?? '') ?? []
  if (id === undefined) return undefined
  const text = `${zooCfg}${servers.join('\n')}\n`
  const jaas = hasPasswords(facts) ? SAMPLE_JAAS : facts.kerberos && jaasText(facts.kerberos)
  const systemProperties = new Map(systemPropertiesOf(flags, new ConfigFindings()))
  if (jaas !== undefined) systemProperties.set(JAAS_KEY, JAAS_PATH)
  let needsOtherFile = false
  const readFile = (path: string): string | undefined => {
    if (path === JAAS_PATH) return jaas
    if (path.endsWith('myid')) return id
    needsOtherFile ||= [...flags.values()].some(text => text.includes(path))
    return undefined
  }
  try {
    parseZooCfg({ text, path: undefined, systemProperties, readFile })
    return undefined
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return needsOtherFile ? undefined : error.problems.join('; ')
  }
}

function literalFlags({ pod }: ZkClusterSpec): ReadonlyMap<string, string> | undefined {
  const flags = new Map<string, string>()
  for (const { name, value } of pod.env ?? []) {
    if (typeof name !== 'string' || !isForJava(name)) continue
    if (typeof value !== 'string' || value.includes('$(')) return undefined
    flags.set(name, value)
  }
  return flags
}

/** The keys and values of a zoo.cfg, as members read them. */
export function settingsIn(zooCfg: string): ReadonlyMap<string, string> {
  return parseProperties(zooCfg).entries
}
