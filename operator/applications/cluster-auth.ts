/**
 * Maintains the parts of `spec.auth` that aren't in the pods: the Secret with the logins, and the
 * ACL of the root znode.
 */

import { Perms } from '../../lib/wire/opcodes.ts'
import { reportNewPassword } from '../act/credentials.ts'
import { KINDS } from '../api/kinds.ts'
import { contentHash, type Manifest } from '../api/manifest.ts'
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf, controllerUid } from '../api/read.ts'
import { anySaslUser } from '../desired/auth.ts'
import { Annotation, Label } from '../desired/labels.ts'
import { FIELD_MANAGER, names } from '../desired/names.ts'
import { type Login, type Logins } from '../observe/stored-logins.ts'
import { type Grant, TreeError, type TreeSession } from '../ports/tree-api.ts'
import { reportNewLogins } from './earlier-data.ts'
import { applyLoginsChange, loginsSecret } from './logins.ts'
import { type MemberPod, membersWithOldLogins, refreshMounts } from './members.ts'
import { isStarting } from './nodes.ts'
import { findingFromError } from './not-ready.ts'
import { applyIfChanged } from './owned-objects.ts'
import { givenPassword, type PasswordPorts } from './passwords.ts'

const OPEN: readonly Grant[] = [{ scheme: 'world', id: 'anyone', perms: Perms.all }]

export interface AuthState {
  readonly cluster: ZkCluster
  readonly members: readonly MemberPod[]
  readonly tree: TreeSession | undefined
  readonly secret: Manifest | undefined
  readonly logins: Logins
  readonly nowMs: number
}

/**
 * Checks whether the operator may write the Secret with the logins. The answer is no if someone
 * else manages the Secret. It is also no if an earlier ZkCluster still owns the Secret, because
 * Kubernetes will delete the Secret along with that owner.
 */
export function mayWriteLoginsSecret(secret: Manifest | undefined, { meta }: ZkCluster): boolean {
  if (secret === undefined) return true
  const isManaged = secret.metadata.labels?.[Label.managedBy] === FIELD_MANAGER
  return isManaged && (controllerUid(secret) ?? meta.uid) === meta.uid
}

/**
 * Writes the Secret with the logins, and restricts or opens the ACL of the root znode. The planner
 * reads the progress from the Secret's annotations. Returns false if work remains and the operator
 * should try again. Returns true if all is done, or if the remaining work needs a user's help.
 */
export async function reconcileAuth(
  ports: PasswordPorts,
  state: AuthState,
  users: readonly Login[],
): Promise<boolean> {
  const { cluster, members, secret, nowMs } = state
  const { auth } = cluster.spec
  const [member, passwordProblem] = await memberLogin(ports, state)
  const logins = applyLoginsChange(state.logins, { member, users }, nowMs)
  const mark = (key: string): string => (secret && annotationOf(secret, key)) ?? ''
  let written = secret
  const write = async (applied: string, problem: string, isClosed: boolean): Promise<void> => {
    const wanted = loginsSecret(cluster.meta, logins, {
      [Annotation.authApplied]: applied,
      [Annotation.authProblem]: problem,
      [Annotation.rootClosed]: String(isClosed),
    })
    written = await applyIfChanged(ports.kube, cluster, wanted, written)
  }
  // During a migration from another ensemble, don't restrict the ACL of the root znode. If the
  // migration is rolled back, the ACL should be the same as before.
  const isMoving = (cluster.status.migration?.stage ?? 'Finish') !== 'Finish'
  const wasClosed = mark(Annotation.rootClosed) === 'true'
  const closes = auth?.closeRoot === true && !isMoving && (wasClosed || !auth.keepExistingAcls)
  // Record in the Secret that the root znode's ACL may be restricted, before actually restricting
  // it. The operator could crash right after setting the ACL. It would then still know from the
  // Secret that it may have to lift a restriction later.
  const mayBeClosed = closes || wasClosed
  await write(mark(Annotation.authApplied), mark(Annotation.authProblem), mayBeClosed)
  // Ignore pods that are older than the ZkCluster. They belong to an earlier ZkCluster with the
  // same name.
  const own = members.filter(({ createdMs }) => createdMs >= cluster.meta.createdMs)
  if (secret === undefined && own.some(each => each.auth !== undefined)) {
    const { meta } = cluster
    const effect = 'members read it without a restart, and ZkUsers keep their present passwords'
    await reportNewPassword(ports.kube, KINDS.cluster, meta, names.logins(meta.name), effect)
  } else if (secret === undefined) await reportNewLogins(ports.kube, cluster)
  await refreshMounts(ports.kube, members, logins.revision, nowMs)
  const root = mayBeClosed ? await setRoot(state, closes) : true
  const isDone = root === true && membersWithOldLogins(members, logins.revision).length === 0
  const problem = passwordProblem ?? (typeof root === 'string' ? root : '')
  const applied = isDone ? contentHash(auth) : mark(Annotation.authApplied)
  await write(applied, problem, root === true ? closes : mayBeClosed)
  return isDone || typeof root === 'string'
}

/**
 * Returns the login that members use to authenticate to each other. If the password from
 * `spec.auth.members` is unusable, returns the current login together with an error message.
 */
async function memberLogin(
  ports: PasswordPorts,
  { cluster: { meta, spec }, logins: { member } }: AuthState,
): Promise<readonly [Logins['member'], string?]> {
  const { username: name = member.name, password: source } = spec.auth?.members ?? {}
  if (source === undefined) return [{ ...member, name }]
  try {
    return [{ name, password: await givenPassword(ports, meta.namespace, meta, source) }]
  } catch (error) {
    return [member, `auth.members.password: ${findingFromError(error).message}`]
  }
}

/**
 * Restricts the ACL of the root znode if `closes` is true, and otherwise opens it to all clients.
 * Returns true when that is done, and false if it must be tried again later. If the leader refuses,
 * returns the error message.
 */
async function setRoot(state: AuthState, closes: boolean): Promise<boolean | string> {
  const { spec } = state.cluster
  if (state.tree === undefined || (closes && isStarting(state))) return false
  const closed = [
    { scheme: 'sasl', id: anySaslUser(spec), perms: Perms.read },
    ...(spec.auth?.rootUsers ?? []).map(id => ({ scheme: 'sasl', id, perms: Perms.all })),
  ]
  try {
    await state.tree.setRootAcl(closes ? closed : OPEN)
    return true
  } catch (error) {
    if (!(error instanceof TreeError)) throw error
    return error.isUnanswered ? false : `auth.closeRoot: ${error.message}`
  }
}
