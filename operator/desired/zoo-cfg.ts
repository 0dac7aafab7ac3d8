/**
 * The members' configuration: zoo.cfg, whose changes need a restart, and the settings that members
 * reload while they run.
 */

import { FOUR_LETTER_WORDS_KEY } from '../../client/migration/settings.ts'
import {
  DEFAULT_TIMES,
  FOUR_LETTER_WORDS,
  PORTS,
  VOTER_ID_OFFSET,
} from '../../lib/kubernetes/zk-cluster.ts'
import { parseMembership, printDynamicFile, votersOf } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { dataDirOn } from '../../node/config/adopted-disk.ts'
import type { AuthStage } from '../api/auth-fields.ts'
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { authConfig } from './auth.ts'
import { dashboardConfig } from './dashboard.ts'
import { kerberosConfig } from './kerberos.ts'
import { podName } from './names.ts'
import type { ObservedFacts } from './settings.ts'
import { tlsConfig } from './tls.ts'

/** Paths in a pod. */
export const PodPath = {
  data: '/data',
  log: '/datalog',
  /**
   * The folder for zoo.cfg and the dynamic configuration files. The member writes them itself, so
   * the folder is on its data volume.
   */
  conf: '/data/conf',
  /** The immutable ConfigMap. */
  config: '/etc/zkcluster/config',
  /**
   * The mutable ConfigMap. It holds the initial list of servers and the reloadable settings. It
   * also says whether members may start with an empty disk, and which disks must be wiped.
   */
  ensemble: '/etc/zkcluster/ensemble',
} as const

/** Settings that every member needs on Kubernetes, in place of ZooKeeper's defaults. */
const BASE: Readonly<Record<string, string>> = {
  tickTime: String(DEFAULT_TIMES.tickTime),
  initLimit: String(DEFAULT_TIMES.initLimit),
  syncLimit: String(DEFAULT_TIMES.syncLimit),
  // Keep trying to bind the election port (0 means no limit). The pod's address may not exist yet
  // when the member starts.
  electionPortBindRetry: '0',
  'autopurge.snapRetainCount': '3',
  'autopurge.purgeInterval': '1',
}

/**
 * The allowed form of a zoo.cfg key. If spaces or line breaks were allowed, a user could hide a
 * forbidden key inside the name of another key.
 */
const PLAIN_NAME = /^[-\w.]+$/

/** Builds zoo.cfg without the `server.N` lines, which each member adds itself. */
export function zooCfg(
  spec: ZkClusterSpec,
  memberTls: MemberTls | undefined,
  kerberos?: KerberosSetup,
  auth?: AuthStage,
): string {
  const fixed: Readonly<Record<string, string>> = {
    dataDir: dataDirOn(PodPath.data, spec.adoptFrom),
    ...(spec.storage.log === undefined ? {} : { dataLogDir: PodPath.log }),
    reconfigEnabled: 'true',
    standaloneEnabled: 'false',
    // A member with an empty disk waits for the ensemble's data before it votes.
    'db.autocreate': 'false',
    quorumListenOnAllIPs: 'true',
    'admin.serverPort': String(PORTS.admin),
    ...(spec.metrics
      ? {
          'metricsProvider.className':
            'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
          'metricsProvider.httpPort': String(PORTS.metrics),
        }
      : {}),
    ...tlsConfig(spec, memberTls),
    ...kerberosConfig(kerberos),
    ...authConfig(spec, { auth, kerberos, memberTls }),
    ...dashboardConfig(spec),
  }
  const free = Object.entries(spec.config).filter(
    ([name]) => PLAIN_NAME.test(name) && name !== FOUR_LETTER_WORDS_KEY,
  )
  const all = { ...BASE, ...Object.fromEntries(free), ...fixed }
  return `${Object.entries(all)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${key}=${escapeValue(value)}`)
    .join('\n')}\n`
}

/** Escapes a value, because zoo.cfg is a properties file in which a backslash starts an escape. */
function escapeValue(value: string): string {
  return value.replaceAll('\\', '\\\\')
}

/** The settings that members re-read while they run. */
export function hotSettings(spec: ZkClusterSpec): string {
  const own = (spec.config[FOUR_LETTER_WORDS_KEY] ?? '')
    .split(',')
    .map(word => word.trim())
    .filter(word => word !== '')
  const words = [...new Set([...FOUR_LETTER_WORDS, ...own])]
  return `${FOUR_LETTER_WORDS_KEY}=${words.join(',')}\nlogLevel=${spec.logLevel}\n`
}

/** The `server.N` line of a member. */
export function serverLine(id: number, host: string, role: 'participant' | 'observer'): string {
  return `server.${id}=${host}:${PORTS.quorum}:${PORTS.election}:${role};${PORTS.client}`
}

/**
 * Returns the ids of the current voters in ascending order. The spec may ask for more or fewer
 * voters.
 */
export function presentVoters({ startList }: Pick<ObservedFacts, 'startList'>): readonly PeerId[] {
  return votersOf(parseMembership(startList, true))
    .map(member => member.id)
    .sort((a, b) => a - b)
}

/** The initial list of servers for a new ensemble, in the format that members print. */
export function firstStartList(
  set: string,
  voters: number,
  domain: string,
  firstId: number = VOTER_ID_OFFSET,
): string {
  const lines = Array.from({ length: voters }, (_, ordinal) =>
    serverLine(firstId + ordinal, `${podName(set, ordinal)}.${domain}`, 'participant'),
  )
  return printDynamicFile(parseMembership(lines.join('\n'), false))
}
