/**
 * The events that wait for one connection in shared feeds (`tree/watches/event-feed.ts`). They are merged
 * in the order of their commits. An event that matches several watches is sent once.
 *
 * Events are looked at only when they are sent. If other output must follow them, the backlog
 * merely notes a `Mark`. So the cost of a reply or a direct event doesn't depend on how far the
 * connection is behind.
 */
import { RingQueue } from '../../../lib/base/ring.ts'
import type { Acl, Id } from '../../../lib/wire/records/data.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import {
  bytesFrom,
  type EventFeed,
  type FeedCursor,
  type FeedSubscriber,
} from '../../tree/watches/event-feed.ts'

/** The sizes of objects on the heap, each with its slot in an array. */
const CURSOR_BYTES = 80
const MARK_BYTES = 72
/** Passing over events that aren't sent counts as much work as copying this many bytes. */
const SKIP_BYTES = 32

export interface EventReader extends FeedSubscriber {
  readonly ids: readonly Id[]
  mayRead(acl: readonly Acl[], ids: readonly Id[]): boolean
  /** Called with the number and the size of the notifications that were taken from feeds. */
  countEvents(count: number, bytes: number): void
}

/** Says that the events up to `lastNumber` come before the byte `at` of all other output. */
interface Mark {
  readonly at: number
  readonly lastNumber: number
  /** These events are judged by the identities that the client had when they happened. */
  readonly idCount: number
  /** The newest event that was sent directly, after these events. A feed may offer it again. */
  directNumber: number
}

export class EventBacklog {
  readonly #reader: EventReader
  /** A binary heap, ordered by the number of each cursor's next event. */
  readonly #cursors: FeedCursor[] = []
  #marks: RingQueue<Mark> | undefined = undefined
  /** No event up to this number needs to be sent any more. */
  #doneNumber: number
  /**
   * How much has been written beyond the first cursor. That cursor moves only when a whole run, or
   * its part before the next mark, has been written.
   */
  #writtenBytes = 0
  #earlierIds: readonly Id[] | undefined = undefined

  /** `directNumber` is the newest event that the connection has got without a feed. */
  constructor(reader: EventReader, directNumber: number) {
    this.#reader = reader
    this.#doneNumber = directNumber
  }

  get isEmpty(): boolean {
    return this.#cursors.length === 0
  }

  /** The places in feeds from which this connection still needs the events. */
  get cursors(): readonly FeedCursor[] {
    return this.#cursors
  }

  /** The offset in the other output at which events must be sent next, if there is a mark. */
  get nextMarkAt(): number | undefined {
    return this.#marks?.peek()?.at
  }

  /** The memory of the backlog itself. The events count in their `FeedAccount`. */
  get heldBytes(): number {
    const marksBytes = (this.#marks?.length ?? 0) * MARK_BYTES
    return this.#cursors.length * CURSOR_BYTES + marksBytes
  }

  /**
   * The memory of the waiting events, which is at least the size of their notifications. Counting
   * stops as soon as it exceeds `mostBytes`.
   */
  lagBytes(mostBytes: number = Number.POSITIVE_INFINITY): number {
    const cursors = this.#cursors
    let bytes = -this.#writtenBytes
    for (let i = 0; i < cursors.length && bytes <= mostBytes; i++) bytes += bytesFrom(cursors[i]!)
    return bytes
  }

  /** The cursor must be at the newest event, so that it belongs at the end of the heap. */
  add(cursor: FeedCursor): void {
    this.#cursors.push(cursor)
  }

  cursorIn(feed: EventFeed): FeedCursor | undefined {
    return this.#cursors.find(each => each.feed === feed && each.endNumber === undefined)
  }

  /** Puts all events so far before the byte `at` of the other output. There must be some. */
  mark(at: number): void {
    const marks = (this.#marks ??= new RingQueue())
    const last = marks.at(marks.length - 1)
    const lastNumber = this.#cursors[0]!.feed.account.lastNumber
    if (last !== undefined && last.lastNumber >= lastNumber) return
    marks.push({ at, lastNumber, idCount: this.#reader.ids.length, directNumber: 0 })
  }

  /** Records a direct event, which follows all events so far, so that no feed repeats it. */
  sentDirectly(number: number): void {
    const last = this.#marks?.at(this.#marks.length - 1)
    if (last === undefined) this.#doneNumber = number
    else last.directNumber = number
  }

  /**
   * Appends the events up to the next mark, or all events if there is none. It stops after
   * `maxBytes`, even in the middle of a notification, which is allowed only if there is a mark.
   * Returns how much of `maxBytes` it has used, including the work for events that it left out.
   */
  writeTo(out: Writer, maxBytes: number): number {
    const mark = this.#marks?.peek()
    const lastNumber = mark?.lastNumber ?? Number.POSITIVE_INFINITY
    const ids = this.#idsUpTo(mark?.idCount)
    const cursors = this.#cursors
    let leftBytes = maxBytes
    let count = 0
    let sizeBytes = 0
    let allowed: readonly Acl[] | undefined
    let denied: readonly Acl[] | undefined
    // Neighbouring runs are copied together, because a run may be a single notification.
    let view: DataView | undefined
    let from = 0
    let to = 0
    while (leftBytes > 0 && cursors.length > 0 && cursors[0]!.number <= lastNumber) {
      const { at, endNumber, number, run } = cursors[0]!
      const { acl } = run
      const isRepeated = number <= this.#doneNumber
      const limit = Math.min(isRepeated ? this.#doneNumber : lastNumber, endNumber ?? lastNumber)
      const upTo = Math.min(run.lastNumber, limit)
      const end = upTo === run.lastNumber ? run.end : skipFrames(run.view, at, upTo - number + 1)
      if (!isRepeated && acl !== allowed && acl !== denied) {
        if (this.#writtenBytes > 0 || this.#reader.mayRead(acl, ids)) allowed = acl
        else denied = acl
      }
      if (isRepeated || acl !== allowed) leftBytes -= SKIP_BYTES
      else {
        const start = at + this.#writtenBytes
        if (run.view !== view || start !== to) {
          if (view !== undefined) out.rawRange(view, from, to - from)
          view = run.view
          from = start
        }
        to = Math.min(end, start + leftBytes)
        leftBytes -= to - start
        this.#writtenBytes = to < end ? to - at : 0
        if (to < end) break
        count += upTo - number + 1
        sizeBytes += end - at
      }
      if (!isRepeated) this.#doneNumber = upTo
      this.#advanceFirst(upTo, end)
    }
    if (view !== undefined) out.rawRange(view, from, to - from)
    if (count > 0) this.#reader.countEvents(count, sizeBytes)
    this.#passMarks()
    return maxBytes - leftBytes
  }

  close(): void {
    for (const cursor of this.#cursors.splice(0)) cursor.feed.close(cursor)
    this.#marks = undefined
    this.#writtenBytes = 0
  }

  #idsUpTo(count: number | undefined): readonly Id[] {
    const { ids } = this.#reader
    if (count === undefined || count === ids.length) return ids
    // Keep the array, because the results for long ACLs are cached for each array.
    if (this.#earlierIds?.length !== count) this.#earlierIds = ids.slice(0, count)
    return this.#earlierIds
  }

  /** Removes the marks whose events have all been written. */
  #passMarks(): void {
    const marks = this.#marks
    if (marks === undefined) return
    const nextNumber = this.#cursors[0]?.number ?? Number.POSITIVE_INFINITY
    while (marks.length > 0 && marks.peek()!.lastNumber < nextNumber) {
      this.#doneNumber = Math.max(this.#doneNumber, marks.shift()!.directNumber)
    }
    if (marks.length === 0) this.#marks = undefined
  }

  #advanceFirst(number: number, end: number): void {
    const cursors = this.#cursors
    let cursor = cursors[0]!
    if (!cursor.feed.advance(cursor, this.#reader, number, end)) {
      cursor = cursors.pop()!
      if (cursors.length === 0) return
    }
    const { length } = cursors
    let at = 0
    for (let child = 1; child < length; child = 2 * at + 1) {
      if (child + 1 < length && cursors[child + 1]!.number < cursors[child]!.number) child++
      const first = cursors[child]!
      if (first.number >= cursor.number) break
      cursors[at] = first
      at = child
    }
    cursors[at] = cursor
  }
}

function skipFrames(view: DataView, start: number, count: number): number {
  let at = start
  for (let i = 0; i < count; i++) at += 4 + view.getInt32(at)
  return at
}
