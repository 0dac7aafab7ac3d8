/**
 * Works out the settings of another ZooKeeper installation from its pod template, and translates
 * those that a ZkCluster would lose into fields of the spec.
 */
import {
  DIGEST_ALGORITHM_KEY,
  FOUR_LETTER_WORDS_KEY,
  jvmFlagOf,
  lostSettings,
  MAX_BUFFER_KEY,
  printSettings,
  type ServerSettingValues,
  settingsFromProperties,
  settingsFromZooCfg,
  sourceOfSetting,
} from '../../client/migration/settings.ts'
import { keyOfVariable } from '../../node/config/image/bitnami-variables.ts'
import { findKey } from '../../node/config/keys.ts'
import { parseProperties } from '../../node/config/properties.ts'
import { patchUnchangedCluster } from '../api/kubectl.ts'
import { MAX_BUFFER_RANGE, REFUSED_CONFIG_KEYS } from '../api/limits.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { OldServerSettings } from '../api/old-server-settings.ts'
import { textAt } from '../api/read.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { zooCfg } from './zoo-cfg.ts'

type Variables = ReadonlyMap<string, string | undefined>

/** The places of a pod template in which a server's settings may be. */
export interface SettingSources {
  /** The value of a variable is undefined if it is secret. */
  readonly variables: Variables
  readonly zooCfg: string | undefined
  /** The container's command, and mounted files such as `java.env`. */
  readonly scripts: readonly string[]
}

/** The variables with Java flags, in the order in which a server reads them. The last flag wins. */
export const JVM_FLAG_VARIABLES: readonly string[] = [
  'JAVA_TOOL_OPTIONS',
  'JDK_JAVA_OPTIONS',
  'SERVER_JVMFLAGS',
  'JVMFLAGS',
  '_JAVA_OPTIONS',
]

/** The variables of Bitnami's image and of the official image that matter to applications. */
const IMAGE_VARIABLES: Readonly<Record<string, string>> = {
  ZOO_TICK_TIME: 'tickTime',
  ZOO_MAX_SESSION_TIMEOUT: 'maxSessionTimeout',
  ZOO_MAX_CLIENT_CNXNS: 'maxClientCnxns',
  ZOO_MAX_CNXNS: 'maxCnxns',
  ZOO_4LW_COMMANDS_WHITELIST: FOUR_LETTER_WORDS_KEY,
}

/** Tuning that pravega's operator writes into every zoo.cfg, and that a live migration adds. */
const STOCK_VALUES: ServerSettingValues = new Map(
  Object.entries({
    minSessionTimeout: '4000',
    maxSessionTimeout: '40000',
    initLimit: '10',
    syncLimit: '2',
    globalOutstandingLimit: '1000',
    preAllocSize: '65536',
    snapCount: '10000',
    commitLogCount: '500',
    snapSizeLimitInKb: '4194304',
    'autopurge.snapRetainCount': '3',
    'autopurge.purgeInterval': '1',
    leaderConnectDelayDuringRetryMs: '1000',
  }),
)

/** The `-D` flags in a text, such as a variable or a shell script. */
export function jvmFlagsIn(text: string): readonly (readonly [string, string])[] {
  const flags = text.replace(/^\s*#.*/gm, '').matchAll(/-D([-\w.]+)=["']?([^\s"']*)/g)
  return [...flags].map(([, name = '', value = '']) => [name, value])
}

/** The flags of these variables. Kubernetes replaces `$(NAME)` with the value of that variable. */
function flagsOfVariables(variables: Variables): ReturnType<typeof jvmFlagsIn> {
  const expanded = (text: string = ''): string =>
    text.replace(/\$\((\w+)\)/g, (_all, name: string) => variables.get(name) ?? '')
  return JVM_FLAG_VARIABLES.flatMap(name => jvmFlagsIn(expanded(variables.get(name))))
}

export function readOldSettings(sources: SettingSources): OldServerSettings {
  const { variables, scripts } = sources
  const flags = [...flagsOfVariables(variables), ...scripts.flatMap(jvmFlagsIn)].filter(
    ([name]) => name.startsWith('zookeeper.') || sourceOfSetting(name) === 'flag',
  )
  const extra = variables.get('ZOO_CFG_EXTRA')?.replace(/\s+/g, '\n')
  // The images generate a zoo.cfg from their variables only if none is mounted.
  const generated = [...(sources.zooCfg === undefined ? variables : [])].flatMap(
    ([name, value]) => {
      const key = IMAGE_VARIABLES[name] ?? keyOfVariable(name)
      return key === undefined || key === 'EXTRA' ? [] : [{ key, value, name }]
    },
  )
  // Bitnami's `ZOO_CFG_` variables override its other variables.
  const lines = generated
    .toSorted((a, b) => Number(b.name in IMAGE_VARIABLES) - Number(a.name in IMAGE_VARIABLES))
    .flatMap(({ key, value }) => (value === undefined ? [] : [[key, value] as const]))
  const file = parseProperties(sources.zooCfg ?? extra ?? '').entries
  const values = new Map([
    ...settingsFromProperties(flags),
    ...settingsFromZooCfg([...lines, ...file]),
  ])
  const secret = generated.filter(({ value }) => value === undefined).map(({ key }) => key)
  const secretKeys = [...secret, ...[...values.keys()].filter(isPassword)]
  for (const key of secretKeys) values.delete(key)
  return { values, secretKeys }
}

function isPassword(key: string): boolean {
  return findKey(key)?.type.kind === 'secret'
}

/** The members' `jute.maxbuffer`, as far as the spec shows it. */
export function givenMaxBuffer(spec: ZkClusterSpec): number {
  return Number(givenSettings(spec).get(MAX_BUFFER_KEY)) || MAX_BUFFER_RANGE.min
}

/** The settings that the user has given the members, in any field of the spec. */
function givenSettings({ pod, config, maxBufferBytes }: ZkClusterSpec): ServerSettingValues {
  const env = (pod.env ?? []).map(
    each => [textAt(each, 'name') ?? '', textAt(each, 'value')] as const,
  )
  return new Map([
    ...settingsFromProperties(flagsOfVariables(new Map(env))),
    ...settingsFromZooCfg(Object.entries(config)),
    ...(maxBufferBytes === undefined ? [] : [[MAX_BUFFER_KEY, String(maxBufferBytes)] as const]),
  ])
}

/**
 * The zoo.cfg keys and system properties of the new members, except for those that secure the
 * connections between members.
 */
export function memberSettings(spec: ZkClusterSpec): ServerSettingValues {
  const { entries } = parseProperties(zooCfg(spec, undefined, undefined, spec.auth && 'clients'))
  return new Map([...givenSettings(spec), ...settingsFromZooCfg(entries)])
}

function isAllowedInConfig(key: string): boolean {
  return !REFUSED_CONFIG_KEYS.some(own => (own.endsWith('.') ? key.startsWith(own) : key === own))
}

/**
 * Returns the values that someone has chosen for the old servers and that the members lack, whether
 * applications depend on them or not. Keys that members ignore or that the operator manages are
 * left out.
 */
export function lostTuning(old: OldServerSettings, spec: ZkClusterSpec): OldServerSettings {
  const [own, given] = [memberSettings(spec), givenSettings(spec)]
  const isSettable = (key: string): boolean =>
    findKey(key)?.use === 'honoured' && isAllowedInConfig(key)
  // For a key on the list for applications, `lostSettings` judges whether the spec's value will do.
  const isJudged = (key: string): boolean =>
    key === FOUR_LETTER_WORDS_KEY || (sourceOfSetting(key) !== undefined && given.has(key))
  const values = [...old.values].filter(
    ([key, value]) =>
      isSettable(key) &&
      !isJudged(key) &&
      ![own.get(key), findKey(key)?.default, STOCK_VALUES.get(key)].includes(value),
  )
  const secretKeys = old.secretKeys.filter(key => isSettable(key) && !given.has(key))
  return { values: new Map(values), secretKeys }
}

/**
 * Returns the settings that an adoption would lose. The spec may change a setting for which the old
 * servers had the default. Otherwise its value doesn't count as a decision, because it may be a
 * default of our chart.
 */
export function settingsLostInAdoption(
  old: OldServerSettings,
  spec: ZkClusterSpec,
): OldServerSettings {
  const given = givenSettings(spec)
  const chosen = lostSettings(old.values, new Map(), () => true)
  const isDecided = (key: string, value: string): boolean => {
    // Old and new servers never run together, so a larger limit does no harm.
    if (key === MAX_BUFFER_KEY && Number(given.get(key)) >= Number(value)) return true
    return given.has(key) && (!chosen.has(key) || key === DIGEST_ALGORITHM_KEY)
  }
  const needed = [...lostSettings(old.values, memberSettings(spec), () => true)].filter(
    ([key, value]) => !isDecided(key, value) && !old.secretKeys.includes(key),
  )
  const { values, secretKeys } = lostTuning(old, spec)
  return { values: new Map([...needed, ...values]), secretKeys }
}

/** Names settings with their values, as in `tickTime=500, a.b (its value is secret)`. */
export function lostSettingsText({ values, secretKeys }: OldServerSettings): string {
  const secret = secretKeys.map(key => `${key} (its value is secret)`)
  return [printSettings(values), ...secret].filter(each => each !== '').join(', ')
}

/**
 * Builds the command that gives these settings to the members. Returns undefined if the spec has no
 * place for any of them.
 */
export function copySettings(
  cluster: ZkCluster,
  settings: ServerSettingValues,
): string | undefined {
  const bytes = Number(settings.get(MAX_BUFFER_KEY))
  const hasField = bytes >= MAX_BUFFER_RANGE.min && bytes <= MAX_BUFFER_RANGE.max
  const rest = [...settings].filter(([key]) => !(hasField && key === MAX_BUFFER_KEY))
  const lines = settingsFromZooCfg(rest).filter(([key]) => isAllowedInConfig(key))
  const flags = rest.filter(([key]) => sourceOfSetting(key) === 'flag').map(jvmFlagOf)
  const env = flags.length === 0 ? undefined : withFlags(cluster.spec, flags.join(' '))
  const patch = {
    ...(hasField && { maxBufferBytes: bytes }),
    ...(lines.length > 0 && { config: Object.fromEntries(lines) }),
    ...(env && { pod: { env } }),
  }
  return Object.keys(patch).length === 0 ? undefined : patchUnchangedCluster(cluster, patch)
}

/**
 * Returns `pod.env` with more flags in JVMFLAGS. Returns undefined if that variable comes from a
 * reference or may come from `envFrom`, because its flags would then be lost.
 */
function withFlags({ pod }: ZkClusterSpec, flags: string): readonly object[] | undefined {
  const { env = [], envFrom } = pod
  const before = env.find(({ name }) => name === 'JVMFLAGS')
  if (before === undefined)
    return envFrom ? undefined : [...env, { name: 'JVMFLAGS', value: flags }]
  const value = textAt(before, 'value')
  if (value === undefined) return undefined
  return env.map(each => (each === before ? { ...each, value: `${value} ${flags}` } : each))
}
