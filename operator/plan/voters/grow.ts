/** Adds voters, one at a time: each starts, synchronises, and only then gets a vote. */
import { memberDomain } from '../../desired/names.ts'
import { claimedVolumes } from '../../desired/pod.ts'
import { serverLine } from '../../desired/zoo-cfg.ts'
import type { MemberAnswer } from '../../ports/ensemble-api.ts'
import { isBehind } from '../../ports/lag.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { isFresh } from '../clocks.ts'
import {
  claimsOfVoter,
  nextJoiningPod,
  type PlanRule,
  reconfigStep,
  voterSetOf,
  waitStep,
} from '../context.ts'
import type { Leader } from '../gate.ts'
import { spaceShortage } from '../storage/disk-space.ts'
import { isClaimUnmarked } from './repair.ts'

/**
 * Makes a new pod a voter once it has all transactions. The pod starts as an observer, so that it
 * can't form a quorum of its own. Before the reconfiguration, the operator marks the pod's PVCs as
 * initialized. It would otherwise take the new voter for one that has lost its disk.
 */
export const promoteToVoter: PlanRule = ({ observed, desired, gate }) => {
  const joiner = nextJoiningPod(observed)
  if (joiner === undefined || !gate.isSettled) return undefined
  const { leader, voters } = gate
  const message = unsyncedReason(observed, joiner, leader)
  if (message !== undefined) return waitStep('MemberSyncing', message)
  // If the new member lacks disk space, it must not become a voter yet. Later planning rules may
  // provide the space. If none does, `reportLittleRoom` reports the shortage.
  if (spaceShortage(observed, joiner) !== undefined) return undefined
  const claims = claimsOfVoter(observed, joiner.ordinal)
  if (claims.length < claimedVolumes(observed.cluster.spec).length) {
    return waitStep('ClaimMissing', `some claims of ${joiner.name} do not exist yet`)
  }
  const unmarked = claims.filter(isClaimUnmarked)
  if (unmarked.length > 0) {
    return {
      step: 'markInitialized',
      claims: unmarked,
      set: undefined,
      message: `${joiner.name} has synced: its disk holds data of the ensemble`,
    }
  }
  const host = `${joiner.name}.${memberDomain(desired.input)}`
  const joining = [serverLine(joiner.id, host, 'participant')]
  const change = `scaling from ${voters.length} to ${voters.length + 1} voters`
  return reconfigStep(gate, { joining }, `${joiner.name} has synced: ${change}`)
}

/**
 * Returns why a pod doesn't count as synchronised. Normally both the member and the leader must
 * confirm that the member is in sync. If the leader belongs to the old ensemble of a migration,
 * only the member is asked.
 */
function unsyncedReason(
  observed: ObservedState,
  pod: ObservedPod,
  leader: Leader,
): string | undefined {
  const { name, answer } = pod
  if (answer?.isServing !== true) return `${name} is not synced yet`
  if (isBehind(answer, leader.answer)) return `${name} is still catching up with ${leader.name}`
  if (leader.old === undefined && countedBeside(answer, leader) === 0)
    return `${leader.name} does not count ${name} as synced yet`
  return isFresh(observed, pod) ? `${name} synced only moments ago` : undefined
}

/**
 * Returns how many synchronised members of the same kind as the given member the leader reports.
 * For an observer, these are the observers. For any other member, they are the non-voting
 * followers.
 */
function countedBeside({ role }: MemberAnswer, { answer: { leader } }: Leader): number {
  if (leader === undefined) return 0
  return role === 'observer' ? leader.syncedObservers : leader.syncedNonVotingFollowers
}

export const growVoters: PlanRule = ({ observed, desired, gate }) => {
  const set = voterSetOf(observed)
  const { spec } = observed.cluster
  if (set === undefined || !gate.isSettled || set.replicas >= spec.voters) return undefined
  if (nextJoiningPod(observed) !== undefined) return undefined
  const next = set.replicas
  const name = `${set.name}-${next}`
  if (claimsOfVoter(observed, next).some(claim => claim.isDeleting)) {
    return waitStep('ClaimDeleting', `the old claim of ${name} is still being deleted`)
  }
  const objects = [desired.voterSet(next + 1, set.claimSizes)]
  return {
    step: 'apply',
    objects,
    message: `starting ${name}, which will become a voter once it has synced`,
  }
}
