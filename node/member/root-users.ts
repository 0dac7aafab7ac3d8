/**
 * Implements `sasl.rootUsers`, the ACL that Bitnami's image sets on the root at an ensemble's first
 * start.
 */
import { Perms } from '../../lib/wire/opcodes.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import { proposeAcl } from '../pipeline/prepare.ts'

const PATHS: readonly string[] = ['/', '/zookeeper', '/zookeeper/quota']

/**
 * Sets the ACL. A leader or standalone server calls this before it grants any session. Which znodes
 * still need the ACL is read from the tree, so the next leader completes an interrupted attempt. A
 * tree that clients have already used isn't changed.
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
  pipeline.turn(() => {
    for (const path of paths) proposeAcl(pipeline, path, acl)
  })
}
