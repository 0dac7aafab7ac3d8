/** Keeps the operator from destroying the last copy of the data, and tells users how to save it. */
import { kubectlCommand, patchUnchangedCluster } from '../../api/kubectl.ts'
import { names } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import {
  hasClaims,
  isPodOutdated,
  joinWithAnd,
  knownVoters,
  type PlanRule,
  refusedStep,
  voterPods,
} from '../context.ts'
import { servingLeader } from '../gate.ts'
import type { Step } from '../steps.ts'
import {
  deletedClaimsOf,
  hasLostFiles,
  holdsLastCopy,
  lastCopiesInMemory,
  SELF_HEALING_VOTERS,
} from './last-copy.ts'

const GUIDE = 'docs/troubleshooting/lost-disk.md#the-claim-of-a-running-voter-was-deleted'

/**
 * Returns the step without the part that would destroy the last copy, or undefined if nothing is
 * left of it. The planner passes every step through this function, so that no rule can forget it.
 */
export function sparingLastCopy(observed: ObservedState, step: Step | undefined): Step | undefined {
  const isLast = ({ uid }: { readonly uid: string }): boolean =>
    observed.pods.some(pod => pod.uid === uid && holdsLastCopy(observed, pod))
  if (step?.step === 'restartPod' && isLast(step.pod)) return undefined
  if (step?.step === 'passLead' && isLast(step.from)) return { ...step, thenRestart: false }
  return step
}

function withDeletedClaims(observed: ObservedState): readonly ObservedPod[] {
  return voterPods(observed).filter(pod => deletedClaimsOf(observed, pod).length > 0)
}

/**
 * Whether the ensemble must keep its voters for now. After the removal of another one, a voter that
 * stays would have no way left to replace its deleted PVC.
 */
export function needsAllVoters(observed: ObservedState): boolean {
  const { voters } = observed.cluster.spec
  return (
    knownVoters(observed).length <= SELF_HEALING_VOTERS &&
    withDeletedClaims(observed).some(pod => pod.ordinal < voters)
  )
}

/** Names the PVCs that were deleted while their voters run. Undefined if there are none. */
export function deletedClaims(observed: ObservedState): string | undefined {
  const claims = voterPods(observed).flatMap(pod => deletedClaimsOf(observed, pod))
  if (claims.length === 0) return undefined
  return `deleted claims disappear when their voters stop: ${joinWithAnd(claims.map(each => each.name))}`
}

/** Says how to save the data, if the last copy is on a deleted PVC. */
export function lastCopyWarning(observed: ObservedState): string | undefined {
  const pods = withDeletedClaims(observed).filter(pod => holdsLastCopy(observed, pod))
  if (pods.length === 0) return undefined
  const which = joinWithAnd(pods.map(pod => pod.name))
  return `don't delete, restart or evict ${which}, because the other voters could not replace the data; ${deletedClaims(observed)}. ${rescueAdvice(observed)}`
}

function rescueAdvice(observed: ObservedState): string {
  const isServing = servingLeader(observed) !== undefined && observed.migration === undefined
  if (!isServing) return `If the voters don't recover, keep the volumes as described in ${GUIDE}`
  if (observed.cluster.spec.voters < SELF_HEALING_VOTERS) {
    return `To save the data, let more voters copy it: ${growCommand(observed)}`
  }
  return `Wait until ${SELF_HEALING_VOTERS} or more voters are ready. If they can't start, see ${GUIDE}`
}

function growCommand({ cluster }: ObservedState): string {
  return patchUnchangedCluster(cluster, { voters: SELF_HEALING_VOTERS })
}

/**
 * Reports PVCs that were deleted but are still in use. A rolling restart that is safe comes before
 * this rule, and solves the problem, because a voter gets a new disk when it restarts.
 */
export const reportDeletedClaims: PlanRule = ({ observed }) => {
  const deleted = deletedClaims(observed)
  if (deleted === undefined) return undefined
  const message = lastCopyWarning(observed) ?? `${deleted}; ${replacementAdvice(observed)}`
  return refusedStep('ClaimDeleting', message)
}

function replacementAdvice({ cluster: { meta, spec } }: ObservedState): string {
  if (spec.update.strategy === 'OnDelete') {
    return 'delete one of their pods, which then gets a new disk with all data, and read this message again'
  }
  const set = `statefulset/${names.voters(meta.name)}`
  const command = kubectlCommand(meta.namespace, 'rollout', 'restart', set)
  return `"${command}" gives one voter after the other a new disk with all data`
}

/** Reports that two voters with ephemeral storage can't restart. */
export const reportHeldRestart: PlanRule = ({ observed }) => {
  const pod = voterPods(observed).find(
    each => isPodOutdated(observed, each) && holdsLastCopy(observed, each),
  )
  if (pod === undefined || hasClaims(observed)) return undefined
  return refusedStep(
    'TooFewVoters',
    `${pod.name} cannot restart, because it would lose its ephemeral storage, and the other voter alone is no quorum. Add a voter: ${growCommand(observed)}`,
  )
}

/** Names the voters whose files were deleted while they ran. Undefined if there are none. */
export function lostFilesWarning(observed: ObservedState): string | undefined {
  const lost = voterPods(observed).filter(pod => hasLostFiles(observed, pod))
  if (lost.length === 0) return undefined
  const last = joinWithAnd(lastCopiesInMemory(observed).map(pod => pod.name))
  const warning =
    last &&
    `don't delete, restart or evict ${last}, whose memory may be the last copy of the data; `
  return `${warning}data files of ${joinWithAnd(lost.map(pod => pod.name))} were deleted. Save the data as described in docs/troubleshooting/deleted-files.md`
}

export const reportLostFiles: PlanRule = ({ observed }) => {
  const message = lostFilesWarning(observed)
  return message === undefined ? undefined : refusedStep('FilesLost', message)
}
