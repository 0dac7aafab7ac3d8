/**
 * Implements `sasl.rootUsers`, which restricts the ACL of `/` to the listed SASL users at an
 * ensemble's first start. Bitnami's image does the same.
 */
import { Perms } from '../../../lib/wire/opcodes.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { proposeAcl } from '../../pipeline/writes/prepare.ts'

const PATHS: readonly string[] = ['/', '/zookeeper', '/zookeeper/quota']

/**
 * Restricts the znodes in `PATHS` to the users in `sasl.rootUsers`. A leader or standalone server
 * calls this before it grants any session. Only znodes whose ACL has never been set are changed. So
 * if a leader fails halfway, the next leader finishes the job. Nothing is changed if clients have
 * already created znodes under the root.
 */
export function giveRootToUsers(pipeline: Pipeline): void {
  const users = pipeline.config.auth.sasl.rootUsers
  const { changes } = pipeline.checks
  if (users.length === 0) return
  const root = changes.lookup('/')
  if (root === undefined || root.cversion > 0 || root.childCount > 1) return
  const paths = PATHS.filter(path => changes.lookup(path)?.aversion === 0)
  if (paths.length === 0) return
  const acl = users.map(id => ({ perms: Perms.all, scheme: 'sasl', id }))
  pipeline.ports.log.info('giving the new tree to its SASL users', { users: users.join() })
  pipeline.cycle(() => {
    for (const path of paths) proposeAcl(pipeline, path, acl)
  })
}
