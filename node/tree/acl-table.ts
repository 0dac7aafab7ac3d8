import { invariant } from '../../lib/base/invariant.ts'
import { SteadyMap } from '../../lib/base/steady-map.ts'
import { LOST_ACL } from '../../lib/wire/lost-acl.ts'
import { JuteError, type Reader } from '../../lib/wire/reader.ts'
import { type Acl, OPEN_ACL, readAcl, writeAcl } from '../../lib/wire/records/data.ts'
import type { Writer } from '../../lib/wire/writer.ts'

/**
 * The id of the open ACL (world:anyone with all permissions), which has no entry in the table
 * (disk.md "Snapshot layout").
 */
export const OPEN_ACL_ID = -1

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

interface Entry extends AclTableEntry {
  readonly key: string
  users: number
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
 */
export class AclTable {
  readonly #byId = new Map<number, Entry>()
  readonly #byKey = new SteadyMap<string, number>()
  #last: Pick<Entry, 'list' | 'key'> | undefined = undefined
  #nextId = 1
  /** All lists that came from the loaded snapshot have an id below this one. */
  #storedBelowId = 0
  #footprintBytes = 0
  /**
   * True while a snapshot is being loaded. An ACL that no znode uses must be kept during that time,
   * because a znode later in the snapshot may use it.
   */
  #isLoading = false

  get size(): number {
    return this.#byId.size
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
    const key = this.#keyOf(list)
    const known = this.#byKey.get(key)
    if (known !== undefined) {
      this.#byId.get(known)!.users++
      return known
    }
    const id = this.#nextId++
    this.#add({ id, list, key, users: 1 })
    return id
  }

  /**
   * Counts one more znode from a snapshot as using the ACL with this id, and returns the ACL id to
   * store in that znode. If the snapshot has no ACL with this id, the znode gets `LOST_ACL`.
   * Replaying the log may still restore the znode's real ACL (disk.md "Lost ACLs").
   */
  acquireStored(id: number): number {
    if (id === OPEN_ACL_ID) return id
    // Ignore ACLs that were added to the table after `read` loaded those of the snapshot. If the
    // snapshot lacks the ACL with this id (ZOOKEEPER-4689), an unrelated ACL may have been given
    // the same id since.
    const entry = id < this.#storedBelowId ? this.#byId.get(id) : undefined
    if (entry === undefined) return this.acquire(LOST_ACL)
    entry.users++
    return id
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
    if (entry.users === 0 && !this.#isLoading) this.#drop(entry)
  }

  list(id: number): readonly Acl[] {
    if (id === OPEN_ACL_ID) return OPEN_ACL
    return this.#byId.get(id)?.list ?? LOST_ACL
  }

  /** All lists with their ids, as they are now. */
  entries(): readonly AclTableEntry[] {
    return [...this.#byId.values()]
  }

  /**
   * Reads the ACL section of a snapshot into an empty table. The znodes that use each ACL are
   * counted later, as they are loaded.
   */
  read(reader: Reader): void {
    this.#isLoading = true
    const count = reader.int()
    if (count < 0) throw new JuteError(`unreasonable number of ACL lists ${count}`)
    for (let i = 0; i < count; i++) {
      const id = reader.longAsNumber()
      const list = reader.vector(readAcl) ?? []
      if (list.length > 0) this.#add({ id, list, key: keyOf(list), users: 0 })
      this.#nextId = Math.max(this.#nextId, id + 1)
    }
    this.#storedBelowId = this.#nextId
  }

  /** Drops the lists that no znode uses, once a snapshot has been loaded. */
  dropUnused(): void {
    this.#isLoading = false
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

  #add(entry: Entry): void {
    this.#byId.set(entry.id, entry)
    this.#byKey.set(entry.key, entry.id)
    this.#footprintBytes += footprintOf(entry)
  }

  #drop(entry: Entry): void {
    this.#byId.delete(entry.id)
    // A snapshot may have the same ACL under two ids, so remove the key only if it points to this
    // entry.
    if (this.#byKey.get(entry.key) === entry.id) this.#byKey.delete(entry.key)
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
