/** Describes a split (observe/leaders.ts) for users. */
import { isOldMember } from '../desired/migrate.ts'
import type { Observed } from '../ports/observed.ts'
import { hasOldVoters, knownVoters, listed } from './world.ts'

export const TWO_ENSEMBLES = 'TwoEnsembles'

/** Undefined: the ensemble is not split. */
export function splitText(observed: Observed): string | undefined {
  const witness = observed.pods.find(({ answer }) => answer?.split !== undefined)
  if (witness !== undefined && (observed.split?.length ?? 0) < 2) {
    return `${witness.name} reports that ${witness.answer?.split}`
  }
  const sides = observed.split?.map(({ name, voters, isStray }) => {
    const but = isStray ? ', which the committed voters did not choose' : ''
    return `${name} leads voters ${voters.join(',')}${but}`
  })
  return sides && `the ensemble is split: ${sides.join('; ')}`
}

/** Undefined outside a migration, or if the split is between pods of this cluster. */
export function oldMembersRemedy(observed: Observed): string | undefined {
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
  return `To keep the data of the new members, ${listed(steps)}. ${loss}: see docs/operations/migrate.md.`
}
