/** Decides whether the ensemble's data would survive the loss of a voter's pod. */
import type { ObservedClaim, ObservedPod, ObservedState } from '../../ports/observed.ts'
import { allMembers } from '../../ports/observed.ts'
import { claimsOfVoter, hasClaims, isInitialized, knownVoters, voterPods } from '../context.ts'
import { quorumSize, servingLeader } from '../gate.ts'

/** The fewest voters of which one can lose its data, and copy it back from the others. */
export const SELF_HEALING_VOTERS = 3

/**
 * Whether stopping this pod destroys data that the other voters can't give back. They can only do
 * that while they serve as a quorum of their own. Without one, nothing proves that they have every
 * acknowledged write.
 */
export function holdsLastCopy(observed: ObservedState, pod: ObservedPod): boolean {
  if (!losesDataOnStop(observed, pod)) return false
  const voters = knownVoters(observed)
  const others = allMembers(observed).filter(
    each =>
      each.id !== pod.id &&
      voters.some(({ id }) => id === each.id) &&
      each.answer?.isServing === true &&
      (each.old !== undefined || !each.isTerminating),
  )
  return servingLeader(observed) === undefined || others.length < quorumSize(voters.length)
}

/** Whether the pod takes its copy of the data with it, although the user wants to keep the data. */
export function losesDataOnStop(observed: ObservedState, pod: ObservedPod): boolean {
  if (!pod.isVoter || !isInitialized(observed)) return false
  if (hasClaims(observed)) return hasLostStorage(observed, pod)
  // Choosing ephemeral storage for a single voter means accepting that a restart loses the data.
  const voters = knownVoters(observed)
  return voters.length > 1 && voters.some(({ id }) => id === pod.id)
}

/** The PVCs with a voter's data that have been deleted, and exist only until its pod stops. */
export function deletedClaimsOf(
  observed: ObservedState,
  pod: ObservedPod,
): readonly ObservedClaim[] {
  return claimsOfVoter(observed, pod.ordinal).filter(
    claim => claim.isDeleting && claim.initialized !== undefined && claim.leftAt === undefined,
  )
}

/** A member that doesn't answer counts as before, for as long as the same pod keeps running. */
export function hasLostFiles({ cluster }: ObservedState, pod: ObservedPod): boolean {
  if (pod.answer !== undefined) return pod.answer.lostFiles !== undefined
  const wasReported = cluster.status.members?.some(each => each.filesLostIn === pod.uid) === true
  return wasReported && pod.problem === undefined
}

/** Whether the voter's files or PVCs were deleted while it was running. */
export function hasLostStorage(observed: ObservedState, pod: ObservedPod): boolean {
  return hasLostFiles(observed, pod) || deletedClaimsOf(observed, pod).length > 0
}

/** The voters whose files were deleted, and whose memory the other voters can't replace. */
export function lastCopiesInMemory(observed: ObservedState): readonly ObservedPod[] {
  return voterPods(observed).filter(
    pod => hasLostFiles(observed, pod) && holdsLastCopy(observed, pod),
  )
}
