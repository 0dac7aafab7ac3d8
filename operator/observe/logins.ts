/**
 * Reads how the pods use `spec.auth`, and how much of `spec.auth` has taken effect. The passwords
 * and ACLs themselves are applied by the code in operator/applications.
 */
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { AUTH_STAGES, type AuthStage } from '../api/auth-fields.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf, controllerUid, textAt } from '../api/read.ts'
import { Annotation, Label } from '../desired/labels.ts'
import { FIELD_MANAGER, names } from '../desired/names.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { ObservedLogins } from '../ports/observed.ts'
import { type Login, storedLogins } from './stored-logins.ts'

/**
 * Returns the `AuthStage` of a pod or of a StatefulSet's pod template. The stage says whether only
 * clients log in with passwords, or how far the members have got in using passwords between each
 * other.
 */
export function readAuth(pod: unknown): AuthStage | undefined {
  const said = textAt(pod, 'metadata', 'annotations', Annotation.auth)
  return AUTH_STAGES.find(each => each === said)
}

/**
 * Reads the Secret that holds the users' passwords, and returns the state that it records. Returns
 * undefined if `spec.auth` isn't set, or if the Secret hasn't been written for this ZkCluster yet.
 */
export async function observeLogins(
  kube: KubeApi,
  { meta: { namespace, name, uid }, spec }: ZkCluster,
  failure?: string,
): Promise<ObservedLogins | undefined> {
  if (spec.auth === undefined) return undefined
  const secret = await kube.get({ ...KINDS.secret, namespace, name: names.logins(name) })
  if (secret === undefined) return undefined
  const isForeign = secret.metadata.labels?.[Label.managedBy] !== FIELD_MANAGER
  if (!isForeign && controllerUid(secret) !== uid) return undefined
  const stored = storedLogins(secret)
  const users = stored?.users ?? []
  return {
    isForeign,
    applied: annotationOf(secret, Annotation.authApplied),
    problem: annotationOf(secret, Annotation.authProblem) || undefined,
    userNames: users.map(user => user.name),
    revision: isForeign ? undefined : stored?.revision,
    deletedUsers: spec.paused ? await deletedUsers(kube, namespace, users) : [],
    failure,
  }
}

/**
 * Returns the names of the users whose ZkUser has been deleted. If a ZkUser is in another namespace
 * than the cluster, its user is named `<namespace>/<name>`. Namespaces that can't be read are
 * skipped.
 */
async function deletedUsers(
  kube: KubeApi,
  clusterNamespace: string,
  users: readonly Login[],
): Promise<readonly string[]> {
  const namespaceOf = ({ name }: Login): string => /^(.+)\//.exec(name)?.[1] ?? clusterNamespace
  const deleted: string[] = []
  for (const [namespace, logins] of Map.groupBy(users, namespaceOf)) {
    const objects = await ignoreKubeError(
      'Forbidden',
      ignoreKubeError('NotFound', kube.list(KINDS.user, namespace, '')),
    )
    if (objects === undefined) continue
    const uids = objects.flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : metadata.uid))
    deleted.push(...logins.filter(({ uid }) => !uids.includes(uid)).map(({ name }) => name))
  }
  return deleted
}
