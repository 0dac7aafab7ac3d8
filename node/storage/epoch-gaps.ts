/**
 * Detects a log that lacks the end of an epoch, or a whole epoch. The zxids do not show it: the
 * first transaction of the next epoch may follow any other. The digests do. If the tree was right
 * at the end of an epoch, is wrong at the first digest after it, and never becomes right again,
 * then the next epoch began with a different tree. One right digest clears the suspicion: either
 * the earlier digest was wrong, or nothing is missing in the end.
 *
 * The tree of a fuzzy snapshot has no right digest until the log reaches the snapshot's end. If the
 * log skips that end, the tree is under the same suspicion.
 */
import { epochOf, hex, NO_ZXID, type Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { DIGEST_VERSION, type Txn } from '../../lib/wire/records/txn.ts'
import type { Database } from '../tree/database.ts'
import type { StorageFile } from './file-names.ts'
import type { DigestPoint } from './snapshot-format.ts'
import { StorageError } from './storage-error.ts'
import { LOG_HEADER_BYTES, type LogRecord } from './txn-log.ts'

/** The beginning of a file that may follow a missing one. */
interface Seam {
  readonly after: Zxid
  readonly next: Zxid
  readonly file: StorageFile
}

export class EpochGaps {
  readonly #database: Database
  /**
   * The digest that the tree should have now according to its leader, or null if that is unknown.
   */
  #digest: bigint | null
  /** The point before which the tree's digest matched, and after which it hasn't matched yet. */
  #seam: Seam | null = null
  #isWrong = false

  /** The transaction with which a fuzzy snapshot ended, or 0 if that is unknown. */
  readonly #exactAt: Zxid
  /** The transaction from which the tree must be exact, or 0 if that is unknown. */
  readonly #servedZxid: Zxid
  /** True if the snapshot came from a leader without a digest, and no digest has matched since. */
  #isUnproven: boolean

  /**
   * `emptyDigest` is the digest of a tree without transactions. `RecoveryOptions` explains
   * `servedZxid`.
   */
  constructor(
    database: Database,
    point: DigestPoint | null,
    emptyDigest: () => bigint,
    servedZxid: Zxid = NO_ZXID,
  ) {
    this.#database = database
    this.#exactAt = point?.zxid ?? NO_ZXID
    this.#servedZxid = servedZxid
    this.#isUnproven = point?.zxid === NO_ZXID && database.lastZxid > NO_ZXID
    if (database.lastZxid === NO_ZXID) this.#digest = emptyDigest()
    else this.#digest = point?.zxid === database.lastZxid ? point.treeDigest : null
  }

  /** Call this before the transaction is applied. */
  before({ zxid, offset, file }: LogRecord): void {
    const after = this.#database.lastZxid
    // Only whole files can be lost without a trace.
    if (offset !== LOG_HEADER_BYTES || epochOf(zxid) === epochOf(after)) return
    if (this.#seam !== null) return
    const isEndSkipped = after < this.#exactAt && this.#exactAt < zxid
    if (isEndSkipped || this.#isUnproven || this.#database.tree.digest === this.#digest) {
      this.#isUnproven &&= this.#database.tree.digest !== this.#digest
      this.#seam = { after, next: zxid, file }
    }
  }

  /** Call this after the transaction was applied. */
  after({ body, digest }: Txn): void {
    // A refused write has no digest and changes nothing.
    if (body.type === OpCode.error) return
    const isComparable = digest?.version === DIGEST_VERSION
    this.#digest = isComparable ? BigInt.asUintN(64, digest.treeDigest) : null
    if (this.#seam === null || this.#digest === null) return
    this.#isWrong = this.#database.tree.digest !== this.#digest
    if (this.#isWrong) return
    this.#seam = null
    this.#isUnproven = false
  }

  /**
   * Call this at the end of the log. Throws a StorageError of the kind `gap` if transactions are
   * missing.
   */
  end(): void {
    if (this.#seam === null || !this.#isWrong) return
    const { after, next, file } = this.#seam
    // A member that crashed during its synchronisation has a tree that is ahead of its log.
    const hasServed = next <= this.#servedZxid && this.#servedZxid <= this.#database.lastZxid
    if (this.#isUnproven && !hasServed) return
    const what = `${hex(next)} follows ${hex(after)}, but not this tree: transactions are missing`
    throw new StorageError('gap', file.path, LOG_HEADER_BYTES, what, after)
  }
}
