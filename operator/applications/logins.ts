/** The Secret `<name>-logins`: all passwords of a cluster, and the JAAS files made from them. */
import type { Random } from '../../lib/base/ports.ts'
import { newPassword } from '../act/credentials.ts'
import { KINDS } from '../api/kinds.ts'
import { canonical, type Labels, type Manifest } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { jaasSection, LoginsKey, memberSections } from '../desired/auth.ts'
import { commonLabels } from '../desired/labels.ts'
import { ownerOf } from '../desired/manifest.ts'
import { names } from '../desired/names.ts'
import { secretData, secretText } from './passwords.ts'

const STATE_KEY = 'state.json'

/** A section needs at least one user. No ZkUser can have this name. */
const PLACEHOLDER = 'zkcluster:unused'

export interface Login {
  /** Of its ZkUser. */
  readonly uid: string
  readonly name: string
  readonly password: string
  /** The first revision with this password. */
  readonly since: number
  readonly previous?: string | undefined
  /** Paths between commas; absent: it is not confined. */
  readonly subtrees?: string | undefined
  /** The first revision with this value of `subtrees`. */
  readonly subtreesSince?: number
}

export interface Logins {
  /** Members report it. It is the time of the last change, so it grows also in a new Secret. */
  readonly revision: number
  readonly placeholder: string
  readonly member: { readonly name: string; readonly password: string }
  readonly users: readonly Login[]
}

/** The content of the Secret; new passwords if there is none. */
export function readLogins(secret: unknown, random: Random): Logins {
  try {
    const found = JSON.parse(secretText(secret, STATE_KEY) ?? '') as Logins | null
    if (Array.isArray(found?.users)) return found
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  const member = { name: 'member', password: newPassword(random) }
  return { revision: 0, placeholder: newPassword(random), member, users: [] }
}

export function nextRevision({ revision }: Logins, nowMs: number): number {
  return Math.max(revision + 1, Math.floor(nowMs))
}

/** `before` if nothing changes. */
export function changed(before: Logins, change: Partial<Logins>, nowMs: number): Logins {
  const next = { ...before, ...change }
  const isSame = before.revision > 0 && canonical(next) === canonical(before)
  return isSame ? before : { ...next, revision: nextRevision(before, nowMs) }
}

export function loginsSecret(cluster: ObjectMeta, logins: Logins, annotations: Labels): Manifest {
  const { revision, placeholder, member, users } = logins
  const forMembers = memberSections(member.name, member.password)
  const forClients = jaasSection('Server', [
    ['revision', String(revision)],
    [`user_${PLACEHOLDER}`, placeholder],
    ...users.flatMap(({ name, password, previous, subtrees }) => [
      [`user_${name}`, password] as const,
      ...(previous === undefined ? [] : [[`previous_${name}`, previous] as const]),
      ...(subtrees === undefined ? [] : [[`subtrees_${name}`, subtrees] as const]),
    ]),
  ])
  return {
    ...KINDS.secret,
    metadata: {
      name: names.logins(cluster.name),
      namespace: cluster.namespace,
      labels: commonLabels(cluster.name),
      annotations,
      ownerReferences: [ownerOf('ZkCluster', cluster)],
    },
    type: 'Opaque',
    data: secretData({
      [LoginsKey.members]: forClients + forMembers,
      [LoginsKey.archiver]: forMembers,
      [STATE_KEY]: canonical(logins),
    }),
  }
}
