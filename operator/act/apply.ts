/** Applies manifests to the API server. */

import { hasErrorReason, KubeError, PERMANENT_ERROR_REASONS } from '../../lib/kubernetes/errors.ts'
import { isObject } from '../api/defaults.ts'
import {
  hasFields,
  type JsonObject,
  type Manifest,
  objectKeyOf,
  shortKey,
} from '../api/manifest.ts'
import { numberAt, objectAt } from '../api/read.ts'
import { Annotation, KINDS_TRACKED_BY_GENERATION } from '../desired/labels.ts'
import { lowMemoryLimitWarning } from '../desired/memory-limits.ts'
import type { Step } from '../plan/steps.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'

/** Applies all objects, even if some are refused. The first refusal is thrown at the end. */
export async function applyAll(
  kube: KubeApi,
  { objects, edited = [], generations }: Omit<Extract<Step, { step: 'apply' }>, 'step' | 'message'>,
): Promise<void> {
  let refusal: KubeError | undefined
  for (const object of objects) {
    try {
      if (object.kind === 'StatefulSet') {
        await prepareSet(kube, object, generations?.get(object.metadata.name))
      }
      if (object.kind === 'ZkObservers') await keepReplicas(kube, object)
      await kube.apply(object)
      if (!KINDS_TRACKED_BY_GENERATION.includes(object.kind)) continue
      const isEdited = edited.some(each => shortKey(each) === shortKey(objectKeyOf(object)))
      if (isEdited && object.kind !== 'StatefulSet') await clean(kube, object)
      await count(kube, object)
    } catch (error) {
      if (!hasErrorReason(error, ...PERMANENT_ERROR_REASONS)) throw error
      refusal ??= error
    }
  }
  if (refusal !== undefined) throw refusal
}

/**
 * Replaces the whole pod template of an existing StatefulSet. Server-side apply would instead merge
 * our template with fields that other clients have set. After `kubectl rollout undo`, for example,
 * an environment variable could end up with both `value` and `valueFrom`, which the API server
 * rejects.
 *
 * Kubernetes tracks who owns each field, and treats the operator's replace and its apply as two
 * different owners. So once the template has been replaced, every later change must replace it too.
 *
 * `generation` is the StatefulSet's generation when the operator read it. The call fails if the
 * StatefulSet has changed since then. Otherwise it could overwrite a `kubectl rollout restart` that
 * a user has just run.
 */
async function prepareSet(
  kube: KubeApi,
  set: Manifest,
  generation: number | undefined,
): Promise<void> {
  const mistake = lowMemoryLimitWarning(set)
  if (mistake !== undefined) throw new KubeError('Invalid', mistake)
  const found = generation === undefined ? undefined : await kube.get(objectKeyOf(set))
  if (found === undefined) return
  if (found.metadata.generation !== generation) {
    throw new KubeError('Conflict', `StatefulSet ${set.metadata.name} has changed`)
  }
  // The labels change in the same request, because an admission policy may demand a new label both
  // on the StatefulSet and in its template. Labels that other tools have added stay.
  const before = templateLabels(found)
  const isDropped = (key: string): boolean => key in before && !(key in templateLabels(set))
  const kept = Object.entries(found.metadata.labels ?? {}).filter(([key]) => !isDropped(key))
  const labels = { ...Object.fromEntries(kept), ...set.metadata.labels }
  const metadata = { ...set.metadata, labels }
  await kube.replaceTemplate({ ...set, metadata }, found.metadata.resourceVersion)
}

function templateLabels(set: Manifest): JsonObject {
  return objectAt(set, 'spec', 'template', 'metadata', 'labels')
}

/** Removes fields that other clients have added. Server-side apply leaves those alone. */
async function clean(kube: KubeApi, object: Manifest): Promise<void> {
  const key = objectKeyOf(object)
  const found = await kube.get(key)
  if (found === undefined) return
  const spec = only(objectAt(found, 'spec'), objectAt(object, 'spec'))
  await kube.patch(key, { spec }, { uid: found.metadata.uid })
}

/**
 * Builds a merge patch that removes every field which isn't in `wanted`. If a removed field has a
 * default, the API server fills that in again.
 */
function only(now: JsonObject, wanted: JsonObject): JsonObject {
  const gone = Object.keys(now).filter(key => wanted[key] === undefined)
  const kept = Object.entries(wanted).map(([key, value]) => {
    return [key, isObject(value) ? only(objectAt(now, key), value) : value] as const
  })
  return Object.fromEntries([...gone.map(key => [key, null] as const), ...kept])
}

/**
 * Stores the object's current `metadata.generation` in an annotation. If the two differ later, the
 * operator knows that another client has edited the object.
 */
async function count(kube: KubeApi, object: Manifest): Promise<void> {
  const key = objectKeyOf(object)
  const found = await kube.get(key)
  const generation = String(found?.metadata.generation)
  if (found === undefined) return
  if (found.metadata.annotations?.[Annotation.generation] === generation) return
  const { uid } = found.metadata
  await annotate(kube, { ...key, uid }, { [Annotation.generation]: generation })
}

/**
 * Preserves a pool's current number of replicas if `spec.observers.replicas` isn't set, which means
 * that an autoscaler controls the number. Otherwise, applying a manifest without `replicas` would
 * reset the field to its default and remove observers at once.
 */
async function keepReplicas(kube: KubeApi, pool: Manifest): Promise<void> {
  if (numberAt(pool, 'spec', 'replicas') !== undefined) return
  const key = objectKeyOf(pool)
  const found = await kube.get(key)
  const replicas = numberAt(found, 'spec', 'replicas')
  if (found === undefined || replicas === undefined) return
  // An admission policy may refuse every write without the new labels, so they come first. The
  // resource version keeps this request from undoing the work of an autoscaler.
  if (!hasFields(found.metadata.labels, pool.metadata.labels)) {
    const { resourceVersion } = found.metadata
    const spec = { ...objectAt(pool, 'spec'), replicas }
    await kube.apply({ ...pool, metadata: { ...pool.metadata, resourceVersion }, spec })
  }
  const { apiVersion, kind, name, namespace } = key
  await kube.keep({ apiVersion, kind, metadata: { name, namespace }, spec: { replicas } })
}
