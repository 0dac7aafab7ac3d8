/**
 * Finds the "witness" of a tree: the transaction that wrote its oldest znode. A znode keeps the
 * zxid and the millisecond of its creation through every restore and recovery, even on Apache
 * ZooKeeper. So the witness shows which history the tree descends from.
 */
import { type Zxid, zxid } from '../lib/wire/ids.ts'
import { CONFIG_PATH } from '../lib/wire/paths.ts'
import type { TreeTarget } from '../node/storage/snapshots/tree-stream.ts'
import type { Database } from '../node/tree/database.ts'
import { Field } from '../node/tree/memory/columns.ts'

/** Identifies the transaction that wrote a znode. */
export interface WitnessTxn {
  readonly zxid: Zxid
  readonly timeMs: number
}

/**
 * Finds the tree's witness, which is the transaction that wrote its oldest persistent znode.
 * Returns undefined if nothing persistent in the tree was written by a client.
 */
export function findWitnessTxn({ tree }: Database): WitnessTxn | undefined {
  const config = tree.find(CONFIG_PATH)
  let oldest: WitnessTxn | undefined
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) {
    if (id === config || tree.owner(id) !== 0n) continue
    // No transaction creates the root. So for the root, use the transaction that last set its data.
    const created = tree.long(id, Field.czxid)
    const at = zxid(created > 0n ? created : tree.long(id, Field.mzxid))
    if (at <= 0n || (oldest !== undefined && oldest.zxid <= at)) continue
    oldest = { zxid: at, timeMs: tree.number(id, created > 0n ? Field.ctime : Field.mtime) }
  }
  tree.endScan()
  return oldest
}

/**
 * Returns how many children of the root were ever deleted. The root's Stat still shows this number
 * after all user znodes have been deleted.
 */
export function countDeletedRootChildren({ tree }: Database): number {
  const root = tree.find('/')
  // Use the stored count of created children, because the Stat's cversion wraps around. That count
  // leaves out /zookeeper.
  return tree.columns.get(root, Field.cversion) + 1 - tree.childCount(root)
}

/**
 * Returns a `TreeTarget` that searches a snapshot (disk.md "Snapshot layout") without building the
 * tree. It calls `onFound` for each znode that the witness transaction created or last modified.
 */
export function witnessSearch({ zxid: at, timeMs }: WitnessTxn, onFound: () => void): TreeTarget {
  return {
    session: () => {},
    acls: () => {},
    end: () => {},
    node: reader => {
      // Skip the path, the data and the ACL.
      reader.range()
      reader.range()
      reader.long()
      const czxid = reader.long()
      const mzxid = reader.long()
      const ctime = reader.longAsNumber()
      const mtime = reader.longAsNumber()
      if ((czxid === at && ctime === timeMs) || (mzxid === at && mtime === timeMs)) onFound()
    },
  }
}
