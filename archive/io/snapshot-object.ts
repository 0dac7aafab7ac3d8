/**
 * Reads a single snapshot as the source of a restore. It can be a member's snapshot file, or a
 * download from its AdminServer.
 */

import { errorMessageOf } from '../../lib/base/error-message.ts'
import { hex } from '../../lib/wire/ids.ts'
import { lostZnodesText } from '../../lib/wire/lost-acl.ts'
import { zlibCompression } from '../../node/io/disk/gzip.ts'
import { zxidOfName } from '../../node/storage/file-names.ts'
import { unnamedSnapshotSource } from '../../node/storage/snapshots/snapshot.ts'
import { findLostAcls } from '../../node/tree/lost-acls.ts'
import { ArchiveError, damagedObjectError } from '../errors.ts'
import type { PastState } from '../history.ts'
import { loadSnapshot } from '../replay.ts'
import { type TreeScope, WHOLE_TREE } from '../scope.ts'
import { fullObjectName, type ObjectStore } from '../store.ts'

/**
 * Loads a snapshot, and rejects with ArchiveError if it is unreadable. Calls `onDamage` if the tree
 * changed while the snapshot was being written, or if ACLs are missing. Such a fuzzy snapshot is
 * consistent only together with the transaction log that follows it.
 */
export async function readSnapshotObject(
  store: ObjectStore,
  key: string,
  onDamage: (message: string) => void,
  scope: TreeScope = WHOLE_TREE,
): Promise<PastState> {
  const place = fullObjectName(store, key)
  const chunks = store.read(key)[Symbol.asyncIterator]()
  const next = async (): Promise<Uint8Array | null> => {
    const chunk = await chunks.next()
    return chunk.done === true ? null : new Uint8Array(chunk.value)
  }
  const { database, trailer } = await unnamedSnapshotSource({ next }, zlibCompression)
    .then(source => loadSnapshot(source, scope))
    .catch((error: unknown) => {
      if (error instanceof ArchiveError) throw error
      throw damagedObjectError(place, `is no whole snapshot: ${errorMessageOf(error)}`)
    })
  const { digest, lastZxid } = trailer
  const { zxid: written, timeMs } = database.lastWrite()
  const named = zxidOfName(key.slice(key.lastIndexOf('/') + 1))
  // Older versions don't write their last zxid into the snapshot. So use the highest zxid found in
  // the snapshot's trailer, its digest, its file name and its znodes.
  const known = [lastZxid, digest?.zxid, named].flatMap(each => each ?? [])
  database.lastZxid = known.reduce((most, each) => (each > most ? each : most), written)
  const stated = digest?.zxid === 0n ? null : (digest?.treeDigest ?? null)
  if (stated !== null && !database.tree.digests.matches(stated)) {
    const what = `parts of transactions before ${hex(database.lastZxid)} may be missing`
    onDamage(`${place} was written while its tree changed: ${what}`)
  }
  const lost = findLostAcls(database.tree)
  if (lost.count > 0) onDamage(`${place} lacks the ACL of ${lostZnodesText(lost)}`)
  return { database, timeMs, timeline: undefined }
}
