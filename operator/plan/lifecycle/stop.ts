/**
 * Implements `spec.stopped`: all pods are stopped, and all other objects are kept. The ensemble
 * keeps its configuration, so the planner's ordinary rules can start it again, as they would after
 * a power failure.
 */

import { names, podName, voterId } from '../../desired/names.ts'
import { isOldMember } from '../../migration/desired.ts'
import type { ObservedState } from '../../ports/observed.ts'
import {
  claimsOfVoter,
  isInitialized,
  isStopped,
  isStopping,
  joinWithAnd,
  knownVoters,
  outdatedManifests,
  type PlanContext,
  type PlanRule,
  voterPods,
  voterSetOf,
  waitStep,
  withoutTakenNames,
} from '../context.ts'
import { problemSuffix } from '../gate.ts'
import { startArchiver } from '../recovery/backups.ts'
import { type Problem, problem, uncertainty } from '../status/finding.ts'
import type { Step } from '../steps.ts'
import { deletedClaims, lostFilesWarning } from '../storage/keep-last-copy.ts'
import { lastCopiesInMemory } from '../storage/last-copy.ts'
import { isClaimUnmarked, lostDisksText } from '../voters/repair.ts'

export const STOPPED_TEXT = 'the ensemble is stopped, and keeps its data'

/** Stops the cluster. The archiver stops last, so that it stores the last transactions. */
export const stopCluster: PlanRule = world => {
  const { observed } = world
  if (!observed.cluster.spec.stopped || stopBlocker(observed) !== undefined) return undefined
  const scaling = scaleToZero(world)
  if (scaling !== undefined) return scaling
  if (observed.pods.length > 0) {
    const pods = observed.pods.map(pod => pod.name + problemSuffix(pod))
    return waitStep('Stopping', `waiting until these pods have stopped: ${joinWithAnd(pods)}`)
  }
  const last = isInitialized(observed) ? startArchiver(world) : undefined
  return last ?? keepClaim(observed) ?? { step: 'settled', message: STOPPED_TEXT }
}

/**
 * Returns the reason why the cluster must not stop now, if there is one. There are three
 * such reasons:
 * - A voter has lost its files, and its memory holds the last copy of the data.
 * - A PVC has been deleted. Its data would be lost as soon as its pod stops.
 * - A migration is in progress. The ensemble may need the new members for its quorum, so stopping
 *   them could also cut off the clients of the old members.
 */
export function stopBlocker(observed: ObservedState): string | undefined {
  if (!observed.cluster.spec.stopped || isStopping(observed)) return undefined
  const lost = lastCopiesInMemory(observed).length > 0 ? lostFilesWarning(observed) : undefined
  const message =
    observed.migration === undefined
      ? (lost ?? deletedClaims(observed))
      : 'a migration is still in progress'
  return message && `the ensemble cannot be stopped yet: ${message}`
}

export const reportHeldStop: PlanRule = ({ observed }) => {
  const message = stopBlocker(observed)
  return message === undefined ? undefined : waitStep('Stopping', message)
}

/**
 * Removes the owner reference from a stopped voter's PVC if `spec.storage.whenDeleted` is Retain,
 * so that the PVC outlives the ZkCluster. The operator must do this itself, because Kubernetes
 * applies a change of `whenDeleted` only to PVCs that have a pod.
 */
function keepClaim({ cluster, claims }: ObservedState): Step | undefined {
  const claim = claims.find(each => each.ownerUid !== undefined && !each.isDeleting)
  if (claim === undefined || cluster.spec.storage.whenDeleted !== 'Retain') return undefined
  return {
    step: 'keepClaim',
    claim,
    message: `PVC ${claim.name} will be kept if the ZkCluster is deleted`,
  }
}

/**
 * Scales the StatefulSets to zero. The `replicas` of a ZkObservers isn't changed, because an
 * autoscaler or a GitOps tool may own it.
 */
function scaleToZero({ observed, desired }: PlanContext): Step | undefined {
  const voters = voterSetOf(observed)
  // If there are voter pods but their StatefulSet is gone, create a new StatefulSet. It adopts the
  // pods and stops them.
  const hasVoters = voters !== undefined || voterPods(observed).length > 0
  const sets = [
    ...desired.pools.map(pool => pool.set(0)),
    ...(hasVoters ? [desired.voterSet(0, voters?.claimSizes)] : []),
  ]
  const objects = withoutTakenNames(observed, sets).filter(set => {
    const found = observed.sets.get(set.metadata.name)
    if (found?.isDeleting === true) return false
    return found?.replicas !== 0 || outdatedManifests(observed, [set]).length > 0
  })
  if (objects.length === 0) return undefined
  return { step: 'apply', objects, message: 'spec.stopped is true: no member runs' }
}

/**
 * What there is to report about a cluster that is stopping or stopped. These entries come early in
 * the list of problems, so that the missing members aren't reported as a fault.
 */
export function stopProblems(observed: ObservedState): readonly (Problem | undefined)[] {
  if (!isStopping(observed)) return []
  const lost = isStopped(observed) ? withoutDisks(observed) : []
  return [
    uncertainty('Stopped', STOPPED_TEXT, ['QuorumAvailable', 'FaultTolerant', 'MembersAligned']),
    problem('Stopped', STOPPED_TEXT, ['ScaleAllowed', ...(isStopped(observed) ? ['Stopped'] : [])]),
    problem('DiskLost', lost.length > 0 && lostDisksText(lost), ['DataAtRisk']),
  ]
}

/**
 * Returns the voters whose PVCs were deleted. The result is empty until the cluster has had a
 * leader, because its voters aren't known before that.
 */
function withoutDisks(observed: ObservedState): readonly { readonly name: string }[] {
  const { meta, spec, status } = observed.cluster
  if ((status.voters ?? 0) === 0 || !isInitialized(observed)) return []
  const volumes = spec.storage.log === undefined ? 1 : 2
  return knownVoters(observed)
    .filter(member => observed.migration === undefined || !isOldMember(meta, member))
    .map(({ id }) => id - voterId(observed.cluster, 0))
    .filter(
      ordinal =>
        claimsOfVoter(observed, ordinal).filter(each => !isClaimUnmarked(each)).length < volumes,
    )
    .map(ordinal => ({ name: podName(names.voters(meta.name), ordinal) }))
}
