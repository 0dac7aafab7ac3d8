/**
 * Checks the rules that involve more than one key. The tables in keys/ define the valid values of a
 * single key. A rule refuses the start only if Apache refuses too, or if continuing would do harm.
 * All other rules only warn.
 */
import {
  addressClash,
  findMember,
  type HostPort,
  isAnyHost,
  printHostPort,
  votersOf,
} from '../../lib/wire/config-string.ts'
import { clientsNeedCertificate } from './client-certificates.ts'
import type { Config } from './config.ts'
import { type ConfiguredEnsemble, myIdPath } from './ensemble.ts'
import type { ParsedSettings } from './keys.ts'
import type { ConfigFindings } from './problems.ts'
import type { RawSettings } from './settings.ts'
import { validateSecurity } from './validate-security.ts'

interface Facts {
  readonly config: Config
  readonly ensemble: ConfiguredEnsemble
  readonly read: ParsedSettings
  readonly given: RawSettings
  readonly findings: ConfigFindings
}

type Rule = (facts: Facts) => void

const RULES: readonly Rule[] = [
  dataDirIsSet,
  directoriesAreAbsolute,
  sessionTimeoutsAreOrdered,
  localSessionsAreOn,
  keysOfEnsemblesCount,
  someVoterExists,
  quorumLimitsAreSet,
  memberIsListed,
  roleIsTheLines,
  idFitsSessions,
  votersAreOdd,
  addressesAreDistinct,
  addressesAreForAll,
  oracleIsKnown,
  intervalsAreOrdered,
  portsAreDistinct,
  commandUrlIsPath,
  dashboardMembersHaveUrls,
  dashboardHasPort,
  dashboardHasLogin,
  someClientMayConnect,
  dataIsSafe,
]

export function validateConfig(facts: Facts): void {
  for (const rule of RULES) rule(facts)
  validateSecurity(facts.config, facts.read, facts.findings)
}

function dataDirIsSet({ config, findings }: Facts): void {
  if (config.dataDir === '') findings.problem('dataDir is missing: expected a directory')
}

/**
 * Warns about relative directories. With a relative path, a member that is started from another
 * working directory wouldn't find its data.
 */
function directoriesAreAbsolute({ config, findings }: Facts): void {
  const { configPath, dataDir, dataLogDir } = config
  if (configPath === undefined) return
  const paths = dataLogDir === dataDir ? { dataDir } : { dataDir, dataLogDir }
  for (const [key, path] of Object.entries(paths)) {
    if (path === '' || /^([/\\.]|[a-z]:)/i.test(path)) continue
    const quoted = /^(["'])(.*)\1$/.exec(path)?.[2]
    const valid =
      quoted === undefined
        ? `expected an absolute path or ./${path}`
        : `the quotation marks are part of its name: expected ${key}=${quoted}`
    findings.warn(`${key}=${path} is relative to the working directory of the server; ${valid}`)
  }
}

function sessionTimeoutsAreOrdered({ config, read, findings }: Facts): void {
  const { minTimeoutMs, maxTimeoutMs } = config.sessions
  if (minTimeoutMs > maxTimeoutMs) {
    findings.problem(
      `minSessionTimeout=${minTimeoutMs} with maxSessionTimeout=${maxTimeoutMs}: expected ` +
        'a minimum that is not above the maximum',
    )
  }
  if (maxTimeoutMs < 0) {
    findings.problem(`maxSessionTimeout=${maxTimeoutMs}: expected -1, or a number of milliseconds`)
  }
  if (read.sessions.minTimeoutMs < -1) {
    findings.warn(
      `minSessionTimeout=${read.sessions.minTimeoutMs} is treated as 0: expected -1, or a number of ` +
        'milliseconds',
    )
  }
}

function localSessionsAreOn({ config, findings }: Facts): void {
  if (config.sessions.localUpgradingEnabled && !config.sessions.localEnabled) {
    findings.warn('localSessionsUpgradingEnabled=true has no effect without localSessionsEnabled')
  }
}

/**
 * Keys that Apache reads only in an ensemble. On a standalone server they are allowed, but have no
 * effect.
 */
const KEYS_OF_ENSEMBLES: readonly string[] = [
  'localSessionsEnabled',
  'localSessionsUpgradingEnabled',
  'sslQuorum',
  'portUnification',
  'quorum.auth.enableSasl',
]

function keysOfEnsemblesCount({ config, given, findings }: Facts): void {
  if (config.quorum !== undefined) return
  const idle = KEYS_OF_ENSEMBLES.filter(key => given.get(key)?.toLowerCase() === 'true')
  if (idle.length === 0) return
  findings.warn(`${idle.join(', ')}: ignored, because this server is not part of an ensemble`)
}

function someVoterExists({ config, ensemble, findings }: Facts): void {
  const voters = votersOf(ensemble.membership).length
  const observers = ensemble.membership.members.length - voters
  // If an error has already been reported, server lines may exist that couldn't be parsed. Don't
  // also report them as missing.
  const areLinesRead = findings.problems.length === 0
  if (!config.features.standaloneEnabled && voters === 0 && areLinesRead) {
    findings.problem(
      'standaloneEnabled=false without server lines: expected at least one server.N line ' +
        'of a participant',
    )
  }
  if (config.quorum === undefined && voters === 1 && observers > 0) {
    findings.problem(
      `standaloneEnabled=true with one participant and ${observers} observers: expected ` +
        'more participants, or standaloneEnabled=false',
    )
  }
}

function quorumLimitsAreSet({ config, given, findings }: Facts): void {
  if (config.quorum === undefined) return
  for (const [key, ticks] of [
    ['initLimit', config.quorum.initLimitTicks],
    ['syncLimit', config.quorum.syncLimitTicks],
  ] as const) {
    if (ticks !== 0) continue
    const text = given.get(key)
    const valid = 'expected a number of ticks, 1 or more'
    if (text === undefined) findings.problem(`${key} is missing: ${valid}`)
    // `ticks` is also 0 if the text couldn't be parsed, but that error has already been reported.
    // So report a problem only if the text really says 0.
    else if (/^[+-]?0+$/.test(text)) findings.problem(`${key}=${text}: ${valid}`)
  }
}

function memberIsListed({ config, ensemble, findings }: Facts): void {
  if (config.quorum === undefined || config.dataDir === '') return
  const path = myIdPath(config.dataDir)
  const ids = ensemble.membership.members.map(member => member.id).join(', ')
  if (ensemble.serverIdProblem !== undefined) {
    findings.problem(ensemble.serverIdProblem)
  } else if (ensemble.serverId === undefined) {
    findings.problem(`${path} is missing: expected a file with one of the ids ${ids}`)
  } else if (findMember(ensemble.membership, ensemble.serverId) === undefined) {
    findings.problem(`${path} says ${ensemble.serverId}: expected an id of a server line: ${ids}`)
  }
}

function roleIsTheLines({ config, read, given, findings }: Facts): void {
  if (config.quorum === undefined || !given.has('peerType')) return
  const { peerType } = read.membership
  if (peerType !== config.quorum.role) {
    findings.warn(
      `peerType=${peerType} is overridden by the role ${config.quorum.role} in ` +
        `server.${config.quorum.serverId}`,
    )
  }
}

/** The largest server id, because it must fit into the top byte of a session id. */
const SERVER_ID_MAX = 255
const SERVER_ID_MAX_EXTENDED = 254
/**
 * The largest server id if TTL znodes use the format of Apache 3.5.3. In that format, the top bit
 * of `ephemeralOwner` marks a TTL znode.
 */
const SERVER_ID_MAX_353 = 127

function idFitsSessions({ config, findings }: Facts): void {
  if (config.quorum === undefined) return
  const { serverId } = config.quorum
  if (config.features.extendedTypes && serverId > SERVER_ID_MAX_EXTENDED) {
    findings.problem(
      `server id ${serverId} with extendedTypesEnabled=true: expected ids up to ` +
        `${SERVER_ID_MAX_EXTENDED}`,
    )
  } else if (
    config.features.extendedTypes &&
    config.features.emulate353TtlNodes &&
    serverId > SERVER_ID_MAX_353
  ) {
    findings.warn(
      `server id ${serverId} with emulate353TTLNodes=true: ephemeral znodes of its clients are ` +
        `taken for TTL znodes; use ids up to ${SERVER_ID_MAX_353}`,
    )
  } else if (serverId > SERVER_ID_MAX) {
    findings.warn(
      `server id ${serverId}: use ids up to ${SERVER_ID_MAX}, so that session ids are unique across members`,
    )
  }
}

function votersAreOdd({ config, ensemble, findings }: Facts): void {
  if (config.quorum === undefined) return
  const voters = votersOf(ensemble.membership).length
  if (voters === 2) {
    if (config.quorum.oraclePath !== undefined) return
    findings.warn('2 participants: the loss of either one stops the ensemble')
  } else if (voters % 2 === 0) {
    findings.warn(`${voters} participants tolerate no more failures than ${voters - 1}`)
  }
}

/**
 * Checks that no two members have the same address. If a `server.N` line was copied without being
 * edited, one of the two members can never be reached.
 */
function addressesAreDistinct({ config, ensemble, findings }: Facts): void {
  if (config.quorum === undefined) return
  const { members } = ensemble.membership
  for (const [i, member] of members.entries()) {
    for (const before of members.slice(0, i)) {
      const clash = addressClash(before, member)
      if (clash !== undefined) findings.warn(clash)
    }
  }
}

/**
 * Warns about wildcard addresses in `server.N` lines if reconfig is enabled. Compose files often
 * write 0.0.0.0 in each member's own line. With reconfig, all members share the same lines, so each
 * address must work for all of them.
 */
function addressesAreForAll({ config, findings }: Facts): void {
  if (config.quorum === undefined || !config.features.reconfigEnabled) return
  for (const { id, addresses } of config.quorum.membership.members) {
    const host = addresses.find(address => isAnyHost(address.host))?.host
    if (host === undefined) continue
    findings.warn(
      `server.${id}=${host} with reconfigEnabled=true: all members take over the lines of their ` +
        'leader, and cannot connect to that address; expected a name that all of them can use',
    )
  }
}

function oracleIsKnown({ config, ensemble, findings }: Facts): void {
  const path = config.quorum?.oraclePath
  if (path === undefined) return
  if (ensemble.membership.groups.length > 0) {
    // Refuse `oraclePath` together with `group` lines, because Apache would silently use a simple
    // majority and ignore the groups.
    findings.problem(`oraclePath=${path} with group lines: expected one or the other`)
    return
  }
  findings.warn(
    `oraclePath=${path}: one of exactly two voters goes on without the other while the file says ` +
      '1. Said to both, or to one that did not serve last, it loses acknowledged writes',
  )
}

function intervalsAreOrdered({ config, read, given, findings }: Facts): void {
  if (config.quorum === undefined || !given.has('fastleader.maxNotificationInterval')) return
  const { minNotificationIntervalMs: min, maxNotificationIntervalMs: max } = read.quorum.election
  if (min <= max) return
  findings.warn(
    `fastleader.maxNotificationInterval=${max} is treated as ${min}: expected at least ` +
      'fastleader.minNotificationInterval',
  )
}

function portsAreDistinct({ config, findings }: Facts): void {
  const listeners: { what: string; address: HostPort }[] = []
  const add = (what: string, address: HostPort | undefined): void => {
    if (address === undefined) return
    const other = listeners.find(before => overlap(before.address, address))
    if (other !== undefined) {
      findings.problem(
        `${what} ${printHostPort(address)} is also the address of ${other.what}: expected ` +
          'different ports',
      )
    }
    listeners.push({ what, address })
  }
  add('the client port', config.client.plain)
  add('secureClientPort', config.client.secure)
  for (const { port, isPlaintextAllowed } of config.metrics.ports) {
    const key = isPlaintextAllowed ? 'httpPort' : 'httpsPort'
    add(`metricsProvider.${key}`, { ...config.metrics.address, port })
  }
  const { dashboard, address } = config.admin
  if (dashboard?.port !== undefined) add('dashboard.port', { ...address, port: dashboard.port })
  // Also check the quorum and election ports in this member's `server.N` line.
  if (config.quorum === undefined) return
  const own = findMember(config.quorum.membership, config.quorum.serverId)
  for (const { host, quorumPort, electionPort } of own?.addresses ?? []) {
    for (const port of [quorumPort, electionPort]) {
      const clash = listeners.find(({ address }) => overlap(address, { host, port }))
      if (clash !== undefined) {
        findings.problem(
          `${clash.what} ${printHostPort(clash.address)} is a port of server.${own?.id} ` +
            'too: expected different ports',
        )
      }
    }
  }
}

function overlap(a: HostPort, b: HostPort): boolean {
  if (a.port !== b.port || a.port === 0) return false
  return a.host === b.host || isAnyHost(a.host) || isAnyHost(b.host)
}

function commandUrlIsPath({ config, findings }: Facts): void {
  if (!config.admin.commandUrl.startsWith('/')) {
    findings.problem(
      `admin.commandURL=${config.admin.commandUrl}: expected a path that starts with /`,
    )
  }
}

function dashboardMembersHaveUrls({ config, read, findings }: Facts): void {
  for (const [key, field] of [
    ['dashboard.members', 'memberUrls'],
    ['dashboard.links', 'linkUrls'],
  ] as const) {
    const used = config.admin.dashboard?.[field]
    for (const entry of read.dashboard[field]) {
      if (used === undefined || used.includes(entry)) continue
      findings.warn(`${key}=${entry} is ignored: expected entries like 2=http://host:8080`)
    }
  }
}

function dashboardHasPort({ read, findings }: Facts): void {
  if (!read.dashboard.isEnabled || read.admin.enabled || read.dashboard.port) return
  findings.warn('dashboard.enabled=true has no effect without the AdminServer or dashboard.port')
}

/**
 * Checks that a login is configured if the dashboard has its own port. A separate port is meant to
 * open the dashboard to people who can't reach the AdminServer. If clients need a certificate, the
 * dashboard admits only those who have one, or its password.
 */
function dashboardHasLogin({ config, findings }: Facts): void {
  const { dashboard, hasTls, needClientAuth } = config.admin
  if (dashboard === undefined || dashboard.credentials !== undefined) return
  const expected =
    'needs dashboard.credentials: expected a folder with the files username and password'
  if (dashboard.port !== undefined) findings.problem(`dashboard.port=${dashboard.port} ${expected}`)
  else if (clientsNeedCertificate(config) && !(hasTls && needClientAuth)) {
    findings.warn(
      'the dashboard admits nobody, because clients need a certificate: expected dashboard.credentials, or admin.forceHttps=true and admin.needClientAuth=true',
    )
  }
}

function someClientMayConnect({ config, ensemble, findings }: Facts): void {
  // Warn about a missing client port only if the configuration has no errors so far. After an
  // error, the port may look missing merely because its value couldn't be parsed.
  const isKnown = findings.problems.length === 0
  if (isKnown && config.client.plain === undefined && config.client.secure === undefined) {
    const { serverId } = ensemble
    const line =
      serverId === undefined ? 'the server line of this member' : `a line server.${serverId}`
    findings.warn(
      'no client can connect: there is neither clientPort nor secureClientPort nor a ' +
        `client address in ${line}`,
    )
  }
}

function dataIsSafe({ config, findings }: Facts): void {
  if (!config.storage.forceSync) {
    findings.warn('forceSync=no: acknowledged writes are lost when the machine loses power')
  }
  if (config.storage.trustEmptySnapshot) {
    findings.warn(
      'snapshot.trust.empty=true: a lost snapshot goes unnoticed; set it for one start ' +
        'after an upgrade from 3.4 only',
    )
  }
}

/**
 * Returns the client address of a member whose `server.N` line includes one. `line` is the address
 * in that line. `fromKeys` is the address from keys such as `clientPort` and `clientPortAddress`.
 *
 * `fromKeys` must equal `line`, or be the wildcard address with the same port. If only the hosts
 * differ and one of them is a host name, the result is a warning instead of an error. This function
 * doesn't resolve host names, so it can't tell whether the two hosts are the same.
 */
export function resolveClientAddress(
  portKey: string,
  fromKeys: HostPort | undefined,
  line: HostPort,
  serverId: number,
  findings: ConfigFindings,
): HostPort {
  if (fromKeys === undefined) return line
  const isSamePort = fromKeys.port === line.port
  if (isSamePort && (isAnyHost(fromKeys.host) || fromKeys.host === line.host)) return line
  const both =
    `${portKey} and ${portKey}Address say ${printHostPort(fromKeys)}, server.${serverId} ` +
    `says ${printHostPort(line)}`
  const mayBeSame = !isAnyHost(line.host) && (isName(fromKeys.host) || isName(line.host))
  if (isSamePort && mayBeSame) {
    findings.warn(`${both}; the server line takes precedence`)
  } else {
    findings.problem(`${both}: expected the same address, or only one of them`)
  }
  return line
}

function isName(host: string): boolean {
  return !host.includes(':') && !/^[\d.]+$/.test(host)
}
