/**
 * Keeps track of a client's watches. It finds the watches that an event triggers, and restores the
 * watches on a new connection.
 */
import type { RequestFrames } from '../lib/wire/frames/client-frames.ts'
import { EventType, Xid } from '../lib/wire/opcodes.ts'
import { parentOf } from '../lib/wire/paths.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import type { SetWatches2Request } from '../lib/wire/records/proto.ts'
import type { Chroot } from './chroot.ts'
import {
  type LastingKind,
  PERSISTENT_KINDS,
  ServerWatches,
  type WatchKind,
  type WatchType,
} from './server-watches.ts'

export type WatchEventType =
  | 'created'
  | 'deleted'
  | 'dataChanged'
  | 'childrenChanged'
  /**
   * The watch was restored on a new connection. Persistent and recursive watches don't report the
   * changes that were made while the client was disconnected. So read the data again if you need
   * its current state. One-shot watches do report such changes.
   */
  | 'reconnected'

export interface WatchEvent {
  readonly type: WatchEventType
  readonly path: string
  /** The zxid of the change. Undefined if the server does not send it. */
  readonly zxid: bigint | undefined
}

/**
 * A function that receives watch events. Events and answers are delivered in the order in which the
 * server sent them.
 */
export type Watcher = (event: WatchEvent) => void

export type { WatchKind }

const ONCE = ['data', 'exist', 'child'] as const
type OnceKind = (typeof ONCE)[number]

function meets(kind: OnceKind, type: WatchEventType): boolean {
  return type === 'deleted' || (kind === 'child') === (type === 'childrenChanged')
}

/** The size limit for a request that restores watches. It is far below the servers' limit. */
const REQUEST_CHARACTERS = 128 * 1024

const TYPES: Readonly<Record<number, WatchEventType>> = {
  [EventType.nodeCreated]: 'created',
  [EventType.nodeDeleted]: 'deleted',
  [EventType.nodeDataChanged]: 'dataChanged',
  [EventType.nodeChildrenChanged]: 'childrenChanged',
}

/**
 * The watchers of one path, each with the chroot of the client that added it. Event paths are
 * relative to that chroot.
 */
type Watchers = Map<Watcher, Chroot>
type Table = Map<string, Watchers>

/**
 * Tracks the unanswered reads that will set a watch on one path, and the events for that path that
 * have arrived before the answers.
 */
interface Expectation {
  reads: number
  readonly early: { readonly type: WatchEventType; readonly zxid: bigint | undefined }[]
}

/**
 * All watches of a session. Paths are full paths on the server, except in the events that watchers
 * receive.
 */
export class Watches {
  readonly server: ServerWatches = new ServerWatches()
  readonly #tables: Readonly<Record<WatchKind, Table>> = {
    data: new Map(),
    exist: new Map(),
    child: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  }
  readonly #expected = new Map<string, Expectation>()
  /**
   * The paths at which an unneeded watch may have to stay on the server for now. The next answer or
   * event for such a path may make the watch removable. Each path maps to the function that then
   * checks again.
   */
  readonly #untidy = new Map<string, () => void>()
  /**
   * The path of a `childrenChanged` event that the client has inferred and delivered. Newer servers
   * send the same event next, and it must not be delivered twice.
   */
  #inferred: string | undefined = undefined

  /**
   * Registers a read that will set a one-shot watch, and returns a function to call when the read
   * ends. This is needed because a watch's event may arrive before the answer to the read that set
   * the watch: Apache's servers execute reads and writes of different sessions concurrently.
   */
  expect(path: string): () => void {
    const expectation = this.#expected.get(path) ?? { reads: 0, early: [] }
    this.#expected.set(path, expectation)
    expectation.reads++
    return () => {
      if (--expectation.reads > 0) return
      this.#expected.delete(path)
      this.#tidyAgain(path)
    }
  }

  /**
   * Adds the one-shot watch that a read has set. `stat` is the result of the read, or undefined if
   * the znode doesn't exist.
   *
   * The znode may have changed after the read, and the event may have arrived before the read's
   * answer. In that case, the watcher is called at once, and no watch is added.
   */
  addOnce(
    kind: OnceKind,
    path: string,
    watcher: Watcher,
    chroot: Chroot,
    stat: Stat | undefined,
  ): void {
    const seenZxid = (kind === 'child' ? stat?.pzxid : stat?.mzxid) ?? -1n
    const missed = this.#expected.get(path)?.early.findLast(({ type, zxid }) => {
      if (stat === undefined) return type === 'created'
      return type !== 'created' && meets(kind, type) && (zxid === undefined || zxid > seenZxid)
    })
    if (missed === undefined) this.add(kind, path, watcher, chroot)
    else deliverEvent(watcher, { ...missed, path: chroot.strip(path) })
  }

  add(kind: WatchKind, path: string, watcher: Watcher, chroot: Chroot): void {
    const table = this.#tables[kind]
    const watchers = table.get(path)
    if (watchers === undefined) table.set(path, new Map([[watcher, chroot]]))
    else watchers.set(watcher, chroot)
  }

  has(kind: WatchKind, path: string): boolean {
    return this.#tables[kind].has(path)
  }

  /** Removes a watcher. Returns whether it was there. */
  remove(kind: WatchKind, path: string, watcher: Watcher): boolean {
    const watchers = this.#tables[kind].get(path)
    if (watchers?.delete(watcher) !== true) return false
    if (watchers.size === 0) this.#tables[kind].delete(path)
    return true
  }

  /**
   * Returns the types of watches that can be removed from the server at this path. If a later
   * answer or event could make more watches removable, the callback `again` is called when that
   * answer or event arrives.
   */
  unneeded(path: string, again: () => void): readonly WatchType[] {
    const used = new Set([...ONCE, ...PERSISTENT_KINDS].filter(kind => this.has(kind, path)))
    const isRead = this.#expected.has(path)
    const isCovered = this.server.covers('data', path) && ONCE.some(kind => used.has(kind))
    if (isRead || isCovered) this.#untidy.set(path, again)
    return isRead ? [] : this.server.unneeded(path, used)
  }

  #tidyAgain(path: string): void {
    const again = this.#untidy.get(path)
    this.#untidy.delete(path)
    again?.()
  }

  /** Removes all watches of these kinds at a path. Returns their watchers. */
  removeAll(kinds: readonly WatchKind[], path: string): ReadonlySet<Watcher> {
    const removed: Watchers = new Map()
    for (const kind of kinds) this.#take(kind, path, removed)
    return new Set(removed.keys())
  }

  /** Handles an event from the server. Each watcher that it triggers is called once. */
  fire(type: number, path: string, zxid: bigint): void {
    const name = TYPES[type]
    if (name === undefined) return
    const isRepeated = name === 'childrenChanged' && path === this.#inferred
    if (name === 'childrenChanged') this.#inferred = undefined
    this.#fire(name, path, zxid, isRepeated)
    // Servers before 3.9 don't report `childrenChanged` for a path that has a recursive watch. So
    // when a child of such a path is created or deleted, the client generates that event itself.
    const parent = parentOf(path) || '/'
    const isOfChild = (name === 'created' || name === 'deleted') && path !== '/'
    if (!isOfChild || !this.server.has('recursive', parent)) return
    if (this.server.has('persistent', parent)) this.#inferred = parent
    this.#fire('childrenChanged', parent, zxid, false)
  }

  #fire(name: WatchEventType, path: string, zxid: bigint, isRepeated: boolean): void {
    const met: Watchers = new Map()
    for (const kind of ONCE) if (meets(kind, name)) this.#take(kind, path, met)
    if (!isRepeated) this.#see('persistent', path, met)
    // Recursive watches don't get `childrenChanged`, because they get `created` and `deleted` for
    // the children.
    if (name !== 'childrenChanged') this.#seeAbove(path, met)
    // An event may have no zxid. That happens after a reconnect, when the server sends events for
    // the changes that the client has missed.
    const cause = zxid > 0n ? zxid : undefined
    this.#expected.get(path)?.early.push({ type: name, zxid: cause })
    for (const [watcher, chroot] of met) {
      deliverEvent(watcher, { type: name, path: chroot.strip(path), zxid: cause })
    }
    this.#tidyAgain(path)
  }

  /**
   * Tells persistent and recursive watchers that their watches were restored on a new connection.
   */
  restored(): void {
    for (const kind of PERSISTENT_KINDS) {
      for (const path of this.#tables[kind].keys()) this.interrupted(kind, path)
    }
  }

  /**
   * Tells watchers that they may have missed events, because the server lacked their watch for a
   * while.
   */
  interrupted(kind: LastingKind, path: string): void {
    for (const [watcher, chroot] of this.#tables[kind].get(path) ?? []) {
      deliverEvent(watcher, { type: 'reconnected', path: chroot.strip(path), zxid: undefined })
    }
  }

  /**
   * Restores the watches on a new connection. The server at once sends the events for changes after
   * `relativeZxid`.
   */
  sendAll(requests: RequestFrames, relativeZxid: bigint): void {
    this.#untidy.clear()
    this.#inferred = undefined
    for (const kind of PERSISTENT_KINDS) this.server.restored(kind, this.#tables[kind].keys())
    for (const request of this.toRestore(relativeZxid)) {
      const { persistent, persistentRecursive } = request
      // Use setWatches if there are no persistent watches, because servers before 3.6 don't know
      // setWatches2.
      const isOld = (persistent?.length ?? 0) + (persistentRecursive?.length ?? 0) === 0
      requests.ask(Xid.setWatches, isOld ? 'setWatches' : 'setWatches2', request)
    }
  }

  /** Returns the requests that restore the watches. Each request is small enough for any server. */
  toRestore(relativeZxid: bigint): readonly SetWatches2Request[] {
    const requests: SetWatches2Request[] = []
    let lists = emptyLists()
    let characters = 0
    for (const [kind, table] of Object.entries(this.#tables) as [WatchKind, Table][]) {
      for (const path of table.keys()) {
        if (characters + path.length > REQUEST_CHARACTERS && characters > 0) {
          requests.push(requestOf(relativeZxid, lists))
          lists = emptyLists()
          characters = 0
        }
        lists[kind].push(path)
        characters += path.length
      }
    }
    const isEmpty = Object.values(lists).every(paths => paths.length === 0)
    if (!isEmpty) requests.push(requestOf(relativeZxid, lists))
    return requests
  }

  #take(kind: WatchKind, path: string, into: Watchers): void {
    this.#see(kind, path, into)
    this.#tables[kind].delete(path)
  }

  #see(kind: WatchKind, path: string, into: Watchers): void {
    for (const [watcher, chroot] of this.#tables[kind].get(path) ?? []) into.set(watcher, chroot)
  }

  #seeAbove(path: string, into: Watchers): void {
    if (this.#tables.recursive.size === 0) return
    for (let at = path; at !== ''; at = parentOf(at)) this.#see('recursive', at, into)
    this.#see('recursive', '/', into)
  }
}

/** An exception in a watcher becomes an unhandled rejection, and the other watchers still run. */
function deliverEvent(watcher: Watcher, event: WatchEvent): void {
  try {
    watcher(event)
  } catch (error) {
    void Promise.reject(error)
  }
}

type Lists = Record<WatchKind, string[]>

function emptyLists(): Lists {
  return { data: [], exist: [], child: [], persistent: [], recursive: [] }
}

function requestOf(relativeZxid: bigint, lists: Lists): SetWatches2Request {
  const { data, exist, child, persistent, recursive: persistentRecursive } = lists
  return { relativeZxid, data, exist, child, persistent, persistentRecursive }
}
