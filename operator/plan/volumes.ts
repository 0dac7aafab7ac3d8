/**
 * Grows the volume claims, then creates the StatefulSet again, since its claim templates are
 * immutable.
 */
import { parseQuantity, printQuantity } from '../api/quantity.ts'
import { parseTime } from '../api/time.ts'
import type { ClaimVolume } from '../desired/names.ts'
import { type ClaimedVolume, claimedVolumes } from '../desired/pod.ts'
import type { Observed, ObservedClaim, ObservedPod } from '../ports/observed.ts'
import { isTemplateOld } from './claim-settings.ts'
import { lastCondition } from './clocks.ts'
import {
  claimsOf,
  hasOldTemplate,
  isMoving,
  type Rule,
  refused,
  voterPods,
  voterSetOf,
  wait,
} from './world.ts'

/**
 * How long a mounted file system may take to grow. If the volume's driver supports that, kubelets
 * do it within seconds.
 */
const ONLINE_GROWTH_MS = 120_000

/**
 * To cancel an expansion, a claim requests its volume's current capacity plus this many bytes.
 * Kubernetes doesn't allow lowering the request to exactly the capacity.
 */
const LEAST_MORE_BYTES = 2 ** 20

/** The time within which a starting member becomes ready. */
const STARTS_MS = 60_000

/**
 * Grows the claims. This rule doesn't wait for any member, because growing stops none, and a full
 * disk may be the reason why a voter is down.
 *
 * The claims of unready members grow first, all at once. The others follow one at a time, in case
 * the storage driver fails. Once one claim has failed to grow, the operator only grows the claims
 * of voters that stay down.
 */
export const growClaims: Rule = ({ observed }) => {
  const { nowMs: atMs } = observed
  const hasFailed = observed.claims.some(
    claim => claim.growthError !== undefined && isGrowing(observed, claim),
  )
  const awayMs = hasFailed ? STARTS_MS : 0
  const away = new Set(
    voterPods(observed).flatMap(pod =>
      !pod.isReady && observed.nowMs - pod.changedMs >= awayMs ? [pod.ordinal] : [],
    ),
  )
  const isAway = (claim: ObservedClaim): boolean => away.has(claim.ordinal)
  for (const volume of claimedVolumes(observed.cluster.spec)) {
    // Skip claims that are moving to another StorageClass. Their replacements get the new size, and
    // the old class may not allow expansion.
    const claims = boundClaims(observed, volume.name).filter(claim => !isMoving(observed, claim))
    for (const claim of claims) {
      const size = lowered(claim, volume)
      if (size === undefined) continue
      const message = `claim ${claim.name} has not grown to ${claim.requested}: it now requests ${size}`
      return { step: 'growClaim', claim, size, atMs, message }
    }
    const small = claims.filter(claim => bytes(claim.requested) < bytes(volume.size))
    const isBusy = hasFailed || claims.some(claim => !isAway(claim) && isGrowing(observed, claim))
    // If an earlier expansion of a claim was cut short by lowering its request, finish growing that
    // claim before starting on another one.
    const next =
      small.find(isAway) ??
      small.find(claim => isGrowing(observed, claim)) ??
      (isBusy ? undefined : small[0])
    if (next === undefined) continue
    const message = `expanding PVC ${next.name} from ${next.requested} to ${volume.size}`
    return { step: 'growClaim', claim: next, size: volume.size, atMs, message }
  }
  return undefined
}

/**
 * Returns a lower size for the claim to request, or undefined if its request can stay. A lower
 * request is needed if the user reduces the size in the spec while the volume is still waiting to
 * grow. Otherwise the volume would still grow to the old size once there is space. A size that a
 * user requested directly on the claim is kept, unless the expansion fails.
 */
function lowered(claim: ObservedClaim, { size }: ClaimedVolume): string | undefined {
  const { requested, capacityBytes = 0, askedFor, growthError } = claim
  if (bytes(askedFor?.size) !== bytes(requested) && growthError === undefined) return undefined
  if (capacityBytes >= bytes(requested)) return undefined
  const least = capacityBytes + LEAST_MORE_BYTES
  const wanted = bytes(size) > capacityBytes ? size : printQuantity(least)
  return bytes(wanted) < bytes(requested) ? wanted : undefined
}

/**
 * Restarts a pod whose file system can't grow while it is mounted. This rule only handles members
 * that aren't serving, because restarting them costs nothing and they may be out of disk space. The
 * others wait for `roll`.
 */
export const restartToGrow: Rule = ({ observed }) => {
  const voters = voterPods(observed)
  if (observed.cluster.spec.update.strategy === 'OnDelete') return undefined
  if (voters.some(pod => pod.isTerminating)) return undefined
  const pod = voters.find(
    each =>
      !each.isReady &&
      each.answer?.isServing !== true &&
      // Leave a pod alone if it has only just started, because its file system may be about to grow
      // without another restart.
      observed.nowMs - each.changedMs >= ONLINE_GROWTH_MS &&
      growsAtStart(observed, each),
  )
  if (pod === undefined) return undefined
  const message = `${pod.name} does not run, and its file system grows at a restart`
  const growing = growingClaims(observed, pod)
  return { step: 'restartPod', pod, growing, reason: 'VolumeGrown', message }
}

/** Recreates the StatefulSet with the new sizes, because claim templates are immutable. */
export const recreateSet: Rule = ({ observed, desired, gate }) => {
  const set = voterSetOf(observed)
  if (set === undefined || !gate.isSettled) return undefined
  // Don't delete the StatefulSet while the API server refuses its new pod template, because it
  // couldn't be created again.
  if (hasOldTemplate(observed, desired)) return undefined
  // If other settings of the claim templates are outdated too, leave the recreation to
  // `renewClaimTemplates`. That rule hasn't recreated the StatefulSet yet, so it must be waiting
  // for something.
  if (isTemplateOld(observed)) return undefined
  for (const volume of claimedVolumes(observed.cluster.spec)) {
    const template = set.claimSizes.get(volume.name)
    if (template === undefined) {
      return refused('VolumeAdded', `StatefulSet ${set.name} has no claims for ${volume.name}`)
    }
    // Do not wait for a claim that is growing or cannot grow. `volumesGrown` reports it.
    const isDone = claimsInUse(observed, volume.name).every(
      claim => bytes(claim.requested) >= bytes(volume.size) && !isGrowing(observed, claim),
    )
    if (isDone && bytes(template) !== bytes(volume.size)) {
      const message = `all ${volume.name} claims are ${volume.size}: StatefulSet ${set.name} is recreated`
      const present = desired.voterSet(set.replicas, set.claimSizes)
      return { step: 'releasePods', set, present, message }
    }
  }
  return undefined
}

/**
 * Waits for the volumes to grow. It runs after all rules that needn't wait, because some storage
 * takes hours to grow, and some never does.
 */
export const volumesGrown: Rule = ({ observed }) => {
  const stuck = expansionProblem(observed)
  if (stuck !== undefined) return refused('VolumeNotGrown', stuck)
  const growing = observed.claims.find(claim => isGrowing(observed, claim))
  if (growing === undefined) return undefined
  return wait('VolumeGrowing', `PVC ${growing.name} is being expanded to ${growing.requested}`)
}

/** Describes why volumes do not grow. Returns undefined if they are growing or have grown. */
export function expansionProblem(observed: Observed): string | undefined {
  const stuck = observed.claims.flatMap(claim => {
    // Also report a claim whose failed expansion keeps pods from mounting it. The kubelet keeps
    // trying to grow such a claim even after the size in the spec was lowered.
    const isTried = isGrowing(observed, claim) || (blocksMount(claim) && !claim.isDeleting)
    const message = isTried ? stuckReason(observed, claim) : undefined
    return message === undefined ? [] : [{ claim, message }]
  })
  if (stuck.length === 0) return undefined
  const texts = stuck.map(({ claim, message }) => {
    const more = blocksMount(claim) ? '; until it grows, no new pod can mount it' : ''
    return `claim ${claim.name} does not grow to ${claim.requested}: ${message}${more}`
  })
  const isLowerable = stuck.some(({ claim }) => !blocksMount(claim))
  return [...texts, ...(isLowerable ? ['a smaller size in the spec cancels the growth'] : [])].join(
    '; ',
  )
}

function stuckReason(observed: Observed, claim: ObservedClaim): string | undefined {
  const { update } = observed.cluster.spec
  const pod = voterPods(observed).find(each => each.ordinal === claim.ordinal)
  const isPending = claim.resizePendingSinceMs !== undefined
  // Don't report the error yet if a restart is still to come, because that may solve it.
  const isHelpNear =
    isPending && update.strategy !== 'OnDelete' && !wasRestarted(claim, pod) && !blocksMount(claim)
  if (claim.growthError !== undefined && !isHelpNear) return claim.growthError
  const sinceMs = growingSinceMs(observed, claim)
  if (sinceMs === undefined || observed.nowMs - sinceMs < update.progressDeadlineSeconds * 1000) {
    return undefined
  }
  if (claim.growthError !== undefined) return claim.growthError
  return isPending ? 'its file system has not grown' : 'its storage reports no reason'
}

/**
 * Returns when a claim began to grow. Each claim records its own time, because claims grow one
 * after another. If a user requested the size directly on the claim, the claim has no such record,
 * and the time of the condition StorageHealthy is used instead.
 */
function growingSinceMs(
  observed: Observed,
  { askedFor, requested }: ObservedClaim,
): number | undefined {
  if (askedFor?.atMs !== undefined && bytes(askedFor.size) === bytes(requested)) {
    return askedFor.atMs
  }
  const condition = lastCondition(observed, 'StorageHealthy')
  const isAbout = condition?.reason === 'Growing' || condition?.reason === 'VolumeNotGrown'
  return isAbout ? parseTime(condition.lastTransitionTime) : undefined
}

/** Claims that have not requested the size of the spec yet, or whose request was refused. */
export function smallClaims(observed: Observed): readonly ObservedClaim[] {
  return claimedVolumes(observed.cluster.spec).flatMap(({ name, size }) => {
    return boundClaims(observed, name).filter(claim => bytes(claim.requested) < bytes(size))
  })
}

/** The smallest capacity of these volumes, or undefined if there are none. */
export function leastSize(observed: Observed, volume: ClaimVolume): string | undefined {
  const sizes = boundClaims(observed, volume).flatMap(claim => claim.capacityBytes ?? [])
  return sizes.length === 0 ? undefined : printQuantity(Math.min(...sizes))
}

function claimsInUse(observed: Observed, volume: ClaimVolume): readonly ObservedClaim[] {
  const replicas = voterSetOf(observed)?.replicas ?? 0
  return observed.claims.filter(
    claim => claim.volume === volume && claim.ordinal < replicas && !claim.isDeleting,
  )
}

/** The claims that have a volume. Kubernetes refuses to resize any other. */
function boundClaims(observed: Observed, volume: ClaimVolume): readonly ObservedClaim[] {
  return claimsInUse(observed, volume).filter(claim => claim.capacityBytes !== undefined)
}

/** Whether the volume is smaller than both the claim's request and the spec. */
export function isGrowing({ cluster }: Observed, claim: ObservedClaim): boolean {
  const { capacityBytes, requested } = claim
  const size = claimedVolumes(cluster.spec).find(volume => volume.name === claim.volume)?.size
  if (capacityBytes === undefined || claim.isDeleting) return false
  return capacityBytes < bytes(requested) && capacityBytes < bytes(size)
}

/**
 * Whether the pod must restart so that one of its file systems can grow. The operator tries one
 * restart for each requested size.
 */
export function growsAtStart(observed: Observed, pod: ObservedPod): boolean {
  return growingClaims(observed, pod).some(claim => {
    const pendingMs = claim.resizePendingSinceMs
    if (pendingMs === undefined || wasRestarted(claim, pod) || blocksMount(claim)) return false
    // After an error, Kubernetes resets `pendingMs` with each retry, so the timeout might never be
    // reached. In that case, measure from the time when the claim began to grow.
    const isTried = claim.growthError !== undefined
    const sinceMs = Math.min(pendingMs, (isTried && growingSinceMs(observed, claim)) || pendingMs)
    return observed.nowMs - sinceMs >= ONLINE_GROWTH_MS
  })
}

/**
 * Returns why a replacement for this pod couldn't mount its volume, or undefined if it could. The
 * kubelet grows the file system before it starts a pod, so no pod starts while the driver refuses
 * to grow it. The exception is the error FailedPrecondition, with which a driver asks for a
 * restart.
 */
export function mountProblem(observed: Observed, pod: ObservedPod): string | undefined {
  const claims = pod.isVoter ? claimsOf(observed, pod.ordinal) : []
  const claim = claims.find(blocksMount)
  return claim && `claim ${claim.name} does not grow: ${claim.growthError}`
}

function blocksMount({ resizePendingSinceMs, growthError }: ObservedClaim): boolean {
  const isRefused = resizePendingSinceMs !== undefined && growthError !== undefined
  return isRefused && !growthError.includes('code = FailedPrecondition')
}

/** Claims of a pod whose file systems grow at its next restart. */
export function growingClaims(observed: Observed, pod: ObservedPod): readonly ObservedClaim[] {
  if (!pod.isVoter) return []
  return claimsOf(observed, pod.ordinal).filter(
    claim => claim.resizePendingSinceMs !== undefined && isGrowing(observed, claim),
  )
}

/**
 * Whether the pod was already restarted so that its file system could grow to this size. The
 * claim's conditions don't show this, because Kubernetes keeps reporting that the file system is
 * waiting for a restart even after the driver has refused to grow it.
 */
function wasRestarted(
  { restartedFor, requested }: ObservedClaim,
  pod: ObservedPod | undefined,
): boolean {
  return restartedFor?.size === requested && restartedFor.podUid !== pod?.uid
}

function bytes(quantity: string | undefined): number {
  return parseQuantity(quantity) ?? 0
}
