/**
 * Repairs members: pods of a broken revision, lost disks, members that are starting or stopping.
 */
import { votersOf } from '../../lib/wire/config-string.ts'
import { names } from '../desired/names.ts'
import type { Observed, ObservedClaim, ObservedPod } from '../ports/observed.ts'
import { gate, problemSuffix, quorumOf, servingLeader } from './gate.ts'
import { growingClaims } from './volumes.ts'
import {
  claimsOf,
  hasClaims,
  isCommittedVoter,
  isInitialized,
  isStale,
  knownVoters,
  listed,
  type Rule,
  reconfig,
  refused,
  refusedPod,
  voterPods,
  voterSetOf,
  wait,
} from './world.ts'

/**
 * Marks the claim of a serving voter. A voter that serves and votes has its data, even if its claim
 * is not marked: no listed voter starts on an empty disk. The operator missed the mark when the
 * voter joined.
 */
export const markServing: Rule = ({ observed }) => {
  if (!hasClaims(observed)) return undefined
  for (const pod of voterPods(observed)) {
    if (!servesAsVoter(observed, pod)) continue
    const claims = claimsOf(observed, pod.ordinal).filter(isUnmarked)
    if (claims.length === 0) continue
    const message = `${pod.name} serves and votes: its disk holds data of the ensemble`
    return { step: 'markInitialized', claims, set: undefined, message }
  }
  return undefined
}

function servesAsVoter(observed: Observed, { id, answer }: ObservedPod): boolean {
  return answer?.isServing === true && answer.isVoting && isCommittedVoter(observed, id)
}

/** Whether the claim is not known to hold data, or its data is older than its member's removal. */
export function isUnmarked({ initialized, leftAt }: ObservedClaim): boolean {
  return initialized === undefined || leftAt !== undefined
}

/**
 * A voter that has lost its disk has forgotten what it acknowledged. If it voted with an empty
 * disk, committed writes could be lost. So the operator first removes it from the configuration;
 * then it starts empty and joins like a new member. Until then the member itself waits:
 * node/config/pod.ts starts no listed voter on an empty disk.
 */
export const lostDisk: Rule = ({ observed }) => {
  const lost = lostDisks(observed)
  const [first] = lost
  if (first === undefined) return undefined
  const { committed } = observed
  // Without a quorum, no repair is possible. The condition DataAtRisk reports it.
  if (servingLeader(observed) === undefined || committed === undefined) return undefined
  const message = lostText(lost)
  const voters = votersOf(committed).length
  if (voters - lost.length < quorumOf(voters)) {
    return refused('DiskLost', `${message}, which leaves no quorum`)
  }
  const open = gate(observed, new Set(lost.map(pod => pod.id)))
  if (!open.isSettled) return wait('DiskLost', `${message}; the repair waits: ${open.message}`)
  const remedy = 'removing it from the ensemble, so that it can rejoin and copy the data'
  return reconfig(open, { leaving: [first.id] }, `${first.name} lost its disk: ${remedy}`)
}

/** Pods of voters whose claims are not known to hold their data. */
export function lostDisks(observed: Observed): readonly ObservedPod[] {
  if (!hasClaims(observed) || !isInitialized(observed)) return []
  const voters = new Set(knownVoters(observed).map(each => each.id))
  return voterPods(observed).filter(pod => {
    const claims = claimsOf(observed, pod.ordinal)
    return (
      voters.has(pod.id) &&
      !servesAsVoter(observed, pod) &&
      claims.some(claim => claim.initialized === undefined && claim.leftAt === undefined)
    )
  })
}

/** Names the voters that have lost their disks, as in `zk-1 lost its disk`. */
export function lostText(pods: readonly { readonly name: string }[]): string {
  return `${listed(pods.map(pod => pod.name))} lost ${pods.length === 1 ? 'its disk' : 'their disks'}`
}

/**
 * Describes claims with data that were deleted while their voters run, if there are any. Kubernetes
 * removes each one when its pod stops.
 */
export function deletedClaims(observed: Observed): string | undefined {
  const pods = new Set(voterPods(observed).map(pod => pod.ordinal))
  const deleted = observed.claims.filter(
    claim => claim.isDeleting && !isUnmarked(claim) && pods.has(claim.ordinal),
  )
  if (deleted.length === 0) return undefined
  return `deleted claims disappear when their voters stop: ${listed(deleted.map(each => each.name))}`
}

/** Runs after the restarts that give each voter a new disk, one at a time. */
export const reportDeletedClaims: Rule = ({ observed }) => {
  const deleted = deletedClaims(observed)
  if (deleted === undefined) return undefined
  const set = names.voters(observed.cluster.meta.name)
  const command = `kubectl rollout restart statefulset/${set}`
  const message = `${deleted}; "${command}" gives one voter after the other a new disk with all data`
  return refused('ClaimDeleting', message)
}

/**
 * Restarts a broken pod with an outdated template first. That loses nothing, and the newer
 * template may repair it. But not if the newer template has already broken another pod, or if a
 * pod is missing: then it is not proven to work. Runs before `lostDisk`, which waits until all
 * other members are settled.
 */
export const restartUnreadyFirst: Rule = ({ observed }) => {
  if (observed.cluster.spec.update.strategy === 'OnDelete') return undefined
  const voters = voterPods(observed)
  if (voters.some(pod => pod.isTerminating)) return undefined
  if (voters.length < (voterSetOf(observed)?.replicas ?? 0)) return undefined
  // Voters that lost their disk wait with any template.
  const waiting = new Set(lostDisks(observed))
  const isProven = voters
    .filter(pod => !isStale(observed, pod) && !waiting.has(pod))
    .every(pod => pod.isReady || pod.answer !== undefined)
  if (!isProven) return undefined
  const broken = voters.find(
    pod => !pod.isReady && isStale(observed, pod) && isBroken(observed, pod),
  )
  if (broken === undefined) return undefined
  return {
    step: 'restartPod',
    pod: broken,
    growing: growingClaims(observed, broken),
    reason: 'Unready',
    message: `restarting ${broken.name}: the pod is not ready and uses an outdated template${problemSuffix(broken)}`,
  }
}

/**
 * The time within which a member that can follow a leader does so, unless it has a lot of data to
 * copy.
 */
const FOLLOWS_MS = 60_000

/**
 * Whether a pod is broken enough to restart. A member that answers may only lack a quorum, and the
 * next quorum may need it. So without a leader it gets more time. An ephemeral disk is lost with
 * its pod: the others must serve without it, or it must be the only one.
 */
function isBroken(observed: Observed, pod: ObservedPod): boolean {
  const { answer, changedMs } = pod
  if (answer?.isServing === true) return false
  const isSpare = servingLeader(observed) !== undefined || voterPods(observed).length === 1
  if (!isSpare && !hasClaims(observed)) return false
  if (answer === undefined) return true
  return isSpare ? observed.nowMs - changedMs > FOLLOWS_MS : isLate(observed, pod)
}

/**
 * Waits for any member that is restarting, starting or stopping, so that only one changes at a
 * time.
 */
export const oneAtATime: Rule = ({ observed }) => {
  const set = voterSetOf(observed)
  const voters = voterPods(observed)
  const going = voters.find(pod => pod.isTerminating)
  if (going !== undefined)
    return wait('MemberStopping', `${going.name} is stopping${problemSuffix(going)}`)
  if (set !== undefined && voters.length < set.replicas) {
    const refusal = refusedPod(observed, set)
    if (refusal !== undefined) return refused('MemberRefused', refusal)
    return wait('MemberMissing', `${voters.length} of ${set.replicas} voters have a pod`)
  }
  const unready = voters.find(pod => !pod.isReady)
  if (unready === undefined) return undefined
  return isLate(observed, unready)
    ? refused('MemberNotReady', `${unready.name} does not become ready${problemSuffix(unready)}`)
    : wait('MemberStarting', `${unready.name} is not ready yet${problemSuffix(unready)}`)
}

/** Whether the pod has been unready for longer than the spec allows. */
export function isLate(observed: Observed, pod: ObservedPod): boolean {
  const { progressDeadlineSeconds } = observed.cluster.spec.update
  return observed.nowMs - pod.changedMs > progressDeadlineSeconds * 1000
}

export const waitUntilSettled: Rule = ({ gate }) =>
  gate.isSettled ? undefined : wait('NotSettled', gate.message)
