/**
 * Lets the cluster autoscaler evict observers. The autoscaler doesn't remove a node that has a pod
 * with an emptyDir volume, unless an annotation on the pod names that volume. The operator sets the
 * annotation directly on the pods, because changing the template would restart them.
 */

import { KubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import { Annotation } from '../desired/labels.ts'
import { volumeName } from '../desired/names.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'
import type { ObservedState } from '../ports/observed.ts'

/**
 * Annotates the pods. A failure only delays a scale-down, and the next reconciliation tries again.
 */
export async function markEvictable(
  kube: KubeApi,
  { cluster, pods }: ObservedState,
): Promise<void> {
  const { meta, spec } = cluster
  if (spec.paused || meta.isDeleting) return
  const marks = { [Annotation.disposableVolumes]: `data,${volumeName(spec, 'log')}` }
  for (const { name, uid, isVoter, namesDisposableVolumes } of pods) {
    if (isVoter || namesDisposableVolumes === true) continue
    try {
      await annotate(kube, { ...KINDS.pod, namespace: meta.namespace, name, uid }, marks)
    } catch (error) {
      if (!(error instanceof KubeError)) throw error
      return
    }
  }
}
