/** Describes a split (observe/leaders.ts) for users. */
import type { Observed } from '../ports/observed.ts'
import { hasOldVoters, listed } from './world.ts'

export const TWO_ENSEMBLES = 'TwoEnsembles'

/** Undefined: the ensemble is not split. */
export function splitText(observed: Observed): string | undefined {
  const sides = observed.split?.map(({ name, voters, isStray }) => {
    const but = isStray ? ', which the committed voters did not choose' : ''
    return `${name} leads voters ${voters.join(',')}${but}`
  })
  return sides && `the ensemble is split: ${sides.join('; ')}`
}

/** Undefined unless an old member of a migration leads one side. */
export function oldMembersRemedy(observed: Observed): string | undefined {
  const { migration, split } = observed
  const isLeading = migration?.members.some(old => split?.some(({ name }) => name === old.name))
  if (isLeading !== true) return undefined
  const steps = [
    'stop all old members for good',
    'lead their clients to the new ones',
    'set migrateFrom.stage to Finish with MemberDown in migrateFrom.accept',
    ...(hasOldVoters(observed) ? ['decide with spec.recover if no quorum is left'] : []),
  ]
  const loss = 'What the old members wrote on their own is lost'
  return `To keep the data of the new members, ${listed(steps)}. ${loss}: see docs/operations/migrate.md.`
}
