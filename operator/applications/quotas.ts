/**
 * Sets the ZooKeeper quotas that limit a cluster's tenants. ZooKeeper applies only the nearest
 * quota above a znode, so a quota on a ZkNode would override the quota of its tenant. That is why a
 * ZkNode isn't allowed its own quota if it lies below a tenant's quota.
 */

import { isWithin } from '../../lib/wire/paths.ts'
import type { ZkCluster } from '../api/objects.ts'
import { parseQuantity } from '../api/quantity.ts'
import type { NodeQuota } from '../api/types.ts'
import type { QuotaUsage } from '../ports/tree-api.ts'
import { type QuotaLimits, TreeError, type TreeSession } from '../ports/tree-api.ts'
import { findTenant } from './admission.ts'

/**
 * Maps the path of each tenant's quota to the quota's usage, or to the error that kept the quota
 * from being set.
 */
export type TenantQuotas = ReadonlyMap<string, QuotaUsage | TreeError | undefined>

/**
 * Sets the tenants' quotas. `namespaces` lists the namespaces that have ZkUsers or ZkNodes. It is
 * needed for the wildcard entry `*` in `spec.tenants`, which names no namespace itself.
 */
export async function applyTenantQuotas(
  tree: TreeSession,
  cluster: ZkCluster,
  namespaces: readonly string[],
): Promise<TenantQuotas> {
  const named = (cluster.spec.tenants ?? []).map(({ namespace }) => namespace)
  const subtrees = [...new Set([...named.filter(name => name !== '*'), ...namespaces])]
    .flatMap(namespace => findTenant(cluster, namespace) ?? [])
    .flatMap(({ paths, quota }) => paths.map(path => ({ path, quota })))
    // If the subtrees of several tenants are nested, only the outermost quota is set. The loop
    // below skips every subtree that lies inside a quota that it has already handled. So put the
    // subtrees with a quota first, and shorter paths before longer ones.
    .sort((a, b) => Number(!a.quota) - Number(!b.quota) || a.path.length - b.path.length)
  const quotas = new Map<string, QuotaUsage | TreeError | undefined>()
  for (const { path, quota } of subtrees) {
    if ([...quotas.keys()].some(top => isWithin(path, top))) continue
    const result = await tree.setTenantQuota(path, quota && quotaLimitsOf(quota)).catch(asTreeError)
    if (quota !== undefined) quotas.set(path, result)
  }
  return quotas
}

function asTreeError(error: unknown): TreeError {
  if (error instanceof TreeError) return error
  throw error
}

/**
 * Returns the path of a tenant's quota that conflicts with a new quota on `path`, if there is one.
 * Two quotas conflict if they have the same path, or if one lies below the other.
 */
export function overlappingQuota(quotas: TenantQuotas, path: string): string | undefined {
  return [...quotas.keys()].find(top => isWithin(path, top) || isWithin(top, path))
}

export function quotaLimitsOf({ znodes = -1, bytes }: NodeQuota): QuotaLimits {
  const size = parseQuantity(bytes) ?? -1
  return { znodes, bytes: Math.min(Math.floor(size), Number.MAX_SAFE_INTEGER) }
}
