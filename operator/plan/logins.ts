/**
 * Reports whether all members have the current users and passwords. This is a condition of the
 * ZkCluster, because a deleted ZkUser has no status that could show that a member still accepts it.
 */
import type { Observed, ObservedPod } from '../ports/observed.ts'
import { ageMs, lastCondition } from './clocks.ts'
import { type Finding, no, unknown, yes } from './finding.ts'
import { listed, type Rule, refused } from './world.ts'

export const LOGINS_APPLIED = 'LoginsApplied'

/**
 * How long members get to load new logins. Kubelets update a mounted Secret within two minutes,
 * even if nothing prompts them.
 */
const DELIVERY_MS = 180_000

/** The condition LoginsApplied. Undefined for a cluster without passwords. */
export function loginsFinding(observed: Observed): Finding | undefined {
  const { revision, deletedUsers = [] } = observed.logins ?? {}
  if (revision === undefined || observed.cluster.spec.kerberos !== undefined) return undefined
  if (deletedUsers.length > 0) {
    const users = listed(deletedUsers)
    return no('Paused', `deleted ZkUsers can still log in while spec.paused is true: ${users}`)
  }
  // A member that reports no revision doesn't use these passwords at all.
  const behind = observed.pods.filter(
    ({ answer }) => (answer?.loginRevision ?? revision) < revision,
  )
  if (behind.length > 0) {
    const text = `members may still accept deleted users and replaced passwords: ${namesOf(behind)}`
    return no(isOverdue(observed) ? 'LoginsOutdated' : 'Delivering', text)
  }
  // A member that isn't ready serves no clients, and reports its revision when it is back.
  const unheard = observed.pods.filter(({ isReady, answer }) => isReady && answer === undefined)
  return unheard.length > 0
    ? unknown('MembersUnheard', `members do not report their users: ${namesOf(unheard)}`)
    : yes('Applied', 'all members have the present users and passwords')
}

/**
 * Reports logins that are overdue on some members. Changing users is routine, so a normal delay
 * doesn't affect Ready or Degraded.
 */
export const reportOutdatedLogins: Rule = ({ observed }) => {
  const finding = loginsFinding(observed)
  if (finding?.reason !== 'LoginsOutdated') return undefined
  const remedy = 'see docs/troubleshooting/alerts.md#zkloginsoutdated'
  return refused('LoginsOutdated', `${finding.message}; ${remedy}`)
}

function isOverdue(observed: Observed): boolean {
  const before = lastCondition(observed, LOGINS_APPLIED)
  return before?.status === 'False' && ageMs(observed, before) > DELIVERY_MS
}

function namesOf(pods: readonly ObservedPod[]): string {
  return listed(pods.map(pod => pod.name))
}
