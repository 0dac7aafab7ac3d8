/** Stores the defaults that an ensemble was created with (desired/creation-defaults.ts). */
import { Annotation } from '../../desired/labels.ts'
import { names } from '../../desired/names.ts'
import type { PlanRule } from '../context.ts'

/**
 * Annotates the ensemble's ConfigMap, and then each PVC. The ConfigMap comes before the
 * StatefulSet, because an ensemble that has a StatefulSet but no record counts as an older one.
 */
export const recordDefaults: PlanRule = ({ observed: { cluster, defaults, objects, claims } }) => {
  const record = defaults?.names.join(',') ?? ''
  if (record === '') return undefined
  const annotations = { [Annotation.creationDefaults]: record }
  const what = 'recording the defaults of this ensemble on'
  const object = objects.get(`ConfigMap/${names.ensemble(cluster.meta.name)}`)
  if (object?.controllerUid === cluster.meta.uid && defaults?.stored !== record) {
    const message = `${what} ConfigMap ${object.name}`
    return { step: 'label', object, labels: {}, annotations, message }
  }
  const claim = claims.find(
    each => !each.isDeleting && each.annotations?.[Annotation.creationDefaults] !== record,
  )
  return (
    claim && { step: 'annotateClaim', claim, annotations, message: `${what} PVC ${claim.name}` }
  )
}
