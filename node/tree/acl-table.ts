import { invariant } from '../../lib/base/invariant.ts'
import { SteadyMap } from '../../lib/base/steady-map.ts'
import { int64FromWords } from '../../lib/wire/ids.ts'
import { LOST_ACL } from '../../lib/wire/lost-acl.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../lib/wire/reader.ts'
import { type Acl, OPEN_ACL, readAcl, writeAcl } from '../../lib/wire/records/data.ts'
import type { Writer } from '../../lib/wire/writer.ts'

/**
 * The id of the open ACL (world:anyone with all permissions), which has no entry in the table
 * (disk.md "Snapshot layout").
 */
export const OPEN_ACL_ID = -1

/** A znode stores its ACL's id in 32 bits, and releases up to 0.7.0 load no higher id. */
const ACL_ID_MAX = 0x7fff_ffff

/** The estimated heap memory for the objects of one ACL, and for each entry in it. */
const LIST_BYTES = 300
const ENTRY_BYTES = 150
/**
 * `#keyOf` caches the most recent ACL and its lookup key, unless the key is longer than this. The
 * cached entry must stay small, because it doesn't count towards any memory limit.
 */
const REMEMBERED_KEY_MAX = 4096

export interface AclTableEntry {
  readonly id: number
  readonly list: readonly Acl[]
}

/** The lists of a table at one moment. */
export interface AclListing {
  readonly entries: readonly AclTableEntry[]
  /** Whether `entries` has the list that this id stands for now. */
  covers(id: number): boolean
}

export interface AclInUse extends AclTableEntry {
  /** The number of znodes that have this list. */
  readonly users: number
}

interface Entry extends AclTableEntry {
  readonly key: string
  users: number
  /** How many entries had been added before this one. */
  readonly serial: number
}

/** The id that a snapshot gives an ACL. It is a bigint only if it needs more than 32 bits. */
export type StoredAclId = number | bigint

export function readStoredAclId(reader: Reader): StoredAclId {
  const high = reader.int()
  const low = reader.int()
  return high === low >> 31 ? low : int64FromWords(high, low)
}

/**
 * Writes one entry of a snapshot's ACL section. The section consists of an `int count` followed by
 * the entries.
 */
export function writeAclEntry(writer: Writer, { id, list }: AclTableEntry): void {
  writer.longFromNumber(id).vector(list, writeAcl)
}

/**
 * Stores each distinct ACL once, so that a znode only needs a small id. The same ACL may have a
 * different id on another member, or in another snapshot.
 *
 * New lists get consecutive ids, which begin at 1 again after the highest.
 */
export class AclTable {
  readonly #byId = new Map<number, Entry>()
  readonly #byKey = new SteadyMap<string, number>()
  readonly #notWorldReadable = new Set<Entry>()
  #last: Pick<Entry, 'list' | 'key'> | undefined = undefined
  readonly #idMax: number
  #lastId = 0
  #footprintBytes = 0
  /**
   * While a snapshot is being loaded, this has its lists by their ids in the file. No list is
   * dropped during that time, because a znode later in the snapshot may use it.
   */
  #stored: Map<StoredAclId, Entry> | undefined = undefined
  #hasMissedList = false
  #addedCount = 0

  constructor(idMax: number = ACL_ID_MAX) {
    this.#idMax = idMax
  }

  get size(): number {
    return this.#byId.size
  }

  /** All lists except the open one. */
  all(): Iterable<AclInUse> {
    return this.#byId.values()
  }

  /** The lists that don't let everybody read. */
  get notWorldReadable(): Iterable<AclInUse> {
    return this.#notWorldReadable
  }

  /** An estimate of the memory that all lists need. */
  get footprintBytes(): number {
    return this.#footprintBytes
  }

  /** How much `footprintBytes` would grow if one more znode used this list. */
  addedBytes(list: readonly Acl[]): number {
    if (isOpen(list)) return 0
    const key = this.#keyOf(list)
    return this.#byKey.get(key) === undefined ? footprintOf({ list, key }) : 0
  }

  /**
   * Returns one znode's share of the memory of an ACL. The memory is divided evenly among all
   * znodes that use the ACL.
   */
  bytesPerUser(id: number): number {
    const entry = this.#byId.get(id)
    return entry === undefined ? 0 : footprintOf(entry) / Math.max(1, entry.users)
  }

  /** Returns the id of a list, and counts one more znode that uses it. */
  acquire(list: readonly Acl[]): number {
    if (isOpen(list)) return OPEN_ACL_ID
    if (list.length === 0) return this.acquire(LOST_ACL)
    const entry = this.#entryOf(list)
    entry.users++
    return entry.id
  }

  /**
   * Counts one more znode from a snapshot as using the ACL with this id, and returns the ACL id to
   * store in that znode. If the snapshot has no ACL with this id, the znode gets `LOST_ACL`.
   * Replaying the log may still restore the znode's real ACL (disk.md "Lost ACLs").
   */
  acquireStored(id: StoredAclId): number {
    if (id === OPEN_ACL_ID) return OPEN_ACL_ID
    const entry = this.#stored?.get(id) ?? this.#overflowed(id)
    if (entry === undefined) {
      this.#hasMissedList = true
      return this.acquire(LOST_ACL)
    }
    entry.users++
    return entry.id
  }

  /** Returns true once if the loaded snapshot lacked a list, even if replay has restored it. */
  takeMissedList(): boolean {
    const hasMissed = this.#hasMissedList
    this.#hasMissedList = false
    return hasMissed
  }

  /**
   * Releases up to 0.7.0 counted past 2^31. They wrote such an id correctly in the ACL section, but
   * as a negative number in the znode.
   */
  #overflowed(id: StoredAclId): Entry | undefined {
    return typeof id === 'number' && id < 0 ? this.#stored?.get(BigInt(id >>> 0)) : undefined
  }

  /** Returns the id of an ACL and the number of znodes that use it, if the ACL is in the table. */
  usageOf(list: readonly Acl[]): { readonly id: number; readonly users: number } | undefined {
    return this.#byId.get(this.#byKey.get(keyOf(list)) ?? OPEN_ACL_ID)
  }

  release(id: number): void {
    if (id === OPEN_ACL_ID) return
    const entry = this.#byId.get(id)
    if (entry === undefined) return
    entry.users--
    invariant(entry.users >= 0, 'an ACL list is released as often as it was acquired')
    if (entry.users === 0 && this.#stored === undefined) this.#drop(entry)
  }

  list(id: number): readonly Acl[] {
    if (id === OPEN_ACL_ID) return OPEN_ACL
    return this.#byId.get(id)?.list ?? LOST_ACL
  }

  /** Returns all lists with their ids, for a snapshot. */
  listing(): AclListing {
    const count = this.#addedCount
    return {
      entries: [...this.#byId.values()],
      covers: id => this.#addedCount === count || (this.#byId.get(id)?.serial ?? -1) < count,
    }
  }

  /**
   * Reads the ACL section of a snapshot. Its lists get new ids, because Apache's have 64 bits. The
   * znodes that use each ACL are counted later, as they are loaded.
   */
  read(reader: Reader): void {
    this.#stored = new Map()
    const count = reader.int()
    if (count < 0) throw new JuteError(`unreasonable number of ACL lists ${count}`)
    for (let i = 0; i < count; i++) {
      const id = readStoredAclId(reader)
      const list = reader.vector(readAcl) ?? []
      if (list.length > 0) this.#stored.set(id, this.#entryOf(list))
    }
  }

  /** Drops the lists that no znode uses, once a snapshot has been loaded. */
  dropUnused(): void {
    this.#stored = undefined
    for (const entry of this.#byId.values()) if (entry.users === 0) this.#drop(entry)
  }

  /**
   * Returns the key of a list. Consecutive creates with the same ACL pass the same object, so its
   * key is built only once.
   */
  #keyOf(list: readonly Acl[]): string {
    if (this.#last?.list === list) return this.#last.key
    const key = keyOf(list)
    if (key.length <= REMEMBERED_KEY_MAX) this.#last = { list, key }
    return key
  }

  /** Returns the entry of a list, and adds one without users if there is none. */
  #entryOf(list: readonly Acl[]): Entry {
    const key = this.#keyOf(list)
    const known = this.#byKey.get(key)
    if (known !== undefined) return this.#byId.get(known)!
    const entry: Entry = { id: this.#nextFreeId(), list, key, users: 0, serial: this.#addedCount++ }
    this.#byId.set(entry.id, entry)
    this.#byKey.set(key, entry.id)
    if (!list.some(letsWorldRead)) this.#notWorldReadable.add(entry)
    this.#footprintBytes += footprintOf(entry)
    return entry
  }

  #nextFreeId(): number {
    // Each list takes a kilobyte, so the memory runs out long before the ids do.
    invariant(this.#byId.size < this.#idMax, 'an ACL id is free')
    do this.#lastId = this.#lastId === this.#idMax ? 1 : this.#lastId + 1
    while (this.#byId.has(this.#lastId))
    return this.#lastId
  }

  #drop(entry: Entry): void {
    this.#byId.delete(entry.id)
    this.#byKey.delete(entry.key)
    this.#notWorldReadable.delete(entry)
    this.#footprintBytes -= footprintOf(entry)
  }
}

/**
 * Estimates the memory of an ACL list. The list's text is counted twice, because it is also stored
 * in the key by which the table finds the list. The total is then doubled, because the JavaScript
 * heap may use only half of the process's memory.
 */
function footprintOf({ list, key }: Pick<Entry, 'list' | 'key'>): number {
  return 2 * (LIST_BYTES + list.length * ENTRY_BYTES + key.length * 2)
}

function letsWorldRead({ perms, id }: Acl): boolean {
  return (perms & Perms.read) !== 0 && id.scheme === 'world' && id.id === 'anyone'
}

function isOpen(list: readonly Acl[]): boolean {
  if (list === OPEN_ACL) return true
  const only = list[0]
  return (
    list.length === 1 &&
    only !== undefined &&
    only.perms === 31 &&
    only.id.scheme === 'world' &&
    only.id.id === 'anyone'
  )
}

/**
 * Builds the key of a list. Each part is preceded by its length, so different lists never share a
 * key.
 */
function keyOf(list: readonly Acl[]): string {
  // Use `join`, because V8 keeps a concatenated string as a tree of its parts, which needs many
  // times the memory.
  return list
    .map(({ perms, id }) => `${perms} ${id.scheme.length} ${id.scheme} ${id.id.length} ${id.id} `)
    .join('')
}
