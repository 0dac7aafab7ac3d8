/** Reads and writes the Secret that a ZkUser owns, and the ConfigMap that a ZkNode owns. */

import type { Kind } from '../api/kinds.ts'
import type { Labels, Manifest } from '../api/manifest.ts'
import type { ZkCluster } from '../api/objects.ts'
import { objectAt } from '../api/read.ts'
import { Annotation, givenLabels, givenLabelsRecord, Label } from '../desired/labels.ts'
import { FIELD_MANAGER } from '../desired/names.ts'
import { conditionFalse } from '../plan/status/finding.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { NotReadyError } from './not-ready.ts'
import type { Application } from './objects.ts'

/**
 * Builds the metadata for the Secret of a ZkUser or the ConfigMap of a ZkNode. The object gets the
 * same name as its owner. `found` is the existing object. It may come from the cache, so the write
 * fails if the object has changed since.
 */
export function ownedObjectMetadata(
  { kind, meta }: Application,
  found: LiveObject | undefined,
): Manifest['metadata'] {
  const { name, namespace, uid } = meta
  return {
    name,
    namespace,
    ...(found && { resourceVersion: found.metadata.resourceVersion }),
    labels: { [Label.managedBy]: FIELD_MANAGER, [Label.application]: kind.kind },
    ownerReferences: [{ ...kind, name, uid, controller: true, blockOwnerDeletion: false }],
  }
}

/**
 * Reads the object of this kind that has the same name as `owner`, if it exists. Throws
 * NotReadyError if the object belongs to something else. An object that has lost its owner, as in a
 * restored namespace, is adopted.
 */
export async function getOwnedObject(
  kube: KubeApi,
  kind: Kind,
  owner: Application,
): Promise<LiveObject | undefined> {
  const { namespace, name, uid } = owner.meta
  const found = await kube.get({ ...kind, namespace, name })
  if (found === undefined) return undefined
  const what = `${kind.kind} ${name}`
  if (found.metadata.labels?.[Label.application] !== owner.kind.kind) {
    const message = `${what} exists and does not belong to this ${owner.kind.kind}: choose another name`
    throw new NotReadyError(conditionFalse('NameTaken', message))
  }
  if (found.metadata.ownerReferences?.some(each => each.controller && each.uid !== uid) === true) {
    throw new NotReadyError(
      conditionFalse('ObjectDeleting', `${what} is being deleted with its earlier owner`),
    )
  }
  return found
}

/**
 * Applies a Secret or ConfigMap, with the cluster's `spec.labels` added, and returns the resulting
 * manifest. `found` is the existing object. The write is skipped if that object has an owner and
 * already has the wanted data, labels and annotations.
 */
export async function applyIfChanged(
  kube: KubeApi,
  cluster: ZkCluster,
  manifest: Manifest,
  found: Manifest | undefined,
): Promise<Manifest> {
  const wanted = withGivenLabels(manifest, givenLabels(cluster.spec))
  const holds = (...path: readonly string[]): boolean => {
    const present = objectAt(found, ...path)
    return Object.entries(objectAt(wanted, ...path)).every(([key, value]) => present[key] === value)
  }
  const keysOf = (object: unknown): number => Object.keys(objectAt(object, 'data')).length
  const hasOwner = found?.metadata.ownerReferences?.some(each => each.controller) === true
  const hasData = holds('data') && keysOf(found) === keysOf(wanted)
  const hasLabels =
    holds('metadata', 'labels') &&
    found?.metadata.annotations?.[Annotation.givenLabels] ===
      wanted.metadata.annotations?.[Annotation.givenLabels]
  const isCurrent = hasOwner && hasData && hasLabels && holds('metadata', 'annotations')
  if (!isCurrent) await kube.apply(wanted)
  return wanted
}

function withGivenLabels(manifest: Manifest, given: Labels): Manifest {
  if (Object.keys(given).length === 0) return manifest
  const labels = { ...given, ...manifest.metadata.labels }
  const annotations = { ...manifest.metadata.annotations, ...givenLabelsRecord(given) }
  return { ...manifest, metadata: { ...manifest.metadata, labels, annotations } }
}
