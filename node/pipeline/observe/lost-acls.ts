import { LOST_ACL_REMEDY, lostZnodesText } from '../../../lib/wire/lost-acl.ts'
import { findLostAcls } from '../../tree/lost-acls.ts'
import type { Pipeline } from '../pipeline.ts'

/** Call this when the member begins to serve a tree. Before that, replay may still repair ACLs. */
export function warnOfLostAcls({ database, ports }: Pipeline): void {
  const lost = findLostAcls(database.tree)
  if (lost.count === 0) return
  ports.log.warn('znodes have lost their ACL, and admit only the super user', {
    affected: lostZnodesText(lost),
    remedy: LOST_ACL_REMEDY,
  })
}
