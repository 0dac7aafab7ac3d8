import { invariant } from '../../lib/base/invariant.ts'
import type { Log, Timers } from '../../lib/base/ports.ts'
import { hex, type Zxid, zxid } from '../../lib/wire/ids.ts'
import { adoptSessions } from '../pipeline/expiry.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { ByteSource, Compression } from '../storage/disk.ts'
import { readSnapshot, unnamedSource } from '../storage/snapshot.ts'
import type { SnapshotKeeper } from '../storage/snapshot-keeper.ts'
import type { Database } from '../tree/database.ts'

/**
 * Reads a snapshot into `database`, which is empty, and verifies its checksums. Rejects with
 * JuteError for a damaged stream. Unlike Apache, it also accepts a compressed snapshot, which the
 * backup command returns if compression is configured. If the snapshot was written while its tree
 * changed, it logs a warning, because such a snapshot is complete only together with the
 * transaction log that follows it.
 */
export async function readRestored(
  body: AsyncIterable<Uint8Array>,
  database: Database,
  compression: Compression,
  log: Log,
): Promise<Zxid> {
  const source = await unnamedSource(sourceOf(body), compression)
  const { digest, lastZxid } = await readSnapshot(source, database)
  if (lastZxid === null) throw new Error('the snapshot does not contain its last zxid')
  database.lastZxid = lastZxid
  const { options, digest: found } = database.tree
  if (options.digestEnabled && digest !== null && digest.treeDigest !== found) {
    log.warn('the restored snapshot was written while its tree changed', {
      zxid: hex(lastZxid),
      consequence: 'parts of transactions from that time may be missing',
    })
  }
  return lastZxid
}

/**
 * Ends the stream with an error when the member cannot hold `database` in addition to its current
 * tree.
 */
export async function* withinMemory(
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
 * Replaces the tree of a standalone member with a restored one, which becomes the newest state. The
 * restored tree gets a new zxid and a snapshot on disk, so that neither a client nor the next start
 * sees an older state afterwards. Clients are disconnected; those whose session is in the snapshot
 * can continue. If this function rejects, no client is served any more. New transactions would
 * build on a tree that isn't on disk, so the next start couldn't replay them.
 */
export async function restore(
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
