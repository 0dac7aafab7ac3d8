/**
 * Builds test transactions with the digests that a leader would give them. Transaction number `n`
 * happens at minute `n`.
 */
import { makeZxid, sessionId, type Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { createRecord } from '../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import { DIGEST_VERSION, type Txn, type TxnBody, writeTxn } from '../../lib/wire/records/txn.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { Database } from '../../node/tree/database.ts'
import { newDatabase } from '../replay.ts'

export const z = (n: number): Zxid => makeZxid(1, n)
export const minute = (n: number): number => 1_700_000_000_000 + n * 60_000

export function create(path: string, ephemeral: boolean = false): TxnBody {
  const fields = { data: null, acl: OPEN_ACL, ephemeral, parentCVersion: -1, ttlMs: 0 }
  return createRecord({ type: OpCode.create, path, ...fields })
}

export class Ledger {
  readonly #txns: readonly Txn[]

  constructor(bodies: readonly TxnBody[], timeOf: (n: number) => number = minute) {
    const database = newDatabase()
    this.#txns = bodies.map((body, i) => {
      const txn = { clientId: sessionId(7n), cxid: 0, zxid: z(i + 1), timeMs: timeOf(i + 1), body }
      database.apply({ ...txn, digest: null })
      const treeDigest = BigInt.asIntN(64, database.tree.digest)
      return { ...txn, digest: { version: DIGEST_VERSION, treeDigest } }
    })
  }

  txn(n: number): Txn {
    return this.#txns[n - 1]!
  }

  entry(n: number): Uint8Array {
    const writer = new Writer()
    writeTxn(writer, this.txn(n))
    return writer.copy()
  }

  treeAt(n: number): Database {
    const database = newDatabase()
    for (const txn of this.#txns.slice(0, n)) database.apply(txn)
    return database
  }
}

/** Nine transactions, which create the znodes `<prefix>1` to `<prefix>9`. */
export function creations(prefix: string, timeOf: (n: number) => number = minute): Ledger {
  return new Ledger(
    Array.from({ length: 9 }, (_, i) => create(`${prefix}${i + 1}`)),
    timeOf,
  )
}
