/** Finds the parts of the spec that haven't taken effect yet. These don't make a cluster Degraded. */
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { hasOldTemplate, isPodOutdated, isStopped, unprocessedTemplateText } from '../context.ts'
import { postponedSeparationText } from '../placement/separation.ts'
import type { Plan } from '../plan.ts'
import { isPausedStep, reasonOfStep } from '../steps.ts'
import { listed, type Problem, problem, uncertainty } from './finding.ts'

export function unfinishedChanges(
  observed: ObservedState,
  plan: Plan,
): readonly (Problem | undefined)[] {
  const { step, gate } = plan
  // A paused cluster stays Ready, so that pausing doesn't trigger an alert.
  const isBusy = step.step !== 'settled' && !isPausedStep(step)
  const waiting = isStopped(observed) ? ['ScaleAllowed'] : ['Ready', 'ScaleAllowed']
  return [
    problem(reasonOfStep(step), isBusy && step.message, ['Ready']),
    problem('NotSettled', !gate.isSettled && gate.message, waiting),
    otherVoters(observed),
    ...outdatedMembers(observed, plan),
    problem('Paused', observed.cluster.spec.paused && 'spec.paused is true', ['Paused']),
  ]
}

function otherVoters({ committed, cluster, migration }: ObservedState): Problem | undefined {
  const aligned = ['MembersAligned']
  if (committed === undefined)
    return uncertainty('NoLeader', 'the configuration is unknown', aligned)
  if (migration !== undefined) {
    const message = 'members of the old ensemble are still in the configuration'
    return problem('Migrating', message, aligned)
  }
  const [voters, wanted] = [votersOf(committed).length, cluster.spec.voters]
  const message = voters !== wanted && `${voters} voters, the spec asks for ${wanted}`
  return problem(voters < wanted ? 'Growing' : 'Shrinking', message, aligned)
}

function outdatedMembers(
  observed: ObservedState,
  { desired }: Plan,
): readonly (Problem | undefined)[] {
  const { pods } = observed
  const [applied, upgrade] = [['ConfigurationApplied'], ['UpgradeInProgress']]
  const oldTemplate =
    hasOldTemplate(observed, desired) && 'the StatefulSet of the voters does not match the spec yet'
  const stale = pods.filter(pod => isPodOutdated(observed, pod))
  const restarts =
    stale.length > 0 && `${stale.length} of ${pods.length} pods still have to restart`
  const shared = postponedSeparationText(observed, desired.input.facts.postponedSeparations)
  const reading = pods.filter(({ answer }) => answer && answer.settings !== desired.settingsHash)
  const late = listed('members that have not read the new settings yet', reading)
  return [
    problem('TemplateOld', oldTemplate, applied),
    uncertainty('TemplateOld', oldTemplate, upgrade),
    uncertainty('NoMembers', pods.length === 0 && 'no member has a pod', applied),
    uncertainty('TemplateNotSeen', unprocessedTemplateText(observed), [...applied, ...upgrade]),
    problem('RestartNeeded', listed('members with an older configuration', stale), applied),
    problem('Restarting', restarts, upgrade),
    problem('NodeShared', shared, applied),
    problem('SettingsOnTheirWay', late, applied),
  ]
}
