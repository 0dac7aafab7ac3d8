/**
 * Finds the obstacles to a live migration. The ZkCluster's status and `zk migrate --check` show
 * this list.
 */

import { DEFAULT_TIMES, MIGRATION_FIRST_IDS, VOTERS_MAX } from '../../lib/kubernetes/zk-cluster.ts'
import {
  isAnyHost,
  isLoopback,
  type Member,
  printHostPort,
  tryParseMembership,
} from '../../lib/wire/config-string.ts'
import type { OldEnsemble, OldServer } from './old-ensemble.ts'
import {
  DIGEST_ALGORITHM_KEY,
  DIGEST_NOT_COPYABLE_REASON,
  lostSettings,
  MAX_BUFFER_KEY,
  printSettings,
  type ServerSettingValues,
  sourceOfSetting,
} from './settings.ts'

export interface MigrationObstacle {
  /** The obstacle's name, which users can list in `migrateFrom.accept`. */
  readonly name: ObstacleName
  /** The stage of the migration that this obstacle blocks. */
  readonly blocks: 'Check' | 'Shadow' | 'Switch' | 'Finish'
  readonly message: string
  readonly remedy: string
}

/** The obstacles that only the user can judge. The user may list them in `migrateFrom.accept`. */
export const ACCEPTABLE_OBSTACLES = [
  'ClientSasl',
  'ClientTls',
  'ClientsLeft',
  'DigestsDiffered',
  'MemberDown',
  'MemberSasl',
  'MemberTls',
  'PlugIns',
  'PodsUnreachable',
  'PravegaProbe',
  'SessionTimeouts',
  'Settings',
  'SettingsUnknown',
  'SkipAcl',
  'StaticServers',
  'Ticks',
] as const

export type ObstacleName =
  | (typeof ACCEPTABLE_OBSTACLES)[number]
  | 'Addresses'
  | 'Ids'
  | 'Memory'
  | 'NoAnswer'
  | 'NoMajority'
  | 'NoPermission'
  | 'NotFollowing'
  | 'OldVersion'
  | 'OneVoter'
  | 'ReconfigOff'
  | 'SecretMissing'
  | 'Standalone'
  | 'TwoEnsembles'

/** The new cluster, which takes over from the old ensemble. */
export interface TargetCluster {
  readonly voters: number
  readonly firstId: number
  /** The new cluster's zoo.cfg keys and system properties, in the form of `OldSettings.keys`. */
  readonly keys: ReadonlyMap<string, string>
  /** The ids of the old members that are gone, and so aren't expected to be serving. */
  readonly gone?: ReadonlySet<number>
  readonly hasMemberTls: boolean
  readonly hasMemberSasl: boolean
  readonly hasClientTls: boolean
  readonly hasClientSasl: boolean
}

const TEXT_MAX = 2000

export function migrationObstacle(
  name: ObstacleName,
  blocks: MigrationObstacle['blocks'],
  message: string,
  remedy: string,
  entry: string = name,
): MigrationObstacle {
  const accept = ACCEPTABLE_OBSTACLES.some(each => each === name)
    ? ` migrateFrom.accept takes ${entry}.`
    : ''
  return { name, blocks, message: message.slice(0, TEXT_MAX), remedy: remedy + accept }
}

/**
 * Returns the first server id for the new voters, which need a range of consecutive ids that no old
 * member uses. The candidates are in MIGRATION_FIRST_IDS. If none of those ranges is free, the
 * first candidate is returned anyway.
 */
export function freeFirstId(old: readonly Member[]): number {
  const free = MIGRATION_FIRST_IDS.find(first => !old.some(({ id }) => isInBlock(id, first)))
  return free ?? MIGRATION_FIRST_IDS[0]!
}

function isInBlock(id: number, firstId: number): boolean {
  return id >= firstId && id < firstId + VOTERS_MAX
}

export function findObstacles(
  old: OldEnsemble,
  target: TargetCluster,
): readonly MigrationObstacle[] {
  const first = ensembleObstacle(old)
  if (first !== undefined) return [first]
  const checks = [ofMembers, ofReconfig, ofTimes, ofAccess, ofSecurity, ofPlugIns, ofSettings]
  return checks.flatMap(check => [...check(old, target)])
}

function addressesOf(servers: readonly OldServer[]): string {
  return servers.map(({ place }) => printHostPort(place)).join(', ')
}

function failuresOf(servers: readonly OldServer[]): string {
  return servers.map(({ place, failure }) => `${printHostPort(place)}: ${failure}`).join('; ')
}

function ensembleObstacle({
  secretProblem,
  membership,
  servers,
}: OldEnsemble): MigrationObstacle | undefined {
  if (secretProblem !== undefined) {
    return migrationObstacle(
      'SecretMissing',
      'Shadow',
      `${secretProblem}.`,
      'Create or correct it in this namespace.',
    )
  }
  if (membership !== undefined) return undefined
  const tooOld = servers.filter(({ state }) => /^3\.[0-4]\./.test(state?.version ?? ''))
  if (tooOld.length > 0) {
    const message = `${addressesOf(tooOld)} is older than 3.5, and cannot change its members.`
    return migrationObstacle(
      'OldVersion',
      'Shadow',
      message,
      'Upgrade it, or adopt its volumes instead.',
    )
  }
  const alone = servers.filter(({ state }) => state?.mode === 'standalone')
  if (alone.length > 0) {
    return migrationObstacle(
      'Standalone',
      'Shadow',
      `${addressesOf(alone)} is a standalone server, which no member can follow.`,
      'Restart it with standaloneEnabled=false, reconfigEnabled=true, initLimit, syncLimit, a myid and its own server line.',
    )
  }
  const asked = servers.map(each => ({ ...each, failure: each.failure ?? 'it lists no members' }))
  return migrationObstacle(
    'NoAnswer',
    'Shadow',
    `No server shows the members of its ensemble: ${failuresOf(asked)}.`,
    'Check the addresses, the log-in, TLS, and firewalls or NetworkPolicies on the way. Write a Service as <name>.<namespace>.svc.',
  )
}

type Found = Generator<MigrationObstacle>

function* ofMembers({ servers }: OldEnsemble, { firstId, voters, gone }: TargetCluster): Found {
  const members = servers.flatMap(({ member }) => member ?? [])
  const local = members.filter(({ addresses }) =>
    addresses.some(({ host }) => isAnyHost(host) || isLoopback(host)),
  )
  if (local.length > 0) {
    yield migrationObstacle(
      'Addresses',
      'Shadow',
      `The server lines of ${idsOf(local)} have addresses that lead nowhere from a pod.`,
      'Give every line a name or address that pods reach, and set quorumListenOnAllIPs=true.',
    )
  }
  const down = servers.filter(
    ({ failure, member }) => failure !== undefined && !gone?.has(member?.id ?? -1),
  )
  if (down.length > 0) {
    yield migrationObstacle(
      'MemberDown',
      'Shadow',
      `Old members do not serve: ${failuresOf(down)}.`,
      'Start them. Their names must resolve in every namespace. Accept only members that are gone.',
      down.map(({ member }) => `MemberDown:${member?.id}`).join(', '),
    )
  }
  const taken = members.filter(({ id }) => isInBlock(id, firstId))
  if (taken.length > 0) {
    yield migrationObstacle(
      'Ids',
      'Shadow',
      `The new voters need the ids ${firstId} to ${firstId + VOTERS_MAX - 1}, and ${idsOf(taken)} is in the way.`,
      'Replace these members by members with other ids.',
    )
  }
  if (voters < 2) {
    yield migrationObstacle(
      'OneVoter',
      'Switch',
      'A single new voter could not give the votes back.',
      'Set voters to 3, and reduce it after the migration.',
    )
  }
}

function idsOf(members: readonly Member[]): string {
  return members.map(({ id }) => `server.${id}`).join(', ')
}

function* ofReconfig({ membership, servers, settings = {} }: OldEnsemble): Found {
  // If reconfig is enabled, the ensemble's first leader assigns a nonzero version to the
  // configuration. So version 0 means that reconfig is disabled.
  const off = servers.filter(({ session }) => tryParseMembership(session?.config)?.version === 0n)
  const isOff = settings.hasAllKeys === true && settings.keys?.get('reconfigEnabled') !== 'true'
  if (off.length > 0 || isOff) {
    yield migrationObstacle(
      'ReconfigOff',
      'Switch',
      `Reconfig is off${off.length > 0 ? ` at ${addressesOf(off)}` : ''}.`,
      'Set reconfigEnabled=true (Bitnami: ZOO_RECONFIG_ENABLED=yes), and restart the members one at a time.',
    )
  }
  if (settings.mayReconfig === false) {
    yield migrationObstacle(
      'NoPermission',
      'Switch',
      'The log-in may not write /zookeeper/config, which a reconfig needs.',
      'Give the old members -Dzookeeper.DigestAuthenticationProvider.superDigest, and name that user in migrateFrom.superUserSecret (zk: ZK_AUTH).',
    )
  }
  if ((membership?.groups.length ?? 0) > 0 || settings.keys?.has('oraclePath') === true) {
    yield migrationObstacle(
      'NoMajority',
      'Switch',
      'The quorum is one of groups or of an oracle, so votes cannot move one at a time.',
      'Remove the lines group.N, weight.N and oraclePath.',
    )
  }
}

/** The default of maxSessionTimeout, in ticks. */
const SESSION_TICKS = 20

function longestSessionMs(servers: readonly OldServer[]): number {
  return Math.max(0, ...servers.map(({ session }) => session?.maxSessionTimeoutMs ?? 0))
}

function* ofTimes({ servers, settings }: OldEnsemble, { keys }: TargetCluster): Found {
  const longestMs = longestSessionMs(servers)
  if (longestMs === 0 || settings === undefined) return
  const tickMs = Number(keys.get('tickTime') ?? DEFAULT_TIMES.tickTime)
  const given = Number(keys.get('maxSessionTimeout'))
  const ownMs = given > 0 ? given : SESSION_TICKS * tickMs
  const { tickTimeMs } = settings
  const harm = 'Members with different ticks take each other for dead.'
  if (tickTimeMs !== undefined && tickTimeMs !== tickMs) {
    const message = `tickTime is ${tickTimeMs} there, and ${tickMs} here. ${harm}`
    yield migrationObstacle('Ticks', 'Switch', message, `Set config.tickTime to "${tickTimeMs}".`)
  } else if (tickTimeMs === undefined && longestMs < ownMs) {
    const guess = `Sessions last at most ${longestMs} ms there, so tickTime may not be ${tickMs}.`
    const remedy = 'Copy tickTime and maxSessionTimeout of the old members to config.'
    yield migrationObstacle('Ticks', 'Switch', `${guess} ${harm}`, remedy)
  }
  if (longestMs > ownMs) {
    yield migrationObstacle(
      'SessionTimeouts',
      'Switch',
      `Sessions may last ${longestMs} ms there, and only ${ownMs} ms here.`,
      `Set config.maxSessionTimeout to "${longestMs}", and tickTime as in the old members.`,
    )
  }
}

function* ofAccess({ settings }: OldEnsemble): Found {
  if (settings === undefined) return
  const { keys, skipsAcl, isOfPravega, mayReconfig } = settings
  const unknown = [
    keys === undefined
      ? 'TLS, SASL, plug-ins and limits such as jute.maxbuffer, because no AdminServer answers'
      : [],
    skipsAcl === undefined ? 'skipACL' : [],
    mayReconfig === undefined ? 'the permission for a reconfig' : [],
  ].flat()
  if (unknown.length > 0) {
    yield migrationObstacle(
      'SettingsUnknown',
      'Switch',
      `Settings of the old members could not be read: ${unknown.join('; ')}.`,
      'Enable their AdminServer (Bitnami: ZOO_ENABLE_ADMIN_SERVER=yes) and name its port in migrateFrom.adminPort (zk: --admin-port), or compare the settings yourself.',
    )
  }
  if (skipsAcl === true) {
    yield migrationObstacle(
      'SkipAcl',
      'Switch',
      'The old members have skipACL=yes. The new ones check ACLs that have never counted.',
      'Make sure that clients log in as their ACLs demand: try them on the new members in the stage Shadow.',
    )
  }
  if (isOfPravega === true) {
    yield migrationObstacle(
      'PravegaProbe',
      'Switch',
      "The readiness probe of pravega's pods gives an observer its vote back.",
      "Stop pravega's operator, and follow status.migration.next. Never replace the probe of pods without a PVC: they need it to get their vote back after a restart.",
    )
  }
}

function* ofSecurity(
  { settings: { keys, hasAllKeys } = {} }: OldEnsemble,
  target: TargetCluster,
): Found {
  if (keys === undefined) return
  const isOn = (key: string): boolean => keys.get(key) === 'true'
  const hasMemberTls = hasAllKeys ? isOn('sslQuorum') : keys.has('ssl.quorum.keyStore.location')
  if (hasMemberTls !== target.hasMemberTls) {
    yield migrationObstacle(
      'MemberTls',
      'Shadow',
      `Only the ${target.hasMemberTls ? 'new' : 'old'} members use TLS between each other.`,
      target.hasMemberTls
        ? 'Remove tls.members until the migration is over.'
        : 'Set tls.members.secretName, with a certificate that the old members trust.',
    )
  }
  // We may know that the old members have a JAAS file, but not know all their settings. The file
  // may configure SASL for clients, SASL between members, or both. We can't tell which, so we
  // assume that the members use SASL with each other.
  const hasJaas = keys.has('java.security.auth.login.config')
  const isSure = hasAllKeys === true || !hasJaas
  const hasMemberSasl = isSure ? isOn('quorum.auth.learnerRequireSasl') : true
  if (hasMemberSasl !== target.hasMemberSasl) {
    yield migrationObstacle(
      'MemberSasl',
      'Shadow',
      `Only the ${target.hasMemberSasl ? 'new' : 'old'} members ${isSure ? 'use' : 'have a JAAS file, and may use'} SASL between each other.`,
      target.hasMemberSasl
        ? 'Turn it on after the migration.'
        : 'If they do, set auth.members to the same user, or kerberos.members.',
    )
  }
  if (keys.has('ssl.keyStore.location') && !target.hasClientTls) {
    yield migrationObstacle(
      'ClientTls',
      'Switch',
      'Only the old members offer TLS to clients.',
      'Set tls.clients.',
    )
  }
  const providers = [...keys].filter(([key]) => key.startsWith('authProvider.'))
  if (providers.some(([, name]) => name.includes('SASL')) && !target.hasClientSasl) {
    const remedy = 'Set auth and create ZkUsers with the same names and passwords, or set kerberos.'
    yield migrationObstacle(
      'ClientSasl',
      'Switch',
      'Only the old members offer SASL to clients.',
      remedy,
    )
  }
}

/** Keys whose value is a Java class. */
const PLUG_IN =
  /^(authProvider\..+|metricsProvider\.className|audit\.impl\.class|ssl\.(quorum\.)?context\.supplier\.class)$/
/** Matches Apache's own classes, whose features are built into zkcluster. */
const BUILT_IN = /^org\.apache\.zookeeper\.(?!server\.auth\.KeyAuth)/

function* ofPlugIns({ settings: { keys } = {} }: OldEnsemble): Found {
  if (keys === undefined) return
  const plugIns = [...keys].filter(([key, name]) => PLUG_IN.test(key) && !BUILT_IN.test(name))
  if (plugIns.length > 0) {
    yield migrationObstacle(
      'PlugIns',
      'Switch',
      `The new members cannot load Java classes: ${plugIns.map(pair => pair.join('=')).join(', ')}.`,
      'Move clients and ACLs to the schemes digest, sasl, x509 or ip, and do without the rest.',
    )
  }
}

/** Returns the values of the old members that the new ones need, as far as they are known. */
export function neededSettings(
  { servers, settings }: OldEnsemble,
  own: ServerSettingValues,
): ServerSettingValues {
  if (settings === undefined) return new Map()
  const { keys, hasAllKeys, moreKeys, tickTimeMs } = settings
  const old = new Map([...(moreKeys ?? []), ...(keys ?? [])])
  const longestMs = longestSessionMs(servers)
  if (tickTimeMs !== undefined) old.set('tickTime', String(tickTimeMs))
  if (longestMs > 0) old.set('maxSessionTimeout', String(longestMs))
  return lostSettings(old, own, source =>
    source === 'file' ? hasAllKeys === true : keys !== undefined,
  )
}

/** Whether a setting has an obstacle of its own, instead of `Settings`. */
export function hasOwnObstacle(key: string): boolean {
  return key === 'tickTime' || key === 'maxSessionTimeout'
}

/** `lost` names the settings with their old values. */
export function settingsObstacle(lost: string, keys: readonly string[]): MigrationObstacle {
  const placeOf = (key: string): string => {
    if (key === MAX_BUFFER_KEY) return 'maxBufferBytes'
    return sourceOfSetting(key) === 'flag'
      ? 'a -D flag in the variable JVMFLAGS of pod.env'
      : 'config'
  }
  const copied = keys.filter(key => key !== DIGEST_ALGORITHM_KEY)
  const namesFor = (place: string): string =>
    copied.filter(key => placeOf(key) === place).join(', ')
  const remedies = [
    ...[...new Set(copied.map(placeOf))].map(place => `Set ${namesFor(place)} in ${place}.`),
    ...(keys.includes(DIGEST_ALGORITHM_KEY) ? [DIGEST_NOT_COPYABLE_REASON] : []),
  ]
  const remedy = remedies.join(' ').slice(0, TEXT_MAX / 2)
  return migrationObstacle('Settings', 'Switch', `Only the old members have ${lost}.`, remedy)
}

function* ofSettings(old: OldEnsemble, target: TargetCluster): Found {
  const lost = [...neededSettings(old, target.keys)].filter(([key]) => !hasOwnObstacle(key))
  if (lost.length > 0)
    yield settingsObstacle(
      printSettings(lost),
      lost.map(([key]) => key),
    )
}
