/** Creates a login for each ZkUser, and reports whether the members have received these logins. */

import type { ZkCluster } from '../api/objects.ts'
import { formatTime } from '../api/time.ts'
import type { ZkUserStatus } from '../api/types.ts'
import { type Login, type Logins } from '../observe/stored-logins.ts'
import { joinWithAnd } from '../plan/context.ts'
import type { ConditionFinding } from '../plan/status/finding.ts'
import { conditionFalse, conditionTrue } from '../plan/status/finding.ts'
import type { Pki } from '../ports/pki.ts'
import { allowedSubtrees, loginName, refusedUsers } from './admission.ts'
import { nextRevision } from './logins.ts'
import { type MemberPod, membersWithOldLogins } from './members.ts'
import { findingFromError } from './not-ready.ts'
import { wasReady, type ZkUser } from './objects.ts'
import { generatedCredentials, givenPassword, type PasswordPorts } from './passwords.ts'
import { type UserCertificate, UserCertificates } from './user-certificates.ts'

export interface JudgedUser {
  readonly user: ZkUser
  /** The login name, or undefined if the cluster doesn't accept the user. */
  readonly name: string | undefined
  readonly login: Login | undefined
  readonly problem: ConditionFinding | undefined
}

export async function judgeUsers(
  ports: PasswordPorts & { readonly pki: Pki },
  cluster: ZkCluster,
  all: readonly ZkUser[],
  before: Logins,
  nowMs: number,
): Promise<readonly JudgedUser[]> {
  const users = all.filter(({ meta }) => !meta.isDeleting)
  const known = new Map(before.users.map(login => [login.uid, login]))
  const refusals = refusedUsers(cluster, users, new Set(known.keys()))
  const certificates = new UserCertificates(ports, cluster, nowMs)
  const judge = async (user: ZkUser): Promise<JudgedUser> => {
    const { meta, spec } = user
    const refusal = refusals.get(meta.uid)
    if (refusal !== undefined) return { user, name: undefined, login: undefined, problem: refusal }
    const name = loginName(cluster, user)
    let login = known.get(meta.uid)
    let problem: ConditionFinding | undefined
    try {
      const found: UserCertificate & { readonly password: string } =
        spec.password === undefined
          ? await generatedCredentials(ports, cluster, user, name, certificates)
          : { password: await givenPassword(ports, meta.namespace, cluster.meta, spec.password) }
      const { password, subject } = found
      const since = nextRevision(before, nowMs)
      if (password !== login?.password) {
        const previous = { previous: login?.password, previousSubject: login?.subject }
        login = { uid: meta.uid, name, password, since, ...previous }
      }
      if (subject !== login.subject) login = { ...login, subject, subjectSince: since }
      problem = found.problem
    } catch (error) {
      // The new password couldn't be obtained. Keep the previous one, so that the application isn't
      // locked out while its Secret is being replaced.
      const found = findingFromError(error)
      problem = login
        ? { ...found, message: `${found.message}; the previous password remains valid` }
        : found
    }
    const overlapMs = spec.overlapSeconds * 1000
    if (login !== undefined && (overlapMs === 0 || nowMs >= login.since + overlapMs)) {
      login = { ...login, previous: undefined, previousSubject: undefined }
    }
    const subtrees = allowedSubtrees(cluster, user)?.join()
    if (login !== undefined && login.subtrees !== subtrees) {
      login = { ...login, subtrees, subtreesSince: nextRevision(before, nowMs) }
    }
    if (subtrees !== undefined && cluster.spec.auth?.required !== true) {
      problem ??= conditionFalse(
        'NotConfined',
        'clients need not log in; expected auth.required in the ZkCluster',
      )
    }
    return { user, name, login, problem }
  }
  const judged: JudgedUser[] = []
  // Handle one user at a time, so that many users don't take up all connections to the API server.
  for (const user of users) judged.push(await judge(user))
  return judged
}

export function userStatus(
  { user, name, login, problem }: JudgedUser,
  members: readonly MemberPod[],
): readonly [ConditionFinding, ZkUserStatus] {
  const secretName = user.spec.password?.secretName ?? user.meta.name
  const status: ZkUserStatus = {
    ...(name !== undefined && { username: name }),
    ...(login && { secretName, passwordSetAt: formatTime(login.since) }),
  }
  const isKnown = wasReady(user) && user.status.passwordSetAt === status.passwordSetAt
  return [problem ?? delivery(members, login, isKnown), status]
}

/**
 * Reports whether the members have loaded a user's password. `isKnown` is true if an earlier check
 * found that all members had loaded it. In that case, a member that is now unreachable is assumed
 * to still have the password.
 */
function delivery(
  members: readonly MemberPod[],
  login: Login | undefined,
  isKnown: boolean,
): ConditionFinding {
  const names = (some: readonly MemberPod[]): string => joinWithAnd(some.map(({ pod }) => pod.name))
  const answering = members.filter(({ answer }) => answer !== undefined)
  const old = answering.filter(({ auth }) => auth === undefined)
  if (old.length > 0)
    return conditionFalse('RestartNeeded', `members run without spec.auth: ${names(old)}`)
  const withoutLogins = answering.filter(({ answer }) => answer?.loginRevision === undefined)
  if (withoutLogins.length > 0) {
    const expected = 'expected the image of this operator, and no other JAAS file in pod.env'
    return conditionFalse(
      'UsersNotRead',
      `members do not report their users: ${names(withoutLogins)}; ${expected}`,
    )
  }
  const late = membersWithOldLogins(
    members,
    Math.max(login?.since ?? 0, login?.subtreesSince ?? 0, login?.subjectSince ?? 0),
  )
  if (late.length > 0)
    return conditionFalse(
      'Delivering',
      `waiting for the password to reach these members: ${names(late)}`,
    )
  const isUnheard = members.some(({ isReady, answer }) => isReady && answer === undefined)
  const isServed = answering.some(({ answer }) => answer?.isServing)
  return isKnown || (isServed && !isUnheard)
    ? conditionTrue('Accepted', 'all members accept the password')
    : conditionFalse('ClusterNotReady', 'waiting for the members of the ZkCluster')
}
