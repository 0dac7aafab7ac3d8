/**
 * A table of watches. A member has two of them, one for data watches and one for child watches
 * (client.md "Watch tables"). For each path, the table holds the watching connections and each
 * connection's watch modes. Clients can set millions of watches, so watches are stored like znodes,
 * as records in typed arrays.
 */

import { parentLength } from '../../../lib/wire/path-bytes.ts'
import type { Acl } from '../../../lib/wire/records/data.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { type AnyPath, EncodedPath } from '../encoded-path.ts'
import { Columns } from '../memory/columns.ts'
import { compactSlabs } from '../memory/compaction.ts'
import { firstSlot, mixBits, nextSlot, PathIndex } from '../memory/path-index.ts'
import { blockBytes, Slabs } from '../memory/slabs.ts'
import { EventFeed, type FeedAccount, type FeedSubscriber } from './event-feed.ts'

/** A client connection, as watches see it. */
export interface Watcher extends FeedSubscriber {
  /**
   * Sends one whole notification frame, after the events that wait in feeds. The bytes are copied
   * before the call returns. If a feed then offers the event with the same `number`, it is skipped.
   */
  notify(frame: Uint8Array, length: number, number: number): void
  /**
   * Checks whether the connection is open and `acl` gives it read permission. addWatch doesn't
   * check any ACL, so without this check, events would reveal the paths of protected znodes
   * (CVE-2024-23944).
   */
  mayRead(acl: readonly Acl[]): boolean
}

/** Modes of a registration, as bits: one connection may hold several on one path. */
export const WatchMode = { standard: 1, persistent: 2, recursive: 4 } as const
const ALL_MODES = WatchMode.standard | WatchMode.persistent | WatchMode.recursive

/**
 * A path with at least this many persistent watches, or this many recursive ones, stores their
 * events in an `EventFeed`. For fewer, copying each event is cheaper.
 */
export const SHARED_WATCHERS_MIN = 8

/** Those whom an event reaches: single connections, and the feeds of many. */
export interface EventRecipients {
  watchers: Watcher[]
  feeds: EventFeed[]
}

/**
 * The fields of the record of a watched path. `first` begins the list of its watches. The last
 * three fields count the watches that have each mode.
 */
const Path = {
  ref: 0,
  length: 1,
  hash: 2,
  first: 3,
  standard: 4,
  persistent: 5,
  recursive: 6,
  words: 7,
} as const
/**
 * The fields of the record of a watch. Each watch is in two linked lists: one for its path, and one
 * for its connection.
 */
const Watch = {
  path: 0,
  holder: 1,
  nextOfPath: 2,
  previousOfPath: 3,
  modes: 4,
  nextOfHolder: 5,
  previousOfHolder: 6,
  words: 7,
} as const

/**
 * An upper bound for the memory of one watch, not counting the bytes of its path. It covers two
 * records (for the watch and for the path) and their index entries.
 */
export const WATCH_BYTES = 112

const NONE = -1
const LENGTH_MASK = 255
const REMOVED_PER_STEP = 64
/**
 * A connection with at most this many watches gets no index, because searching its list is just as
 * fast.
 */
const UNINDEXED_MAX = 8

/** The record of a connection that has set a watch. It exists until the connection ends. */
interface Holder {
  readonly watcher: Watcher
  readonly slot: number
  first: number
  count: number
  /**
   * Finds the connection's watches by the ids of their paths. Each connection has its own index,
   * because a small index stays in the processor's cache during setWatches, and can be dropped as a
   * whole when the connection ends.
   */
  index: PathIndex | undefined
  /**
   * The memory that the connection's watches need, counted as if no other connection watched the
   * same paths.
   */
  bytes: number
  isLeaving: boolean
  /**
   * The sequence number of the last `collect` call that found this connection. `collect` checks
   * this number so that it doesn't add the connection twice.
   */
  foundIn: number
}

interface Sized<T> extends Iterable<T> {
  readonly size: number
}

export class WatchTable {
  readonly #paths = new Columns(Path.words)
  readonly #slabs = new Slabs()
  readonly #pathIndex = new PathIndex()
  readonly #watches = new Columns(Watch.words)
  readonly #holderOf = new Map<Watcher, Holder>()
  readonly #holders: (Holder | undefined)[] = []
  readonly #freeSlots: number[] = []
  /** The feeds in which some watcher is behind, by `feedKey`. */
  readonly #feeds = new Map<number, EventFeed>()
  readonly #account: FeedAccount
  readonly #hashSeed: number
  readonly #encoded = new EncodedPath()
  readonly #ancestor = new EncodedPath()
  /**
   * Counts the recursive watches by the length of their path. When a znode changes, `collect` looks
   * for recursive watches on each of its ancestors. It can skip an ancestor if no recursive watch
   * has a path of that length.
   */
  readonly #recursiveByLength = new Int32Array(LENGTH_MASK + 1)
  /** The total size of the indexes of all connections. */
  #indexBytes = 0
  #watcherCount = 0
  #collections = 0
  #recursive = 0
  /**
   * `#allBytes` is the memory of all watches, counted as if no two connections watched the same
   * path. `#leavingBytes` is the part of it that belongs to connections whose watches are being
   * removed.
   */
  #allBytes = 0
  #leavingBytes = 0

  constructor(hashSeed: number, account: FeedAccount) {
    this.#account = account
    this.#hashSeed = hashSeed
  }

  /** The number of registrations, which are pairs of a path and a connection. */
  get size(): number {
    return this.#watches.count
  }

  get pathCount(): number {
    return this.#paths.count
  }

  get watcherCount(): number {
    return this.#watcherCount
  }

  /** Memory that the watches need. */
  get footprintBytes(): number {
    const records = this.#paths.usedBytes + this.#watches.usedBytes
    return records + this.#slabs.usedBytes + this.#pathIndex.bytes + this.#indexBytes
  }

  /** Like `footprintBytes`, but without the watches that are being removed. */
  get heldBytes(): number {
    return this.#share(this.#allBytes - this.#leavingBytes)
  }

  /** An upper bound for `heldBytes` that is quicker to compute. */
  get unsharedBytes(): number {
    return this.#allBytes
  }

  /** Returns one connection's share of `heldBytes`. */
  bytesOf(watcher: Watcher): number {
    return this.#share(this.#holderOf.get(watcher)?.bytes ?? 0)
  }

  #share(bytes: number): number {
    return bytes === 0 ? 0 : Math.ceil(bytes * Math.min(1, this.footprintBytes / this.#allBytes))
  }

  /** Returns the number of paths that one connection watches. */
  countOf(watcher: Watcher): number {
    return this.#holderOf.get(watcher)?.count ?? 0
  }

  add(path: AnyPath, watcher: Watcher, mode: number): void {
    const encoded = this.#encoded.of(path)
    const found = this.#findPath(encoded)
    const pathId = found === NONE ? this.#addPath(encoded) : found
    const holder = this.#holderOf.get(watcher) ?? this.#addHolder(watcher)
    const id = found === NONE ? NONE : this.#findWatch(pathId, holder)
    const before = id === NONE ? 0 : this.#watches.get(id, Watch.modes)
    if (id === NONE) this.#addWatch(pathId, holder, mode)
    else this.#watches.set(id, Watch.modes, before | mode)
    this.#countModes(pathId, mode & ~before, watcher, 1)
  }

  /** Modes that this connection has at exactly this path. */
  modes(path: AnyPath, watcher: Watcher): number {
    const id = this.#find(path, watcher)
    return id === NONE ? 0 : this.#watches.get(id, Watch.modes)
  }

  /**
   * Removes `modes` from the connection's watch on `path`. Modes that the watch doesn't have are
   * ignored.
   */
  remove(path: AnyPath, watcher: Watcher, modes: number): void {
    const id = this.#find(path, watcher)
    if (id !== NONE) this.#removeModes(id, modes)
  }

  /**
   * Removes all watches of a connection. They stop counting towards `heldBytes` at once, and the
   * returned generator deletes them in steps.
   */
  removeWatcher(watcher: Watcher): Generator<string> {
    const holder = this.#holderOf.get(watcher)
    if (holder !== undefined) {
      this.#holderOf.delete(watcher)
      this.#dropIndex(holder)
      holder.isLeaving = true
      this.#leavingBytes += holder.bytes
    }
    return this.#removeHolder(holder)
  }

  *#removeHolder(holder: Holder | undefined): Generator<string> {
    if (holder === undefined) return
    for (let removed = 1; holder.first !== NONE; removed++) {
      this.#removeModes(holder.first, ALL_MODES)
      if (removed % REMOVED_PER_STEP === 0) yield ''
    }
    this.#holders[holder.slot] = undefined
    this.#freeSlots.push(holder.slot)
  }

  /**
   * Finds those who must be notified of a change of `path`, and adds each of them to `out` once.
   * One-shot watches are removed. Recursive watches on `path` and its ancestors are included,
   * unless `exactOnly` is set.
   */
  collect(path: AnyPath, out: EventRecipients, exactOnly: boolean): void {
    if (this.size === 0) return
    this.#collections++
    const encoded = this.#encoded.of(path)
    this.#collectAt(encoded, exactOnly ? ALL_MODES & ~WatchMode.recursive : ALL_MODES, out)
    if (this.#recursive === 0 || exactOnly) return
    const { view, start } = encoded
    for (let { length } = encoded; length > 1; ) {
      length = Math.max(1, parentLength(view, start, length))
      if (this.#recursiveByLength[length & LENGTH_MASK] === 0) continue
      this.#collectAt(this.#ancestor.ofRange(view, start, length), WatchMode.recursive, out)
    }
  }

  #collectAt(path: EncodedPath, wanted: number, out: EventRecipients): void {
    const pathId = this.#findPath(path)
    if (pathId === NONE) return
    // The modes that no feed covers, and how many of them the list has. Counting them ends the walk
    // early, so that a few one-shot watches don't cost a visit of every persistent one.
    let direct = 0
    let left = 0
    for (let mode = 1; mode <= wanted; mode <<= 1) {
      const count = (wanted & mode) === 0 ? 0 : this.#paths.get(pathId, countField(mode))
      if (count >= SHARED_WATCHERS_MIN && mode !== WatchMode.standard) {
        out.feeds.push(this.#feed(pathId, mode))
      } else if (count > 0) {
        direct |= mode
        left += count
      }
    }
    const watches = this.#watches
    for (let id = this.#paths.get(pathId, Path.first); left > 0; ) {
      const modes = watches.get(id, Watch.modes) & direct
      const next = watches.get(id, Watch.nextOfPath)
      left -= (modes & 1) + ((modes >> 1) & 1) + (modes >> 2)
      if (modes !== 0) this.#addOnce(id, out.watchers)
      if ((modes & WatchMode.standard) !== 0) this.#removeModes(id, WatchMode.standard)
      id = next
    }
  }

  #feed(pathId: number, mode: number): EventFeed {
    const key = feedKey(pathId, mode)
    let feed = this.#feeds.get(key)
    if (feed !== undefined) return feed
    const watches = this.#watches
    const subscribers: Watcher[] = []
    for (let id = this.#paths.get(pathId, Path.first); id !== NONE; ) {
      if ((watches.get(id, Watch.modes) & mode) !== 0) subscribers.push(this.#holder(id).watcher)
      id = watches.get(id, Watch.nextOfPath)
    }
    feed = new EventFeed(this.#text(pathId), subscribers, this.#account, ended => {
      if (this.#feeds.get(key) === ended) this.#feeds.delete(key)
    })
    this.#feeds.set(key, feed)
    return feed
  }

  #addOnce(id: number, out: Watcher[]): void {
    const holder = this.#holder(id)
    if (holder.foundIn !== this.#collections) out.push(holder.watcher)
    holder.foundIn = this.#collections
  }

  /** Each path with its connections. The table may change while this is read. */
  get byPath(): Sized<readonly [string, ReadonlySet<Watcher>]> {
    return { size: this.pathCount, [Symbol.iterator]: () => this.#listPaths() }
  }

  /** Each connection with its paths. The table may change while this is read. */
  get byWatcher(): Sized<readonly [Watcher, Sized<string>]> {
    return { size: this.watcherCount, [Symbol.iterator]: () => this.#listWatchers() }
  }

  get isWasteful(): boolean {
    return this.#slabs.isSparse || this.#paths.hasEmptyPages || this.#watches.hasEmptyPages
  }

  /**
   * Frees unused memory, in steps. It doesn't move records together to close the gaps between them,
   * because new watches will fill those gaps.
   */
  *compact(): Generator<undefined> {
    yield* this.#paths.dropEmptyPages()
    yield* this.#watches.dropEmptyPages()
    yield* compactSlabs(this.#slabs, this.#paths, [Path.ref])
  }

  // ----------------------------------------------------------------------------------- finding

  #find(path: AnyPath, watcher: Watcher): number {
    const holder = this.#holderOf.get(watcher)
    if (holder === undefined || holder.count === 0) return NONE
    const pathId = this.#findPath(this.#encoded.of(path))
    return pathId === NONE ? NONE : this.#findWatch(pathId, holder)
  }

  #findPath(path: EncodedPath): number {
    const { view, start, length } = path
    const hash = path.hash(this.#hashSeed)
    const slots = this.#pathIndex.segment(hash)
    for (let at = firstSlot(slots, hash); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      const id = slots[at + 1]! - 1
      if (slots[at] !== hash || this.#paths.get(id, Path.length) !== length) continue
      if (this.#slabs.holds(this.#paths.get(id, Path.ref), view, start, length)) return id
    }
    return NONE
  }

  #findWatch(pathId: number, { first, index }: Holder): number {
    if (index === undefined) {
      const watches = this.#watches
      let id = first
      while (id !== NONE && watches.get(id, Watch.path) !== pathId) {
        id = watches.get(id, Watch.nextOfHolder)
      }
      return id
    }
    const key = this.#keyOf(pathId)
    const slots = index.segment(key)
    for (let at = firstSlot(slots, key); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      if (slots[at] === key) return slots[at + 1]! - 1
    }
    return NONE
  }

  /**
   * Returns the key of a path in a connection's index. No two paths get the same key, because the
   * hash function `mixBits` maps different inputs to different outputs.
   */
  #keyOf(pathId: number): number {
    return mixBits(pathId ^ this.#hashSeed)
  }

  #holder(id: number): Holder {
    return this.#holders[this.#watches.get(id, Watch.holder)]!
  }

  // ---------------------------------------------------------------------------------- changing

  #addHolder(watcher: Watcher): Holder {
    const slot = this.#freeSlots.pop() ?? this.#holders.length
    const holder: Holder = {
      watcher,
      slot,
      first: NONE,
      count: 0,
      index: undefined,
      bytes: 0,
      isLeaving: false,
      foundIn: 0,
    }
    this.#holders[slot] = holder
    this.#holderOf.set(watcher, holder)
    return holder
  }

  #addPath(path: EncodedPath): number {
    const { view, start, length } = path
    const hash = path.hash(this.#hashSeed)
    const paths = this.#paths
    const id = paths.allocate()
    paths.set(id, Path.ref, this.#slabs.store(view, start, length))
    paths.set(id, Path.length, length)
    paths.set(id, Path.hash, hash)
    paths.set(id, Path.first, NONE)
    this.#pathIndex.insert(hash, id)
    return id
  }

  /**
   * Adds a watch. This method and `#removeModes` take most of the time when many clients reconnect.
   * So it looks up the typed array (page) that holds a record only once, instead of once for each
   * field.
   */
  #addWatch(pathId: number, holder: Holder, mode: number): void {
    const watches = this.#watches
    const id = watches.allocate()
    const watch = watches.page(id)
    const at = watches.base(id)
    const path = this.#paths.page(pathId)
    const pathAt = this.#paths.base(pathId)
    const firstOfPath = path[pathAt + Path.first]!
    watch[at + Watch.path] = pathId
    watch[at + Watch.holder] = holder.slot
    watch[at + Watch.modes] = mode
    watch[at + Watch.nextOfPath] = firstOfPath
    watch[at + Watch.previousOfPath] = NONE
    watch[at + Watch.nextOfHolder] = holder.first
    watch[at + Watch.previousOfHolder] = NONE
    if (firstOfPath !== NONE) watches.set(firstOfPath, Watch.previousOfPath, id)
    if (holder.first !== NONE) watches.set(holder.first, Watch.previousOfHolder, id)
    path[pathAt + Path.first] = id
    holder.first = id
    this.#weigh(holder, path[pathAt + Path.length]!, 1)
    if (holder.count++ === 0) this.#watcherCount++
    if (holder.index !== undefined) this.#index(holder.index, pathId, id)
    else if (holder.count > UNINDEXED_MAX) this.#buildIndex(holder)
  }

  #buildIndex(holder: Holder): void {
    holder.index = new PathIndex()
    for (const id of this.#listed(holder.first, Watch.nextOfHolder)) {
      this.#index(holder.index, this.#watches.get(id, Watch.path), id)
    }
  }

  #index(index: PathIndex, pathId: number, id: number): void {
    const { bytes } = index
    index.insert(this.#keyOf(pathId), id)
    this.#indexBytes += index.bytes - bytes
  }

  #unindex(index: PathIndex, pathId: number, id: number): void {
    const { bytes } = index
    index.remove(this.#keyOf(pathId), id)
    this.#indexBytes += index.bytes - bytes
  }

  #dropIndex(holder: Holder): void {
    this.#indexBytes -= holder.index?.bytes ?? 0
    holder.index?.discard()
    holder.index = undefined
  }

  #removeModes(id: number, modes: number): void {
    const watch = this.#watches.page(id)
    const at = this.#watches.base(id)
    const pathId = watch[at + Watch.path]!
    const before = watch[at + Watch.modes]!
    const holder = this.#holders[watch[at + Watch.holder]!]!
    this.#countModes(pathId, before & modes, holder.watcher, -1)
    watch[at + Watch.modes] = before & ~modes
    if ((before & ~modes) !== 0) return
    const path = this.#paths.page(pathId)
    const pathAt = this.#paths.base(pathId)
    const length = path[pathAt + Path.length]!
    if (holder.index !== undefined) {
      if (holder.count > UNINDEXED_MAX / 2) this.#unindex(holder.index, pathId, id)
      else this.#dropIndex(holder)
    }
    holder.first = this.#unlink(watch, at, Watch.nextOfHolder, holder.first)
    this.#weigh(holder, length, -1)
    if (--holder.count === 0) this.#watcherCount--
    const first = path[pathAt + Path.first]!
    path[pathAt + Path.first] = this.#unlink(watch, at, Watch.nextOfPath, first)
    this.#watches.free(id)
    if (path[pathAt + Path.first] !== NONE) return
    this.#pathIndex.remove(path[pathAt + Path.hash]!, pathId)
    this.#slabs.free(path[pathAt + Path.ref]!, length)
    this.#paths.free(pathId)
    // A feed outlives its watches while a client is still behind, but another path may get this id.
    if (this.#feeds.size === 0) return
    this.#feeds.delete(feedKey(pathId, WatchMode.persistent))
    this.#feeds.delete(feedKey(pathId, WatchMode.recursive))
  }

  /** Records that a connection has gained or lost these modes on a path. */
  #countModes(pathId: number, modes: number, watcher: Watcher, change: 1 | -1): void {
    const path = this.#paths.page(pathId)
    const pathAt = this.#paths.base(pathId)
    if ((modes & WatchMode.standard) !== 0) path[pathAt + Path.standard]! += change
    for (let mode: number = WatchMode.persistent; mode <= modes; mode <<= 1) {
      if ((modes & mode) === 0) continue
      path[pathAt + countField(mode)]! += change
      const feed = this.#feeds.get(feedKey(pathId, mode))
      if (change > 0) feed?.add(watcher)
      else feed?.remove(watcher)
    }
    if ((modes & WatchMode.recursive) !== 0) this.#countRecursive(pathId, change)
  }

  #countRecursive(pathId: number, change: 1 | -1): void {
    const length = this.#paths.get(pathId, Path.length)
    this.#recursive += change
    this.#recursiveByLength[length & LENGTH_MASK]! += change
  }

  #weigh(holder: Holder, pathLength: number, sign: 1 | -1): void {
    const bytes = sign * (WATCH_BYTES + blockBytes(pathLength))
    holder.bytes += bytes
    this.#allBytes += bytes
    if (holder.isLeaving) this.#leavingBytes += bytes
  }

  /**
   * Removes the watch at `page[at]` from a doubly linked list, and returns the list's new head.
   * `first` is the current head. `nextField` is the field of a watch that links to the next watch.
   * The field after it links to the previous watch.
   */
  #unlink(page: Int32Array, at: number, nextField: number, first: number): number {
    const next = page[at + nextField]!
    const previous = page[at + nextField + 1]!
    if (next !== NONE) this.#watches.set(next, nextField + 1, previous)
    if (previous === NONE) return next
    this.#watches.set(previous, nextField, next)
    return first
  }

  // ----------------------------------------------------------------------------------- listing

  *#listPaths(): Generator<readonly [string, ReadonlySet<Watcher>]> {
    const paths = this.#paths
    for (let id = paths.nextUsed(0); id !== NONE; id = paths.nextUsed(id + 1)) {
      const ids = this.#listed(paths.get(id, Path.first), Watch.nextOfPath)
      yield [this.#text(id), new Set(ids.map(each => this.#holder(each).watcher))]
    }
  }

  *#listWatchers(): Generator<readonly [Watcher, Sized<string>]> {
    for (const holder of this.#holders) {
      if (holder === undefined || holder.count === 0) continue
      yield [holder.watcher, { size: holder.count, [Symbol.iterator]: () => this.#pathsOf(holder) }]
    }
  }

  *#pathsOf(holder: Holder): Generator<string> {
    const watches = this.#watches
    for (const id of this.#listed(holder.first, Watch.nextOfHolder)) {
      const isStillHeld = watches.has(id) && this.#holder(id) === holder
      if (isStillHeld) yield this.#text(watches.get(id, Watch.path))
    }
  }

  /** The watches of a list, oldest first. */
  #listed(first: number, nextField: number): number[] {
    const ids: number[] = []
    for (let id = first; id !== NONE; id = this.#watches.get(id, nextField)) ids.push(id)
    return ids.reverse()
  }

  #text(pathId: number): string {
    const length = this.#paths.get(pathId, Path.length)
    if (length === 0) return ''
    const ref = this.#paths.get(pathId, Path.ref)
    const offset = this.#slabs.offset(ref)
    return decodeUtf8(this.#slabs.bytes(ref), offset, offset + length)
  }
}

function countField(mode: number): number {
  return Path.standard + (mode >> 1)
}

function feedKey(pathId: number, mode: number): number {
  return 2 * pathId + (mode >> 2)
}
