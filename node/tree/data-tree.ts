import { invariant } from '../../lib/base/invariant.ts'
import type { Crc32 } from '../../lib/base/ports.ts'
import { highWord, lowWord } from '../../lib/wire/ids.ts'
import { CONFIG_PATH, QUOTA_PATH, SYSTEM_PATH } from '../../lib/wire/paths.ts'
import { type Acl, OPEN_ACL, READ_ONLY_ACL, type Stat } from '../../lib/wire/records/data.ts'
import { type PathAndData, pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { dataViewOf, EMPTY_DATA_VIEW } from '../../lib/wire/views.ts'
import { AclTable, OPEN_ACL_ID, type StoredAclId } from './acl-table.ts'
import { TreeDigest } from './digests/digest.ts'
import { Field, NO_PARENT } from './memory/columns.ts'
import { IdList, IdPositions } from './memory/id-lists.ts'
import { Ephemerals, OwnerKind, type OwnerRules, ownerKind } from './owner.ts'
import { Quotas } from './quota.ts'
import { NOT_FOUND, type OnZnodeMoved, ROOT, Znodes } from './znodes.ts'

export { NOT_FOUND, ROOT }

export interface TreeOptions extends OwnerRules {
  /** The setting zookeeper.digest.enabled. */
  readonly digestEnabled: boolean
  /** The seed for hashing paths, which is chosen at random once per process. */
  readonly hashSeed: number
  /** A fast CRC for long values. Without it, our own implementation is used. */
  readonly crc32?: Crc32 | undefined
  /** The highest id of an ACL. Tests lower it, to see ids being reused. */
  readonly aclIdMax?: number
}

/** A listener that is notified of each change to a znode. */
export interface ChangeWitness {
  created(id: number): void
  /** Called before a znode's value, Stat or ACL changes, and before it is deleted. */
  before?(id: number): void
}

/**
 * The znodes with their versions, ACLs, owners, quotas and digest. It is changed only through
 * `Database.apply`, which calls `begin` for each transaction.
 */
export class DataTree extends Znodes {
  readonly acls: AclTable
  readonly #places = new IdPositions()
  readonly ephemerals: Ephemerals = new Ephemerals(this.#places)
  readonly containers: IdList = new IdList(this.#places)
  readonly ttlNodes: IdList = new IdList(this.#places)
  readonly quotas: Quotas
  readonly options: TreeOptions
  readonly digests: TreeDigest
  #witnesses: readonly ChangeWitness[] = []
  /** The zxid and time of the transaction that is being applied, each as two 32-bit words. */
  #zxidHigh = 0
  #zxidLow = 0
  #timeHigh = 0
  #timeLow = 0

  constructor(options: TreeOptions) {
    super(options.hashSeed)
    this.options = options
    this.acls = new AclTable(options.aclIdMax)
    this.digests = new TreeDigest(this, options)
    this.quotas = new Quotas(this, (id, data) => this.replaceData(id, data))
    this.begin(0n, 0)
    this.#insert(pathAndData('', EMPTY), NO_PARENT, OPEN_ACL)
    this.#insert(pathAndData(SYSTEM_PATH, EMPTY), ROOT, OPEN_ACL)
    const system = this.find(SYSTEM_PATH)
    this.#insert(pathAndData(QUOTA_PATH, EMPTY), system, OPEN_ACL)
    const config = this.#insert(pathAndData(CONFIG_PATH, EMPTY), system, READ_ONLY_ACL)
    this.columns.set(config, Field.aversion, -1)
  }

  /** The digest of the tree, as an unsigned 64-bit number. */
  get digest(): bigint {
    return this.digests.sum.value
  }

  override get footprintBytes(): number {
    return super.footprintBytes + this.acls.footprintBytes + this.quotas.footprintBytes
  }

  acl(id: number): readonly Acl[] {
    return this.acls.list(this.columns.get(id, Field.aclId))
  }

  hasOpenAcl(id: number): boolean {
    return this.columns.get(id, Field.aclId) === OPEN_ACL_ID
  }

  ownerKind(id: number): OwnerKind {
    const { columns } = this
    return ownerKind(columns.get(id, Field.owner), columns.get(id, Field.owner + 1), this.options)
  }

  /**
   * The stored owner of a znode. It is a session id, the marker of a container or TTL znode, or 0
   * for a persistent znode.
   */
  owner(id: number): bigint {
    return this.long(id, Field.owner)
  }

  /** The Stat as clients see it (client.md "Stored owner of a node" and "Child version"). */
  stat(id: number): Stat {
    const { columns } = this
    const numChildren = columns.get(id, Field.childCount)
    return {
      czxid: this.long(id, Field.czxid),
      mzxid: this.long(id, Field.mzxid),
      ctime: this.number(id, Field.ctime),
      mtime: this.number(id, Field.mtime),
      version: columns.get(id, Field.version),
      cversion: (columns.get(id, Field.cversion) * 2 - numChildren) | 0,
      aversion: columns.get(id, Field.aversion),
      ephemeralOwner: this.ownerKind(id) === OwnerKind.ephemeral ? this.owner(id) : 0n,
      dataLength: Math.max(0, columns.get(id, Field.dataLength)),
      numChildren,
      pzxid: this.long(id, Field.pzxid),
    }
  }

  // ------------------------------------------------------------------------------- changing

  /**
   * Sets the zxid and time of the current transaction. The changes that follow write these values
   * into the Stats of their znodes.
   */
  begin(zxid: bigint, timeMs: number): void {
    this.#zxidHigh = highWord(zxid)
    this.#zxidLow = lowWord(zxid)
    const high = Math.floor(timeMs / 0x100000000)
    this.#timeHigh = high | 0
    this.#timeLow = (timeMs - high * 0x100000000) | 0
  }

  /**
   * Creates a znode under `parent`, which must be the parent of the znode's path. The 64-bit owner
   * is passed as two 32-bit halves. The caller must update the parent's cversion and pzxid
   * (`raiseCversion`).
   */
  create(
    parent: number,
    znode: PathAndData,
    acl: readonly Acl[],
    ownerHigh: number,
    ownerLow: number,
  ): number {
    const id = this.#insert(znode, parent, acl)
    if ((ownerHigh | ownerLow) !== 0) {
      this.digests.changing(id)
      this.#stampLong(id, Field.owner, ownerHigh, ownerLow)
      this.indexOwner(id)
    }
    return id
  }

  delete(id: number): void {
    invariant(this.childCount(id) === 0, 'only a znode without children is deleted')
    invariant(id !== ROOT, 'the root is never deleted')
    this.#tellWitnesses(id)
    this.digests.deleted(id)
    this.#unindexOwner(id)
    this.acls.release(this.columns.get(id, Field.aclId))
    this.unlink(id)
  }

  setData(id: number, data: Uint8Array | null, version: number): void {
    if (data === null) this.setRange(id, EMPTY_DATA_VIEW, 0, -1, version)
    else this.setRange(id, dataViewOf(data), 0, data.length, version)
  }

  /** Like `setData`, but takes the value as a range of bytes. A length of -1 means null. */
  setRange(id: number, view: DataView, start: number, length: number, version: number): void {
    this.#beforeChange(id)
    this.storeRange(id, view, start, length)
    const { columns } = this
    columns.set(id, Field.version, version)
    this.#stampLong(id, Field.mzxid, this.#zxidHigh, this.#zxidLow)
    this.#stampLong(id, Field.mtime, this.#timeHigh, this.#timeLow)
  }

  /** Replaces a value without changing the Stat, for quota statistics (client.md "Quotas"). */
  replaceData(id: number, data: Uint8Array | null): void {
    this.#beforeChange(id)
    this.#storeData(id, data)
  }

  setAcl(id: number, acl: readonly Acl[], aversion: number): void {
    this.replaceAcl(id, acl)
    this.digests.changing(id)
    this.columns.set(id, Field.aversion, aversion)
  }

  /** Replaces a znode's ACL without changing its aversion. */
  replaceAcl(id: number, acl: readonly Acl[]): void {
    this.#tellWitnesses(id)
    const before = this.columns.get(id, Field.aclId)
    this.columns.set(id, Field.aclId, this.acls.acquire(acl))
    this.acls.release(before)
  }

  /** Raises a parent's count of created children, and its pzxid. Neither is ever lowered. */
  raiseCversion(id: number, cversion: number): void {
    const { columns } = this
    if (cversion <= columns.get(id, Field.cversion)) return
    this.#beforeChange(id)
    columns.set(id, Field.cversion, cversion)
    this.#stampLong(id, Field.pzxid, this.#zxidHigh, this.#zxidLow)
  }

  /** Raises a parent's pzxid after a child was deleted. It is never lowered. */
  raisePzxid(id: number): void {
    const high = this.columns.get(id, Field.pzxid)
    const low = this.columns.get(id, Field.pzxid + 1) >>> 0
    if (high > this.#zxidHigh || (high === this.#zxidHigh && low >= this.#zxidLow >>> 0)) return
    this.#beforeChange(id)
    this.#stampLong(id, Field.pzxid, this.#zxidHigh, this.#zxidLow)
  }

  /** Updates the configuration znode when a configuration is loaded or takes effect. */
  setConfig(data: Uint8Array, zxid: bigint, timeMs: number): void {
    this.begin(zxid, timeMs)
    const id = this.find(CONFIG_PATH)
    invariant(id !== NOT_FOUND, 'the configuration znode exists')
    this.setData(id, data, -1)
  }

  // -------------------------------------------------------------------------------- snapshots

  /**
   * Begins a scan of the tree, and returns the root's id. The ids of deleted znodes aren't reused
   * until the scan ends, so the caller can keep its position as an id. `witness` is notified of
   * changes to znodes during the scan.
   */
  beginScan(witness?: ChangeWitness): number {
    if (witness !== undefined) this.#witnesses = [...this.#witnesses, witness]
    this.columns.beginScan()
    return ROOT
  }

  /** Ends a scan. Pass the same `witness` that was given to `beginScan`. */
  endScan(witness?: ChangeWitness): void {
    this.#witnesses = this.#witnesses.filter(each => each !== witness)
    this.columns.endScan()
  }

  /**
   * Finishes loading a snapshot. It drops unused ACL lists, registers the quotas and recounts their
   * usage.
   */
  finishLoad(): void {
    this.acls.dropUnused()
    this.quotas.rebuild()
  }

  /** Adds a znode to the index of ephemeral, container or TTL znodes. */
  indexOwner(id: number): void {
    switch (this.ownerKind(id)) {
      case OwnerKind.ephemeral:
        this.ephemerals.add(this.owner(id), id)
        return
      case OwnerKind.container:
        this.containers.add(id)
        return
      case OwnerKind.ttl:
        this.ttlNodes.add(id)
        return
      case OwnerKind.persistent:
        return
    }
  }

  #unindexOwner(id: number): void {
    if (this.ownerKind(id) === OwnerKind.ephemeral) this.ephemerals.remove(this.owner(id), id)
    else this.#listOf(id)?.delete(id)
  }

  #listOf(id: number): IdList | undefined {
    const kind = this.ownerKind(id)
    if (kind === OwnerKind.ephemeral) return this.ephemerals.byOwner.get(this.owner(id))
    if (kind === OwnerKind.container) return this.containers
    return kind === OwnerKind.ttl ? this.ttlNodes : undefined
  }

  protected override relocate(id: number, onMoved: OnZnodeMoved): number {
    // The znode may be in the queue of znodes whose digest has yet to be computed. Compute its
    // digest now, because the queue refers to the znode by the id that is about to change.
    this.digests.of(id)
    const newId = super.relocate(id, onMoved)
    this.#listOf(newId)?.replace(id, newId)
    return newId
  }

  override discard(): void {
    // Empty the lists, because an answer to the `dump` command may still be iterating over them.
    for (const [, nodes] of this.ephemerals.byOwner) nodes.clear()
    super.discard()
  }

  /**
   * Loads a znode from a snapshot and puts it under `parent`. `words` holds the znode's fields from
   * `Field.czxid` up to and including `Field.owner`, as 32-bit words. An existing znode with the
   * same path is overwritten.
   */
  load(
    view: DataView,
    pathStart: number,
    pathLength: number,
    parent: number,
    dataStart: number,
    dataLength: number,
    storedAclId: StoredAclId,
    words: Int32Array,
  ): void {
    // Acquire the new ACL before releasing the old one. If both are the same ACL, releasing it
    // first could remove it from the table.
    const aclId = this.acls.acquireStored(storedAclId)
    const hash = this.hashOf(view, pathStart, pathLength)
    let id = this.findHashed(hash, view, pathStart, pathLength)
    if (id === NOT_FOUND) {
      id = this.link(hash, view, pathStart, pathLength, parent)
      this.digests.created(id)
    } else {
      this.digests.changing(id)
      this.#unindexOwner(id)
      this.acls.release(this.columns.get(id, Field.aclId))
    }
    this.columns.set(id, Field.aclId, aclId)
    this.storeRange(id, view, dataStart, dataLength)
    const page = this.columns.page(id)
    const base = this.columns.base(id) + Field.czxid
    for (let i = 0; i < words.length; i++) page[base + i] = words[i]!
    this.indexOwner(id)
  }

  // --------------------------------------------------------------------------------- private

  #insert(znode: PathAndData, parent: number, acl: readonly Acl[]): number {
    const { view, pathStart, pathLength } = znode
    const hash = this.hashOf(view, pathStart, pathLength)
    const id = this.link(hash, view, pathStart, pathLength, parent)
    for (const witness of this.#witnesses) witness.created(id)
    const page = this.columns.page(id)
    const base = this.columns.base(id)
    page[base + Field.aclId] = this.acls.acquire(acl)
    // The fields czxid, mzxid and pzxid are stored next to each other, so one loop sets them all.
    // The same is true of ctime and mtime.
    for (let at = base + Field.czxid; at <= base + Field.pzxid; at += 2) {
      page[at] = this.#zxidHigh
      page[at + 1] = this.#zxidLow
    }
    for (let at = base + Field.ctime; at <= base + Field.mtime; at += 2) {
      page[at] = this.#timeHigh
      page[at + 1] = this.#timeLow
    }
    this.storeRange(id, view, znode.dataStart, znode.dataLength)
    this.digests.created(id)
    return id
  }

  #beforeChange(id: number): void {
    this.#tellWitnesses(id)
    this.digests.changing(id)
  }

  #tellWitnesses(id: number): void {
    for (const witness of this.#witnesses) witness.before?.(id)
  }

  #storeData(id: number, data: Uint8Array | null): void {
    if (data === null) this.storeRange(id, EMPTY_DATA_VIEW, 0, -1)
    else this.storeRange(id, dataViewOf(data), 0, data.length)
  }

  #stampLong(id: number, field: number, high: number, low: number): void {
    const page = this.columns.page(id)
    const at = this.columns.base(id) + field
    page[at] = high
    page[at + 1] = low
  }
}

const EMPTY: Uint8Array = new Uint8Array(0)
