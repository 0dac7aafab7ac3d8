/** The additions to a cluster's Kubernetes objects that a migration needs. */

import type { Member } from '../../lib/wire/config-string.ts'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { memoryLimitForData } from '../../node/config/memory.ts'
import { canonicalJson, type ManifestPart } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { memberDomain, names, voterId } from '../desired/names.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { presentVoters } from '../desired/zoo-cfg.ts'

/** The key under which the migration's record is stored in the ensemble's ConfigMap. */
export const MIGRATION_RECORD_KEY = 'migration'

/** Whether a member runs outside the pods of this cluster. */
export function isOldMember({ name, namespace }: ObjectMeta, { addresses }: Member): boolean {
  const domain = `.${names.headless(name)}.${namespace}.svc.`
  return !addresses.some(({ host }) => host.includes(domain))
}

/**
 * Returns the entries that a migration adds to the ConfigMap. Members read the entry `migrating`
 * (node/config/pod.ts), and the operator reads the entry under `MIGRATION_RECORD_KEY`.
 */
export function migrationData(input: DesiredInput): Readonly<Record<string, string>> {
  const { migration } = input.facts
  if (migration === undefined) return {}
  return { migrating: `${memberDomain(input)}\n`, [MIGRATION_RECORD_KEY]: canonicalJson(migration) }
}

/**
 * Returns the ids of the members that clients should connect to. Normally these are the current
 * voters. During a migration, they are all the new members that will become voters.
 */
export function ownMembers({ cluster, facts }: DesiredInput): readonly number[] {
  if (facts.migration === undefined) return presentVoters(facts)
  return Array.from({ length: cluster.spec.voters }, (_, ordinal) => voterId(cluster, ordinal))
}

/**
 * Returns the NetworkPolicy peers that match the members of the old ensemble during a migration.
 */
export function oldMemberPolicyPeers({ cluster, facts }: DesiredInput): readonly ManifestPart[] {
  if (facts.migration === undefined) return []
  const hosts = parseMembership(facts.startList, true)
    .members.filter(member => isOldMember(cluster.meta, member))
    .flatMap(({ addresses }) => addresses.map(({ host }) => host))
  return [...hosts.flatMap(peerAt), ...(facts.migration.source.peers ?? [])]
}

function peerAt(host: string): readonly ManifestPart[] {
  if (host.includes(':')) return [{ ipBlock: { cidr: `${host}/128` } }]
  if (/^\d+(\.\d+){3}$/.test(host)) return [{ ipBlock: { cidr: `${host}/32` } }]
  const [pod, , namespace, kind] = host.split('.')
  if (kind !== 'svc') return []
  return [
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      podSelector: { matchLabels: { 'statefulset.kubernetes.io/pod-name': pod } },
    },
  ]
}

/**
 * The tree should use at most this share of the memory that a member has for data. One sixteenth of
 * that memory is reserved (`MemoryShares.reserveBytes`), and an alert fires when the tree fills 80
 * % of the rest.
 */
const TREE_SHARE: number = (15 / 16) * 0.8
const STEP_MIB = 64
const LEAST_MIB = 256

/** Recommends a memory limit for a tree of this size, as a Kubernetes quantity. */
export function recommendedMemoryLimit(treeBytes: number): string {
  const steps = Math.ceil(memoryLimitForData(treeBytes / TREE_SHARE) / 2 ** 20 / STEP_MIB)
  return `${Math.max(LEAST_MIB, steps * STEP_MIB)}Mi`
}

/**
 * Returns the name of a NetworkPolicy that lets the new members and the operator reach the old
 * members. The ZkCluster's status suggests creating this policy.
 */
export function oldPolicyName(set: string, cluster: string): string {
  return `${set}-from-${cluster}`
}
