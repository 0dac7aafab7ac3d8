/**
 * Reads the Secrets that the operator needs during a migration, to log in to the members of the old
 * ensemble.
 */

import { missingGuardLabels } from '../api/guard-labels.ts'
import { KINDS } from '../api/kinds.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { textAt } from '../api/read.ts'
import type { MigrationSource } from '../api/types.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { OldCredentials } from './old-ensemble.ts'

const NEEDED_KEYS = {
  superUser: ['username', 'password'],
  sasl: ['username', 'password'],
  tls: ['ca.crt'],
} as const

/**
 * Reads the credentials for the old ensemble. If any Secret is unusable, the result has only
 * `secretProblem`, which describes the first problem found.
 */
export async function readOldCredentials(
  kube: KubeApi,
  cluster: ObjectMeta,
  source: MigrationSource,
): Promise<OldCredentials | { readonly secretProblem: string }> {
  const credentials: { -readonly [K in keyof OldCredentials]: OldCredentials[K] } = {}
  for (const kind of ['superUser', 'sasl', 'tls'] as const) {
    const name = source[`${kind}Secret`]
    if (name === undefined) continue
    const secret = await kube.get({ ...KINDS.secret, namespace: cluster.namespace, name })
    if (secret === undefined) return { secretProblem: `Secret ${name} does not exist` }
    // If the operator's option `guardPods` is on, the Secret must be labelled for this cluster. The
    // operator sends the Secret's content to servers that the ZkCluster's author chooses. Without
    // this check, that author could obtain any Secret in the namespace.
    const labels = kube.guardsPods === true && missingGuardLabels(secret.metadata, cluster)
    if (labels) return { secretProblem: `Secret ${name} lacks ${labels}, which guardPods needs` }
    const missing = NEEDED_KEYS[kind].find(key => !textAt(secret, 'data', key))
    if (missing !== undefined) return { secretProblem: `Secret ${name} has no ${missing}` }
    const keys = [...NEEDED_KEYS[kind], 'tls.crt', 'tls.key']
    credentials[kind] = Object.fromEntries(keys.map(key => [key, textAt(secret, 'data', key)]))
  }
  return credentials
}
