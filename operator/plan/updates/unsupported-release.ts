/**
 * Recognizes an ensemble whose release doesn't work together with ours, so that a rolling upgrade
 * would be unsafe. Its members keep their image and pod template until the ensemble is stopped.
 */
import { isSupportedRelease, OLDEST_SUPPORTED_RELEASE } from '../../../lib/base/releases.ts'
import { kubectlCommand, patchCluster } from '../../api/kubectl.ts'
import { names } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { lastCondition } from '../clocks.ts'
import { versionOf } from './versions.ts'

export const RELEASE_UNSUPPORTED = 'ReleaseUnsupported'

/** The release in a member's version, such as `3.9.6-zkcluster-1.2.3-685bcc21afe0`. */
export function releaseOf({ answer }: ObservedPod): string | undefined {
  return /-zkcluster-(\d+\.\d+\.\d+)/.exec(answer?.version ?? '')?.[1]
}

/** Whether the tag of an image names a release that is too old. */
export function hasUnsupportedTag(image: string | undefined): boolean {
  return !isSupportedRelease(versionOf(image ?? '')?.numbers.join('.') ?? '')
}

/** Returns the image that the members keep, or undefined if they may get another one. */
export function unsupportedImage(observed: ObservedState): string | undefined {
  const set = observed.sets.get(names.voters(observed.cluster.meta.name))
  if (observed.pods.length === 0 && (set?.replicas ?? 0) === 0) return undefined
  const running = observed.pods.find(pod => pod.isVoter)?.image
  const image = set?.isEdited === true ? (running ?? set.image) : (set?.image ?? running)
  return isUnsupported(observed, image) ? image : undefined
}

function isUnsupported(observed: ObservedState, image: string | undefined): boolean {
  const heard = observed.pods.filter(pod => releaseOf(pod) !== undefined)
  if (heard.length === 0) {
    const wasSo = lastCondition(observed, 'ConfigurationApplied')?.reason === RELEASE_UNSUPPORTED
    return wasSo || (image === observed.servedImage && hasUnsupportedTag(image))
  }
  const old = heard.filter(pod => !isSupportedRelease(releaseOf(pod) ?? ''))
  // If only pods with the latest template are too old, a downgrade has begun. It may be cancelled.
  const isOutdated = (pod: ObservedPod): boolean =>
    pod.revision !== observed.sets.get(pod.set)?.revision
  return old.length === heard.length || old.some(isOutdated)
}

export function unsupportedReleaseText(observed: ObservedState): string | undefined {
  if (unsupportedImage(observed) === undefined) return undefined
  const { meta, spec } = observed.cluster
  const stop = (stopped: boolean): string => patchCluster(observed.cluster, { stopped })
  const wait = ['wait', `zkcluster/${meta.name}`, '--for=condition=Stopped', '--timeout=10m']
  const commands = [stop(true), kubectlCommand(meta.namespace, ...wait), stop(false)]
  const unpin = spec.image === undefined ? '' : 'remove or update spec.image, then '
  return `the members are older than ${OLDEST_SUPPORTED_RELEASE}, which is too old for a rolling upgrade, so they keep their image and settings. To upgrade them, ${unpin}stop the ensemble and start it again: ${commands.join(' && ')}`
}
