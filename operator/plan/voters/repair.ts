/**
 * Repairs members that have a broken pod template or a lost disk, and waits for members that are
 * starting or stopping.
 */

import { votersOf } from '../../../lib/wire/config-string.ts'
import type { ObservedClaim, ObservedPod, ObservedState } from '../../ports/observed.ts'
import {
  claimsOfVoter,
  hasClaims,
  isCommittedVoter,
  isInitialized,
  isPodOutdated,
  joinWithAnd,
  knownVoters,
  type PlanRule,
  reconfigStep,
  refusedPod,
  refusedStep,
  voterPods,
  voterSetOf,
  waitStep,
} from '../context.ts'
import { checkChangeGate, problemSuffix, quorumSize, servingLeader } from '../gate.ts'
import { strandedSuffix } from '../stops/connections.ts'
import { holdsLastCopy } from '../storage/last-copy.ts'
import { growingClaims } from '../storage/volumes.ts'
import { changeText } from '../updates/changes.ts'
import { isRestartRequested, requestedRestartText } from '../updates/restarts.ts'

/**
 * Marks the PersistentVolumeClaims of a serving voter as holding data. The operator normally does
 * that when the voter joins, but may have missed it. The mark is certain to be right, because a
 * member that is configured as a voter never starts on an empty disk.
 */
export const markServing: PlanRule = ({ observed }) => {
  if (!hasClaims(observed)) return undefined
  for (const pod of voterPods(observed)) {
    if (!servesAsVoter(observed, pod)) continue
    const claims = claimsOfVoter(observed, pod.ordinal).filter(isClaimUnmarked)
    if (claims.length === 0) continue
    const message = `${pod.name} serves and votes: its disk holds data of the ensemble`
    return { step: 'markInitialized', claims, set: undefined, message }
  }
  return undefined
}

function servesAsVoter(observed: ObservedState, { id, answer }: ObservedPod): boolean {
  return answer?.isServing === true && answer.isVoting && isCommittedVoter(observed, id)
}

/**
 * Checks whether the operator still has to mark the PersistentVolumeClaim as holding a voter's
 * data. That is the case if the claim has no such mark, or if its member has been removed from the
 * ensemble since the claim was marked.
 */
export function isClaimUnmarked({ initialized, leftAt }: ObservedClaim): boolean {
  return initialized === undefined || leftAt !== undefined
}

/**
 * Repairs a voter that has lost its disk. Such a voter has forgotten which writes it acknowledged,
 * so committed writes could be lost if it voted. The operator therefore removes it from the
 * configuration first. The member then starts empty, and joins like a new one. Until the removal,
 * the member waits, because node/config/pod.ts doesn't start a configured voter on an empty disk.
 */
export const lostDisk: PlanRule = ({ observed }) => {
  const lost = lostDisks(observed)
  const [first] = lost
  if (first === undefined) return undefined
  const { committed } = observed
  // A lost disk can't be repaired without a quorum. The condition DataAtRisk reports that
  // situation.
  if (servingLeader(observed) === undefined || committed === undefined) return undefined
  const message = lostDisksText(lost)
  const voters = votersOf(committed).length
  if (voters - lost.length < quorumSize(voters)) {
    return refusedStep('DiskLost', `${message}, which leaves no quorum`)
  }
  const open = checkChangeGate(observed, new Set(lost.map(pod => pod.id)))
  if (!open.isSettled) return waitStep('DiskLost', `${message}; the repair waits: ${open.message}`)
  const remedy = 'removing it from the ensemble, so that it can rejoin and copy the data'
  return reconfigStep(open, { leaving: [first.id] }, `${first.name} lost its disk: ${remedy}`)
}

/**
 * Returns the pods of voters that seem to have lost their disk, because one of their
 * PersistentVolumeClaims isn't marked as holding data.
 */
export function lostDisks(observed: ObservedState): readonly ObservedPod[] {
  if (!hasClaims(observed) || !isInitialized(observed)) return []
  const voters = new Set(knownVoters(observed).map(each => each.id))
  return voterPods(observed).filter(pod => {
    const claims = claimsOfVoter(observed, pod.ordinal)
    return (
      voters.has(pod.id) &&
      !servesAsVoter(observed, pod) &&
      claims.some(claim => claim.initialized === undefined && claim.leftAt === undefined)
    )
  })
}

/** Names the voters that have lost their disks, as in `zk-1 lost its disk`. */
export function lostDisksText(pods: readonly { readonly name: string }[]): string {
  return `${joinWithAnd(pods.map(pod => pod.name))} lost ${pods.length === 1 ? 'its disk' : 'their disks'}`
}

/**
 * Restarts a broken pod that has an outdated template, without waiting for the rolling restart to
 * reach it. The pod isn't serving anyway, and the newer template may repair it.
 *
 * The rule does nothing unless the newer template seems to work. So it doesn't act while a pod is
 * missing, or while a pod with the newer template is broken too. The rule must run before the rule
 * `lostDisk`, which would otherwise wait for the broken pod to become healthy.
 */
export const restartUnreadyFirst: PlanRule = ({ observed }) => {
  if (observed.cluster.spec.update.strategy === 'OnDelete') return undefined
  const voters = voterPods(observed)
  if (voters.some(pod => pod.isTerminating)) return undefined
  if (voters.length < (voterSetOf(observed)?.replicas ?? 0)) return undefined
  // Ignore voters that have lost their disk. They wouldn't start with any template, so they say
  // nothing about whether the new template works.
  const waiting = new Set(lostDisks(observed))
  const isProven = voters
    .filter(pod => !isPodOutdated(observed, pod) && !waiting.has(pod))
    .every(pod => pod.isReady || pod.answer !== undefined)
  if (!isProven) return undefined
  const broken = voters.find(
    pod => !pod.isReady && isPodOutdated(observed, pod) && isBroken(observed, pod),
  )
  if (broken === undefined) return undefined
  return {
    step: 'restartPod',
    pod: broken,
    growing: growingClaims(observed, broken),
    reason: 'Unready',
    message: `restarting ${broken.name}, because ${changeText(observed, broken)}, and the pod is not ready${problemSuffix(broken)}`,
  }
}

/** Restarts a broken member on request. The ensemble can't settle before, and doesn't need it. */
export const restartBrokenOnRequest: PlanRule = ({ observed }) => {
  const pod = observed.pods.find(
    each => isRestartRequested(observed, each) && !each.isReady && isBroken(observed, each),
  )
  return pod && { step: 'restartPod', pod, reason: 'Requested', message: requestedRestartText(pod) }
}

/**
 * The longest time that a healthy member needs to start following a leader, unless it has a lot of
 * data to copy.
 */
const FOLLOWS_MS = 60_000

/**
 * Checks whether a pod is so broken that it should be restarted. While there is no leader, a member
 * that still answers the operator gets more time before it counts as broken. That member may just
 * be waiting for a quorum, and the others may need its vote to form one.
 *
 * A pod with the last copy of the data is passed over, so that the other voters are repaired first.
 */
function isBroken(observed: ObservedState, pod: ObservedPod): boolean {
  const { answer, changedMs } = pod
  if (answer?.isServing === true || holdsLastCopy(observed, pod)) return false
  const isSpare = servingLeader(observed) !== undefined || voterPods(observed).length === 1
  if (answer === undefined) return true
  return isSpare ? observed.nowMs - changedMs > FOLLOWS_MS : isUnreadyTooLong(observed, pod)
}

/**
 * Waits for any member that is restarting, starting or stopping, so that only one changes at a
 * time.
 */
export const awaitChangingMember: PlanRule = ({ observed }) => {
  const set = voterSetOf(observed)
  const voters = voterPods(observed)
  const going = voters.find(pod => pod.isTerminating)
  if (going !== undefined)
    return waitStep('MemberStopping', `${going.name} is stopping${problemSuffix(going)}`)
  if (set !== undefined && voters.length < set.replicas) {
    const refusal = refusedPod(observed, set)
    if (refusal !== undefined) return refusedStep('MemberRefused', refusal)
    return waitStep('MemberMissing', `${voters.length} of ${set.replicas} voters have a pod`)
  }
  const unready = voters.find(pod => !pod.isReady)
  if (unready === undefined) return undefined
  const problem = problemSuffix(unready) || strandedSuffix(observed, unready)
  return isUnreadyTooLong(observed, unready)
    ? refusedStep('MemberNotReady', `${unready.name} does not become ready${problem}`)
    : waitStep('MemberStarting', `${unready.name} is not ready yet${problem}`)
}

/** Whether the pod has been unready for longer than the spec allows. */
export function isUnreadyTooLong(observed: ObservedState, pod: ObservedPod): boolean {
  const { progressDeadlineSeconds } = observed.cluster.spec.update
  return observed.nowMs - pod.changedMs > progressDeadlineSeconds * 1000
}

export const waitUntilSettled: PlanRule = ({ gate }) =>
  gate.isSettled ? undefined : waitStep('NotSettled', gate.message)
