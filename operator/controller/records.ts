/**
 * Records what a later operator needs to know after a rollback. The records are annotations on the
 * ensemble's ConfigMap, because an older CRD would drop them from the status.
 */
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import { Annotation } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { servedImage } from '../plan/updates/downgrade.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'
import type { ObservedState } from '../ports/observed.ts'

/** Updates the records. A failure must not hold up a repair, so the next pass tries again. */
export async function keepRecords(kube: KubeApi, observed: ObservedState): Promise<void> {
  const { meta, spec } = observed.cluster
  const map = observed.objects.get(`ConfigMap/${names.ensemble(meta.name)}`)
  if (spec.paused || meta.isDeleting || map?.controllerUid !== meta.uid) return
  const image = servedImage(observed)
  const { stored, current } = observed.fields ?? {}
  if (image === observed.servedImage && stored === current) return
  const key = { ...KINDS.configMap, namespace: meta.namespace, name: map.name, uid: map.uid }
  try {
    await annotate(kube, key, {
      [Annotation.servedImage]: image ?? null,
      [Annotation.fieldsInUse]: current ?? null,
    })
  } catch (error) {
    if (!(error instanceof KubeError)) throw error
  }
}
