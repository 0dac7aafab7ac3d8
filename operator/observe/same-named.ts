/**
 * Finds existing objects that have a name which the cluster needs. The operator lists objects by
 * the cluster's label, so it sees an object without that label only if it requests it by name.
 */
import { type ObjectKey, objectKeyOf, shortKey } from '../api/manifest.ts'
import { Label } from '../desired/labels.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { ObservedObject, ObservedState } from '../ports/observed.ts'
import { readObject } from './stateful-sets.ts'

/**
 * Fetches the objects that the cluster needs (`needed`), but that are missing from `observed`.
 * `observed` contains only objects that the operator found by listing the cluster's label. If
 * nothing is missing, no request is sent.
 */
export async function observeSameNamedObjects(
  kube: KubeApi,
  observed: ObservedState,
  needed: readonly ObjectKey[],
): Promise<ObservedState> {
  const { name } = observed.cluster.meta
  const unseen = needed.filter(key => !observed.objects.has(shortKey(key)))
  const found = await Promise.all(unseen.map(key => kube.get(key)))
  const sameNamed = new Map<string, ObservedObject>()
  for (const object of found) {
    // Skip an object that has the cluster's label, because it belongs to this cluster. Such an
    // object is missing from `observed.objects` if it was created after the operator listed the
    // objects. It is also missing if it was created by the StatefulSet controller rather than by
    // the operator.
    if (object === undefined || object.metadata.labels?.[Label.cluster] === name) continue
    sameNamed.set(shortKey(objectKeyOf(object)), readObject(object))
  }
  return { ...observed, sameNamed }
}
