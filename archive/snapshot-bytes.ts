/** Serializes a tree that no longer changes as a snapshot (disk.md "Snapshot layout"). */
import { ADLER_START, adler32 } from '../lib/base/adler32.ts'
import { DIGEST_VERSION } from '../lib/wire/records/txn.ts'
import { Writer } from '../lib/wire/writer.ts'
import { writeSnapshotHeader, writeTrailer } from '../node/storage/snapshots/snapshot-format.ts'
import { TreeWriter } from '../node/storage/snapshots/tree-stream.ts'
import type { Database } from '../node/tree/database.ts'

/** Yields the snapshot in chunks, which the caller may keep. */
export function* snapshotBytes(database: Database): Generator<Uint8Array> {
  const head = new Writer()
  writeSnapshotHeader(head)
  let sum = adler32(ADLER_START, head.bytes, 0, head.length)
  yield head.written()
  const tree = new TreeWriter(database)
  try {
    for (let chunk = tree.next(); chunk !== null; chunk = tree.next()) {
      sum = adler32(sum, chunk, 0, chunk.length)
      yield chunk.slice()
    }
  } finally {
    tree.close()
  }
  const { lastZxid } = database
  const digest = { zxid: lastZxid, version: DIGEST_VERSION, treeDigest: database.tree.digest }
  const tail = new Writer()
  writeTrailer(tail, sum, { digest, lastZxid })
  yield tail.written()
}
