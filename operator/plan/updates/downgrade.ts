/** Prevents accidental downgrades, but lets users leave an image that has never worked. */
import { wantedImage } from '../../desired/pod.ts'
import type { OperatorSettings } from '../../desired/settings.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { isFresh } from '../clocks.ts'
import { isInitialized, voterPods, voterSetOf } from '../context.ts'
import { isOlderVersion } from './versions.ts'

/**
 * Returns the last image with which all voters have served. Pods come and go, so the operator
 * records the result (controller/records.ts).
 */
export function servedImage(observed: ObservedState): string | undefined {
  if (!isInitialized(observed)) return undefined
  const set = voterSetOf(observed)
  const pods = voterPods(observed)
  // An ensemble that an earlier operator has stopped has no record yet.
  if (pods.length === 0) return observed.servedImage ?? set?.image
  const areServing =
    pods.length >= (set?.replicas ?? 0) && pods.every(pod => pod.isReady && !isFresh(observed, pod))
  return areServing ? oldest(pods.flatMap(pod => pod.image ?? [])) : observed.servedImage
}

/**
 * Returns the image that the voters keep, if the spec asks for an older version than they have all
 * served with. The user may go back in the middle of an upgrade, and from an image that has never
 * served. Of several newer images, the oldest is kept, so that a cancelled upgrade doesn't continue.
 */
export function heldImage(observed: ObservedState, settings: OperatorSettings): string | undefined {
  const { cluster } = observed
  if (cluster.spec.update.allowDowngrade) return undefined
  const wanted = wantedImage({ cluster, settings })
  const isNewer = (image: string | undefined): image is string =>
    image !== undefined && isOlderVersion(wanted, image)
  const set = voterSetOf(observed)
  const pods = voterPods(observed)
  // A user may have edited the pod template, for example with `kubectl rollout undo`. In that case
  // ignore the template's image, unless there are no pods to look at.
  const template = set?.isEdited === true && pods.length > 0 ? undefined : set?.image
  const running = pods.length === 0 ? [template] : pods.map(pod => pod.image)
  const served = servedImage(observed)
  if (!isNewer(served) || !running.every(isNewer)) return undefined
  return oldest([served, template, ...running].filter(isNewer))
}

function oldest(images: readonly string[]): string | undefined {
  return images.find(image => !images.some(other => isOlderVersion(other, image)))
}
