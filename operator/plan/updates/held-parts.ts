/**
 * Decides which objects stay as they are, because they were built from a field that this operator
 * doesn't know or can no longer read. Building them again would silently drop that setting. The
 * members of an unsupported release stay as they are too.
 */
import type { Part } from '../../api/fields-in-use.ts'
import type { ObjectKey } from '../../api/manifest.ts'
import { names } from '../../desired/names.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { unsupportedImage } from './unsupported-release.ts'

export function isPartHeld(observed: ObservedState, part: Part): boolean {
  if (part === 'members' && unsupportedImage(observed) !== undefined) return true
  return observed.fields?.endangered.some(({ parts }) => parts.includes(part)) === true
}

/**
 * Whether an existing object must neither be applied nor removed. StatefulSets and the ensemble's
 * ConfigMap aren't held as a whole, because repairs have to change them (endangered-fields.ts).
 */
export function isObjectHeld(
  observed: ObservedState,
  object: Pick<ObjectKey, 'kind' | 'name'>,
): boolean {
  const part = partOf(observed.cluster.meta.name, object)
  return part !== undefined && isPartHeld(observed, part)
}

export function partOf(
  cluster: string,
  { kind, name }: Pick<ObjectKey, 'kind' | 'name'>,
): Part | undefined {
  if (kind === 'Service' || kind === 'NetworkPolicy') return 'network'
  if (kind === 'ZkObservers') return 'members'
  if (kind === 'Deployment') return 'archiver'
  if (kind === 'ServiceAccount') return name === names.voters(cluster) ? 'members' : 'archiver'
  if (kind !== 'ConfigMap') return undefined
  if (name === names.discovery(cluster)) return 'network'
  return name === names.archiver(cluster) ? 'archiver' : undefined
}
