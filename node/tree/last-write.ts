/**
 * Recognises the transactions in which a client changed znodes. A history without any such
 * transaction holds no client data, so it needn't be protected against loss.
 */
import { int64FromWords, type Zxid, zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../lib/wire/paths.ts'
import type { TxnBody } from '../../lib/wire/records/txn.ts'
import type { DataTree } from './data-tree.ts'
import { Field } from './memory/columns.ts'

/** The number of built-in znodes: the root, /zookeeper and its two children. */
export const SYSTEM_ZNODE_COUNT = 4

/**
 * Checks whether a transaction is a change that a client made to znodes. closeSession and
 * deleteContainer don't count, because members also issue those on their own.
 */
export function isClientWrite(body: TxnBody): boolean {
  switch (body.type) {
    case OpCode.createSession:
    case OpCode.closeSession:
    case OpCode.deleteContainer:
    case OpCode.reconfig:
    case OpCode.check:
    case OpCode.error:
      return false
    case OpCode.multi:
      return body.txns.some(isClientWrite) && !body.txns.some(({ type }) => type === OpCode.error)
    default:
      return true
  }
}

/**
 * Returns the newest zxid and the newest time in any znode's Stat. For a tree that was loaded from
 * a snapshot, these values stand in for those of the last client write. They are only an
 * approximation, because the zxid may be that of a closeSession that removed an ephemeral znode.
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
  return [zxid(int64FromWords(high, low)), timeMs]
}
