/**
 * Finds the quorum addresses of the members, and the credentials that the archiver needs to
 * connect.
 */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Log } from '../../lib/base/ports.ts'
import {
  type HostPort,
  isAnyHost,
  parseMembership,
  printHostPort,
} from '../../lib/wire/config-string.ts'
import type { Config, QuorumSaslConfig } from '../../node/config/config.ts'
import { systemPropertiesOf } from '../../node/config/jvm-flags.ts'
import { ConfigError, ConfigFindings } from '../../node/config/problems.ts'
import { parseProperties } from '../../node/config/properties.ts'
import { parseZooCfg } from '../../node/config/zoo-cfg.ts'
import { systemTimers } from '../../node/io/clock.ts'
import { readText } from '../../node/io/disk/text-file.ts'
import type { LinkKerberos } from '../../node/io/kerberos/member-tickets.ts'
import { NO_AUTH, SaslAuth, withLinkAuth } from '../../node/io/links/link-auth.ts'
import { PLAINTEXT } from '../../node/io/links/link-security.ts'
import { environmentAsMap, readConfigFile } from '../../node/io/process/member-config.ts'
import { ArchiveError } from '../errors.ts'
import type { EnsembleAccess } from './leader-link.ts'

export interface MemberAccess extends EnsembleAccess {
  /**
   * Adds the addresses from the `server.N` lines that a leader has sent. The archiver needs these
   * addresses because a reconfig may replace all the members that it knew.
   */
  readonly learn: (text: string) => void
}

/**
 * How long the archiver tolerates silence from the leader when no zoo.cfg is given. The value
 * equals `syncLimit` ticks in the usual configuration.
 */
const SILENT_MS = 10_000

function addressesIn(text: string): readonly HostPort[] {
  return parseMembership(text, true).members.flatMap(({ addresses }) =>
    addresses.map(({ host, quorumPort }) => ({ host, port: quorumPort })),
  )
}

function learning(
  given: () => readonly HostPort[],
  rest: Omit<EnsembleAccess, 'addresses'>,
): MemberAccess {
  let learned: readonly HostPort[] = []
  return {
    ...rest,
    addresses: () => [
      ...new Map([...given(), ...learned].map(each => [printHostPort(each), each])).values(),
    ],
    learn: text => {
      // Skip wildcard addresses. A leader often lists itself as 0.0.0.0, which would connect the
      // archiver to its own machine.
      learned = addressesIn(text).filter(({ host }) => !isAnyHost(host))
    },
  }
}

/**
 * Returns the connection settings for an ensemble whose members use neither TLS nor SASL with each
 * other.
 */
export function plaintextMemberAccess(addresses: readonly HostPort[]): MemberAccess {
  return learning(() => addresses, { security: PLAINTEXT, silentMs: SILENT_MS })
}

/**
 * Reads the connection settings for an ensemble from the zoo.cfg of any member. The `server.N`
 * lines are read again each time the archiver looks for the leader. Rejects with ConfigError or
 * ArchiveError.
 */
export async function memberAccessFromZooCfg(
  zooCfg: string,
  env: NodeJS.ProcessEnv,
  log: Log,
): Promise<MemberAccess> {
  const config = configAt(zooCfg, env)
  const { quorum } = config
  if (quorum === undefined) {
    const expected = 'expected server lines, and standaloneEnabled=false if there is only one'
    throw new ArchiveError(
      'target',
      `${zooCfg}: a standalone server has no quorum port; ${expected}`,
    )
  }
  let links = PLAINTEXT
  if (quorum.tls.enabled) {
    const { TlsCredentials } = await import('../../node/io/tls/credentials.ts')
    const { secureLinks } = await import('../../node/io/tls/secure-links.ts')
    const own = await TlsCredentials.load(config.tls.quorum, 'ssl.quorum.', systemTimers, log)
    links = secureLinks(own, quorum.tls, log)
  }
  const { sasl, election } = quorum
  const timeoutMs = election.handshakeTimeoutMs
  const isFipsMode = config.auth.fipsMode
  const kerberos = sasl.kerberosLogin && (await kerberosOf(config, log))
  let present = sasl
  const passwords = (): QuorumSaslConfig => {
    try {
      const read = config.jaasFile.readMembers(readConfigFile)
      if (read.login !== undefined) present = read
    } catch {
      // Keep the previous passwords, because the JAAS file may be in the middle of an update.
    }
    return present
  }
  const options = { sasl, passwords, kerberos, isFipsMode, timeoutMs, log }
  const auth = sasl.enabled ? new SaslAuth(options) : NO_AUTH
  let known = addressesIn(serverLines(zooCfg))
  const given = (): readonly HostPort[] => {
    try {
      known = addressesIn(serverLines(zooCfg))
    } catch {
      // Keep the known addresses, because a member may be replacing its configuration files right
      // now.
    }
    return known
  }
  const silentMs = config.tickTimeMs * quorum.syncLimitTicks
  return learning(given, { security: withLinkAuth(links, auth), silentMs })
}

/** Sets up Kerberos for the quorum links only, because the archiver serves no clients. */
async function kerberosOf(config: Config, log: Log): Promise<LinkKerberos | undefined> {
  const { loadKerberos } = await import('../../node/io/kerberos/load.ts')
  const auth = { ...config.auth, sasl: { ...config.auth.sasl, service: undefined } }
  return loadKerberos({ ...config, auth }, log).links
}

function serverLines(zooCfg: string): string {
  const { entries } = parseProperties(readText(zooCfg))
  const dynamic = entries.get('dynamicConfigFile')
  const lines = dynamic === undefined ? entries : parseProperties(readText(dynamic)).entries
  return [...lines]
    .flatMap(line => (line[0].startsWith('server.') ? line.join('=') : []))
    .join('\n')
}

/**
 * Parses a member's zoo.cfg. The parser needs a `myid`, but the archiver has none, so it borrows a
 * member's id. Parsing can fail with the wrong id, because that id's `server.N` line may contradict
 * the client port in the file. So each member's id is tried in turn.
 */
function configAt(zooCfg: string, env: NodeJS.ProcessEnv): Config {
  const readAs = (id: string | undefined): Config => {
    const readFile = (path: string): string | undefined => {
      if (path.endsWith('/myid')) return id
      return existsSync(path) ? readText(path) : undefined
    }
    const findings = new ConfigFindings()
    const systemProperties = systemPropertiesOf(environmentAsMap(env), findings)
    const input = { text: readText(zooCfg), path: resolve(zooCfg), systemProperties, readFile }
    return parseZooCfg(input, findings)
  }
  const [first, ...others] = serverLines(zooCfg).match(/(?<=^server\.)\d+/gm) ?? []
  for (const id of others) {
    try {
      return readAs(id)
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
    }
  }
  return readAs(first)
}
