/** Turns ZkNodes into znodes and ConfigMaps. */

import { Perms } from '../../lib/wire/opcodes.ts'
import { KINDS } from '../api/kinds.ts'
import type { JsonObject } from '../api/manifest.ts'
import type { ZkCluster } from '../api/objects.ts'
import { textAt } from '../api/read.ts'
import type { ZkNodeStatus } from '../api/types.ts'
import { appliedSpec } from '../desired/creation-defaults.ts'
import { joinWithAnd } from '../plan/context.ts'
import type { ConditionFinding } from '../plan/status/finding.ts'
import { conditionFalse, conditionTrue } from '../plan/status/finding.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import { type Grant, TreeError, type TreeSession } from '../ports/tree-api.ts'
import type { MemberPod } from './members.ts'
import { findingFromError } from './not-ready.ts'
import { wasReady, type ZkNode } from './objects.ts'
import { applyIfChanged, getOwnedObject, ownedObjectMetadata } from './owned-objects.ts'
import { overlappingQuota, quotaLimitsOf, type TenantQuotas } from './quotas.ts'
import type { JudgedUser } from './users.ts'

export interface NodeState {
  readonly kube: KubeApi
  readonly cluster: ZkCluster
  readonly members: readonly MemberPod[]
  readonly users: readonly JudgedUser[]
  /** A session with the leader, or undefined if no leader serves. */
  readonly tree: TreeSession | undefined
  readonly quotas: TenantQuotas
  /** The data of the cluster's ConfigMap for clients. */
  readonly discovery: JsonObject
}

const LETTERS = { c: Perms.create, d: Perms.delete, r: Perms.read, w: Perms.write, a: Perms.admin }

/** An ACL that grants nothing. It has one entry, because members reject an empty list. */
const CLOSED: readonly Grant[] = [{ scheme: 'world', id: 'anyone', perms: 0 }]

const MATCHES = conditionTrue('Applied', 'the znode and the ConfigMap match the spec')

function limitedBy(top: string): ConditionFinding {
  const quota = `the quota that the ZkCluster sets for ${top} counts instead of spec.quota`
  return conditionTrue('Applied', `${MATCHES.message}; ${quota}`)
}

/** Reconciles a ZkNode. The caller has already checked that the ZkNode may use its path. */
export async function reconcileNode(
  state: NodeState,
  node: ZkNode,
): Promise<readonly [ConditionFinding, ZkNodeStatus]> {
  const { kube, tree, discovery } = state
  const { path, quota } = node.spec
  const before = { ...node.status, path }
  // If no leader answers, a ZkNode that was Ready stays Ready. A leader election doesn't affect the
  // ZkNode's znode.
  const unheard = (message: string) =>
    [wasReady(node) ? MATCHES : conditionFalse('ClusterNotReady', message), before] as const
  const hosts = textAt(discovery, 'ZOOKEEPER_HOSTS')
  if (tree === undefined || hosts === undefined) {
    return unheard('waiting for the members of the ZkCluster')
  }
  const { acl, unknown } = aclOf(state, node)
  if (isStarting(state) && acl.some(({ scheme }) => scheme === 'sasl')) return [RESTARTING, before]
  try {
    const top = overlappingQuota(state.quotas, path)
    const shared = top === undefined ? undefined : state.quotas.get(top)
    if (shared instanceof TreeError) throw shared
    await tree.ensure(path, acl)
    const usage =
      top === undefined ? await tree.setQuota(path, quota && quotaLimitsOf(quota)) : shared
    const connectString = hosts + path
    const data = { ...discovery, ZOOKEEPER: connectString, ZOOKEEPER_CHROOT: path }
    const found = await getOwnedObject(kube, KINDS.configMap, node)
    const map = { ...KINDS.configMap, metadata: ownedObjectMetadata(node, found), data }
    await applyIfChanged(kube, state.cluster, map, found)
    const notFound = `no ZkUser of this cluster is accepted as ${joinWithAnd(unknown)}: the ACL lacks it`
    const problem =
      unknown.length > 0 ? conditionFalse('UserNotFound', notFound) : usage && quotaProblem(state)
    return [
      problem ?? (top === undefined ? MATCHES : limitedBy(top)),
      { path, connectString, ...usage },
    ]
  } catch (error) {
    if (!(error instanceof TreeError)) return [findingFromError(error), before]
    return error.isUnanswered
      ? unheard(error.message)
      : [conditionFalse('ZnodeRefused', error.message), before]
  }
}

/**
 * Builds the znode's ACL. A deleted user loses its entry, so that a later user with the same name
 * gains no access.
 */
function aclOf(
  { users }: NodeState,
  { meta, spec }: ZkNode,
): { readonly acl: readonly Grant[]; readonly unknown: readonly string[] } {
  const unknown: string[] = []
  const acl = spec.acl.flatMap(({ user: wanted, scheme = '', id = '', permissions }) => {
    const perms = Object.entries(LETTERS)
      .filter(([letter]) => permissions.includes(letter))
      .reduce((sum, [, bit]) => sum | bit, 0)
    if (wanted === undefined) return [{ scheme, id, perms }]
    const { name } =
      users.find(
        ({ user }) => user.meta.namespace === meta.namespace && user.meta.name === wanted,
      ) ?? {}
    if (name === undefined) unknown.push(wanted)
    return name === undefined ? [] : [{ scheme: 'sasl', id: name, perms }]
  })
  return { acl: acl.length === 0 ? CLOSED : acl, unknown }
}

const RESTARTING = conditionFalse('RestartNeeded', 'waiting until all members run with spec.auth')

/**
 * Whether some members haven't restarted with `spec.auth` yet. Such members don't support the ACL
 * scheme `sasl`, and don't have `enforceQuota` turned on.
 */
export function isStarting({ cluster, members }: Pick<NodeState, 'cluster' | 'members'>): boolean {
  return cluster.spec.auth !== undefined && members.some(({ auth }) => auth === undefined)
}

function quotaProblem(state: NodeState): ConditionFinding | undefined {
  const { auth, config } = appliedSpec(state.cluster, state.cluster.status.creationDefaults ?? [])
  const given = config['enforceQuota']
  if (given === undefined ? auth === undefined : given.trim().toLowerCase() !== 'true') {
    const expected = given === undefined ? 'spec.auth, or enforceQuota' : 'enforceQuota'
    const where = `expected ${expected}: "true" in spec.config of the ZkCluster`
    return conditionFalse('QuotaNotEnforced', `members only log writes above the quota; ${where}`)
  }
  return isStarting(state) ? RESTARTING : undefined
}
