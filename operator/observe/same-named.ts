/**
 * Finds existing objects that have a name which the cluster needs. The operator lists objects by
 * the cluster's label, so it sees an object without that label only if it requests it by name.
 */
import { keyOf, type ObjectKey, shortKey } from '../api/manifest.ts'
import { Label } from '../desired/labels.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { Observed, ObservedObject } from '../ports/observed.ts'
import { readObject } from './stateful-sets.ts'

/**
 * Looks up by name each object in `needed` that the observation lacks. `needed` has the keys of all
 * objects that the cluster needs, so a settled cluster causes no requests.
 */
export async function observeSameNamed(
  kube: KubeApi,
  observed: Observed,
  needed: readonly ObjectKey[],
): Promise<Observed> {
  const { name } = observed.cluster.meta
  const unseen = needed.filter(key => !observed.objects.has(shortKey(key)))
  const found = await Promise.all(unseen.map(key => kube.get(key)))
  const sameNamed = new Map<string, ObservedObject>()
  for (const object of found) {
    // An object with the cluster's label is our own. It was created after the lists were read, or
    // by the StatefulSet.
    if (object === undefined || object.metadata.labels?.[Label.cluster] === name) continue
    sameNamed.set(shortKey(keyOf(object)), readObject(object))
  }
  return { ...observed, sameNamed }
}
