/**
 * Recognises the transactions in which a client changed znodes. If a member's history has no such
 * transaction, it needs no protection against being lost.
 */
import { fromWords, type Zxid, zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../lib/wire/paths.ts'
import type { TxnBody } from '../../lib/wire/records/txn.ts'
import { Field } from './columns.ts'
import type { DataTree } from './data-tree.ts'

/** The number of built-in znodes: the root, /zookeeper and its two children. */
export const SYSTEM_ZNODES = 4

/**
 * Checks whether a transaction is a change that a client made to znodes. closeSession and
 * deleteContainer don't count, because members also issue those on their own.
 */
export function isWrite(body: TxnBody): boolean {
  switch (body.type) {
    case OpCode.createSession:
    case OpCode.closeSession:
    case OpCode.deleteContainer:
    case OpCode.reconfig:
    case OpCode.check:
    case OpCode.error:
      return false
    case OpCode.multi:
      return body.txns.some(isWrite) && !body.txns.some(({ type }) => type === OpCode.error)
    default:
      return true
  }
}

/**
 * Returns the newest zxid and time in any znode's Stat. For a tree loaded from a snapshot, they
 * approximate the last write. The zxid may belong to a closeSession that removed an ephemeral
 * znode, and not to a client's write.
 */
export function newestStatChange(tree: DataTree): [Zxid, number] {
  const { columns } = tree
  const config = tree.find(CONFIG_PATH)
  let high = 0
  let low = 0
  let timeMs = 0
  const see = (id: number, field: number): void => {
    const itsHigh = columns.get(id, field)
    const itsLow = columns.get(id, field + 1) >>> 0
    if (itsHigh < high || (itsHigh === high && itsLow <= low)) return
    high = itsHigh
    low = itsLow
  }
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) {
    if (id === config) continue
    see(id, Field.mzxid)
    see(id, Field.pzxid)
    timeMs = Math.max(timeMs, tree.number(id, Field.mtime))
  }
  tree.endScan()
  return [zxid(fromWords(high, low)), timeMs]
}
