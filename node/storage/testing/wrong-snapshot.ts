/** Makes a snapshot wrong in a way that only digests reveal. */
import { NO_ZXID } from '../../../lib/wire/ids.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { readSnapshot, streamSnapshot } from '../snapshots/snapshot.ts'
import { createTxn, newDatabase, promptTimers } from './fixtures.ts'

/** A znode that no transaction has created. */
export const PLANTED = '/planted'

/**
 * Returns an uncompressed snapshot with `PLANTED` added, and with right checksums. With
 * `keepsDigest`, it states the digest of the original tree, so the snapshot alone is evidence.
 */
export async function withPlantedZnode(
  snapshot: Uint8Array,
  { keepsDigest = false }: { readonly keepsDigest?: boolean } = {},
): Promise<Uint8Array> {
  const database = newDatabase()
  const chunks = [snapshot]
  const source = { next: () => Promise.resolve(chunks.shift() ?? null) }
  const { digest, lastZxid } = await readSnapshot(source, database)
  database.lastZxid = lastZxid ?? NO_ZXID
  database.apply({ ...createTxn(1, PLANTED), zxid: database.lastZxid })
  if (keepsDigest) Object.defineProperty(database.tree, 'digest', { value: digest?.treeDigest })
  const out = new Writer()
  const write = (bytes: Uint8Array): Promise<void> => {
    out.raw(bytes, 0, bytes.length)
    return Promise.resolve()
  }
  const exact = digest !== null && digest.zxid > NO_ZXID
  await streamSnapshot({ database, timers: promptTimers, exact }, { write }).done
  return out.copy()
}
