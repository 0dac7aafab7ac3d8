/**
 * Builds the cluster's ConfigMaps. The one with zoo.cfg is immutable, and the others are updated as
 * the cluster's state changes.
 */
import { textHash } from '../../lib/base/text-hash.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import { contentHash, type Manifest } from '../api/manifest.ts'
import { migrationData, ownMembers } from '../migration/desired.ts'
import {
  hasSameOperatorKeys,
  isSameConfig,
  problemWithFlags,
  startupProblem,
} from './config-keys.ts'
import { ownedManifest } from './manifest.ts'
import { clientHost, memberDomain, names, voterName } from './names.ts'
import type { DesiredInput } from './settings.ts'
import { connectPort } from './tls.ts'
import { hotSettings, zooCfg } from './zoo-cfg.ts'

/**
 * Returns the zoo.cfg for new pods. The current one is kept in two cases:
 * - The new zoo.cfg differs only in lines that members ignore, unless it corrects such a line that
 *   a newer release refuses.
 * - Members would refuse to start with the new zoo.cfg, so the first member to restart wouldn't
 *   come back. This case applies only if the keys that the operator itself sets are unchanged.
 */
export function nextZooCfg(input: DesiredInput): string {
  const { cluster, facts } = input
  const text = zooCfg(cluster.spec, facts.memberTls, facts.kerberos, facts.auth)
  const running = facts.zooCfg ?? ''
  if (running === text) return text
  const isRefused = (each: string): boolean => problemWithFlags(each, input) !== undefined
  const isKept = isSameConfig(running, text)
    ? !isRefused(running) || isRefused(text)
    : hasSameOperatorKeys(running, text) && startupProblem(text, input) !== undefined
  return isKept ? running : text
}

/**
 * Returns the ConfigMap with zoo.cfg. Each change of the configuration creates a new ConfigMap, so
 * running members never see a partial change.
 */
export function configMap(input: DesiredInput): Manifest {
  const { cluster } = input
  const data = { 'zoo.cfg': nextZooCfg(input) }
  return ownedManifest(input, KINDS.configMap, names.config(cluster.meta.name, contentHash(data)), {
    immutable: true,
    data,
  })
}

/**
 * Returns the ConfigMap that a member reads when it starts (node/io/process/pod.ts). The ConfigMap
 * lists the ensemble's members, and says whether a member may start with an empty disk. It also
 * says which disks must be erased, which were restored from a snapshot, and which existed before
 * this ZkCluster. Its entry `settings` holds the settings that members reload while they run.
 */
export function ensembleMap(input: DesiredInput): Manifest {
  const { cluster, facts } = input
  return ownedManifest(input, KINDS.configMap, names.ensemble(cluster.meta.name), {
    data: {
      members: `${facts.startList}\n`,
      'first-start-until': facts.firstStartUntil === undefined ? '' : `${facts.firstStartUntil}\n`,
      ...(facts.firstStartUntil === undefined ? {} : { 'first-start-of': `${cluster.meta.uid}\n` }),
      wipe: linesOf(facts.wipes),
      restored: linesOf(facts.restored),
      ...(facts.inherited.size === 0
        ? {}
        : {
            inherited: linesOf(facts.inherited),
            'created-at': `${Math.floor(cluster.meta.createdMs / 1000)}\n`,
          }),
      ...migrationData(input),
      settings: facts.keptSettings ?? hotSettings(cluster.spec),
    },
  })
}

/** `id=text` lines, sorted by id. */
function linesOf(texts: ReadonlyMap<number, string>): string {
  const sorted = [...texts].sort(([a], [b]) => a - b)
  return sorted.map(([id, text]) => `${id}=${text}\n`).join('')
}

/**
 * The ConfigMap that tells clients where the ensemble is. Its keys are the variable names that
 * common images use, so a client only needs `envFrom`. ZOOKEEPER_SERVERS lists the voters
 * themselves.
 */
export function discoveryMap(input: DesiredInput): Manifest {
  const { meta, spec } = input.cluster
  const host = clientHost(input)
  const port = connectPort(spec)
  const servers = ownMembers(input).map(
    id => `${voterName(input.cluster, id)}.${memberDomain(input)}:${port}`,
  )
  return ownedManifest(input, KINDS.configMap, names.discovery(meta.name), {
    data: {
      ZOOKEEPER: `${host}:${port}`,
      ZOOKEEPER_HOSTS: `${host}:${port}`,
      ZOOKEEPER_CLIENT_PORT: String(port),
      ZOOKEEPER_CHROOT: '/',
      ZOOKEEPER_SERVERS: servers.join(','),
      ...(spec.tls?.clients === undefined
        ? {}
        : {
            ZOOKEEPER_SECURE_HOSTS: `${host}:${PORTS.secure}`,
            ZOOKEEPER_SECURE_CLIENT_PORT: String(PORTS.secure),
          }),
    },
  })
}

/** The hash that members report once they have loaded the cluster's reloadable settings. */
export function settingsHash(input: Pick<DesiredInput, 'cluster'>): string {
  return textHash(hotSettings(input.cluster.spec))
}
