/**
 * The events that wait for one connection in shared feeds (`tree/event-feed.ts`). They are merged
 * in the order of their commits. An event that matches several watches is sent once.
 */
import type { Acl } from '../../../lib/wire/records/data.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import type { EventRun, FeedCursor, FeedSubscriber } from '../../tree/event-feed.ts'
import type { Stream } from '../../tree/streams.ts'

interface Reader extends FeedSubscriber {
  mayRead(acl: readonly Acl[]): boolean
}

/** The runs of a feed from `run` up to and including `last`. */
interface Span extends FeedCursor {
  readonly last: EventRun
  /** A copy of `run.firstNumber`, which spares the merge a memory access for each comparison. */
  number: number
}

export class EventBacklog {
  /** In the order of their first events. */
  #cursors: FeedCursor[] = []
  /** The number of the newest event that has been taken, or sent without a feed. */
  #doneNumber = 0
  /** The streams that are still being sent. Undefined until there is one. */
  #streams: Set<EventStream> | undefined = undefined

  /** The number of feeds in which events are waiting. */
  get feedCount(): number {
    return this.#cursors.length
  }

  add(cursor: FeedCursor): void {
    this.#cursors.push(cursor)
  }

  /** Records an event that the connection got directly, so that no feed repeats it. */
  markSent(number: number): void {
    if (number > this.#doneNumber) this.#doneNumber = number
  }

  /** Removes the waiting events, and returns those that `reader` may see. */
  take(reader: Reader): EventStream {
    const doneNumber = this.#doneNumber
    const spans = this.#cursors.map(cursor => spanOf(cursor, cursor.feed.catchUp(reader)))
    this.#cursors = []
    for (const { last } of spans) this.markSent(last.lastNumber)
    return new EventStream(spans, doneNumber, reader)
  }

  /** Counts a stream that isn't sent at once among the `cursors`, until it is closed. */
  keep(stream: EventStream): void {
    const streams = (this.#streams ??= new Set())
    streams.add(stream)
    stream.onClose = () => streams.delete(stream)
  }

  close(): void {
    for (const { feed } of this.#cursors.splice(0)) feed.leave()
  }

  /** The places in feeds from which this connection still needs the events. */
  get cursors(): readonly FeedCursor[] {
    if (this.#streams === undefined || this.#streams.size === 0) return this.#cursors
    return [...this.#streams].flatMap(({ cursors }) => cursors).concat(this.#cursors)
  }
}

/** A fixed sequence of notifications, whose bytes stay in the feeds until they are written. */
export class EventStream implements Stream {
  /** Always 0, because the memory of a feed is counted once for all its readers. */
  readonly heldBytes = 0
  /** The number of notifications in the whole stream. */
  readonly count: number = 0
  leftBytes = 0
  onClose: (() => void) | undefined = undefined
  readonly #merge: Merge
  /** Decided at once, because the client may authenticate before the stream has been sent. */
  readonly #denied: Set<readonly Acl[]> | undefined = undefined

  constructor(spans: Span[], doneNumber: number, reader: Reader) {
    const copies = spans.map(span => spanOf(span, span.last))
    const merge = new Merge(copies, doneNumber)
    let allowed: readonly Acl[] | undefined
    for (let run = merge.next(); run !== undefined; run = merge.next()) {
      const { acl } = run
      if (acl !== allowed && (this.#denied?.has(acl) === true || !reader.mayRead(acl))) {
        this.#denied = (this.#denied ?? new Set<readonly Acl[]>()).add(acl)
        continue
      }
      allowed = acl
      this.leftBytes += run.end - merge.at
      this.count += merge.count
    }
    this.#merge = new Merge(spans, doneNumber)
  }

  get cursors(): readonly FeedCursor[] {
    return this.#merge.cursors
  }

  writeTo(out: Writer, count: number): void {
    const merge = this.#merge
    this.leftBytes -= count
    // Neighbouring runs are copied together, because a run may be a single notification.
    let view: DataView | undefined
    let start = 0
    let end = 0
    for (let left = count; left > 0; ) {
      const run = merge.run
      if (run === undefined || merge.at === run.end || this.#denied?.has(run.acl) === true) {
        merge.next()
        continue
      }
      if (run.view !== view || merge.at !== end) {
        if (view !== undefined) out.rawRange(view, start, end - start)
        view = run.view
        start = merge.at
      }
      const taken = Math.min(left, run.end - merge.at)
      end = merge.at += taken
      left -= taken
    }
    if (view !== undefined) out.rawRange(view, start, end - start)
  }

  close(): void {
    this.onClose?.()
  }
}

function spanOf({ feed, run }: FeedCursor, last: EventRun): Span {
  return { feed, run, last, number: run.firstNumber }
}

/** Visits the runs of several feeds in the order of their numbers, and leaves out repetitions. */
class Merge {
  /** The current run. Its new events are the `count` frames from the offset `at`. */
  run: EventRun | undefined = undefined
  at = 0
  count = 0
  /** A binary heap, ordered by the first number of each span's next run. */
  readonly #spans: Span[]
  #doneNumber: number

  /** `spans` must be sorted, and is used up. */
  constructor(spans: Span[], doneNumber: number) {
    this.#spans = spans
    this.#doneNumber = doneNumber
  }

  get cursors(): readonly FeedCursor[] {
    return this.#spans
  }

  next(): EventRun | undefined {
    // The current run's span stays on top until now, so that `cursors` includes that run.
    if (this.run !== undefined) this.#advance()
    for (let top = this.#spans[0]; top !== undefined; top = this.#spans[0]) {
      const { run } = top
      if (run.lastNumber > this.#doneNumber) return this.#enter(run)
      this.#advance()
    }
    return (this.run = undefined)
  }

  #enter(run: EventRun): EventRun {
    let at = run.start
    let number = run.firstNumber
    for (; number <= this.#doneNumber; number++) at += 4 + run.view.getInt32(at)
    this.at = at
    this.count = run.lastNumber - number + 1
    this.#doneNumber = run.lastNumber
    return (this.run = run)
  }

  #advance(): void {
    const spans = this.#spans
    let span = spans[0]!
    if (span.run === span.last) {
      span = spans.pop()!
      if (spans.length === 0) return
    } else {
      span.run = span.run.next!
      span.number = span.run.firstNumber
    }
    const { number } = span
    let at = 0
    for (let child = 1; child < spans.length; child = 2 * at + 1) {
      const right = spans[child + 1]
      if (right !== undefined && right.number < spans[child]!.number) child++
      if (spans[child]!.number >= number) break
      spans[at] = spans[child]!
      at = child
    }
    spans[at] = span
  }
}
