/** Creates a new ensemble from a snapshot: spec.storage.data.restoreFrom. */
import { restoredClaims } from '../../desired/restored-claims.ts'
import { isInitialized, type PlanRule, refusedStep, voterSetOf } from '../context.ts'

/**
 * Creates the first voter's PersistentVolumeClaims from the VolumeSnapshot. This happens once,
 * before any other object is created. The StatefulSet's claim templates deliberately don't name the
 * snapshot. If they did, a PVC that is lost later would be recreated from the snapshot, and its
 * member would vote with outdated data.
 */
export const restoreFromVolumeSnapshot: PlanRule = ({ observed, desired }) => {
  const { cluster, claims } = observed
  const wanted = restoredClaims(desired.input)
  if (wanted.length === 0) return undefined
  if (claims.some(claim => claim.initialized === cluster.meta.uid)) return undefined
  const missing = wanted.filter(({ manifest, from }) => {
    const found = claims.find(claim => claim.name === manifest.metadata.name)
    return found?.restoredFrom !== from
  })
  // If all PersistentVolumeClaims have been restored, there is nothing to do. That is also the case
  // if a cluster is recreated on disks that were once restored from this snapshot. Those disks hold
  // newer data by now.
  const [first] = missing
  if (first === undefined) return undefined
  if (voterSetOf(observed) !== undefined) {
    if (isInitialized(observed)) return undefined
    // We get here if the PersistentVolumeClaim that was restored from the snapshot has been
    // deleted, and the StatefulSet has replaced it with an empty one.
    const what = `claim ${first.manifest.metadata.name} does not come from the snapshot ${first.from}`
    const way = 'delete the ZkCluster and its claims, and apply it again'
    return refusedStep('ClaimInTheWay', `${what}, and no member has data: ${way}`)
  }
  const old = claims.find(claim => claim.restored !== cluster.meta.uid)
  if (old !== undefined) {
    const way =
      'remove restoreFrom to keep its data, or delete the ZkCluster and its claims and start again'
    return refusedStep(
      'ClaimInTheWay',
      `claim ${old.name} holds the data of an earlier cluster: ${way}`,
    )
  }
  // If the status says `initialized`, the cluster has run before and has lost all its disks. Don't
  // restore automatically, because an administrator must decide what to do.
  if (cluster.status.initialized === true) return undefined
  const from = missing.map(claim => claim.from).join(' and ')
  const message = `the first voter starts from the snapshot ${from}`
  return { step: 'apply', objects: missing.map(claim => claim.manifest), message }
}
