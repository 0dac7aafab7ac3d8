/**
 * Holds everything that a connection has to send, in order. Usually that is one buffer, which goes
 * to the socket at the end of the current `Pipeline.cycle` (the work for one I/O event). Output
 * that can't be sent yet waits in a queue. It passes through these stages:
 *
 *   buffer -> withheld by the `SendGate` -> waiting for room in the socket -> socket
 *
 * Events that many connections share stay in their feeds until they can be sent. The `EventBacklog`
 * marks the places in the other output where they belong.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { type SharedBytes, SharedStream } from '../../tree/replies/shared-bytes.ts'
import { ByteStream, type Stream } from '../../tree/replies/streams.ts'
import type { FeedCursor } from '../../tree/watches/event-feed.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import type { MemoryHolder } from '../memory/held-memory.ts'
import { SMALL_OUTPUT_BYTES } from '../memory/policy.ts'
import { type OutputBuffers, outputMemoryBytes, slackBytes } from '../scheduling/cycle.ts'
import { EventBacklog, type EventReader } from './event-backlog.ts'

/** The queue goes to the socket in pieces of at most this size, which fit into one TLS write. */
export const OUTPUT_PIECE_BYTES: number = 63 << 10
/**
 * The maximum size of one write to the socket on a connection without TLS. It can be larger than
 * `OUTPUT_PIECE_BYTES`. A limit is still needed, because we see a slow reader's progress only when
 * a write has finished.
 */
const PLAIN_PIECE_BYTES: number = 256 << 10
/**
 * The memory overhead of one queued `Stream`, which produces its bytes only when they can be sent.
 * A value that is no larger than this overhead is copied into the reply instead of streamed.
 */
export const STREAM_OVERHEAD_BYTES = 1024
/**
 * Up to this many bytes of events are copied in front of a reply or a direct event, which is
 * cheaper than queueing it. The limit is low, because one commit may do this for thousands of
 * connections.
 */
const FEW_EVENTS_BYTES = 1024

interface Sink {
  send(bytes: Uint8Array, length: number): boolean
  readonly sendParts?: ((parts: readonly Uint8Array[]) => boolean) | undefined
}

interface Receiver extends MemoryHolder, EventReader {
  /**
   * Returns true if this connection must wait so that other clients can be served. The connection
   * then joins the `FairQueue` of waiting connections. When its turn comes, `sendQueued` or
   * `endPostponement` is called.
   */
  yieldIfBusy(): boolean
}

export interface OutputOwner<Client> {
  readonly outputs: OutputBuffers<Client>
  readonly memory: MemoryBudget
  /** See `SendGate`. */
  readonly gate: {
    isOpen(client: Client): boolean
    tryOpen(client: Client, hasReply: boolean): boolean
  }
}

interface Insert {
  /** The offset in the buffer at which the stream is inserted. */
  readonly at: number
  readonly stream: Stream
}

export class ConnectionOutput<Client extends Receiver> {
  readonly #owner: OutputOwner<Client>
  readonly #client: Client
  readonly #sink: Sink
  #buffer: Writer | undefined = undefined
  /** How many bytes of the buffer are notifications. */
  #eventBytes = 0
  /** The size of the replies that were flushed since the queue and the socket were last empty. */
  #flushedReplyBytes = 0
  /** The number of the last event that didn't come from a feed. */
  #lastEventNumber = 0
  /** Undefined until the connection's first event in a feed. */
  #events: EventBacklog | undefined = undefined
  /** True while `#events` isn't empty. */
  #isBehind = false
  /** True if the `SendGate` was closed at the last attempt to send events. */
  #withholdsEvents = false
  #inserts: Insert[] | undefined = undefined
  #queue: RingQueue<Stream> | undefined = undefined
  /**
   * The number of bytes at the start of the queue that the `SendGate` has allowed to be sent. The
   * bytes after them are still withheld (`#withheldBytes`).
   */
  #passedBytes = 0
  #withheldBytes = 0
  #withholdsReply = false
  /** How many bytes in the queue were copied from buffers. The rest of the queue is streamed. */
  #copiedBytes = 0
  /** The total bytes that have ever left the queue. Marks of events are offsets on this scale. */
  #dequeuedBytes = 0
  /** The offset at which the last queued reply ends. */
  #replyEnd = 0
  /** The largest unused capacity of a buffer that the socket is still sending. */
  #slackBytes = 0
  #sentBytes = 0
  #longestBytes = 0
  /**
   * The buffer of the last write to the socket, if the socket couldn't send everything at once and
   * is still using the buffer.
   */
  #lentPiece: Writer | undefined = undefined
  /** The `SharedBytes` that were handed to the socket, and that it hasn't finished sending. */
  #lentShared: SharedBytes | undefined = undefined
  /**
   * The size of the `SharedBytes` that the socket was still sending when `close` was called.
   * `close` releases those bytes, but the socket still uses their memory, so `heldBytes` adds this
   * size.
   */
  #abandonedBytes = 0
  /**
   * True if there are only notifications to send, and they wait for the connection's next turn in
   * the `FairQueue`.
   */
  #isPostponed = false
  #isClosed = false

  constructor(owner: OutputOwner<Client>, client: Client, sink: Sink) {
    this.#owner = owner
    this.#client = client
    this.#sink = sink
  }

  /**
   * The number of bytes in the buffer, which collects the output while one I/O event is handled.
   */
  get length(): number {
    return this.#buffer?.length ?? 0
  }

  /** The total bytes that were ever handed to the socket. */
  get sentBytes(): number {
    return this.#sentBytes
  }

  /** The size of the largest buffer that has been flushed so far. */
  get longestBytes(): number {
    return this.#longestBytes
  }

  get withheldBytes(): number {
    return this.#withheldBytes
  }

  get withholdsReply(): boolean {
    return this.#withholdsReply
  }

  /** Whether some output is produced only as fast as the client reads it. */
  get isStreaming(): boolean {
    if (this.#inserts !== undefined || this.#passedBytes > 0) return true
    if (this.#hasMark && !this.#withholdsEvents) return true
    // Withheld notifications don't count, because they may be waiting for the client's next
    // request.
    return this.#withholdsReply && this.#withheldBytes > this.#copiedBytes
  }

  /** The size of the unsent output that is still in the tree, or shared with other connections. */
  get streamedBytes(): number {
    return this.#passedBytes + this.#withheldBytes - this.#copiedBytes + this.insertedBytes
  }

  /**
   * The size of the unsent output that is in memory, including the output in the socket. Data that
   * has yet to be streamed from the tree doesn't count.
   */
  get unsentBytes(): number {
    return this.length + this.#copiedBytes + this.#owner.memory.socketBytesOf(this.#client)
  }

  /** An upper bound for the part of `unsentBytes` and `streamedBytes` that isn't notifications. */
  get unsentReplyBytes(): number {
    return this.#flushedReplyBytes + this.length - this.#eventBytes + this.streamedBytes
  }

  /** How much of the next reply may be copied into memory. The rest has to be streamed. */
  get roomBytes(): number {
    return this.#owner.memory.allowanceBytes - this.unsentBytes
  }

  /** The memory that the queued or postponed output uses. */
  get heldBytes(): number {
    let bytes = this.#isPostponed ? this.length : 0
    if (this.#isBehind) bytes += this.#events!.heldBytes
    const pinnedBytes = this.#abandonedBytes + this.#slackBytes
    if (pinnedBytes > 0 && this.#client.socketBytes() > 0) bytes += pinnedBytes
    for (let i = 0; i < (this.#queue?.length ?? 0); i++) {
      const stream = this.#queue!.at(i)!
      bytes += stream.heldBytes + (stream instanceof ByteStream ? 0 : STREAM_OVERHEAD_BYTES)
    }
    return bytes
  }

  /** The buffer for the next reply, which follows all events so far. */
  writer(): Writer {
    if (this.#isBehind) this.takeEvents()
    if (this.#isPostponed) this.endPostponement()
    return this.#borrow()
  }

  #borrow(): Writer {
    return (this.#buffer ??= this.#owner.outputs.borrow(this.#client))
  }

  /** Adds an event that doesn't come from a feed. */
  addEvent(frame: Uint8Array, length: number, number: number): void {
    if (this.#isBehind) this.takeEvents()
    if (number > 0) this.#events?.sentDirectly(number)
    if (number > 0) this.#lastEventNumber = number
    this.#borrow().raw(frame, 0, length)
    this.#eventBytes += length
  }

  get events(): Pick<EventBacklog, 'cursorIn' | 'cursors' | 'lagBytes'> | undefined {
    return this.#events
  }

  /** Whether events are waiting in feeds. */
  get isBehind(): boolean {
    return this.#isBehind
  }

  /** Notes that a feed has events for this connection. Returns false if the output is closed. */
  follow(cursor: FeedCursor): boolean {
    if (this.#isClosed) return false
    this.#events ??= new EventBacklog(this.#client, this.#lastEventNumber)
    this.#events.add(cursor)
    if (!this.#isBehind && this.#buffer === undefined && !this.#isPostponed) {
      this.#owner.outputs.flushAtEndOfCycle(this.#client)
    }
    this.#isBehind = true
    return true
  }

  get #hasMark(): boolean {
    return this.#isBehind && this.#events!.nextMarkAt !== undefined
  }

  /** Whether later output has to queue behind something. */
  get #isQueueing(): boolean {
    return this.#queue !== undefined || this.#hasMark
  }

  /** Whether events from feeds come before the next byte of the queue. */
  get #areEventsNext(): boolean {
    return this.#isBehind && this.#events!.nextMarkAt === this.#dequeuedBytes
  }

  /**
   * Puts the events from feeds in front of all later output. It copies them if the socket has room
   * and they are at most `copiedMaxBytes`. Otherwise it marks their place. Call this only between
   * two frames.
   */
  takeEvents(copiedMaxBytes: number = FEW_EVENTS_BYTES): void {
    if (!this.#isBehind) return
    const events = this.#events!
    const buffer = this.#borrow()
    const mayCopy = !this.#isQueueing && this.#client.socketBytes() < SMALL_OUTPUT_BYTES
    if (mayCopy && events.lagBytes(copiedMaxBytes) <= copiedMaxBytes) {
      const { length } = buffer
      this.#writeEvents(buffer, Number.POSITIVE_INFINITY)
      this.#eventBytes += buffer.length - length
    } else events.mark(this.#queueEnd + buffer.length + this.insertedBytes)
  }

  get #queueEnd(): number {
    return this.#dequeuedBytes + this.#passedBytes + this.#withheldBytes
  }

  #writeEvents(out: Writer, maxBytes: number): number {
    const events = this.#events!
    const usedBytes = events.writeTo(out, maxBytes)
    this.#isBehind = !events.isEmpty
    return usedBytes
  }

  /**
   * Takes the events from feeds if they can be sent now. Otherwise they stay there, and the member
   * tries again when the socket has room, or when the `SendGate` opens.
   */
  takeEventsIfSendable(): void {
    if (!this.#isBehind || (this.#isQueueing && !this.#withholdsEvents)) return
    const { gate, memory } = this.#owner
    const client = this.#client
    if (memory.socketBytesOf(client) >= SMALL_OUTPUT_BYTES) return
    if (gate.isOpen(client) || gate.tryOpen(client, false)) this.takeEvents(SMALL_OUTPUT_BYTES)
  }

  get hasOnlyEvents(): boolean {
    return (this.#eventBytes > 0 || this.#isBehind) && this.#eventBytes === this.length
  }

  get isPostponed(): boolean {
    return this.#isPostponed
  }

  /**
   * If the member is busy and there are only notifications, postpones sending them until the
   * connection's next turn in the `FairQueue`. Returns whether it did so. The order of the output
   * doesn't change: later notifications are appended to the same buffer, and the next reply flushes
   * the whole buffer.
   */
  postponeIfBusy(): boolean {
    if (this.#queue !== undefined || this.#isClosed) return false
    // Don't postpone sending if the client isn't reading. Its output must count towards its limit
    // for unread output right away.
    if (this.#client.socketBytes() > SMALL_OUTPUT_BYTES) return false
    return (this.#isPostponed = this.#client.yieldIfBusy())
  }

  endPostponement(): void {
    this.#isPostponed = false
    this.#owner.outputs.flushAtEndOfCycle(this.#client)
  }

  /**
   * Releases the `SharedBytes` that were handed to the socket, if the socket has finished sending
   * them.
   */
  releaseSent(): void {
    if (this.#lentShared === undefined || this.#client.socketBytes() > 0) return
    this.#lentShared.release()
    this.#lentShared = undefined
  }

  /** Inserts a stream, whose bytes follow the current content of the buffer. */
  insert(stream: Stream | undefined): void {
    if (stream !== undefined) (this.#inserts ??= []).push({ at: this.writer().length, stream })
  }

  /** The size of the streams that were inserted since the last flush. */
  get insertedBytes(): number {
    return this.#inserts?.reduce((sum, { stream }) => sum + stream.leftBytes, 0) ?? 0
  }

  /**
   * Sends the buffer right away if it is large. Normally, output is sent only after the current I/O
   * event has been handled. But one event may produce output for thousands of connections, and
   * buffering all of it would take too much memory.
   */
  flushIfLarge(): void {
    if (this.#buffer !== undefined && this.#owner.outputs.isLarge(this.#buffer)) this.flush()
  }

  /** Sends the buffer, or queues it. */
  flush(): void {
    const buffer = this.#buffer
    if (buffer === undefined) return
    const { gate, memory, outputs } = this.#owner
    const hasReply = buffer.length > this.#eventBytes
    const chargedBytes = outputMemoryBytes(buffer)
    if (this.#queue === undefined && memory.socketBytesOf(this.#client) === 0) {
      this.#flushedReplyBytes = 0
    }
    this.#flushedReplyBytes += buffer.length - this.#eventBytes
    outputs.flushed()
    this.#buffer = undefined
    this.#eventBytes = 0
    this.#isPostponed = false
    if (buffer.length > this.#longestBytes) this.#longestBytes = buffer.length
    if (buffer.length > SMALL_OUTPUT_BYTES) memory.beforeLargeOutput(this.#client, buffer.length)
    const isDirect = !this.#isQueueing && this.#inserts === undefined
    if (this.#isClosed) {
      this.close()
      outputs.giveBack(buffer)
    } else if (!isDirect || !gate.isOpen(this.#client)) {
      if (!this.#sendWithShared(buffer)) this.#enqueue(buffer, hasReply)
    } else if (buffer.length === 0 || this.#send(buffer)) outputs.giveBack(buffer)
    memory.charge(chargedBytes)
  }

  /**
   * Sends as much of the queue as the socket has room for. It stops early if other connections must
   * be served first. The rest then waits for this connection's next turn in the `FairQueue`.
   */
  sendQueued(): void {
    const { memory, outputs } = this.#owner
    while (this.#mayHaveMore) {
      if (memory.socketBytesOf(this.#client) >= SMALL_OUTPUT_BYTES) break
      if (this.#hasMark && !this.#passGateAgain()) break
      if (!this.#sendShared()) this.#sendPiece(this.#pieceMaxBytes())
      if (this.#mayHaveMore && this.#client.yieldIfBusy()) break
    }
    if (this.#isBehind && !this.#isQueueing) outputs.flushAtEndOfCycle(this.#client)
  }

  get #mayHaveMore(): boolean {
    return this.#passedBytes > 0 || this.#areEventsNext
  }

  /**
   * Hands the queue to the socket before the connection ends. It sends only about
   * `streamedMaxBytes` of the data that would be streamed from the tree or from feeds.
   *
   * Output that the `SendGate` has withheld is sent too. The gate withholds output that could make
   * the client wrongly believe that its session is alive. That risk doesn't apply here, because the
   * connection closes right afterwards.
   */
  end(streamedMaxBytes: number): void {
    this.takeEvents()
    this.flush()
    this.#passGate()
    const lastByte = this.#sentBytes + this.#copiedBytes + streamedMaxBytes
    while (this.#mayHaveMore && this.#sentBytes < lastByte) this.#sendPiece(OUTPUT_PIECE_BYTES)
    this.close()
  }

  /** Discards what has not been sent, and all later output. */
  close(): void {
    this.#isClosed = true
    this.#isBehind = false
    this.#events?.close()
    if (this.#isPostponed) this.endPostponement()
    this.#abandonedBytes += this.#lentShared?.bytes.length ?? 0
    this.#lentShared?.abandon()
    this.#lentShared = undefined
    for (const { stream } of this.#inserts ?? []) stream.close()
    while (this.#queue !== undefined && this.#queue.length > 0) this.#queue.shift()!.close()
    this.#inserts = undefined
    this.#queue = undefined
    this.#lentPiece = undefined
    this.#passGate()
    this.#passedBytes = 0
    this.#copiedBytes = 0
  }

  #pieceMaxBytes(): number {
    const maxBytes = this.#sink.sendParts === undefined ? OUTPUT_PIECE_BYTES : PLAIN_PIECE_BYTES
    return Math.min(maxBytes, this.#owner.memory.allowanceBytes)
  }

  /**
   * Tries to send the buffer and its inserted stream in a single write, without queueing them. This
   * works only if there is exactly one stream, and it is a `SharedStream`. Returns whether they
   * were sent.
   */
  #sendWithShared(buffer: Writer): boolean {
    const { gate, memory, outputs } = this.#owner
    if (this.#isQueueing || this.#inserts?.length !== 1 || outputs.isCrowded) return false
    const { at, stream } = this.#inserts[0]!
    const { leftBytes } = stream
    if (!(stream instanceof SharedStream) || !this.#canLend()) return false
    if (buffer.length + leftBytes > this.#pieceMaxBytes() || !gate.isOpen(this.#client))
      return false
    this.#inserts = undefined
    const body = this.#lend(stream, leftBytes)
    stream.close()
    if (this.#sendAround(buffer, at, body)) outputs.giveBack(buffer)
    memory.charge(leftBytes)
    return true
  }

  #enqueue(buffer: Writer, hasReply: boolean): void {
    const { gate, memory, outputs } = this.#owner
    // A long reply, such as a list of children, may have its first part in the buffer and the rest
    // in a stream. If the first part is large and nothing holds it back, hand it to the socket
    // directly instead of copying it into the queue.
    const headBytes = this.#isQueueing ? 0 : (this.#inserts?.[0]?.at ?? 0)
    let from = headBytes > OUTPUT_PIECE_BYTES && gate.isOpen(this.#client) ? headBytes : 0
    const isFree = from === 0 || this.#send(buffer, from)
    let streamsBytes = 0
    for (const { at, stream } of this.#inserts ?? []) {
      this.#copy(buffer, from, at)
      this.#push(stream)
      streamsBytes += STREAM_OVERHEAD_BYTES + stream.heldBytes
      from = at
    }
    this.#inserts = undefined
    this.#copy(buffer, from, buffer.length)
    if (isFree) outputs.giveBack(buffer)
    if (hasReply) this.#replyEnd = this.#queueEnd
    this.#withholdsReply ||= hasReply
    if (gate.tryOpen(this.#client, this.#withholdsReply)) this.#passGate()
    else this.#withholdsEvents = this.#hasMark
    memory.charge(streamsBytes)
    const isLong = streamsBytes > 0 || this.#hasMark
    const mayWait = isLong && outputs.isCrowded && this.#client.socketBytes() === 0
    if (!mayWait || !this.#client.yieldIfBusy()) this.sendQueued()
  }

  /**
   * Copies bytes from a buffer into the queue. Queueing the buffer itself would waste memory,
   * because the buffer may be far larger than its content.
   */
  #copy({ bytes }: Writer, from: number, to: number): void {
    if (from === to) return
    const last = this.#queue?.at(this.#queue.length - 1)
    const copy = last instanceof ByteStream ? last : new ByteStream()
    if (copy !== last) this.#push(copy)
    copy.append(bytes, from, to - from)
    this.#copiedBytes += to - from
    this.#withheldBytes += to - from
  }

  #push(stream: Stream): void {
    this.#queue ??= new RingQueue()
    this.#queue.push(stream)
    this.#withheldBytes += stream.leftBytes
  }

  #passGate(): void {
    this.#passedBytes += this.#withheldBytes
    this.#withheldBytes = 0
    this.#withholdsReply = false
    this.#withholdsEvents = false
  }

  /**
   * Withholds the queue again if the `SendGate` has closed, and returns false in that case. A long
   * backlog of events takes many turns, and the member may lose its lease meanwhile.
   */
  #passGateAgain(): boolean {
    const { gate } = this.#owner
    const hasReply = this.#replyEnd > this.#dequeuedBytes
    if (gate.isOpen(this.#client) || gate.tryOpen(this.#client, hasReply)) {
      this.#passGate()
      return true
    }
    this.#withheldBytes += this.#passedBytes
    this.#passedBytes = 0
    this.#withholdsReply ||= hasReply
    this.#withholdsEvents = true
    return false
  }

  #sendPiece(maxBytes: number): void {
    const { memory, outputs } = this.#owner
    const eventBytes = this.#hasMark ? this.#events!.lagBytes(maxBytes) : 0
    const length = Math.min(maxBytes, this.#passedBytes + eventBytes)
    if (this.#lentPiece !== undefined && this.#client.socketBytes() === 0) {
      outputs.keepPiece(this.#lentPiece)
    }
    this.#lentPiece = undefined
    const piece = outputs.takePiece(length)
    for (let leftBytes = length; leftBytes > 0 && this.#mayHaveMore; ) {
      const count = Math.min(leftBytes, this.#bytesBeforeEvents)
      this.#fill(piece, count)
      leftBytes -= count > 0 ? count : this.#writeEvents(piece, leftBytes)
    }
    const sizeBytes = piece.length
    if (sizeBytes === 0 || this.#send(piece)) outputs.keepPiece(piece)
    else if (this.#mayHaveMore) this.#lentPiece = piece
    memory.charge(sizeBytes)
  }

  /** How many bytes of the queue may be sent before it is the turn of events from feeds. */
  get #bytesBeforeEvents(): number {
    const markAt = this.#isBehind ? this.#events!.nextMarkAt : undefined
    return markAt === undefined
      ? this.#passedBytes
      : Math.min(this.#passedBytes, markAt - this.#dequeuedBytes)
  }

  /**
   * If a `SharedStream` is next in the queue, sends its bytes without copying them. The same write
   * includes the reply header before those bytes and the Stat after them. Returns false if the next
   * output has to be copied instead.
   */
  #sendShared(): boolean {
    const { memory, outputs } = this.#owner
    const queue = this.#queue
    if (queue === undefined) return false
    const first = queue.peek()!
    const stream = first instanceof SharedStream ? first : queue.at(1)
    if (!(stream instanceof SharedStream) || !this.#canLend()) return false
    const maxBytes = Math.min(this.#pieceMaxBytes(), this.#bytesBeforeEvents)
    const headBytes = stream === first ? 0 : first.leftBytes
    if (headBytes >= Math.min(OUTPUT_PIECE_BYTES, maxBytes)) return false
    const bodyBytes = Math.min(stream.leftBytes, maxBytes - headBytes)
    const tailBytes = Math.min(STREAM_OVERHEAD_BYTES, maxBytes - headBytes - bodyBytes)
    const piece = outputs.takePiece(headBytes + tailBytes)
    this.#fill(piece, headBytes)
    const body = this.#lend(stream, bodyBytes)
    this.#taken(stream, bodyBytes)
    this.#fill(piece, tailBytes)
    if (this.#sendAround(piece, headBytes, body)) outputs.keepPiece(piece)
    memory.charge(headBytes + bodyBytes + tailBytes)
    return true
  }

  #canLend(): boolean {
    return this.#sink.sendParts !== undefined && this.#client.socketBytes() === 0
  }

  /**
   * Returns the stream's next bytes without copying them. It holds a reference to the stream's
   * `SharedBytes` until the socket has sent the bytes, so that they aren't changed or freed before
   * then.
   */
  #lend(stream: SharedStream, count: number): Uint8Array {
    this.#lentShared?.release()
    this.#lentShared = stream.shared.retain()
    return stream.take(count)
  }

  /**
   * Sends the given buffer, with `body` inserted at the offset `at`. Returns true if the socket no
   * longer needs the buffer.
   */
  #sendAround({ bytes, length }: Writer, at: number, body: Uint8Array): boolean {
    const parts = at > 0 ? [bytes.subarray(0, at), body] : [body]
    if (at < length) parts.push(bytes.subarray(at, length))
    this.#sentBytes += length + body.length
    const isFree = this.#sink.sendParts!(parts)
    this.releaseSent()
    return isFree
  }

  /**
   * Moves the next `length` bytes from the queue to `piece`, the buffer for one write to the
   * socket.
   */
  #fill(piece: Writer, length: number): void {
    for (const end = piece.length + length; piece.length < end; ) {
      const stream = this.#queue!.peek()!
      const count = Math.min(end - piece.length, stream.leftBytes)
      stream.writeTo(piece, count)
      this.#taken(stream, count)
    }
  }

  /**
   * Updates the counters after `count` bytes have been taken from the first stream in the queue.
   * Removes the stream if it is finished.
   */
  #taken(stream: Stream, count: number): void {
    const queue = this.#queue!
    this.#passedBytes -= count
    this.#dequeuedBytes += count
    if (stream instanceof ByteStream) this.#copiedBytes -= count
    if (stream.leftBytes === 0) queue.shift()!.close()
    if (queue.length > 0) return
    const leftBytes = this.#passedBytes + this.#withheldBytes + this.#copiedBytes
    invariant(leftBytes === 0, 'an empty queue has nothing left to send')
    this.#queue = undefined
  }

  #send(buffer: Writer, length: number = buffer.length): boolean {
    this.#sentBytes += length
    if (this.#slackBytes > 0 && this.#client.socketBytes() === 0) this.#slackBytes = 0
    const isFree = this.#sink.send(buffer.bytes, length)
    if (!isFree) this.#slackBytes = Math.max(this.#slackBytes, slackBytes(buffer, length))
    return isFree
  }
}
