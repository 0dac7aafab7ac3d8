/**
 * The connection settings of the command line: options, variables, and the files that zkCli.sh
 * reads.
 */
import type { ConnectOptions, KerberosOptions, TlsOptions } from '../../client/io/index.ts'
import type { HttpsSettings } from '../../lib/base/io/admin-client.ts'
import { PROBE_TLS } from '../../lib/wire/status/refusals.ts'
import { ConfigFindings } from '../../node/config/problems.ts'
import { parseProperties } from '../../node/config/properties.ts'
import { JAAS_KEY, SaslSections } from '../../node/config/sasl-users.ts'
import { readText } from '../../node/io/disk/text-file.ts'
import {
  clientFlags,
  httpsStoresOf,
  loginRulesOf,
  storesOf,
} from '../../node/io/tls/client-key-stores.ts'
import { parseIntegerArgument } from '../argument-values.ts'
import type { CommandArgs } from '../command.ts'
import { CommandError } from '../errors.ts'
import { type CommandOptions, flagOption, JSON_OPTION, valueOption } from '../options.ts'

export const START_OPTIONS: CommandOptions = {
  server: valueOption(
    'host:port,host:port/chroot',
    'the connect string; default: ZK_SERVER, or localhost:2181',
  ),
  timeout: valueOption('ms', 'the session timeout; default: 30000'),
  r: flagOption('allows a read-only connection to a server that has no quorum'),
  waitforconnection: flagOption(
    'keeps trying to connect until -timeout has passed, instead of 5 seconds',
  ),
  'client-configuration': valueOption('file', 'a properties file with TLS and SASL settings'),
  ...JSON_OPTION,
  help: flagOption('prints this text'),
  version: flagOption('prints the version'),
}

/** HTTPS uses the same key store and trust store as sessions, even if those use no TLS. */
export interface ConnectionSettings extends HttpsSettings {
  readonly server: string
  /**
   * True if the user named `server` in this call, rather than relying on the default or ZK_SERVER.
   */
  readonly isNamed?: boolean
  /** True if ZK_SERVER is set, so that `server` isn't just the default. */
  readonly hasServerVariable?: boolean
  readonly options: ConnectOptions
}

type Environment = Readonly<Record<string, string | undefined>>

const DEFAULT_SERVER = 'localhost:2181'
const TIMEOUT_MS = '30000'
/**
 * The timeout for connecting. It is short because scripts call `zk` in a loop to wait for a server
 * to start, and each attempt should fail quickly.
 */
const CONNECT_MS = 5000

/** Throws CommandError if a named file or value cannot be used. */
export async function readConnectionSettings(
  { values, flags }: CommandArgs,
  env: Environment,
): Promise<ConnectionSettings> {
  const properties = propertiesOf(values.get('client-configuration'), env)
  const timeoutMs = parseIntegerArgument('-timeout', values.get('timeout') ?? TIMEOUT_MS, 1)
  const connectMs = flags.has('waitforconnection') ? timeoutMs : Math.min(timeoutMs, CONNECT_MS)
  const maxBytes = properties.get('jute.maxbuffer')
  let https: Promise<TlsOptions> | undefined
  return {
    server: values.get('server') ?? env['ZK_SERVER'] ?? DEFAULT_SERVER,
    isNamed: values.has('server'),
    hasServerVariable: Boolean(env['ZK_SERVER']),
    httpsOptions: () =>
      (https ??= httpsStoresOf(properties).then(stores => ({ ...stores, ...PROBE_TLS }))),
    loginRules: loginRulesOf(properties, env),
    options: {
      sessionTimeoutMs: timeoutMs,
      connectTimeoutMs: connectMs,
      readOnly: flags.has('r'),
      auth: authOf(env['ZK_AUTH']),
      ...saslOf(properties, env),
      tls: await tlsOf(properties),
      ...(maxBytes === undefined
        ? {}
        : { requestMaxBytes: parseIntegerArgument('jute.maxbuffer', maxBytes, 1) }),
    },
  }
}

/**
 * Returns the TLS options from the environment variables, without reading the login settings.
 * Four-letter words need no login, so they should work even if the JAAS file is unreadable.
 */
export function tlsOfVariables(env: Environment): Promise<TlsOptions | false> {
  return tlsOf(propertiesOf(undefined, env))
}

function authOf(text: string | undefined): NonNullable<ConnectOptions['auth']> {
  if (text === undefined || text === '') return []
  const colon = text.indexOf(':')
  if (colon > 0) return [{ scheme: text.slice(0, colon), auth: text.slice(colon + 1) }]
  throw new CommandError('ZK_AUTH has no scheme', 'for instance ZK_AUTH=digest:user:password')
}

/**
 * The properties of the `-client-configuration` file. -D options in CLIENT_JVMFLAGS and JVMFLAGS
 * override them, as in zkCli.sh.
 */
function propertiesOf(file: string | undefined, env: Environment): ReadonlyMap<string, string> {
  const properties = new Map<string, string>()
  if (file !== undefined) {
    const { entries, problems } = parseProperties(readText(file))
    const [problem] = problems
    if (problem !== undefined) throw new CommandError(`${file}: ${problem}`)
    for (const [key, value] of entries) properties.set(key, value)
  }
  for (const [key, value] of clientFlags(env)) properties.set(key, value)
  return properties
}

async function tlsOf(properties: ReadonlyMap<string, string>): Promise<TlsOptions | false> {
  return properties.get('zookeeper.client.secure') === 'true' && (await storesOf(properties))
}

/** Reads the SASL settings. A section in the JAAS file takes precedence over ZK_KERBEROS. */
function saslOf(
  properties: ReadonlyMap<string, string>,
  env: Environment,
): Pick<ConnectOptions, 'sasl' | 'kerberos'> {
  if (properties.get('zookeeper.sasl.client') === 'false') return {}
  const findings = new ConfigFindings()
  const sections = new SaslSections(
    properties.get(JAAS_KEY),
    readText,
    name => properties.get(name),
    findings,
  )
  const section = properties.get('zookeeper.sasl.clientconfig') ?? 'Client'
  const isKerberos = sections.isKerberos(section)
  const hasPassword = sections.has(section) && !isKerberos
  const login = hasPassword ? sections.loginOf(section, 'a client') : undefined
  const tickets = isKerberos ? sections.kerberosLoginOf(section) : undefined
  findings.throwIfAny()
  if (login !== undefined) return { sasl: { user: login.user, password: login.password.reveal() } }
  const source = tickets ?? ticketSourceOf(env['ZK_KERBEROS'])
  return source === undefined ? {} : { kerberos: { ...source, ...serviceOf(properties) } }
}

/**
 * Parses ZK_KERBEROS, where `true` means the user's ticket cache and `[principal:]/path` a keytab.
 */
function ticketSourceOf(text: string = ''): KerberosOptions | undefined {
  if (text === '' || text === 'false') return undefined
  if (text === 'true') return {}
  const [, principal, keytab] = /^(?:([^:]+):)?(\.{0,2}\/.*)$/s.exec(text) ?? []
  if (keytab !== undefined) return { principal, keytab }
  const expected = 'expected true for the tickets of kinit, or [principal:]/path/of/a/keytab'
  throw new CommandError('ZK_KERBEROS cannot be read', expected)
}

/** Reads the properties with which Apache's client names the server's principal. */
function serviceOf(properties: ReadonlyMap<string, string>): KerberosOptions {
  const configPath = properties.get('java.security.krb5.conf')
  // The Kerberos library only accepts its configuration path from this variable.
  if (configPath !== undefined) process.env['KRB5_CONFIG'] = configPath
  const service = properties.get('zookeeper.sasl.client.username') ?? 'zookeeper'
  const principal = properties.get('zookeeper.server.principal') ?? `${service}/_HOST`
  const realm = principal.includes('@') ? undefined : properties.get('zookeeper.server.realm')
  return {
    serverPrincipal: realm === undefined ? principal : `${principal}@${realm}`,
    canonicalizeHostName: properties.get('zookeeper.sasl.client.canonicalize.hostname') !== 'false',
  }
}
