/**
 * The operator's password for reconfigurations. Members learn it when they start. If the Secret
 * was deleted and created again, the leader knows the new password only after a restart.
 */
import type { Observed } from '../ports/observed.ts'
import { servingLeader } from './gate.ts'
import { isLate, lostDisks } from './repair.ts'
import { victim } from './shrink.ts'
import { type Rule, refused } from './world.ts'

/**
 * Wraps a rule that sends requests to the leader, so that it runs only if the leader knows the
 * password. Otherwise `roll` restarts the leader.
 */
export function whenPasswordKnown(rule: Rule): Rule {
  return world => (unknownPasswordReason(world.observed) === undefined ? rule(world) : undefined)
}

/**
 * Reports a deadlock over the password. The leader learns the new password only by restarting, but
 * restarts wait until every voter is settled, and a broken voter can't be removed without the
 * password. If the leader restarts while that voter is down, the ensemble may lose its quorum, so
 * an administrator must decide when to do it.
 */
export const passwordNeeded: Rule = ({ observed }) => {
  const message = unknownPasswordReason(observed)
  if (message === undefined) return undefined
  const [lost] = lostDisks(observed)
  if (lost !== undefined)
    return refused('PasswordUnknown', `${lost.name} lost its disk; ${message}`)
  const dead = victim(observed)
  if (dead === undefined || ('isReady' in dead && !isStuck(observed, dead))) return undefined
  return refused('PasswordUnknown', `${dead.name} is to be removed, and is not ready; ${message}`)
}

function isStuck(observed: Observed, pod: Parameters<typeof isLate>[1]): boolean {
  return !pod.isReady && isLate(observed, pod)
}

/**
 * Reports a leader that doesn't know the password, in clusters where only administrators restart
 * members. It runs after `roll`.
 */
export const passwordUnknown: Rule = ({ observed }) => {
  const message = unknownPasswordReason(observed)
  return message === undefined ? undefined : refused('PasswordUnknown', message)
}

function unknownPasswordReason(observed: Observed): string | undefined {
  const leader = servingLeader(observed)
  // The leader of a migration's old ensemble doesn't need this password, because the operator logs
  // in to it with separate credentials.
  if (leader === undefined || leader.old !== undefined) return undefined
  if (leader.credentialsUid === observed.credentialsUid) return undefined
  const until = 'refuses reconfigurations until it restarts (delete its pod)'
  return `${leader.name} does not know the new password of the operator, and ${until}`
}
