/** Removes voters, one at a time. */

import { VOTERS_MAX } from '../../../lib/kubernetes/zk-cluster.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import { voterId, voterName } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import {
  claimsOfVoter,
  committedMember,
  type PlanRule,
  reconfigStep,
  voterPods,
  voterSetOf,
} from '../context.ts'
import { checkChangeGate, problemSuffix } from '../gate.ts'
import { canStartAgain } from '../security/tls-secrets.ts'
import { needsAllVoters } from '../storage/keep-last-copy.ts'
import { chooseNextLeader } from '../updates/rolling-restart.ts'

/**
 * Cleans up after a voter has been removed. It marks the voter's PVCs as outdated, and removes the
 * pod. It then deletes the PVCs, unless the spec says to retain them. The mark keeps a later member
 * from starting on a retained PVC with the outdated configuration that is stored there.
 */
export const cleanUpRemovedVoter: PlanRule = ({ observed, desired }) => {
  const { committed, cluster } = observed
  const set = voterSetOf(observed)
  if (set === undefined || committed === undefined) return undefined
  const last = set.replicas - 1
  if (set.replicas > cluster.spec.voters && !isMember(observed, voterId(cluster, last))) {
    const claims = claimsOfVoter(observed, last).filter(claim => claim.leftAt === undefined)
    const name = `${set.name}-${last}`
    if (claims.length > 0) {
      const message = `${name} is no longer a member: marking its disk as outdated`
      return { step: 'markLeft', claims, version: committed.version, message }
    }
    const objects = [desired.voterSet(last, set.claimSizes)]
    return { step: 'apply', objects, message: `${name} is no longer a member: deleting its pod` }
  }
  const claim = observed.claims.find(
    each =>
      each.ordinal >= set.replicas &&
      each.leftAt !== undefined &&
      !each.isDeleting &&
      !isMember(observed, each.id) &&
      !voterPods(observed).some(pod => pod.ordinal === each.ordinal),
  )
  if (claim === undefined || cluster.spec.storage.whenScaled === 'Retain') return undefined
  const message = `claim ${claim.name} belongs to a removed voter, and the policy is Delete`
  return { step: 'deleteClaim', claim, message }
}

function isMember(observed: ObservedState, id: number): boolean {
  return committedMember(observed, id) !== undefined
}

/**
 * Returns the voter to remove next, which is the one with the highest id in the committed
 * configuration. Returns undefined unless there are more voters than the spec asks for, and
 * the data is safe without one of them.
 */
export function nextVoterToRemove(
  observed: ObservedState,
): ObservedPod | { readonly id: number; readonly name: string } | undefined {
  const { committed, cluster } = observed
  // During a migration, the voters may include members of the old ensemble. So the number of voters
  // can't be compared with the number in the spec.
  if (committed === undefined || observed.migration !== undefined) return undefined
  if (needsAllVoters(observed)) return undefined
  const ids = votersOf(committed).map(member => member.id)
  const id = Math.max(...ids)
  if (ids.length <= cluster.spec.voters || id < voterId(cluster, cluster.spec.voters))
    return undefined
  const name = voterName(cluster, id)
  return voterPods(observed).find(pod => pod.id === id) ?? { id, name }
}

/**
 * Removes a voter that the spec no longer asks for, if that voter is down. This only requires that
 * the other voters are in sync with a stable leader.
 */
export const removeDeadVoter: PlanRule = ({ observed }) => {
  const dead = nextVoterToRemove(observed)
  if (dead === undefined || ('isReady' in dead && dead.isReady)) return undefined
  const open = checkChangeGate(observed, new Set([dead.id]))
  if (!open.isSettled || open.leader.id === dead.id) return undefined
  const problem = 'isReady' in dead ? problemSuffix(dead) : ''
  const message = `removing voter ${dead.name}, which is not ready${problem}`
  return reconfigStep(open, { leaving: [dead.id] }, message)
}

/**
 * Removes former voters that a recovery has turned into observers, if the spec no longer asks for
 * them. That is the case if their ids are higher than the id of the last voter in the spec.
 */
export const removeDemotedVoter: PlanRule = ({ observed, gate: open }) => {
  if (!open.isSettled) return undefined
  const { cluster } = observed
  const [last, most] = [voterId(cluster, cluster.spec.voters - 1), voterId(cluster, VOTERS_MAX - 1)]
  const leaving = open.committed.members
    .filter(({ id, role }) => role === 'observer' && id > last && id <= most)
    .map(member => member.id)
  if (leaving.length === 0) return undefined
  return reconfigStep(open, { leaving }, `removing former voters ${leaving.join(', ')}`)
}

export const shrinkVoters: PlanRule = world => {
  const { observed, gate: open } = world
  const going = nextVoterToRemove(observed)
  if (going === undefined || !open.isSettled) return undefined
  const { leader, voters } = open
  if (leader.old === undefined && going.id === leader.id) {
    return {
      step: 'passLead',
      from: leader,
      to: chooseNextLeader(observed, leader)?.id,
      // If the leadership transfer fails, restart the leader instead, but only if its pod can start
      // again. The leader is still a voter at this point. If it is one of only two voters, no new
      // leader can be elected until its pod is back.
      thenRestart: canStartAgain(world),
      message: `transferring leadership away from ${leader.name} before removing it`,
    }
  }
  const message = `removing voter ${going.name}: scaling from ${voters.length} to ${voters.length - 1} voters`
  return reconfigStep(open, { leaving: [going.id] }, message)
}
