/** The Secret `<name>-logins`: all passwords of a cluster, and the JAAS files made from them. */
import type { Random } from '../../lib/base/ports.ts'
import { newPassword } from '../act/credentials.ts'
import { KINDS } from '../api/kinds.ts'
import { canonicalJson, type Labels, type Manifest } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { jaasSection, LoginsKey, memberSections } from '../desired/auth.ts'
import { commonLabels } from '../desired/labels.ts'
import { ownerReferenceTo } from '../desired/manifest.ts'
import { names } from '../desired/names.ts'
import { LOGINS_STATE_KEY, type Logins, storedLogins } from '../observe/stored-logins.ts'
import { secretData } from './passwords.ts'
import { USER_SUBJECT_SUFFIX } from './user-certificates.ts'

/**
 * A placeholder user, because a JAAS section needs at least one user. No ZkUser can have this name.
 */
const PLACEHOLDER = 'zkcluster:unused'

/** Reads the content of the Secret, or generates new passwords if there is none. */
export function readLogins(secret: unknown, random: Random): Logins {
  const stored = storedLogins(secret)
  if (stored !== undefined) return stored
  const member = { name: 'member', password: newPassword(random) }
  return { revision: 0, placeholder: newPassword(random), member, users: [] }
}

export function nextRevision({ revision }: Logins, nowMs: number): number {
  return Math.max(revision + 1, Math.floor(nowMs))
}

/** Applies a change. Returns `before` itself if nothing changes. */
export function applyLoginsChange(before: Logins, change: Partial<Logins>, nowMs: number): Logins {
  const next = { ...before, ...change }
  const isSame = before.revision > 0 && canonicalJson(next) === canonicalJson(before)
  return isSame ? before : { ...next, revision: nextRevision(before, nowMs) }
}

export function loginsSecret(cluster: ObjectMeta, logins: Logins, annotations: Labels): Manifest {
  const { revision, placeholder, member, users } = logins
  const forMembers = memberSections(member.name, member.password)
  const forClients = jaasSection('Server', [
    ['revision', String(revision)],
    [`user_${PLACEHOLDER}`, placeholder],
    ['userCertificates', USER_SUBJECT_SUFFIX],
    ...users.flatMap(({ name, password, previous, subtrees, subject, previousSubject }) => [
      [`user_${name}`, password] as const,
      ...(previous === undefined ? [] : [[`previous_${name}`, previous] as const]),
      ...(subtrees === undefined ? [] : [[`subtrees_${name}`, subtrees] as const]),
      ...[subject ?? [], previousSubject ?? []]
        .flat()
        .map(each => [`certificate_${each}`, name] as const),
    ]),
  ])
  return {
    ...KINDS.secret,
    metadata: {
      name: names.logins(cluster.name),
      namespace: cluster.namespace,
      labels: commonLabels(cluster.name),
      annotations,
      ownerReferences: [ownerReferenceTo('ZkCluster', cluster)],
    },
    type: 'Opaque',
    data: secretData({
      [LoginsKey.members]: forClients + forMembers,
      [LoginsKey.archiver]: forMembers,
      [LOGINS_STATE_KEY]: canonicalJson(logins),
    }),
  }
}
