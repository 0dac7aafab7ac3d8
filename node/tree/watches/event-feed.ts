/**
 * The events of a path with many persistent watches. Each event is encoded and stored once, and
 * each watcher has a position (`FeedCursor`) from which it reads when its turn comes. So the cost
 * of a commit, and the memory of unsent events, don't depend on the number of watchers.
 *
 * A feed exists only while some watcher is behind. It keeps the events from its oldest cursor on,
 * and counts everything that they keep alive in the `FeedAccount`.
 */
import { type Acl, OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { Writer } from '../../../lib/wire/writer.ts'

/** The events are stored in blocks. A feed that is further behind gets larger ones, up to this. */
const BLOCK_MAX_BYTES: number = 64 << 10
const SHOWN_PATH_MAX = 200

/**
 * The sizes of objects on the heap. `io/process/retained-memory.test.ts` compares them with what a
 * garbage collection really leaves.
 */
const FEED_BYTES = 400
const SUBSCRIBER_BYTES = 12
const BLOCK_BYTES = 320
const RUN_BYTES = 112
const ACL_BYTES = 200
const ACL_ENTRY_BYTES = 140

/** What all feeds of a member have in common. */
export class FeedAccount {
  /** The memory of all feeds. It is always up to date. */
  bytes = 0
  /** The number of the newest event in any feed. */
  lastNumber = 0
  /** How many runs refer to each ACL. An event keeps its ACL alive after the znode is gone. */
  readonly #runsByAcl = new Map<readonly Acl[], number>()

  /** Returns the memory that this adds, which is 0 if another run has the same ACL. */
  holdAcl(acl: readonly Acl[]): number {
    if (acl === OPEN_ACL) return 0
    const count = this.#runsByAcl.get(acl) ?? 0
    this.#runsByAcl.set(acl, count + 1)
    return count === 0 ? heapBytesOf(acl) : 0
  }

  /** Returns the memory that this frees. */
  releaseAcl(acl: readonly Acl[]): number {
    if (acl === OPEN_ACL) return 0
    const count = this.#runsByAcl.get(acl)! - 1
    if (count > 0) this.#runsByAcl.set(acl, count)
    else this.#runsByAcl.delete(acl)
    return count === 0 ? heapBytesOf(acl) : 0
  }
}

/** A character may take two bytes. */
function heapBytesOf(acl: readonly Acl[]): number {
  let bytes = ACL_BYTES
  for (const { id } of acl) bytes += ACL_ENTRY_BYTES + 2 * (id.scheme.length + id.id.length)
  return bytes
}

/**
 * Notifications that lie side by side in memory. They have the same ACL and consecutive numbers, so
 * no other event belongs between them.
 */
export interface EventRun {
  readonly view: DataView
  readonly start: number
  end: number
  /** The ACL that the znodes had when they changed. */
  readonly acl: readonly Acl[]
  /** `Watches` numbers all events. An event that is in several feeds has one number. */
  readonly firstNumber: number
  lastNumber: number
  /** The value of `EventFeed.totalBytes` before this run. */
  readonly position: number
  /** The number of cursors that are in this run. */
  cursorCount: number
  next: EventRun | undefined
}

/** The place of one watcher in a feed, which is the oldest event that the watcher hasn't got. */
export interface FeedCursor {
  readonly feed: EventFeed
  run: EventRun
  /** The offset of the event in `run.view`. */
  at: number
  number: number
  /** If the watch was removed, the number up to which the watcher still gets events. */
  endNumber: number | undefined
}

export interface FeedSubscriber {
  /**
   * Called for the first event after the subscriber has caught up. It must later `advance` the
   * cursor to the end or `close` it, unless it returns false because its connection is closed.
   */
  follow(cursor: FeedCursor): boolean
  /** Returns the subscriber's cursor without an `endNumber`, if it is behind in that feed. */
  cursorIn(feed: EventFeed): FeedCursor | undefined
}

/** The memory of the events from a cursor on, which the cursor keeps alive. */
export function bytesFrom({ at, feed, run }: FeedCursor): number {
  return feed.totalBytes - run.position - (at - run.start)
}

export class EventFeed {
  /** The watched path. */
  readonly path: string
  readonly account: FeedAccount
  /** The memory of all events that were ever appended. */
  totalBytes = 0
  #subscriberCount: number
  /** The subscribers that have got all events. */
  #idle: FeedSubscriber[]
  #cursorCount = 0
  #block: Writer = NO_BLOCK
  #head: EventRun | undefined = undefined
  #tail: EventRun | undefined = undefined
  /** What the account has been charged for the feed itself. */
  #ownBytes = 0
  readonly #onEnd: (feed: EventFeed) => void

  /** `onEnd` is called when no subscriber is behind any more. */
  constructor(
    path: string,
    subscribers: FeedSubscriber[],
    account: FeedAccount,
    onEnd: (feed: EventFeed) => void,
  ) {
    this.path = path
    this.account = account
    this.#idle = subscribers
    this.#subscriberCount = subscribers.length
    this.#onEnd = onEnd
  }

  /** The path, shortened for the log. */
  get shownPath(): string {
    const { path } = this
    return path.length > SHOWN_PATH_MAX ? `${path.slice(0, SHOWN_PATH_MAX)}...` : path
  }

  get subscriberCount(): number {
    return this.#subscriberCount
  }

  /** The new subscriber gets only later events. */
  add(subscriber: FeedSubscriber): void {
    this.#subscriberCount++
    this.#idle.push(subscriber)
    this.#recountOwn()
  }

  /** The subscriber still gets the earlier events. */
  remove(subscriber: FeedSubscriber): void {
    this.#subscriberCount--
    const at = this.#idle.indexOf(subscriber)
    if (at >= 0) this.#idle.splice(at, 1)
    const cursor = at < 0 ? subscriber.cursorIn(this) : undefined
    if (cursor !== undefined) cursor.endNumber = this.account.lastNumber
    this.#recountOwn()
  }

  /** Stores a whole notification frame. */
  append(frame: Uint8Array, acl: readonly Acl[], number: number): void {
    const run = this.#runFor(frame.length, acl, number)
    const at = run.end
    run.end = this.#block.raw(frame).length
    run.lastNumber = this.account.lastNumber = number
    this.totalBytes += frame.length
    if (this.#idle.length > 0 || this.#cursorCount === 0) this.#wake(run, at, number)
  }

  /**
   * Moves a cursor past the event `number`, which ends at the offset `end` in the cursor's run.
   * Returns false, and closes the cursor, if that was the subscriber's last event.
   */
  advance(cursor: FeedCursor, subscriber: FeedSubscriber, number: number, end: number): boolean {
    const { endNumber, run } = cursor
    const next = end < run.end ? run : run.next
    const nextNumber = next === run ? number + 1 : (next?.firstNumber ?? 0)
    if (next === undefined || (endNumber !== undefined && nextNumber > endNumber)) {
      if (endNumber === undefined) this.#idle.push(subscriber)
      this.#leave(run)
      return false
    }
    cursor.number = nextNumber
    cursor.at = next === run ? end : next.start
    if (next === run) return true
    cursor.run = next
    next.cursorCount++
    if (--run.cursorCount === 0 && run === this.#head) this.#trim()
    return true
  }

  /** Gives up the events from a cursor on. The subscriber gets no more events from this feed. */
  close({ run }: FeedCursor): void {
    this.#leave(run)
  }

  #leave(run: EventRun): void {
    if (--run.cursorCount === 0 && run === this.#head) this.#trim()
    if (--this.#cursorCount === 0) this.#onEnd(this)
  }

  /** Forgets the runs that all cursors have passed. */
  #trim(): void {
    const { account } = this
    let run = this.#head
    for (; run?.cursorCount === 0; run = run.next) {
      account.bytes -= RUN_BYTES + account.releaseAcl(run.acl)
      if (run.next?.view !== run.view) account.bytes -= BLOCK_BYTES + run.view.byteLength
    }
    this.#head = run
    if (run !== undefined) return
    this.#tail = undefined
    this.#block = NO_BLOCK
    this.#recountOwn()
  }

  #recountOwn(): void {
    const objectsBytes = FEED_BYTES + this.#subscriberCount * SUBSCRIBER_BYTES
    const bytes = this.#head === undefined ? 0 : objectsBytes + 2 * this.path.length
    this.account.bytes += bytes - this.#ownBytes
    this.#ownBytes = bytes
  }

  #runFor(sizeBytes: number, acl: readonly Acl[], number: number): EventRun {
    const { account, totalBytes } = this
    const tail = this.#tail
    const oldBytes = this.#block.bytes.length
    if (this.#block.length + sizeBytes > oldBytes) {
      const waitingBytes = totalBytes - (this.#head?.position ?? totalBytes)
      const wantedBytes = Math.min(2 * oldBytes, waitingBytes, BLOCK_MAX_BYTES)
      const bytes = sizeBytes * Math.max(1, Math.floor(wantedBytes / sizeBytes))
      this.#block = new Writer(bytes)
      account.bytes += BLOCK_BYTES + bytes
    } else if (tail?.acl === acl && tail.lastNumber + 1 === number) return tail
    const { length, view } = this.#block
    const run: EventRun = {
      view,
      start: length,
      end: length,
      acl,
      firstNumber: number,
      lastNumber: number,
      position: totalBytes,
      cursorCount: 0,
      next: undefined,
    }
    const bytes = RUN_BYTES + account.holdAcl(acl)
    account.bytes += bytes
    this.totalBytes += bytes
    this.#tail = run
    if (tail !== undefined) tail.next = run
    else {
      this.#head = run
      this.#recountOwn()
    }
    return run
  }

  #wake(run: EventRun, at: number, number: number): void {
    const idle = this.#idle
    this.#idle = []
    // Count one more cursor during the loop, so that the feed can't end in the middle of it.
    this.#cursorCount += idle.length + 1
    run.cursorCount += idle.length + 1
    for (const subscriber of idle) {
      if (!subscriber.follow({ feed: this, run, at, number, endNumber: undefined }))
        this.#leave(run)
    }
    this.#leave(run)
  }
}

const NO_BLOCK = new Writer(0)
