/** Applies transactions to a tree up to a target, and compares it with the leader's digests. */
import { hex, type Zxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { JuteError, Reader, UNLIMITED_FIELD_BYTES } from '../lib/wire/reader.ts'
import { DIGEST_VERSION, readTxn, type Txn, type TxnDigest } from '../lib/wire/records/txn.ts'
import type { ByteSource } from '../node/storage/disk.ts'
import { canFollowZxid } from '../node/storage/recovery/recovery.ts'
import { SnapshotParser, type SnapshotTrailer } from '../node/storage/snapshots/snapshot-format.ts'
import { Database } from '../node/tree/database.ts'
import { ArchiveError, damagedObjectError } from './errors.ts'
import { type TreeScope, WHOLE_TREE } from './scope.ts'
import { isAfterTarget, type RestoreTarget } from './target.ts'

/** Creates an empty database that accepts the data of any ensemble. */
export function newDatabase(digestEnabled: boolean = true): Database {
  return new Database({ extendedTypes: true, emulate353: false, digestEnabled, hashSeed: 1 })
}

/** Reads an uncompressed snapshot, and verifies its checksums. The caller sets `lastZxid`. */
export async function loadSnapshot(
  source: ByteSource,
  scope: TreeScope,
): Promise<{ readonly database: Database; readonly trailer: SnapshotTrailer }> {
  const database = newDatabase()
  const parser = new SnapshotParser(scope.loader(database))
  for (let chunk = await source.next(); chunk !== null; chunk = await source.next()) {
    parser.push(chunk)
  }
  return { database, trailer: parser.finish() }
}

const reader = new Reader(undefined, UNLIMITED_FIELD_BYTES, true)

/**
 * Decodes one transaction, whose values are views into `bytes`. Throws an ArchiveError that names
 * `place` if it is malformed.
 */
export function decodeTxnAt(bytes: Uint8Array, start: number, end: number, place: string): Txn {
  reader.reset(bytes, start, end)
  try {
    return readTxn(reader)
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    throw damagedObjectError(place, `a transaction cannot be read: ${error.message}`)
  }
}

/**
 * Replays transactions up to a target. The methods throw ArchiveError. Their parameter `place` says
 * where the transactions came from, for the error message.
 */
export class TxnReplay {
  readonly database: Database
  /** The time of the last applied transaction, or 0 if there is none. */
  timeMs = 0
  /**
   * The zxid of the first transaction after the target. It is undefined until the replay reaches
   * that transaction.
   */
  next: Zxid | undefined = undefined
  nextMs = 0
  readonly #target: RestoreTarget
  readonly #scope: TreeScope
  #expected: TxnDigest | null = null

  constructor(database: Database, target: RestoreTarget, scope: TreeScope = WHOLE_TREE) {
    this.#scope = scope
    this.database = database
    this.#target = target
  }

  /** True once the replay has reached its target, so that no further transactions are needed. */
  get isDone(): boolean {
    const target = this.#target
    return (
      this.next !== undefined || (target.kind === 'zxid' && this.database.lastZxid >= target.zxid)
    )
  }

  /**
   * Applies a transaction, unless the tree already contains it. Returns false at the first
   * transaction beyond the target.
   */
  take(txn: Txn, place: string): boolean {
    const { database } = this
    const { zxid, timeMs } = txn
    if (zxid <= database.lastZxid) return true
    if (!canFollowZxid(database.lastZxid, zxid)) {
      throw damagedObjectError(
        place,
        `${hex(zxid)} follows ${hex(database.lastZxid)}: transactions are missing`,
      )
    }
    if (isAfterTarget(this.#target, zxid, timeMs)) {
      this.next = zxid
      this.nextMs = timeMs
      return false
    }
    this.#scope.apply(database, txn)
    this.timeMs = timeMs
    // An error transaction stands for a write that the leader refused. It has no digest and doesn't
    // change the tree, so the previous transaction's digest still applies.
    if (txn.body.type !== OpCode.error) this.#expected = txn.digest
    return true
  }

  /**
   * Compares the tree's digest with the digest that the leader stored in the last replayed
   * transaction. If the tree was loaded from a fuzzy snapshot, it may already contain some changes
   * from later transactions. In that case, call this only after those transactions have been
   * replayed.
   */
  compareDigest(place: string): void {
    if (!this.#scope.isWhole || this.#expected?.version !== DIGEST_VERSION) return
    const { tree, lastZxid } = this.database
    const expected = BigInt.asUintN(64, this.#expected.treeDigest)
    if (tree.digests.matches(expected)) return
    const what = `the tree at ${hex(lastZxid)} has the digest ${hex(tree.digest)}`
    throw damagedObjectError(place, `${what}; expected ${hex(expected)}, as the leader had`)
  }

  /**
   * Fails if no transaction has the target's zxid. That zxid must then be a typo or belong to
   * another ensemble.
   */
  checkTarget(): void {
    const target = this.#target
    if (target.kind !== 'zxid' && target.kind !== 'before') return
    const { lastZxid } = this.database
    if (target.zxid === (target.kind === 'zxid' ? lastZxid : this.next)) return
    const then = this.next === undefined ? 'is the last one' : `is followed by ${hex(this.next)}`
    const what = `there is no transaction ${hex(target.zxid)}: ${hex(lastZxid)} ${then}`
    throw new ArchiveError('target', what)
  }
}
