/**
 * Decides which ZkUsers and ZkNodes a cluster accepts. A tenant is another namespace that may use
 * the cluster. Its user names and znode paths are determined by its namespace and by the cluster's
 * spec. So a tenant can't take over the users or znodes of another tenant, even of one that no
 * longer exists.
 */

import { isWithin } from '../../lib/wire/paths.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { Tenant } from '../api/types.ts'
import { anySaslUser } from '../desired/auth.ts'
import type { ConditionFinding } from '../plan/status/finding.ts'
import { conditionFalse } from '../plan/status/finding.ts'
import { type Application, applicationNameOf, type ZkNode, type ZkUser } from './objects.ts'

/**
 * The maximum number of users in a cluster. This many fit into one Secret, even with passwords of
 * the maximum length.
 */
export const USERS_MAX = 500

/** Maps the uid of each refused ZkUser or ZkNode to the reason for refusing it. */
export type RefusalsByUid = ReadonlyMap<string, ConditionFinding>

/**
 * Returns the entry of `spec.tenants` that applies to a namespace. Returns undefined for the
 * cluster's own namespace, and for a namespace that isn't allowed to use the cluster.
 */
export function findTenant(
  { meta, spec }: ZkCluster,
  namespace: string,
): (Tenant & { readonly paths: readonly string[] }) | undefined {
  if (namespace === meta.namespace) return undefined
  const entry = (name: string) => spec.tenants?.find(each => each.namespace === name)
  const tenant = entry(namespace) ?? entry('*')
  return tenant && { paths: [`/tenants/${namespace}`], ...tenant }
}

/**
 * Returns the roots of the znode subtrees that a namespace may use, or undefined if the namespace
 * may not use the cluster at all.
 */
function pathsOf(cluster: ZkCluster, namespace: string): readonly string[] | undefined {
  return namespace === cluster.meta.namespace ? [''] : findTenant(cluster, namespace)?.paths
}

function notAllowed({ meta }: ZkCluster, object: Application): ConditionFinding {
  const where = `spec.tenants of ZkCluster ${meta.namespace}/${meta.name}`
  return conditionFalse(
    'NamespaceNotAllowed',
    `expected the namespace ${object.meta.namespace} in ${where}`,
  )
}

/** Returns the name with which a ZkUser logs in, and which ACLs use for it. */
export function loginName(cluster: ZkCluster, { meta, spec }: ZkUser): string {
  const name = spec.username ?? meta.name
  return meta.namespace === cluster.meta.namespace ? name : `${meta.namespace}/${name}`
}

/**
 * Returns the subtrees that a user may access, or undefined for the whole tree. They are the user's
 * `paths`. If the user's tenant is `confined`, they are also limited to the tenant's `paths`.
 */
export function allowedSubtrees(
  cluster: ZkCluster,
  { meta, spec }: ZkUser,
): readonly string[] | undefined {
  const tenant = findTenant(cluster, meta.namespace)
  if (tenant?.confined !== true) return spec.paths
  const lists = [tenant.paths, spec.paths ?? tenant.paths]
  const isInBoth = (path: string): boolean =>
    lists.every(tops => tops.some(top => isWithin(path, top)))
  return [...new Set(lists.flat())].filter(isInBoth)
}

/**
 * Decides which ZkUsers or ZkNodes are refused. `holds` says whether an object has already been
 * granted its user name or path. Such objects are checked first. So they keep their name or path,
 * even if an older object later asks for the same one.
 */
function refusalsOf<T extends Application>(
  objects: readonly T[],
  holds: (object: T) => boolean,
  judge: (object: T, admitted: readonly T[]) => ConditionFinding | undefined,
): RefusalsByUid {
  const admitted: T[] = []
  const refusals = new Map<string, ConditionFinding>()
  for (const object of objects.toSorted((a, b) => Number(holds(b)) - Number(holds(a)))) {
    const refusal = judge(object, admitted)
    if (refusal === undefined) admitted.push(object)
    else refusals.set(object.meta.uid, refusal)
  }
  return refusals
}

/**
 * Decides which ZkUsers are refused. `holders` contains the uids of the ZkUsers whose passwords the
 * members already have. Those ZkUsers take precedence if two ZkUsers ask for the same user name.
 */
export function refusedUsers(
  cluster: ZkCluster,
  users: readonly ZkUser[],
  holders: ReadonlySet<string>,
): RefusalsByUid {
  const { spec } = cluster
  const judge = (user: ZkUser, admitted: readonly ZkUser[]): ConditionFinding | undefined => {
    if (pathsOf(cluster, user.meta.namespace) === undefined) return notAllowed(cluster, user)
    if (spec.auth === undefined)
      return conditionFalse('AuthDisabled', 'expected spec.auth in the ZkCluster')
    if (spec.kerberos !== undefined) {
      return conditionFalse(
        'KerberosInUse',
        'the ZkCluster has spec.kerberos, so it accepts no passwords',
      )
    }
    const name = loginName(cluster, user)
    // Refuse the name `super`, because a SASL user with that name would pass every ACL of the
    // scheme `sasl`.
    if (name === 'super' || name === anySaslUser(spec)) {
      return conditionFalse(
        'UserNameReserved',
        `${name} has a special meaning in ACLs; expected another name`,
      )
    }
    const other = admitted.find(each => loginName(cluster, each) === name)
    if (other !== undefined)
      return conditionFalse('UserNameTaken', `${applicationNameOf(other)} has the user ${name}`)
    if (admitted.length < USERS_MAX) return undefined
    return conditionFalse(
      'TooManyUsers',
      `the ZkCluster has ${USERS_MAX} users, and accepts no more`,
    )
  }
  return refusalsOf(users, user => holders.has(user.meta.uid), judge)
}

function overlaps({ spec: a }: ZkNode, { spec: b }: ZkNode): boolean {
  return isWithin(a.path, b.path) || isWithin(b.path, a.path)
}

/**
 * Returns why the data of a deleted ZkNode must be kept, or undefined if it may be deleted. The
 * data is kept if another ZkNode was refused because it asks for an overlapping subtree. That other
 * ZkNode may be the real owner of the data. Ownership is recorded only in a ZkNode's status, which
 * is lost when ZkNodes are restored from a backup. So after a restore, the wrong ZkNode may have
 * become the owner.
 */
export function reasonToKeepData(
  node: ZkNode,
  nodes: readonly ZkNode[],
  refusals: RefusalsByUid,
): string | undefined {
  const waiting = nodes.find(
    each =>
      refusals.get(each.meta.uid)?.reason === 'PathTaken' &&
      !(each.meta.isDeleting && each.spec.whenDeleted === 'Delete') &&
      overlaps(each, node),
  )
  return (
    refusals.get(node.meta.uid)?.message ??
    (waiting && `${applicationNameOf(waiting)} names it too`)
  )
}

export function refusedNodes(cluster: ZkCluster, nodes: readonly ZkNode[]): RefusalsByUid {
  const judge = (node: ZkNode, admitted: readonly ZkNode[]): ConditionFinding | undefined => {
    const { path } = node.spec
    const tops = pathsOf(cluster, node.meta.namespace)
    if (tops === undefined) return notAllowed(cluster, node)
    if (!tops.some(top => isWithin(path, top))) {
      const expected = tops.length === 0 ? 'it has none' : `expected one in ${tops.join(' or ')}`
      return conditionFalse(
        'PathNotAllowed',
        `${path} is not a path of this namespace; ${expected}`,
      )
    }
    const other = admitted.find(each => overlaps(each, node))
    return (
      other &&
      conditionFalse('PathTaken', `${applicationNameOf(other)} has the subtree ${other.spec.path}`)
    )
  }
  return refusalsOf(nodes, ({ spec, status }) => status.path === spec.path, judge)
}
