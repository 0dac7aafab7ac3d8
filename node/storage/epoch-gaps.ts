/**
 * Detects a log that lacks the end of an epoch, or a whole epoch. The zxids don't reveal such a
 * gap, because the first transaction of an epoch may follow any zxid of an earlier epoch.
 *
 * The tree digests in the log do reveal the gap. Suppose the replayed tree matches the digest at
 * the end of an epoch, but matches no later digest. Then the next epoch began with a different
 * tree, so transactions are missing. If even one later digest matches, no gap is reported. Either
 * the digests before it were themselves wrong, or the tree has reached the right state anyway.
 *
 * A tree that was loaded from a fuzzy snapshot can't match any digest until the replay reaches the
 * transaction at which the snapshot was finished. If the log skips that transaction, a gap is
 * suspected too, and later digests must disprove it.
 */
import { epochOf, hex, NO_ZXID, type Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { DIGEST_VERSION, type Txn } from '../../lib/wire/records/txn.ts'
import type { Database } from '../tree/database.ts'
import type { StorageFile } from './file-names.ts'
import type { DigestPoint } from './snapshot-format.ts'
import { StorageError } from './storage-error.ts'
import { LOG_HEADER_BYTES, type LogRecord } from './txn-log.ts'

/**
 * The start of a log file whose first transaction is in a new epoch. A whole log file may be
 * missing just before this point.
 */
interface Seam {
  readonly after: Zxid
  readonly next: Zxid
  readonly file: StorageFile
}

export class EpochGaps {
  readonly #database: Database
  /**
   * The digest that the tree should have at this point of the replay, as computed by the leader
   * that proposed the transactions. It is null if that digest is unknown.
   */
  #digest: bigint | null
  /**
   * The position in the log where a gap is suspected. It is cleared as soon as the tree matches a
   * digest that comes after this position.
   */
  #seam: Seam | null = null
  #isWrong = false

  /** The zxid at which the loaded fuzzy snapshot was finished, or 0 if that is unknown. */
  readonly #exactAt: Zxid
  /**
   * A zxid at which the member was serving clients, or 0 if none is known. From this zxid on, the
   * tree must match the digests in the log.
   */
  readonly #servedZxid: Zxid
  /**
   * True while no digest has confirmed a tree that came from a leader. A snapshot that was received
   * from a leader contains no digest. The field becomes false as soon as the tree matches a digest
   * in the log.
   */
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
    // Check only the first record of each file. A gap between epochs can go unnoticed only if a
    // whole file is lost. Any other loss leaves visible damage in a file.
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
    // If a member crashed while it was synchronising, its snapshot may contain changes that its log
    // doesn't have yet. The digests then mismatch even if no transaction is missing. In that case,
    // report a gap only if the member has served clients since the suspected gap.
    const hasServed = next <= this.#servedZxid && this.#servedZxid <= this.#database.lastZxid
    if (this.#isUnproven && !hasServed) return
    const what = `${hex(next)} follows ${hex(after)}, but not this tree: transactions are missing`
    throw new StorageError('gap', file.path, LOG_HEADER_BYTES, what, after)
  }
}
