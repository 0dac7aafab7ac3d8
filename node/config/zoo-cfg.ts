/** The entry point: turns zoo.cfg and system properties into one complete Config. */
import { ANY_HOST, findMember, type HostPort, votersOf } from '../../lib/wire/config-string.ts'
import {
  buildAdmin,
  buildLimits,
  buildMetrics,
  buildQuorum,
  buildSessions,
  buildStorage,
} from './build.ts'
import { buildAuth, buildTls } from './build-security.ts'
import type { Config } from './config.ts'
import { type ConfiguredEnsemble, type ReadFile, readEnsemble } from './ensemble.ts'
import { JaasFileReader } from './jaas-file.ts'
import { withoutJoinedSecrets } from './joined-settings.ts'
import { KEY_TABLES } from './keys.ts'
import { isOrdinaryKey, mergeConfigSources } from './merge-sources.ts'
import { ConfigError, ConfigFindings } from './problems.ts'
import { keyLineNumbers, parseProperties, redactProperties } from './properties.ts'
import { refuseProtectiveTypos } from './protective-typos.ts'
import { SaslSections } from './sasl-users.ts'
import { REDACTED_TEXT } from './secret.ts'
import { quotableName, soundsSecret } from './secret-typos.ts'
import { checkUnusedKeys, SettingsReader } from './settings.ts'
import { withoutUnusableTls } from './unusable-tls.ts'
import { resolveClientAddress, validateConfig } from './validate.ts'

export interface ConfigInput {
  /** The content of zoo.cfg. */
  readonly text: string
  /**
   * The path of zoo.cfg, next to which dynamic configurations are written. Undefined if there is no
   * file.
   */
  readonly path: string | undefined
  /** Properties that were set with `-D`. */
  readonly systemProperties: ReadonlyMap<string, string>
  /** Reads the dynamic configuration files, myid and the JAAS file. */
  readonly readFile: ReadFile
}

/**
 * Reads a configuration by the rules of Apache's `QuorumPeerConfig`. The only error that it throws
 * is ConfigError, which lists all problems at once. Settings that are unusual but usable are
 * reported in the result's `warnings`. The caller can pass in earlier problems and warnings as
 * `findings`.
 */
export function parseZooCfg(
  input: ConfigInput,
  findings: ConfigFindings = new ConfigFindings(),
): Config {
  const file = parseProperties(input.text)
  for (const problem of file.problems)
    findings.problem(`${input.path ?? 'zoo.cfg'}: ${problem}`, 'line')
  // If the text couldn't be parsed at all, stop here, so that we don't also report every required
  // key as missing.
  if (file.entries.size === 0) findings.throwIfAny()
  let lines: ReadonlyMap<string, number> | undefined
  const lineOf = (name: string): number | undefined =>
    (lines ??= keyLineNumbers(input.text)).get(name)
  const entries = withoutJoinedSecrets(
    file.entries,
    {
      placeOf: name => `${name} on line ${lineOf(name)} of zoo.cfg`,
      isOrdinary: isOrdinaryKey,
      missing: 'line break',
    },
    findings,
  )
  const flags = withoutJoinedSecrets(
    input.systemProperties,
    { placeOf: name => `-D${name}`, isOrdinary: isOrdinaryKey, missing: 'blank' },
    findings,
  )
  const { given, properties, propertyOf, shownLine, strays } = mergeConfigSources(
    entries,
    flags,
    findings,
    lineOf,
  )
  for (const key of file.duplicates) {
    if (strays.has(key)) continue
    findings.warn(`${quotableName(key)} occurs more than once; the last value is used`)
  }
  refuseProtectiveTypos(entries, flags, given, findings)
  checkUnusedKeys(given, findings)
  const read = new SettingsReader(given, findings, entries).read(KEY_TABLES)
  const ensemble = readEnsemble({ ...input, entries, read }, findings)
  const { features, basic, clientPort } = read
  const { dataDir = '' } = basic
  const sections = new SaslSections(read.auth.sasl.path, input.readFile, propertyOf, findings)
  const hasOthers = isDistributed(ensemble, features.standaloneEnabled)
  const quorum = hasOthers ? buildQuorum(read, ensemble, sections) : undefined
  const { port, host, securePort, secureHost } = clientPort
  const secure = clientAddress('secureClientPort', securePort, secureHost, ensemble, findings)
  const asked: Config = {
    configPath: input.path,
    configText: redactProperties(input.text, shownLine, REDACTED_TEXT, soundsSecret),
    dataDir,
    dataLogDir: basic.dataLogDir ?? dataDir,
    tickTimeMs: basic.tickTimeMs,
    client: {
      ...read.client,
      plain: clientAddress('clientPort', port, host, ensemble, findings),
      secure,
    },
    sessions: buildSessions(read, hasOthers),
    storage: buildStorage(read),
    limits: buildLimits(read),
    throttle: read.throttle,
    auth: buildAuth(read, sections, secure !== undefined, given, findings),
    jaasFile: new JaasFileReader(read, propertyOf),
    admin: buildAdmin(read),
    metrics: buildMetrics(read, given, findings),
    audit: read.audit,
    tls: {
      client: buildTls(read, 'client', given, findings),
      quorum: buildTls(read, 'quorum', given, findings),
    },
    features,
    quorum,
    properties,
    warnings: [],
  }
  const config = withoutUnusableTls(asked, findings)
  validateConfig({ config, ensemble, read, given, findings })
  findings.throwIfAny()
  const shown = [...properties].map(([name, value]): [string, string] => {
    return [name, sections.passwordProperties.has(name) ? REDACTED_TEXT : value]
  })
  return { ...config, properties: new Map(shown), warnings: findings.listed }
}

/**
 * Checks whether the configuration describes an ensemble. It does if it has more than one voter, or
 * if it has one voter and standalone mode is disabled. A dynamic configuration with one voter and
 * some observers also counts, because `zk recover` can produce it. Apache refuses such a
 * configuration.
 */
function isDistributed({ membership }: ConfiguredEnsemble, standaloneEnabled: boolean): boolean {
  const voters = votersOf(membership).length
  const isRecovered = membership.members.length > 1 && membership.version !== 0n
  return voters > 1 || (voters === 1 && (!standaloneEnabled || isRecovered))
}

/**
 * Returns the address of the client port or of the secure client port. An address in this member's
 * `server.N` line takes precedence. Keys such as `clientPort` must not contradict that line.
 */
function clientAddress(
  portKey: 'clientPort' | 'secureClientPort',
  port: number | undefined,
  host: string | undefined,
  ensemble: ConfiguredEnsemble,
  findings: ConfigFindings,
): HostPort | undefined {
  const fromKeys = listenAddress(portKey, port, host, findings)
  if (ensemble.serverId === undefined) return fromKeys
  const own = findMember(ensemble.membership, ensemble.serverId)
  const line = portKey === 'clientPort' ? own?.clientAddress : own?.secureClientAddress
  if (line === undefined) return fromKeys
  // If the membership comes from the data directory, use its address and ignore keys such as
  // `clientPort` in zoo.cfg. A reconfig may have changed the address. If zoo.cfg is read-only, it
  // then still has the outdated keys.
  if (ensemble.isKept) return line
  return resolveClientAddress(portKey, fromKeys, line, ensemble.serverId, findings)
}

function listenAddress(
  portKey: 'clientPort' | 'secureClientPort',
  port: number | undefined,
  host: string | undefined,
  findings: ConfigFindings,
): HostPort | undefined {
  if (port) return { host: withoutBrackets(host ?? ANY_HOST), port }
  if (host !== undefined) {
    findings.problem(`${portKey}Address=${host}: expected ${portKey}`)
  }
  return undefined
}

function withoutBrackets(host: string): string {
  return host.startsWith('[') && host.endsWith(']') ? host.slice(1, -1) : host
}

/**
 * Parses the arguments of a standalone server: `<clientPort> <dataDir> [tickTime]
 * [maxClientCnxns]`.
 */
export function parseStartArguments(
  args: readonly string[],
  input: Pick<ConfigInput, 'systemProperties' | 'readFile'>,
): Config {
  if (args.length < 2 || args.length > 4) {
    throw new ConfigError([
      `${args.length} arguments: expected <zoo.cfg> or <clientPort> <dataDir> [tickTime] ` +
        '[maxClientCnxns]',
    ])
  }
  const names = ['clientPort', 'dataDir', 'tickTime', 'maxClientCnxns']
  const text = args.map((value, i) => `${names[i]}=${value.replaceAll('\\', '\\\\')}`).join('\n')
  return parseZooCfg({ ...input, text, path: undefined })
}
