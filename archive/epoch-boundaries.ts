/**
 * Detects transactions that are missing from a transaction log just before a new epoch. Zxids can't
 * reveal such a gap, because the first zxid of an epoch may follow any zxid. The tree digests in
 * the log can reveal it.
 *
 * A transaction changes the tree's digest by exactly as much as it changes the digests of the
 * znodes that it touches. So the expected change can be computed from those few znodes, without
 * loading the whole tree. If two consecutive digests in the log differ by any other amount,
 * transactions are missing between them.
 */
import { counterOf, epochOf, type Zxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { DIGEST_VERSION, type Txn } from '../lib/wire/records/txn.ts'
import { canFollowZxid } from '../node/storage/recovery/recovery.ts'

/**
 * A place in the log where the epoch changes. `after` is the last zxid before that place, and
 * `next` is the first zxid of the new epoch. `witness` is the zxid of the first successful
 * transaction from `next` on. That transaction carries a tree digest.
 */
export interface EpochBoundary {
  readonly after: Zxid
  readonly next: Zxid
  readonly witness: Zxid
  /** The paths of the znodes that the `witness` transaction changes. */
  readonly paths: readonly string[]
  /**
   * How much the leader's tree digest changed between the transactions `after` and `witness`. This
   * is the later digest minus the earlier one, as an unsigned 64-bit number.
   */
  readonly difference: bigint
}

/**
 * Checks whether transactions are missing between the consecutive log entries `after` and `next`,
 * judging only by zxids. `snapshots` holds the zxids of the snapshots. If one of them lies between
 * the two entries, the log has a gap too. Such a snapshot came from a leader, and a member doesn't
 * log the transactions in it. A snapshot whose zxid has the counter 0 is ignored, because no
 * transaction has such a zxid.
 */
export function isHole(after: Zxid, next: Zxid, snapshots: readonly Zxid[]): boolean {
  if (next === after + 1n) return false
  if (!canFollowZxid(after, next)) return true
  return snapshots.some(each => after < each && each < next && counterOf(each) !== 0)
}

export function digestOfTxn({ digest }: Txn): bigint | undefined {
  return digest?.version === DIGEST_VERSION ? BigInt.asUintN(64, digest.treeDigest) : undefined
}

/**
 * Collects the places in a transaction log where the epoch changes. It keeps only the places that
 * have a tree digest on both sides, because the check for missing transactions needs both digests.
 */
export class EpochBoundaryFinder {
  readonly seams: EpochBoundary[] = []
  #last: Zxid
  #digest: bigint | undefined
  #open: Pick<EpochBoundary, 'after' | 'next'> | undefined = undefined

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
    const digest = digestOfTxn(txn)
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
