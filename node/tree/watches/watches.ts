import { EventType, SYNC_CONNECTED, Xid } from '../../../lib/wire/opcodes.ts'
import type { Acl } from '../../../lib/wire/records/data.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { AnyPath } from '../encoded-path.ts'
import { type EventFeed, FeedAccount } from './event-feed.ts'
import { type EventRecipients, type Watcher, WatchTable } from './watch-table.ts'

/**
 * Reports to the metrics how many connections were notified of an event, and how many bytes they
 * were sent. `shared` more connections will find the event in a feed.
 */
type WatchFired = (type: EventType, notified: number, sizeBytes: number, shared: number) => void

/**
 * The data watches and child watches, which fire the events of client.md "Events of each
 * operation". Paths are as clients see them: the root is '/'.
 */
export class Watches {
  readonly data: WatchTable
  readonly child: WatchTable
  readonly feeds: FeedAccount = new FeedAccount()
  readonly #frame = new Writer(256)
  /** Called when a notification was added to a feed. */
  onShared: (feed: EventFeed, frame: Uint8Array) => void = () => {}
  readonly #reached: EventRecipients = { watchers: [], feeds: [] }
  /** The number of the last event. */
  #number = 0
  #onFired: WatchFired | undefined

  constructor(hashSeed: number) {
    this.data = new WatchTable(hashSeed, this.feeds)
    this.child = new WatchTable(hashSeed, this.feeds)
  }

  get size(): number {
    return this.data.size + this.child.size
  }

  get footprintBytes(): number {
    return this.data.footprintBytes + this.child.footprintBytes
  }

  get heldBytes(): number {
    return this.data.heldBytes + this.child.heldBytes
  }

  holdLessThan(bytes: number): boolean {
    return this.data.unsharedBytes + this.child.unsharedBytes < bytes || this.heldBytes < bytes
  }

  bytesOf(watcher: Watcher): number {
    return this.data.bytesOf(watcher) + this.child.bytesOf(watcher)
  }

  onFired(callback: WatchFired): void {
    this.#onFired = callback
  }

  /**
   * Removes the watches of a connection that has ended. It works in steps, because a client may
   * have any number of watches.
   */
  *removeWatcher(watcher: Watcher): Generator<string> {
    const removals = [this.data.removeWatcher(watcher), this.child.removeWatcher(watcher)]
    for (const removal of removals) yield* removal
  }

  created(
    path: AnyPath,
    acl: readonly Acl[],
    parent: AnyPath,
    parentAcl: readonly Acl[],
    zxid: bigint,
  ): void {
    if (this.size === 0) return
    this.#fire(this.data, EventType.nodeCreated, path, acl, zxid)
    this.#fire(this.child, EventType.nodeChildrenChanged, parent, parentAcl, zxid)
  }

  dataChanged(path: AnyPath, acl: readonly Acl[], zxid: bigint): void {
    if (this.size === 0) return
    this.#fire(this.data, EventType.nodeDataChanged, path, acl, zxid)
  }

  deleted(
    path: AnyPath,
    acl: readonly Acl[],
    parent: AnyPath,
    parentAcl: readonly Acl[],
    zxid: bigint,
  ): void {
    if (this.size === 0) return
    // A connection gets only one NodeDeleted, even if it has both a data watch and a child watch.
    // Both watches are used up.
    const reached = this.#reached
    this.data.collect(path, reached, false)
    const ofData = reached.watchers.length
    this.child.collect(path, reached, false)
    const { watchers } = reached
    if (ofData > 0 && watchers.length > ofData) reached.watchers = [...new Set(watchers)]
    this.#send(EventType.nodeDeleted, path, acl, zxid)
    this.#fire(this.child, EventType.nodeChildrenChanged, parent, parentAcl, zxid)
  }

  #fire(
    table: WatchTable,
    type: EventType,
    path: AnyPath,
    acl: readonly Acl[],
    zxid: bigint,
  ): void {
    // For NodeChildrenChanged, skip recursive watches. They get the child's own NodeCreated or
    // NodeDeleted event instead.
    table.collect(path, this.#reached, type === EventType.nodeChildrenChanged)
    this.#send(type, path, acl, zxid)
  }

  #send(type: EventType, path: AnyPath, acl: readonly Acl[], zxid: bigint): void {
    const { feeds, watchers } = this.#reached
    if (watchers.length + feeds.length === 0) return
    const number = ++this.#number
    const frame = this.#frame
    frame.clear()
    writeNotification(frame, type, path, zxid)
    const bytes = frame.written()
    let notified = 0
    for (const watcher of watchers) {
      if (!watcher.mayRead(acl)) continue
      watcher.notify(bytes, bytes.length, number)
      notified++
    }
    let shared = 0
    for (const feed of feeds) {
      feed.append(bytes, acl, number)
      this.onShared(feed, bytes)
      shared += feed.subscriberCount
    }
    if (watchers.length > 0) this.#reached.watchers = []
    if (feeds.length > 0) this.#reached.feeds = []
    // Like Apache, don't count the length field of each frame.
    this.#onFired?.(type, notified, notified * (frame.length - 4), shared)
  }
}

/** Writes one notification frame, including its length field (client.md "Headers and order"). */
export function writeNotification(
  writer: Writer,
  type: EventType,
  path: AnyPath,
  zxid: bigint,
): void {
  const mark = writer.beginFrame()
  writer.int(Xid.notification).long(zxid).int(0)
  writer.int(type).int(SYNC_CONNECTED)
  if (typeof path === 'string') writer.string(path)
  else writer.range(path.view, path.start, path.length)
  writer.endFrame(mark)
}
