/**
 * Applies `spec.labels` to the PVCs and Secrets. Other objects get the labels through their
 * manifests. That doesn't work for PVCs and Secrets, because the operator writes them just once or
 * only when their content changes.
 *
 * Running pods and ControllerRevisions get missing labels too. New labels make the operator
 * recreate the StatefulSet, and Kubernetes then has to update these objects. A policy that demands
 * the labels would refuse that update, and the StatefulSet would never finish deleting.
 */
import { KINDS } from '../../api/kinds.ts'
import { canonicalJson } from '../../api/manifest.ts'
import { Annotation, givenLabels, givenLabelsRecord } from '../../desired/labels.ts'
import type { UnlabelledObject } from '../../ports/observed.ts'
import type { PlanRule } from '../context.ts'
import type { Step } from '../steps.ts'

export const labelObjects: PlanRule = ({ observed: { cluster, claims, objects, unlabelled } }) => {
  const wanted = givenLabels(cluster.spec)
  const secrets = [...objects.values()].filter(
    each => each.kind === KINDS.secret.kind && each.controllerUid === cluster.meta.uid,
  )
  const kept = claims.filter(each => !each.isDeleting).map(each => ({ ...KINDS.claim, ...each }))
  const found = [...secrets, ...kept].find(
    each => canonicalJson(each.givenLabels ?? {}) !== canonicalJson(wanted),
  )
  if (found === undefined) return unlabelled?.map(addMissing)[0]
  const { apiVersion, kind, name, uid } = found
  const removed = Object.fromEntries(Object.keys(found.givenLabels ?? {}).map(key => [key, null]))
  return {
    step: 'label',
    object: { apiVersion, kind, name, uid },
    labels: { ...removed, ...wanted },
    annotations: { [Annotation.givenLabels]: null, ...givenLabelsRecord(wanted) },
    message: `updating the labels of ${kind} ${name}`,
  }
}

function addMissing({ missing, ...object }: UnlabelledObject): Step {
  const message = `updating the labels of ${object.kind} ${object.name}`
  return { step: 'label', object, labels: missing, annotations: {}, message }
}
