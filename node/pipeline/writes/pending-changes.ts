import { failInvariant, invariant } from '../../../lib/base/invariant.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import {
  highWord,
  int64FromWords,
  lowWord,
  NO_ZXID,
  type SessionId,
  type Zxid,
} from '../../../lib/wire/ids.ts'
import { parentLength } from '../../../lib/wire/path-bytes.ts'
import type { CreateTxn } from '../../../lib/wire/records/create.ts'
import type { Acl } from '../../../lib/wire/records/data.ts'
import { pathAndData } from '../../../lib/wire/records/path-and-data.ts'
import type { SetDataRecord } from '../../../lib/wire/records/set-data.ts'
import { type DataTree, NOT_FOUND } from '../../tree/data-tree.ts'
import { DigestSum, digestWithWords, pendingDigest } from '../../tree/digests/digest.ts'
import { Field } from '../../tree/memory/columns.ts'
import { blockBytes } from '../../tree/memory/slabs.ts'
import { OwnerKind, ownerKind } from '../../tree/owner.ts'
import { type OnZnodeMoved, znodeBytes } from '../../tree/znodes.ts'
import {
  CTIME,
  CZXID,
  MTIME,
  MZXID,
  OWNER,
  PendingNode,
  PendingTable,
  PZXID,
  STAT_WORDS,
} from './pending-nodes.ts'
import { PendingUsage } from './pending-usage.ts'

const INT_MAX = 2 ** 31 - 1
const SLASH = 0x2f
/**
 * The number of Stats that are stored in one Int32Array. Allocating a separate array for each Stat
 * would be ten times as expensive.
 */
const STATS_PER_ARRAY = 256

const NO_STAT = new Int32Array(STAT_WORDS)

/**
 * A view of the tree that includes all changes that have been proposed but not yet applied. A new
 * write is checked against this view (client.md "Pending changes"). Transactions are prepared one
 * at a time: call `begin`, make any number of changes, then call `keep` or `undo`.
 */
export class PendingChanges {
  readonly usage: PendingUsage = new PendingUsage()
  readonly #tree: DataTree
  readonly #nodes = new PendingTable()
  readonly #inOrder = new RingQueue<PendingNode>()
  /**
   * The ephemeral znodes with pending changes, by session. The index avoids a scan of all pending
   * changes for each closing session, as thousands of sessions may end together.
   */
  readonly #ephemerals = new Map<bigint, Set<PendingNode>>()
  /**
   * `#touched` lists the nodes that the current transaction has changed. At the same index,
   * `#before` has the node that was previously pending for that path, if any.
   */
  readonly #touched: (PendingNode | undefined)[] = []
  readonly #before: (PendingNode | undefined)[] = []
  #touchedCount = 0
  #growthBytes = 0
  /**
   * `#digest` is the digest of the tree after all pending changes. `#digestBefore` is the value
   * that it had before the current transaction.
   */
  readonly #digest = new DigestSum()
  readonly #digestBefore = new DigestSum()
  #words = new Int32Array(STATS_PER_ARRAY * STAT_WORDS)
  /** The index in `#words` at which the next Stat will be stored. */
  #nextBase = 0
  #zxid: Zxid = 0n as Zxid
  #zxidHigh = 0
  #zxidLow = 0
  #timeHigh = 0
  #timeLow = 0

  constructor(tree: DataTree) {
    this.#tree = tree
    this.#digest.copyFrom(tree.digests.sum)
  }

  /** The number of paths with a pending change. */
  get size(): number {
    return this.#nodes.size
  }

  /** zxid of the current transaction. */
  get zxid(): Zxid {
    return this.#zxid
  }

  /**
   * The digest of the tree after all proposed transactions. It isn't valid while a transaction is
   * being prepared, which is from `begin` until `keep` or `undo`.
   */
  get digest(): bigint {
    return this.#digest.value
  }

  /**
   * What the current transaction adds to the memory of the tree. The value is negative if it frees
   * memory.
   */
  get growthBytes(): number {
    return this.#growthBytes
  }

  /** The nodes that the current transaction has changed. */
  changed(): PendingNode[] {
    return this.#touched.slice(0, this.#touchedCount).filter(node => node !== undefined)
  }

  /** Whether the current transaction has created the znode. */
  isNew({ words, base }: PendingNode): boolean {
    return words[base + CZXID] === this.#zxidHigh && words[base + CZXID + 1] === this.#zxidLow
  }

  /** Whether the current transaction has created the znode or set its value. */
  hasNewValue({ words, base }: PendingNode): boolean {
    return words[base + MZXID] === this.#zxidHigh && words[base + MZXID + 1] === this.#zxidLow
  }

  begin(zxid: Zxid, timeMs: number): void {
    invariant(this.#touchedCount === 0, 'one transaction is prepared at a time')
    this.#zxid = zxid
    this.#growthBytes = 0
    this.#zxidHigh = highWord(zxid)
    this.#zxidLow = lowWord(zxid)
    const high = Math.floor(timeMs / 0x100000000)
    this.#timeHigh = high | 0
    this.#timeLow = (timeMs - high * 0x100000000) | 0
    this.#digestBefore.copyFrom(this.#digest)
  }

  /** Keeps the changes of the current transaction as pending, because it is being proposed. */
  keep(): void {
    for (let i = 0; i < this.#touchedCount; i++) {
      const node = this.#touched[i]!
      if (node.isUndigested) this.#digestAgain(node)
      this.#inOrder.push(node)
      if (this.kindOf(node) === OwnerKind.ephemeral) this.#enter(node)
    }
    this.#forgetTouched()
    this.usage.keep()
  }

  /** Reverts all changes of the current transaction. */
  undo(): void {
    for (let i = this.#touchedCount - 1; i >= 0; i--) {
      const before = this.#before[i]
      if (before === undefined) this.#nodes.delete(this.#touched[i]!)
      else this.#nodes.set(before)
    }
    this.#forgetTouched()
    this.usage.undo()
    this.#growthBytes = 0
    this.#digest.copyFrom(this.#digestBefore)
  }

  /** Drops the pending changes up to `zxid`, which are in the tree now. */
  applied(zxid: Zxid): void {
    for (let node = this.#inOrder.peek(); node !== undefined; node = this.#inOrder.peek()) {
      if (node.zxid > zxid) break
      this.#inOrder.shift()
      this.#nodes.delete(node)
      if (this.kindOf(node) === OwnerKind.ephemeral) this.#leave(node)
    }
    this.usage.applied(zxid)
    if (this.#nodes.size === 0 && this.#tree.options.digestEnabled) {
      const same = this.#digest.equals(this.#tree.digests.sum)
      invariant(same, 'the digest promised is the digest of the tree', () => ({ zxid }))
    }
  }

  /**
   * Updates the pending nodes when compaction gives a znode a new id. Pass this callback to
   * `Database.compact`.
   */
  readonly onMoved: OnZnodeMoved = (id, newId, hash) => this.#nodes.moved(id, newId, hash)

  /**
   * Returns the znode at `path` as it will be after all pending changes, or undefined if it won't
   * exist. To change the returned node, use only the methods of this class. They normally modify a
   * copy of the node. But if the path has no pending change from an earlier transaction, they
   * modify the returned object itself.
   */
  lookup(path: string): PendingNode | undefined {
    const { view, pathStart, pathLength } = pathAndData(path, null)
    return this.lookupBytes(view, pathStart, pathLength)
  }

  /** Like `lookup`, but returns the parent of the given znode. That znode must not be the root. */
  parentOf({ view, start, length }: PendingNode): PendingNode | undefined {
    return this.lookupBytes(view, start, parentLength(view, start, length))
  }

  /**
   * Like `lookup`, but takes the path as bytes. The caller must not modify those bytes afterwards,
   * because the returned node refers to them.
   */
  lookupBytes(view: DataView, start: number, pathLength: number): PendingNode | undefined {
    const length = pathLength === 1 && view.getUint8(start) === SLASH ? 0 : pathLength
    const hash = this.#tree.hashOf(view, start, length)
    const pending = this.#nodes.get(hash, view, start, length)
    if (pending !== undefined) return pending.exists ? pending : undefined
    const id = this.#tree.findHashed(hash, view, start, length)
    return id === NOT_FOUND ? undefined : this.#fromTree(hash, view, start, length, id)
  }

  /**
   * Returns the pending changes of a session's ephemeral znodes, including deletions. Use `lookup`
   * to get the final state of each path.
   */
  ephemeralsOf(owner: SessionId): Iterable<PendingNode> {
    return this.#ephemerals.get(owner) ?? []
  }

  kindOf(node: PendingNode): OwnerKind {
    return ownerKind(node.ownerHigh, node.ownerLow, this.#tree.options)
  }

  /** Updates the parent's counters after a child was created (`delta` 1) or deleted (-1). */
  childChanged(parent: PendingNode, delta: 1 | -1): void {
    const node = this.#change(parent)
    node.childCount += delta
    // If cversion has reached its maximum, a create changes neither cversion nor pzxid. `DataTree`
    // behaves the same way: on a create, it updates these two fields only if cversion increases.
    if (delta === -1) this.#stamp(node, PZXID)
    else if (node.cversion < INT_MAX) {
      node.cversion++
      this.#stamp(node, PZXID)
    }
    this.#redigest(node)
  }

  create(txn: CreateTxn, ownerHigh: number, ownerLow: number): void {
    const { view, pathStart: start, pathLength: length } = txn.znode
    const hash = this.#tree.hashOf(view, start, length)
    const node = this.#makeNode(hash, view, start, length, this.#zxid, NO_STAT, 0)
    const before = this.#nodes.get(hash, view, start, length)
    // The current transaction may already have deleted a znode at this path. The tree's digest can
    // then still include the digest of that deleted znode. Copy the old digest to the new node, so
    // that `#redigest` subtracts it from the tree's digest.
    node.digest = before?.digest ?? 0
    node.setValue(txn.znode)
    node.acl = txn.acl
    this.#grow(node, znodeBytes(length, node.dataLength) + this.#tree.acls.addedBytes(txn.acl))
    this.#charge(node, 1, this.dataLength(node))
    this.#stamp(node, CZXID)
    this.#stamp(node, MZXID)
    this.#stamp(node, PZXID)
    this.#setLong(node, CTIME, this.#timeHigh, this.#timeLow)
    this.#setLong(node, MTIME, this.#timeHigh, this.#timeLow)
    this.#setLong(node, OWNER, ownerHigh, ownerLow)
    this.#register(node)
    this.#redigest(node)
  }

  delete(node: PendingNode): void {
    const gone = this.#change(node)
    gone.exists = false
    this.#grow(gone, -znodeBytes(gone.length, this.dataLength(gone)))
    this.#charge(gone, -1, -this.dataLength(gone))
    this.#redigest(gone)
  }

  /** Gives the node the value and the version from the transaction `set`. */
  setData(node: PendingNode, set: SetDataRecord): void {
    const changed = this.#change(node)
    const formerLength = this.dataLength(changed)
    changed.setValue(set.znode)
    const length = this.dataLength(changed)
    this.#grow(changed, blockBytes(length) - blockBytes(formerLength))
    this.#charge(changed, 0, length - formerLength)
    changed.version = set.version
    this.#stamp(changed, MZXID)
    this.#setLong(changed, MTIME, this.#timeHigh, this.#timeLow)
    this.#redigest(changed)
  }

  setAcl(node: PendingNode, acl: readonly Acl[]): void {
    const changed = this.#change(node)
    changed.acl = acl
    this.#grow(changed, this.#tree.acls.addedBytes(acl))
    changed.aversion++
    this.#redigest(changed)
  }

  /** Length of the value after all pending changes. */
  dataLength(node: PendingNode): number {
    const { valueOf, dataLength } = node
    const length =
      valueOf === NOT_FOUND ? dataLength : this.#tree.columns.get(valueOf, Field.dataLength)
    return Math.max(0, length)
  }

  #grow(node: PendingNode, bytes: number): void {
    node.growthBytes += bytes
    this.#growthBytes += bytes
  }

  #charge(node: PendingNode, count: number, bytes: number): void {
    const { quotas } = this.#tree
    const subject = quotas.isEmpty ? undefined : quotas.subjectOf(node.path)
    if (subject !== undefined) this.usage.charge({ zxid: this.#zxid, subject, count, bytes })
  }

  /**
   * Returns the version of `node` that the current transaction may modify. If `node` belongs to an
   * earlier pending transaction, the result is a copy.
   */
  #change(node: PendingNode): PendingNode {
    if (node.zxid === this.#zxid) return node
    if (node.zxid === NO_ZXID) {
      node.zxid = this.#zxid
      const isNew = this.#register(node) === undefined
      if (!isNew) failInvariant('a znode is changed before it is read again')
      return node
    }
    const { hash, view, start, length } = node
    const { zxid } = this
    const copy = this.#makeNode(hash, view, start, length, zxid, node.words, node.base)
    copy.exists = node.exists
    copy.childCount = node.childCount
    copy.acl = node.acl
    copy.valueOf = node.valueOf
    copy.data = node.data
    copy.dataStart = node.dataStart
    copy.dataLength = node.dataLength
    copy.digest = node.digest
    this.#register(copy)
    return copy
  }

  #enter(node: PendingNode): void {
    const owner = int64FromWords(node.ownerHigh, node.ownerLow)
    const nodes = this.#ephemerals.get(owner)
    if (nodes === undefined) this.#ephemerals.set(owner, new Set([node]))
    else nodes.add(node)
  }

  #leave(node: PendingNode): void {
    const owner = int64FromWords(node.ownerHigh, node.ownerLow)
    const nodes = this.#ephemerals.get(owner)
    nodes?.delete(node)
    if (nodes?.size === 0) this.#ephemerals.delete(owner)
  }

  /** Registers a pending node, and returns the one that was pending for the same path before. */
  #register(node: PendingNode): PendingNode | undefined {
    const before = this.#nodes.set(node)
    this.#touched[this.#touchedCount] = node
    this.#before[this.#touchedCount] = before
    this.#touchedCount++
    return before
  }

  /** Empties `#touched` and `#before` without shrinking the arrays. */
  #forgetTouched(): void {
    for (let i = 0; i < this.#touchedCount; i++) {
      this.#touched[i] = undefined
      this.#before[i] = undefined
    }
    this.#touchedCount = 0
  }

  #fromTree(hash: number, view: DataView, start: number, length: number, id: number): PendingNode {
    const page = this.#tree.columns.page(id)
    const base = this.#tree.columns.base(id)
    const node = this.#makeNode(hash, view, start, length, NO_ZXID, page, base + Field.czxid)
    node.childCount = page[base + Field.childCount]!
    node.acl = this.#tree.acl(id)
    node.valueOf = id
    node.digest = this.#tree.digests.of(id)
    return node
  }

  /** Creates a PendingNode with a copy of the Stat that begins at `from[fromBase]`. */
  #makeNode(
    hash: number,
    view: DataView,
    start: number,
    length: number,
    zxid: Zxid,
    from: Int32Array,
    fromBase: number,
  ): PendingNode {
    if (this.#nextBase === this.#words.length) {
      this.#words = new Int32Array(STATS_PER_ARRAY * STAT_WORDS)
      this.#nextBase = 0
    }
    const words = this.#words
    const base = this.#nextBase
    this.#nextBase += STAT_WORDS
    for (let i = 0; i < STAT_WORDS; i++) words[base + i] = from[fromBase + i]!
    return new PendingNode(hash, view, start, length, zxid, words, base)
  }

  #stamp(node: PendingNode, at: number): void {
    this.#setLong(node, at, this.#zxidHigh, this.#zxidLow)
  }

  #setLong({ words, base }: PendingNode, at: number, high: number, low: number): void {
    words[base + at] = high
    words[base + at + 1] = low
  }

  /**
   * Marks the node's digest as outdated. `keep` recomputes the digest when the transaction is
   * complete. Recomputing it after each change would be slow, because a multi may change one znode
   * thousands of times, and the znode's value may be long.
   */
  #redigest(node: PendingNode): void {
    if (node.isUndigested || !this.#tree.options.digestEnabled) return
    node.isUndigested = true
    this.#digest.subtract(node.digest)
    node.digest = 0
  }

  #digestAgain(node: PendingNode): void {
    node.isUndigested = false
    if (!node.exists) return
    const { crc32 } = this.#tree.options
    node.digest =
      node.valueOf === NOT_FOUND
        ? pendingDigest(node, crc32)
        : digestWithWords(this.#tree, node.valueOf, node.words, node.base, crc32)
    this.#digest.add(node.digest)
  }
}
