/**
 * Reports whether all members have the current users and passwords. The report is a condition of
 * the ZkCluster and not of each ZkUser. A member may still accept a user whose ZkUser was deleted,
 * and then no ZkUser is left to show the problem.
 */
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import { joinWithAnd, type PlanRule, refusedStep } from '../context.ts'
import { type Problem, problem, uncertainty } from '../status/finding.ts'

const LOGINS_APPLIED = 'LoginsApplied'

/**
 * How long members may take to load new logins before they are reported as outdated. A kubelet
 * normally updates a mounted Secret within two minutes by itself.
 */
const DELIVERY_MS = 180_000

export function hasPasswords({ logins, cluster }: ObservedState): boolean {
  return logins?.revision !== undefined && cluster.spec.kerberos === undefined
}

export function loginsProblem(observed: ObservedState): Problem | undefined {
  if (!hasPasswords(observed)) return undefined
  const { revision = 0, failure, deletedUsers = [] } = observed.logins ?? {}
  const applied = [LOGINS_APPLIED]
  if (deletedUsers.length > 0) {
    const text = `deleted ZkUsers can still log in while spec.paused is true: ${joinWithAnd(deletedUsers)}`
    return problem('Paused', text, applied)
  }
  if (failure !== undefined) {
    const text = `the users can't be updated, so deleted users and replaced passwords may still work: ${failure}`
    return problem(isOverdue(observed) ? 'LoginsOutdated' : 'UpdateFailed', text, applied)
  }
  // Skip members that report no revision of the logins, because they don't use these passwords at
  // all.
  const behind = observed.pods.filter(
    ({ answer }) => (answer?.loginRevision ?? revision) < revision,
  )
  if (behind.length > 0) {
    const text = `these members lack the last change of users, and still accept any deleted users or replaced passwords: ${namesOf(behind)}`
    return problem(isOverdue(observed) ? 'LoginsOutdated' : 'Delivering', text, applied)
  }
  // A member that doesn't answer matters only if it is ready. An unready member serves no clients,
  // and will report which logins it has when it is back.
  const unheard = observed.pods.filter(({ isReady, answer }) => isReady && answer === undefined)
  const text = unheard.length > 0 && `members do not report their users: ${namesOf(unheard)}`
  return uncertainty('MembersUnheard', text, applied)
}

/**
 * Reports members that are taking too long to load changed logins. Changing users is routine, so a
 * normal delay doesn't affect the conditions Ready and Degraded.
 */
export const reportOutdatedLogins: PlanRule = ({ observed }) => {
  const finding = loginsProblem(observed)
  if (finding?.reason !== 'LoginsOutdated') return undefined
  const remedy = 'see docs/troubleshooting/alerts.md#zkloginsoutdated'
  return refusedStep('LoginsOutdated', `${finding.message}; ${remedy}`)
}

function isOverdue(observed: ObservedState): boolean {
  const before = lastCondition(observed, LOGINS_APPLIED)
  return before?.status === 'False' && ageMs(observed, before) > DELIVERY_MS
}

function namesOf(pods: readonly ObservedPod[]): string {
  return joinWithAnd(pods.map(pod => pod.name))
}
