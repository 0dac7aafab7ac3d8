/**
 * Moves voters to PVCs of another StorageClass, one at a time. Each voter leaves the configuration
 * before it loses its disk, and then joins again like a new voter.
 */
import { Annotation } from '../../desired/labels.ts'
import type { ObservedClaim, ObservedState } from '../../ports/observed.ts'
import {
  claimsOfVoter,
  committedMember,
  isMoving,
  joinWithAnd,
  nextJoiningPod,
  type PlanRule,
  reconfigStep,
  refusedStep,
  voterPods,
  voterSetOf,
  waitStep,
} from '../context.ts'
import { nextToStop, refusalOfRemoval } from '../stops/refusals.ts'
import { chooseNextLeader } from '../updates/rolling-restart.ts'
import { isTemplateOld } from './claim-settings.ts'

/**
 * The minimum number of voters for a move, so that two disks still hold the data while one voter
 * moves.
 */
const VOTERS_LEAST = 3

/**
 * Begins to move a voter to new PVCs. Followers move first. The leader hands over its leadership
 * before it moves.
 */
export const beginVolumeMove: PlanRule = ({ observed, gate }) => {
  if (!gate.isSettled || gate.voters.length < VOTERS_LEAST) return undefined
  if (!canMove(observed) || nextJoiningPod(observed) !== undefined) return undefined
  const due = voterPods(observed).filter(pod => oldClaims(observed, pod.ordinal).length > 0)
  if (due.length === 0) return undefined
  const { leader } = gate
  const next = nextToStop(observed, due, leader.id, refusalOfRemoval)
  if (next !== undefined && next.id !== leader.id) {
    const message = `${next.name} moves to new claims: it leaves the configuration first`
    return reconfigStep(gate, { leaving: [next.id] }, message)
  }
  if (leader.old !== undefined) return undefined
  const to = chooseNextLeader(observed, leader)?.id
  const message = `${leader.name} leads and moves to new claims last: it hands leadership over`
  return { step: 'passLead', from: leader, to, thenRestart: false, message }
}

/**
 * Replaces the PVCs and the pod of a member that has left the configuration. The PVC for
 * transaction logs is deleted first, because the member may start when only one of its two volumes
 * has been replaced. With only a new log volume, the member erases its data volume too, and so
 * starts empty. With only a new data volume, it would keep its old transaction logs.
 */
export const finishVolumeMove: PlanRule = ({ observed, gate }) => {
  if (!gate.isSettled) return undefined
  const replicas = Math.min(voterSetOf(observed)?.replicas ?? 0, observed.cluster.spec.voters)
  for (let ordinal = 0; ordinal < replicas; ordinal++) {
    const all = claimsOfVoter(observed, ordinal)
    if (all.some(claim => committedMember(observed, claim.id) !== undefined)) continue
    const old = canMove(observed) ? oldClaims(observed, ordinal) : []
    const unmarked = old.filter(claim => claim.leftAt === undefined)
    if (unmarked.length > 0) {
      const message = `marking ${joinWithAnd(unmarked.map(claim => claim.name))} as outdated`
      return { step: 'markLeft', claims: unmarked, version: gate.committed.version, message }
    }
    const claim = old.find(each => each.volume === 'log') ?? old[0]
    if (claim !== undefined) {
      const message = `claim ${claim.name} is replaced: the StorageClass has changed`
      return { step: 'deleteClaim', claim, message }
    }
    // If a PVC is already being deleted for a move, finish the move even if the spec has changed
    // again. The deletion can't be undone.
    const going = all.find(each => each.isDeleting && each.annotations?.[Annotation.movesTo])
    if (going === undefined) continue
    const pod = voterPods(observed).find(each => each.ordinal === ordinal && !each.isTerminating)
    if (pod === undefined) return waitStep('Moving', `claim ${going.name} is being deleted`)
    return {
      step: 'restartPod',
      pod,
      reason: 'Moved',
      message: `${pod.name} starts with new claims`,
    }
  }
  return undefined
}

/**
 * Reports why voters haven't begun to move to another StorageClass. This rule runs after
 * `beginVolumeMove`.
 */
export const reportHeldVolumeMove: PlanRule = ({ observed }) => {
  const { missingClass, cluster } = observed
  const due = voterPods(observed).filter(pod => oldClaims(observed, pod.ordinal).length > 0)
  if (due.length === 0) return undefined
  const held = (message: string): ReturnType<PlanRule> =>
    refusedStep(
      'MoveRefused',
      `${joinWithAnd(due.map(pod => pod.name))} cannot move to new claims: ${message}`,
    )
  if (missingClass !== undefined) return held(`StorageClass ${missingClass} does not exist`)
  if (cluster.spec.update.strategy === 'OnDelete') return held('expected update.strategy: Rolling')
  return cluster.spec.voters < VOTERS_LEAST
    ? held(`expected ${VOTERS_LEAST} voters or more; you can reduce them again after the move`)
    : waitStep('Moving', 'the move to new claims has not begun yet')
}

/** Checks whether a deleted PVC would be replaced by one with the StorageClass from the spec. */
function canMove(observed: ObservedState): boolean {
  const { missingClass, cluster } = observed
  const isAllowed = cluster.spec.update.strategy !== 'OnDelete' && missingClass === undefined
  return isAllowed && !isTemplateOld(observed, 'storageClassName')
}

function oldClaims(observed: ObservedState, ordinal: number): readonly ObservedClaim[] {
  return claimsOfVoter(observed, ordinal).filter(
    claim => isMoving(observed, claim) && !claim.isDeleting,
  )
}
