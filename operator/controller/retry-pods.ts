/**
 * Makes Kubernetes try again to create pods that it refused, for example because a quota may have
 * been raised since.
 */
import { hasErrorReason, PERMANENT_ERROR_REASONS } from '../../lib/kubernetes/errors.ts'
import { formatTime } from '../api/time.ts'
import { Annotation } from '../desired/labels.ts'
import { refusedPod } from '../plan/context.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'
import type { ObservedState, ObservedStatefulSet } from '../ports/observed.ts'

/**
 * How often the operator retries. The StatefulSet controller's own back-off grows to 16 minutes.
 */
export const POD_RETRY_MS = 5000

/**
 * Changes an annotation on each StatefulSet with refused pods, which makes its controller retry at
 * once. Returns false if there is no such StatefulSet.
 */
export async function retryRefusedPods(kube: KubeApi, observed: ObservedState): Promise<boolean> {
  const { meta, spec } = observed.cluster
  if (spec.paused || meta.isDeleting) return false
  const stuck = [...observed.sets.values()].filter(set => mayBeRefused(observed, set))
  for (const set of stuck) {
    if (Math.abs(observed.nowMs - (set.retriedAtMs ?? 0)) < POD_RETRY_MS) continue
    const marks = { [Annotation.touchedAt]: formatTime(observed.nowMs) }
    await annotate(kube, { ...set, namespace: meta.namespace }, marks).catch((error: unknown) => {
      // The policy that refuses the pods may refuse this update too. The status names that policy.
      if (!hasErrorReason(error, ...PERMANENT_ERROR_REASONS)) throw error
    })
  }
  return stuck.length > 0
}

/**
 * Checks whether Kubernetes may be refusing to create a pod of this StatefulSet. Kubernetes stops
 * reporting repeated refusals after a while. So the result is also true if the operator has retried
 * after an earlier refusal, and a pod is still missing.
 */
function mayBeRefused(observed: ObservedState, set: ObservedStatefulSet): boolean {
  if (refusedPod(observed, set) !== undefined) return true
  const pods = observed.pods.filter(pod => pod.set === set.name)
  return set.retriedAtMs !== undefined && pods.length < set.replicas
}
