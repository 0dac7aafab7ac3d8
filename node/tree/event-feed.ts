/**
 * The events of a path with many persistent watches. Each event is encoded and stored once, and
 * each watcher has a position (`FeedCursor`) from which it reads when its turn comes. So the cost
 * of a commit, and the memory of unsent events, don't depend on the number of watchers.
 *
 * A feed exists only while some watcher is behind. Its events form a list that is linked forwards,
 * so the garbage collector frees those that every watcher has passed.
 */
import type { Acl } from '../../lib/wire/records/data.ts'
import { Writer } from '../../lib/wire/writer.ts'

/** The events are stored in blocks, which double in size up to this limit. */
const BLOCK_MAX_BYTES: number = 64 << 10
/** The memory of an `EventRun` object. */
const RUN_BYTES = 96

/**
 * Notifications that lie side by side in memory, and that a watcher gets all or none of. They have
 * the same ACL and consecutive numbers, so no other event belongs between them.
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
  next: EventRun | undefined
}

/** The place of one watcher in a feed. */
export interface FeedCursor {
  readonly feed: EventFeed
  /** The oldest run that the watcher hasn't got. */
  run: EventRun
}

export interface FeedSubscriber {
  /**
   * Called for the first event after the subscriber has caught up. It must later call `catchUp` or
   * `leave` on the feed, unless it returns false because its connection is closed.
   */
  follow(cursor: FeedCursor): boolean
  /** Moves all events that are waiting in feeds to the subscriber's output. */
  takeEvents(): void
}

export class EventFeed {
  /** The watched path. */
  readonly path: string
  /** The memory of all events that were ever appended. */
  totalBytes = 0
  /** True while most subscribers are far behind (`pipeline/limits/event-lag.ts`). */
  isCongested = false
  /** The subscribers that have got all events. */
  #idle: FeedSubscriber[]
  #behindCount = 0
  #block: Writer = NO_BLOCK
  #tail: EventRun | undefined = undefined
  /** True if the next event must begin a new run, because a cursor may start or end here. */
  #isSealed = true
  readonly #onEnd: (feed: EventFeed) => void

  /** `onEnd` is called when no subscriber is behind any more. */
  constructor(path: string, subscribers: FeedSubscriber[], onEnd: (feed: EventFeed) => void) {
    this.path = path
    this.#idle = subscribers
    this.#onEnd = onEnd
  }

  get subscriberCount(): number {
    return this.#idle.length + this.#behindCount
  }

  /** The new subscriber gets only later events. */
  add(subscriber: FeedSubscriber): void {
    this.#idle.push(subscriber)
    this.#isSealed = true
  }

  /** The subscriber still gets the earlier events. */
  remove(subscriber: FeedSubscriber): void {
    subscriber.takeEvents()
    const at = this.#idle.indexOf(subscriber)
    if (at >= 0) this.#idle.splice(at, 1)
  }

  /** Stores a whole notification frame, and returns by how much `totalBytes` has grown. */
  append(frame: Uint8Array, acl: readonly Acl[], number: number): number {
    const before = this.totalBytes
    const run = this.#runFor(frame.length, acl, number)
    run.end = this.#block.raw(frame).length
    run.lastNumber = number
    this.totalBytes += frame.length
    if (this.#idle.length > 0) this.#wake(run)
    return this.totalBytes - before
  }

  /** Records that a subscriber takes all events so far, and returns the last run of them. */
  catchUp(subscriber: FeedSubscriber): EventRun {
    this.add(subscriber)
    this.leave()
    return this.#tail!
  }

  /** Records that a subscriber is no longer behind. */
  leave(): void {
    if (--this.#behindCount === 0) this.#onEnd(this)
  }

  #runFor(sizeBytes: number, acl: readonly Acl[], number: number): EventRun {
    const tail = this.#tail
    const capacity = this.#block.bytes.length
    if (this.#block.length + sizeBytes > capacity) {
      this.#block = new Writer(Math.max(sizeBytes, Math.min(2 * capacity, BLOCK_MAX_BYTES)))
    } else if (!this.#isSealed && tail?.acl === acl && tail.lastNumber + 1 === number) return tail
    const { length, view } = this.#block
    const run: EventRun = {
      view,
      start: length,
      end: length,
      acl,
      firstNumber: number,
      lastNumber: number,
      position: this.totalBytes,
      next: undefined,
    }
    if (tail !== undefined) tail.next = run
    this.#tail = run
    this.#isSealed = false
    this.totalBytes += RUN_BYTES
    return run
  }

  #wake(run: EventRun): void {
    const idle = this.#idle
    this.#idle = []
    // Count one more during the loop, so that the feed can't end in the middle of it.
    this.#behindCount += idle.length + 1
    for (const subscriber of idle) if (!subscriber.follow({ feed: this, run })) this.#behindCount--
    this.leave()
  }
}

const NO_BLOCK = new Writer(0)
