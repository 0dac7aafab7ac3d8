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
 * Marks the claims of a serving voter as initialized, in case the operator missed that when the
 * voter joined. A voter that serves and votes must have its data, because a member that the
 * configuration lists as a voter never starts on an empty disk.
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

/**
 * Whether the claim doesn't count as a voter's disk. That is the case if it isn't known to hold
 * data, or if its data dates from before its member was removed from the ensemble.
 */
export function isUnmarked({ initialized, leftAt }: ObservedClaim): boolean {
  return initialized === undefined || leftAt !== undefined
}

/**
 * Repairs a voter that has lost its disk. Such a voter has forgotten which writes it acknowledged.
 * If it voted with an empty disk, committed writes could be lost. So the operator first removes it
 * from the configuration, and it then starts empty and joins like a new member. Until it is
 * removed, the member waits, because node/config/pod.ts doesn't start a listed voter on an empty
 * disk.
 */
export const lostDisk: Rule = ({ observed }) => {
  const lost = lostDisks(observed)
  const [first] = lost
  if (first === undefined) return undefined
  const { committed } = observed
  // A lost disk can't be repaired without a quorum. The condition DataAtRisk reports that
  // situation.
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

/**
 * Reports deleted claims that are still in use. This rule runs after the rolling restart, because
 * restarting an affected voter gives it a new disk anyway.
 */
export const reportDeletedClaims: Rule = ({ observed }) => {
  const deleted = deletedClaims(observed)
  if (deleted === undefined) return undefined
  const set = names.voters(observed.cluster.meta.name)
  const command = `kubectl rollout restart statefulset/${set}`
  const message = `${deleted}; "${command}" gives one voter after the other a new disk with all data`
  return refused('ClaimDeleting', message)
}

/**
 * Restarts a broken pod that has an outdated template, without waiting for its turn in the rolling
 * restart. The pod isn't serving anyway, and the newer template may repair it.
 *
 * The rule does nothing if a pod with the newer template is broken too, or if a pod is missing,
 * because the template then isn't known to work. It must run before `lostDisk`, which waits until
 * all other members are settled.
 */
export const restartUnreadyFirst: Rule = ({ observed }) => {
  if (observed.cluster.spec.update.strategy === 'OnDelete') return undefined
  const voters = voterPods(observed)
  if (voters.some(pod => pod.isTerminating)) return undefined
  if (voters.length < (voterSetOf(observed)?.replicas ?? 0)) return undefined
  // Ignore voters that have lost their disk. They don't start with any template, so they say
  // nothing about whether the new template works.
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
 * How long a healthy member takes at most to follow a leader, unless it has a lot of data to copy.
 */
const FOLLOWS_MS = 60_000

/**
 * Whether a pod is broken enough to restart. While there is no leader, a member that still answers
 * gets more time. It may only be waiting for a quorum, and that quorum may need its vote.
 *
 * With ephemeral storage, a restart loses the member's data. The pod is then restarted only if the
 * others serve without it, or if it is the only voter.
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
