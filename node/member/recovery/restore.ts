import { invariant } from '../../../lib/base/invariant.ts'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { adoptSessions } from '../../pipeline/sessions/expiry.ts'
import type { ByteSource, Compression } from '../../storage/disk.ts'
import { readSnapshot, unnamedSnapshotSource } from '../../storage/snapshots/snapshot.ts'
import type { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import type { Database } from '../../tree/database.ts'

/**
 * Reads a snapshot into the empty `database`, and verifies the snapshot's checksums. Rejects with
 * JuteError if the stream is damaged. Unlike Apache, this function also accepts a compressed
 * snapshot, which the backup command returns if compression is configured.
 *
 * Unless `acceptsDamage` is set, it also rejects if the tree fails its digest. The tree was then
 * changing while the snapshot was written, and is incomplete without the log that follows it.
 */
export async function readRestoredSnapshot(
  body: AsyncIterable<Uint8Array>,
  database: Database,
  compression: Compression,
  log: Log,
  acceptsDamage: boolean = false,
): Promise<Zxid> {
  const source = await unnamedSnapshotSource(sourceOf(body), compression)
  const { digest, lastZxid } = await readSnapshot(source, database)
  if (lastZxid === null) throw new Error('the snapshot does not contain its last zxid')
  database.lastZxid = lastZxid
  const { options, digests } = database.tree
  // A snapshot that a member has received from its leader has the zxid 0 in place of a digest.
  const stated = digest === null || digest.zxid === 0n ? undefined : digest.treeDigest
  if (options.digestEnabled && stated !== undefined && !digests.matches(stated)) {
    if (!acceptsDamage) {
      database.tree.discard()
      throw new Error(
        'the snapshot differs from its digest, probably because its tree changed while it was ' +
          'written, so parts of transactions may be missing: restore another backup, or accept ' +
          'that with accept_damage=true',
      )
    }
    log.warn('the restored snapshot was written while its tree changed', {
      zxid: hex(lastZxid),
      consequence: 'parts of transactions from that time may be missing',
    })
  }
  return lastZxid
}

/**
 * Passes the chunks of `body` through while they are loaded into `database`. Throws if `database`
 * and the member's current tree don't fit into memory together.
 */
export async function* chunksWithinMemoryLimit(
  body: AsyncIterable<Uint8Array>,
  database: Database,
  pipeline: Pipeline,
): AsyncIterable<Uint8Array> {
  for await (const chunk of body) {
    const bothBytes = database.tree.footprintBytes + pipeline.database.tree.footprintBytes
    if (bothBytes > pipeline.memory.shares.dataBytes) {
      database.tree.discard()
      throw new Error(
        'the snapshot does not fit into memory beside the present tree: ' +
          'give the member more memory, or restore into an empty data directory',
      )
    }
    yield chunk
  }
}

/**
 * Replaces the tree of a standalone member with a restored tree. The restored tree gets a zxid
 * above all earlier ones, and is written to a snapshot. That makes it the newest state, both for
 * clients and after a restart. All clients are disconnected.
 *
 * If this function rejects, the member must not serve clients again, because the restored tree may
 * not be on disk. New transactions that build on that tree couldn't be replayed after a restart.
 */
export async function installRestoredTree(
  database: Database,
  pipeline: Pipeline,
  snapshots: SnapshotKeeper,
  timers: Timers,
  rollLog: () => void,
): Promise<void> {
  pipeline.isServing = false
  for (const connection of pipeline.connections) connection.close('a snapshot is being restored')
  while (pipeline.proposed.length > 0) {
    await new Promise<void>(resolve => timers.soon(resolve))
  }
  const next = zxid(pipeline.lastProposed + 1n)
  if (database.lastZxid < next) database.lastZxid = next
  invariant(database.lastZxid > pipeline.lastProposed, 'a restored database is the newest state')
  pipeline.startOver(database)
  rollLog()
  await snapshots.take()
  pipeline.isServing = true
  adoptSessions(pipeline)
}

function sourceOf(body: AsyncIterable<Uint8Array>): ByteSource {
  const chunks = body[Symbol.asyncIterator]()
  return {
    async next(): Promise<Uint8Array | null> {
      const { done, value } = await chunks.next()
      return done === true ? null : value
    },
  }
}
