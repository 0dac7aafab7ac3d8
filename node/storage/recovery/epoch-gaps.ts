/**
 * Detects a log that lacks the end of an epoch, or a whole epoch. The zxids don't reveal such a
 * gap, because the first transaction of an epoch may follow any zxid of an earlier epoch.
 *
 * The tree digests in the log do reveal the gap. Suppose the replayed tree matches the digest at
 * the end of an epoch, but matches no later digest. Then the next epoch began with a different
 * tree, so transactions are missing. No gap is reported if the tree matches a later digest again.
 * Such a match means that the mismatching digests were wrong, or that the tree has reached the
 * right state anyway.
 *
 * A snapshot is fuzzy, because transactions continue while it is written. A tree that was loaded
 * from it can't match any digest until the last of those transactions has been replayed. If the log
 * skips that transaction, a gap is suspected too. The gap is then reported unless the tree matches
 * a later digest.
 */
import { epochOf, hex, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { DIGEST_VERSION, type Txn } from '../../../lib/wire/records/txn.ts'
import type { Database } from '../../tree/database.ts'
import type { StorageFile } from '../file-names.ts'
import { LOG_HEADER_BYTES, type LogRecord } from '../log/txn-log.ts'
import type { DigestPoint } from '../snapshots/snapshot-format.ts'
import { StorageError } from '../storage-error.ts'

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

  /**
   * The tree's last zxid at the time when the loaded snapshot had been completely written, or 0 if
   * unknown. The snapshot is fuzzy, so the tree is exact only after the replay has reached this
   * zxid.
   */
  readonly #exactAt: Zxid
  /**
   * A zxid that the member had reached while it was serving clients, or 0 if none is known. The
   * member's tree was exact at that point, so the replayed tree must match the log's digests from
   * this zxid on.
   */
  readonly #servedZxid: Zxid
  /**
   * True if the tree was loaded from a snapshot that a leader sent, and hasn't been verified yet.
   * Such a snapshot contains no digest. The field becomes false as soon as the tree matches a
   * digest in the log.
   */
  #isUnproven: boolean

  /**
   * `emptyDigest` returns the digest of a tree to which no transaction has been applied. For
   * `servedZxid`, see the field `#servedZxid`.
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
    // Look for a gap only before the first record of a file. A gap between epochs can go unnoticed
    // only if a whole file is lost. A loss inside a file leaves that file visibly damaged.
    if (offset !== LOG_HEADER_BYTES || epochOf(zxid) === epochOf(after)) return
    if (this.#seam !== null) return
    const isEndSkipped = after < this.#exactAt && this.#exactAt < zxid
    const isRight = this.#database.tree.digests.matches(this.#digest)
    if (isEndSkipped || this.#isUnproven || isRight) {
      this.#isUnproven &&= !isRight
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
    this.#isWrong = !this.#database.tree.digests.matches(this.#digest)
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
    // If a member crashed while it was synchronising, the snapshot from its leader may contain
    // changes that its log doesn't have yet. The digests then differ even if no transaction is
    // missing. So if the tree from such a snapshot has never matched a digest, report a gap only if
    // the member has served clients since the suspected gap.
    const hasServed = next <= this.#servedZxid && this.#servedZxid <= this.#database.lastZxid
    if (this.#isUnproven && !hasServed) return
    const what = `${hex(next)} follows ${hex(after)}, but not this tree: transactions are missing`
    throw new StorageError('gap', file.path, LOG_HEADER_BYTES, what, after)
  }
}
