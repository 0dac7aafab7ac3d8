/**
 * The server settings that applications depend on. An adoption, a live migration and `zk migrate
 * --check` all compare the old and the new servers by this list.
 */
import { DEFAULT_TIMES, FOUR_LETTER_WORDS } from '../../lib/kubernetes/zk-cluster.ts'

/** Values by their key in zoo.cfg, or by their system property without the prefix `zookeeper.`. */
export type ServerSettingValues = ReadonlyMap<string, string>

type Entry = readonly [key: string, value: string]

interface Setting {
  /**
   * Where a server reads the setting: only in zoo.cfg, only in the flag `-D<key>`, or both in
   * zoo.cfg and in the flag `-Dzookeeper.<key>`. In any other place, it has no effect.
   */
  readonly source: 'file' | 'flag' | 'both'
  readonly byDefault: string | ((tickMs: number) => number)
  /** Whether applications still work if the old value is replaced. Default: only if it is equal. */
  readonly isKept?: (old: string, own: string) => boolean
}

export const FOUR_LETTER_WORDS_KEY = '4lw.commands.whitelist'
export const MAX_BUFFER_KEY = 'jute.maxbuffer'
export const DIGEST_ALGORITHM_KEY = 'DigestAuthenticationProvider.digestAlg'

/** Why `DIGEST_ALGORITHM_KEY` can't be copied. */
export const DIGEST_NOT_COPYABLE_REASON =
  'A ZkCluster must keep digestAlg=SHA1, because the operator logs in with it. So digest ACLs that were made with another algorithm stop matching, and you have to replace them.'

const SETTINGS: Readonly<Record<string, Setting>> = {
  [MAX_BUFFER_KEY]: { source: 'flag', byDefault: '1048575' },
  // tickTime must come before the session timeouts, whose defaults depend on it.
  tickTime: { source: 'file', byDefault: String(DEFAULT_TIMES.tickTime) },
  minSessionTimeout: { source: 'file', byDefault: tickMs => 2 * tickMs },
  maxSessionTimeout: { source: 'file', byDefault: tickMs => 20 * tickMs, isKept: allowsAsMuch },
  maxClientCnxns: { source: 'file', byDefault: '60', isKept: allowsAsMuch },
  maxCnxns: { source: 'both', byDefault: '0', isKept: allowsAsMuch },
  extendedTypesEnabled: { source: 'both', byDefault: 'false' },
  emulate353TTLNodes: { source: 'both', byDefault: 'false' },
  'znode.container.checkIntervalMs': { source: 'flag', byDefault: '60000' },
  'znode.container.maxPerMinute': { source: 'flag', byDefault: '10000' },
  'znode.container.maxNeverUsedIntervalMs': { source: 'flag', byDefault: '0' },
  [FOUR_LETTER_WORDS_KEY]: { source: 'both', byDefault: 'srvr', isKept: allowsSameWords },
  'readonlymode.enabled': { source: 'flag', byDefault: 'false' },
  localSessionsEnabled: { source: 'file', byDefault: 'false' },
  localSessionsUpgradingEnabled: { source: 'file', byDefault: 'false' },
  enforceQuota: { source: 'both', byDefault: 'false' },
  'multiAddress.enabled': { source: 'both', byDefault: 'false' },
  [DIGEST_ALGORITHM_KEY]: { source: 'both', byDefault: 'SHA1' },
}

const PREFIX = 'zookeeper.'

/** Where servers read a setting. Returns undefined if the setting isn't on the list. */
export function sourceOfSetting(key: string): Setting['source'] | undefined {
  return Object.hasOwn(SETTINGS, key) ? SETTINGS[key]?.source : undefined
}

/** Drops the lines of a zoo.cfg that have no effect there. */
export function settingsFromZooCfg(lines: Iterable<Entry>): readonly Entry[] {
  return [...lines].filter(([key]) => sourceOfSetting(key) !== 'flag')
}

/** Converts system properties to settings, and drops those that have no effect. */
export function settingsFromProperties(properties: Iterable<Entry>): readonly Entry[] {
  return [...properties].flatMap(([name, value]): Entry[] => {
    const hasPrefix = name.startsWith(PREFIX)
    const key = hasPrefix ? name.slice(PREFIX.length) : name
    const source = sourceOfSetting(key)
    return source === undefined || source === (hasPrefix ? 'both' : 'flag') ? [[key, value]] : []
  })
}

/** The JVM flag that sets a setting. */
export function jvmFlagOf([key, value]: Entry): string {
  return `-D${sourceOfSetting(key) === 'flag' ? '' : PREFIX}${key}=${value}`
}

/**
 * Returns the values that the new servers need so that applications notice no difference.
 * `isComplete` says whether `old` would show a value from that source. If so, a missing setting has
 * its default value. If not, the setting is unknown, and isn't compared.
 */
export function lostSettings(
  old: ServerSettingValues,
  own: ServerSettingValues,
  isComplete: (source: Setting['source']) => boolean,
): ServerSettingValues {
  const lost = new Map<string, string>()
  for (const [key, { source, isKept = isEqual }] of Object.entries(SETTINGS)) {
    if (!old.has(key) && !isComplete(source)) continue
    const [before, after] = [valueIn(old, key), valueIn(new Map([...own, ...lost]), key)]
    if (isKept(before, after)) continue
    lost.set(
      key,
      key === FOUR_LETTER_WORDS_KEY ? extraWords(`${own.get(key) ?? ''},${before}`).join() : before,
    )
  }
  return lost
}

export function printSettings(settings: Iterable<Entry>): string {
  return [...settings].map(entry => entry.join('=')).join(', ')
}

function valueIn(settings: ServerSettingValues, key: string): string {
  const { byDefault } = SETTINGS[key]!
  const given = settings.get(key)?.trim() || undefined
  if (typeof byDefault === 'string') {
    if (sourceOfSetting(key) !== 'flag' || Number.isNaN(Number(byDefault)))
      return given ?? byDefault
    // Java also reads hexadecimal numbers, and ignores a flag whose value isn't a number.
    return Number.isInteger(Number(given)) ? String(Number(given)) : byDefault
  }
  // For a session timeout, -1 stands for the default.
  if (given !== undefined && given !== '-1') return given
  return String(byDefault(Number(valueIn(settings, 'tickTime'))))
}

function isEqual(old: string, own: string): boolean {
  return old.toLowerCase() === own.toLowerCase() || Number(old) === Number(own)
}

/** Compares two limits. A limit of 0 or less means that there is none. */
function allowsAsMuch(old: string, own: string): boolean {
  return Number(own) <= 0 || (Number(old) > 0 && Number(own) >= Number(old))
}

function allowsSameWords(old: string, own: string): boolean {
  const allowed = extraWords(own)
  return allowed.includes('*') || extraWords(old).every(word => allowed.includes(word))
}

/** The words of a whitelist, apart from those that a ZkCluster always allows. */
function extraWords(list: string): readonly string[] {
  const words = new Set(list.match(/[^\s,]+/g))
  return words.has('*') ? ['*'] : [...words].filter(word => !FOUR_LETTER_WORDS.includes(word))
}
