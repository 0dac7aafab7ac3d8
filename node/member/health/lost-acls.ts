import { LOST_ACL_REMEDY, lostZnodesText } from '../../../lib/wire/lost-acl.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import type { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import { findLostAcls } from '../../tree/lost-acls.ts'

/**
 * Logs a warning if some znodes have lost their ACL, and replaces a snapshot that lacked an ACL.
 * Call this when the member begins to serve a tree. Before that, replaying the log may still repair
 * the ACLs.
 */
export function recordLostAcls({ database, ports }: Pipeline, snapshots: SnapshotKeeper): void {
  // Apache may be unable to start from such a snapshot, even with the log (disk.md "Lost ACLs").
  if (database.tree.acls.takeMissedList()) snapshots.require()
  const lost = findLostAcls(database.tree)
  if (lost.count === 0) return
  ports.log.warn('znodes have lost their ACL, and admit only the super user', {
    affected: lostZnodesText(lost),
    remedy: LOST_ACL_REMEDY,
  })
}
