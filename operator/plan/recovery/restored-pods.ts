/**
 * Waits for voters whose volumes Velero is restoring. Velero fills a volume through the pod that it
 * has restored. That pod looks outdated and broken, but if the operator replaced it, the new pod
 * would start with only some of the files.
 */
import type { ObservedPod } from '../../ports/observed.ts'
import { joinWithAnd, type PlanRule, voterPods, waitStep } from '../context.ts'

export const awaitRestoredVoters: PlanRule = ({ observed }) => awaitRestore(voterPods(observed))

/**
 * Waits for all pods that are being restored, including observers. This rule runs after the rules
 * that repair voters, so an observer's restore never delays such a repair. It does delay ordinary
 * restarts.
 */
export const awaitRestoredPods: PlanRule = ({ observed }) => awaitRestore(observed.pods)

function awaitRestore(pods: readonly ObservedPod[]): ReturnType<PlanRule> {
  const names = pods.filter(pod => pod.isBeingRestored === true).map(pod => pod.name)
  if (names.length === 0) return undefined
  const remedy = 'if that has failed, see docs/kubernetes/gitops.md#velero'
  return waitStep(
    'VolumeRestoring',
    `Velero restores the volumes of ${joinWithAnd(names)}; ${remedy}`,
  )
}
