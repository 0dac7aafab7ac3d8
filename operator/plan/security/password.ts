/**
 * Rules about the password with which the operator logs in to reconfigure the ensemble. Members
 * read the password from a Secret when they start. If that Secret is deleted and created again, the
 * leader doesn't know the new password until it restarts.
 */

import type { ObservedState } from '../../ports/observed.ts'
import { type PlanRule, refusedStep } from '../context.ts'
import { servingLeader } from '../gate.ts'
import { holdsLastCopy } from '../storage/last-copy.ts'
import { isUnreadyTooLong, lostDisks } from '../voters/repair.ts'
import { nextVoterToRemove } from '../voters/shrink.ts'

/**
 * Wraps a rule that sends requests to the leader, so that the rule runs only if the leader knows
 * the operator's current password. If the leader doesn't know it, a separate rule (`roll`) restarts
 * the leader.
 */
export function whenPasswordKnown(rule: PlanRule): PlanRule {
  return world => (unknownPasswordReason(world.observed) === undefined ? rule(world) : undefined)
}

/**
 * Reports a deadlock that arises when the operator's password has changed and a voter is broken.
 * The operator can't remove that voter until the leader knows the new password. The leader learns
 * the password only by restarting, but the operator restarts members only when all voters are
 * healthy. Restarting the leader while the broken voter is down may cost the quorum, so an
 * administrator must decide when to do it.
 */
export const passwordNeeded: PlanRule = ({ observed }) => {
  const message = unknownPasswordReason(observed)
  if (message === undefined) return undefined
  const [lost] = lostDisks(observed)
  if (lost !== undefined)
    return refusedStep('PasswordUnknown', `${lost.name} lost its disk; ${message}`)
  const dead = nextVoterToRemove(observed)
  if (dead === undefined || ('isReady' in dead && !isStuck(observed, dead))) return undefined
  return refusedStep(
    'PasswordUnknown',
    `${dead.name} is to be removed, and is not ready; ${message}`,
  )
}

function isStuck(observed: ObservedState, pod: Parameters<typeof isUnreadyTooLong>[1]): boolean {
  return !pod.isReady && isUnreadyTooLong(observed, pod)
}

/**
 * Reports that the leader doesn't know the operator's password. Normally the earlier rule `roll`
 * fixes that by restarting the leader. This rule is for clusters in which only administrators
 * restart members.
 */
export const passwordUnknown: PlanRule = ({ observed }) => {
  const message = unknownPasswordReason(observed)
  return message === undefined ? undefined : refusedStep('PasswordUnknown', message)
}

function unknownPasswordReason(observed: ObservedState): string | undefined {
  const leader = servingLeader(observed)
  // During a migration, the leader may be a member of the old ensemble. It doesn't need the
  // operator's password, because the operator logs in to it with separate credentials.
  if (leader === undefined || leader.old !== undefined) return undefined
  if (leader.credentialsUid === observed.credentialsUid) return undefined
  const advice = holdsLastCopy(observed, leader)
    ? "export the data first, because it won't survive that"
    : 'delete its pod'
  const until = `refuses reconfigurations until it restarts (${advice})`
  return `${leader.name} does not know the new password of the operator, and ${until}`
}
