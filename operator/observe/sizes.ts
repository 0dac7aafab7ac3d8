/** Fills in the volume sizes that the spec omits. */

import type { ZkCluster } from '../api/objects.ts'
import { parseQuantity } from '../api/quantity.ts'
import type { ObservedClaim, ObservedStatefulSet } from '../ports/observed.ts'

/**
 * Fills in the sizes that the spec omits with those of the existing volumes. Otherwise a default
 * size could make a volume grow, which can't be undone. The size comes from the StatefulSet, or
 * from the smallest PVC while the StatefulSet is being recreated.
 */
export function withExistingVolumeSizes(
  cluster: ZkCluster,
  set: ObservedStatefulSet | undefined,
  claims: readonly ObservedClaim[],
): ZkCluster {
  const sizeOf = (volume: ObservedClaim['volume']): { readonly size?: string } => {
    const own = claims.filter(claim => claim.volume === volume).map(claim => claim.requested)
    const [least] = own.sort((a, b) => (parseQuantity(a) ?? 0) - (parseQuantity(b) ?? 0))
    const size = set?.claimSizes.get(volume) ?? least
    return size === undefined ? {} : { size }
  }
  const { data, log, ...storage } = cluster.spec.storage
  const sizes = {
    ...storage,
    data: { ...sizeOf('data'), ...data },
    ...(log === undefined ? {} : { log: { ...sizeOf('log'), ...log } }),
  }
  return { ...cluster, spec: { ...cluster.spec, storage: sizes } }
}
