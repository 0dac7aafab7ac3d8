/**
 * Detects transactions that are missing from a transaction log just before a new epoch. Zxids can't
 * reveal such a gap, because the first zxid of an epoch may follow any zxid. The tree digests in
 * the log can reveal it. A transaction changes the digest of the whole tree by exactly as much as
 * it changes the digests of the znodes that it touches. So if two consecutive digests in the log
 * differ by any other amount, transactions are missing between them. Only those few znodes need to
 * be loaded for the check.
 */
import { counterOf, epochOf, type Zxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { DIGEST_VERSION, type Txn } from '../lib/wire/records/txn.ts'
import { follows } from '../node/storage/recovery.ts'

/**
 * A place in the log where the epoch changes. Its `witness` is the first transaction after the
 * change that has a digest.
 */
export interface Seam {
  readonly after: Zxid
  readonly next: Zxid
  readonly witness: Zxid
  /** The znodes that the witness changes. */
  readonly paths: readonly string[]
  /**
   * The leader's digest after the `witness` transaction, minus its digest before the epoch change,
   * as an unsigned 64-bit number.
   */
  readonly difference: bigint
}

/**
 * Whether the zxids show that transactions are missing between `after` and `next`. A snapshot in
 * between is such a sign, because a member that gets a snapshot from its leader never logs the
 * transactions before it. A snapshot at the first zxid of an epoch doesn't count, because that zxid
 * belongs to no transaction.
 */
export function isHole(after: Zxid, next: Zxid, snapshots: readonly Zxid[]): boolean {
  if (next === after + 1n) return false
  if (!follows(after, next)) return true
  return snapshots.some(each => after < each && each < next && counterOf(each) !== 0)
}

export function digestOf({ digest }: Txn): bigint | undefined {
  return digest?.version === DIGEST_VERSION ? BigInt.asUintN(64, digest.treeDigest) : undefined
}

/**
 * Collects the places in a transaction log where the epoch changes, and where the digests can be
 * used to check for missing transactions.
 */
export class SeamFinder {
  readonly seams: Seam[] = []
  #last: Zxid
  #digest: bigint | undefined
  #open: Pick<Seam, 'after' | 'next'> | undefined = undefined

  /** `digest` is the digest of the whole tree at `start`, if it is known. */
  constructor(start: Zxid, digest: bigint | undefined) {
    this.#last = start
    this.#digest = digest
  }

  get needsWitness(): boolean {
    return this.#open !== undefined
  }

  take(txn: Txn): void {
    const { zxid, body } = txn
    if (epochOf(zxid) !== epochOf(this.#last)) this.#open ??= { after: this.#last, next: zxid }
    this.#last = zxid
    const parts = body.type === OpCode.multi ? body.txns : [body]
    if (parts.some(({ type }) => type === OpCode.error)) return
    const open = this.#open
    const before = this.#digest
    const digest = digestOf(txn)
    this.#open = undefined
    this.#digest = digest
    if (open === undefined || before === undefined || digest === undefined) return
    const paths =
      body.type === OpCode.closeSession
        ? body.paths
        : parts.flatMap(part => ('path' in part ? [part.path] : []))
    if (paths === null) return
    const difference = BigInt.asUintN(64, digest - before)
    this.seams.push({ ...open, witness: zxid, paths, difference })
  }
}
