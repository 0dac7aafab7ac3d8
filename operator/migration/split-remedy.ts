/**
 * Tells the user what to do about a split brain between the old and the new members during a
 * migration.
 */

import { hasOldVoters, joinWithAnd, knownVoters } from '../plan/context.ts'
import type { ObservedState } from '../ports/observed.ts'
import { isOldMember } from './desired.ts'

/**
 * Returns the advice for the user. Returns undefined if no migration is in progress, or if the
 * split brain is between this cluster's own pods.
 */
export function oldMembersRemedy(observed: ObservedState): string | undefined {
  const { cluster, migration, pods, split } = observed
  if (migration === undefined || split === undefined) return undefined
  const own = split.filter(({ name }) => pods.some(pod => pod.name === name))
  if (own.length > 1 || own.some(({ isStray }) => isStray)) return undefined
  if (knownVoters(observed).every(voter => isOldMember(cluster.meta, voter))) {
    return 'No new member votes. Stop the old members whose data you give up.'
  }
  const steps = [
    'stop all old members for good',
    'lead their clients to the new ones',
    'set migrateFrom.stage to Finish with MemberDown in migrateFrom.accept',
    ...(hasOldVoters(observed) ? ['decide with spec.recover if no quorum is left'] : []),
  ]
  const loss = 'What the old members wrote on their own is lost'
  return `To keep the data of the new members, ${joinWithAnd(steps)}. ${loss}: see docs/migrate/live.md.`
}
