/**
 * Compares the tree with the digests in the leader's transactions, live and when the log is
 * replayed (disk.md "Fuzzy snapshots and replay", quorum.md "Tree digest"). It only reports a
 * difference: the caller decides what follows.
 */
import type { Log } from '../../../lib/base/ports.ts'
import { hex, lowWord, type Zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { DIGEST_VERSION, type Txn, type TxnDigest } from '../../../lib/wire/records/txn.ts'
import type { Database } from '../database.ts'
import { NARROW_CHARSETS } from './narrow-charsets.ts'

/**
 * The point at which this member's tree must start to match the leader's. It consists of a zxid
 * and, if known, the digest that the tree must have at that zxid.
 */
export interface ExactPoint {
  readonly zxid: Zxid
  readonly treeDigest: bigint | null
}

/** `unknown`: nothing could be compared, or a difference proves no damage. */
export type DigestVerdict = 'right' | 'wrong' | 'unknown'

/** The trees are compared at least once in this many transactions. */
const COMPARED_EVERY = 128

export class DigestCheck {
  mismatches = 0
  /**
   * True once the tree has been compared with a digest. It stays false as long as the leader sends
   * no digests.
   */
  hasCompared = false
  readonly #database: Database
  readonly #enabled: boolean
  readonly #log: Log
  /**
   * The point from which the tree must match the leader's, or null once the replay of the log has
   * reached that point. Nothing is compared earlier, because a tree from a fuzzy snapshot may
   * already contain later changes.
   */
  #awaited: ExactPoint | null
  /**
   * True if we don't know the zxid from which this member's tree must match the leader's tree.
   * Mismatches are then ignored until a digest matches for the first time.
   */
  #isFuzzy: boolean
  /**
   * The digest that the leader's tree had after the newest transaction. It is null once our tree
   * has been compared with it. It is also null if the transaction has no digest, or has one in an
   * unknown format version.
   */
  #expected: TxnDigest | null = null
  /**
   * The digest of the loaded snapshot, while the next transaction may still explain why the tree
   * differs from it. Apache records a transaction's zxid only after it has changed the tree, so its
   * snapshot may contain a part of the transaction that follows the stated one.
   */
  #doubted: bigint | null = null
  /** The newest digest in the log, while the exact point is awaited. */
  #logged: bigint | null = null
  /**
   * True if a closeSession without a list of paths was replayed over the fuzzy tree. Undamaged
   * files may then give a parent an outdated pzxid, because they don't say which znodes it deleted.
   */
  #mayLackDeletions = false
  #wasRight: boolean | undefined = undefined
  #uncompared = 0
  #hasLoggedCharset = false

  /**
   * `point` comes from the loaded snapshot, and holds the zxid from which the tree must match the
   * leader's tree. If `point` is null, the trees must match from the start. After a SNAP,
   * `point.zxid` is 0, which means unknown. That is because the received tree may already contain
   * changes from any number of later transactions.
   */
  constructor(database: Database, point: ExactPoint | null, log: Log) {
    this.#isFuzzy = point?.zxid === 0n && database.lastZxid > 0n
    this.#database = database
    this.#enabled = database.tree.options.digestEnabled
    this.#log = log
    this.#awaited = point !== null && point.zxid > 0n ? point : null
    this.#checkExactPoint(database.lastZxid)
  }

  /**
   * The result of the newest comparison. Earlier ones don't count, because a server that has led
   * with a differing tree has logged the digests of that tree ever since.
   */
  get verdict(): DigestVerdict {
    if (this.#wasRight === true) return 'right'
    return this.#wasRight === undefined || this.#mayLackDeletions ? 'unknown' : 'wrong'
  }

  /**
   * Call this right after the database has applied `txn`. Returns false if the leader's tree was
   * different. A difference may be noticed later, with one of the next transactions or by
   * `compare`.
   */
  after({ zxid, body, digest }: Txn): boolean {
    if (!this.#enabled) return true
    if (body.type === OpCode.closeSession && body.paths === null) {
      this.#mayLackDeletions ||= this.#awaited !== null || this.#doubted !== null || this.#isFuzzy
    }
    if (this.#awaited !== null) {
      if (body.type !== OpCode.error) this.#logged = knownDigest(digest)
      this.#checkExactPoint(zxid)
      return true
    }
    if (this.#doubted !== null) return this.#endDoubt(knownDigest(digest) ?? this.#doubted)
    // An error transaction has no digest and changes nothing, so the previous transaction's digest
    // is still valid.
    if (body.type === OpCode.error) return true
    this.#expected = digest?.version === DIGEST_VERSION ? digest : null
    if (!this.#isFuzzy && ++this.#uncompared < COMPARED_EVERY) return true
    return this.compare()
  }

  /**
   * Compares the tree with the newest digest, unless that was done already. Returns false if the
   * leader's tree was different. Call this when no more transactions are waiting, because computing
   * the digest once for many transactions is cheaper than once for each.
   */
  compare(): boolean {
    if (this.#expected === null) return true
    const expected = BigInt.asUintN(64, this.#expected.treeDigest)
    this.#expected = null
    this.#uncompared = 0
    if (this.#isFuzzy && !this.#database.tree.digests.matches(expected)) return true
    this.#isFuzzy = false
    return this.#compareWith(expected)
  }

  /** Makes the last comparison. Call this when the whole log has been replayed. */
  end(): void {
    this.compare()
    if (this.#doubted !== null) this.#endDoubt(this.#doubted)
  }

  #checkExactPoint(reached: Zxid): void {
    const point = this.#awaited
    if (point === null || reached < point.zxid) return
    this.#awaited = null
    if (!this.#enabled || point.treeDigest === null || reached !== point.zxid) return
    // If the snapshot was once restored without its log, other transactions have got these zxids.
    // The log is then right about the tree, and the snapshot isn't.
    const { digests } = this.#database.tree
    const matching = [point.treeDigest, this.#logged].find(each => digests.matches(each)) ?? null
    if (matching === null) this.#doubted = point.treeDigest
    else this.#compareWith(matching)
  }

  #endDoubt(expected: bigint): boolean {
    this.#doubted = null
    return this.#compareWith(expected)
  }

  #compareWith(expected: bigint): boolean {
    const { digest: actual, digests } = this.#database.tree
    this.hasCompared = true
    this.#wasRight = true
    if (actual === expected) return true
    const charset = NARROW_CHARSETS[digests.variants.indexOf(expected) - 1]
    if (charset !== undefined) {
      this.#logCharset(charset.name)
      return true
    }
    this.mismatches += 1
    this.#wasRight = false
    // Log only the first mismatch, because once the trees differ, they differ after every
    // transaction.
    if (this.mismatches === 1) {
      const zxid = hex(this.#database.lastZxid)
      this.#log.error('tree digest differs', { zxid, expected: hex(expected), actual: hex(actual) })
    }
    return false
  }

  #logCharset(charset: string): void {
    if (this.#hasLoggedCharset) return
    this.#hasLoggedCharset = true
    this.#log.info('the data matches that of an Apache server without a UTF-8 locale', {
      charset,
      consequence:
        'under a zkcluster leader, that server reports digest mismatches although its data is right',
    })
  }
}

function knownDigest(digest: TxnDigest | null): bigint | null {
  return digest?.version === DIGEST_VERSION ? BigInt.asUintN(64, digest.treeDigest) : null
}

const EVERY = 128
const KEEP_MAX = 1024

interface RecordedDigest {
  readonly zxid: Zxid
  readonly digest: bigint
}

/** The digest of the tree at every 128th zxid. The command `hash` shows it, to compare members. */
export class DigestLog {
  readonly #recorded: RecordedDigest[] = []

  get recorded(): readonly RecordedDigest[] {
    return [...this.#recorded]
  }

  /**
   * Records the tree's digest at every 128th zxid, and doesn't read the digest at the others. Call
   * this after each transaction.
   */
  after(zxid: Zxid, tree: { readonly digest: bigint }): void {
    if (lowWord(zxid) % EVERY !== 0) return
    if (this.#recorded.length >= KEEP_MAX) this.#recorded.shift()
    this.#recorded.push({ zxid, digest: tree.digest })
  }
}
