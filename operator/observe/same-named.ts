/**
 * The operator lists objects by its own label. An object with a needed name but without that label
 * only shows up when requested by name.
 */
import { keyOf, type ObjectKey, shortKey } from '../api/manifest.ts'
import { Label } from '../desired/labels.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { Observed, ObservedObject } from '../ports/observed.ts'
import { readObject } from './stateful-sets.ts'

/**
 * Looks up the objects that the lists lacked. `needed` has the keys of all objects, and in a
 * settled cluster none is missing.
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
    // Created since the lists were read, or by the StatefulSet.
    if (object === undefined || object.metadata.labels?.[Label.cluster] === name) continue
    sameNamed.set(shortKey(keyOf(object)), readObject(object))
  }
  return { ...observed, sameNamed }
}
