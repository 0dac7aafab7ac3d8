import type { Clock } from '../../../lib/base/ports.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { freeArrayNow } from '../../tree/memory/free-array.ts'

/**
 * The current time during one `Pipeline.cycle`, which handles one I/O event. The clock is read
 * once, and everything in that cycle counts as happening at that time.
 */
export class CycleTime {
  /** The monotonic time. */
  nowMs: number
  isInCycle = false
  readonly #clock: Clock
  /** The wall-clock time, or -1 if it hasn't been read in the current `Pipeline.cycle`. */
  #wallMs = -1

  constructor(clock: Clock) {
    this.#clock = clock
    this.nowMs = clock.monotonicMs()
  }

  begin(): void {
    this.isInCycle = true
    this.nowMs = this.#clock.monotonicMs()
  }

  end(): void {
    this.isInCycle = false
    this.#wallMs = -1
  }

  /** The wall-clock time, as clients see it. */
  wallMs(): number {
    if (!this.isInCycle) return this.#clock.wallMs()
    if (this.#wallMs < 0) this.#wallMs = this.#clock.wallMs()
    return this.#wallMs
  }
}

/**
 * How many connections may get their notifications and large replies right away within one
 * `Pipeline.cycle`. If the member is busy, any further connections wait in the `FairQueue`.
 */
export const SENT_AT_ONCE = 16
/**
 * The initial size of a writer, which is enough for an ordinary reply or notification. A writer
 * that has grown keeps its size.
 */
const FIRST_BYTES = 1024
/** A writer that grew beyond this is not reused. */
const REUSED_MAX_BYTES = 256 * 1024
/**
 * The limit for the total size of the output buffers (`Writer`) that are kept for reuse. There can
 * be thousands of these buffers, because a single notification may go to thousands of connections
 * at once.
 */
const KEEP_ALL_BYTES_MAX = 16 * 1024 * 1024

/**
 * Returns the memory to count for this output. Normally that is the number of bytes in use. A large
 * buffer counts with its full capacity, because it isn't reused.
 */
export function outputMemoryBytes({ bytes, length }: Writer): number {
  return bytes.length > REUSED_MAX_BYTES ? bytes.length : length
}

/**
 * Returns how much memory a buffer keeps beyond its first `length` bytes. A large buffer is always
 * new, so the pages after its content were never touched, and take no memory.
 */
export function slackBytes({ bytes }: Writer, length: number): number {
  return bytes.length > REUSED_MAX_BYTES ? 0 : bytes.length - length
}

/**
 * The output buffers for one `Pipeline.cycle`, which handles one I/O event. A connection borrows a
 * buffer while it has something to send. The buffer is flushed when the cycle ends.
 */
export class OutputBuffers<Connection> {
  #toFlush: Connection[] = []
  readonly #free: Writer[] = []
  #freeBytes = 0
  #borrowers = 0
  /** Spare buffers for `takePiece`, at most one for each power-of-two size class. */
  readonly #pieces: (Writer | undefined)[] = []
  readonly #bufferBytes: number

  /** `bufferBytes` is roughly how much output may wait for the end of a `Pipeline.cycle`. */
  constructor(bufferBytes: number) {
    this.#bufferBytes = bufferBytes
  }

  /**
   * Checks whether a connection's output is so large that it should be sent now, instead of at the
   * end of the current `Pipeline.cycle`.
   */
  isLarge({ bytes, length }: Writer): boolean {
    if (length > REUSED_MAX_BYTES / 2 || bytes.length > REUSED_MAX_BYTES) return true
    return length > 2 * FIRST_BYTES && length * this.#borrowers > this.#bufferBytes / 2
  }

  /**
   * Whether more than `SENT_AT_ONCE` connections have output in the current `Pipeline.cycle`. If
   * so, notifications and large replies for further connections should be postponed.
   */
  get isCrowded(): boolean {
    return this.#toFlush.length > SENT_AT_ONCE
  }

  get isEmpty(): boolean {
    return this.#toFlush.length === 0
  }

  /** Returns the connections that have had output to send since the last call of this method. */
  take(): readonly Connection[] {
    const connections = this.#toFlush
    if (connections.length > 0) this.#toFlush = []
    return connections
  }

  flushAtEndOfCycle(connection: Connection): void {
    this.#toFlush.push(connection)
  }

  borrow(connection: Connection): Writer {
    this.flushAtEndOfCycle(connection)
    this.#borrowers++
    const writer = this.#free.pop()
    if (writer === undefined) return new Writer(FIRST_BYTES)
    this.#freeBytes -= writer.bytes.length
    return writer
  }

  /**
   * Returns a buffer for one piece of a reply that is sent in several pieces. Buffers are reused,
   * because allocating one costs more than filling it.
   */
  takePiece(length: number): Writer {
    // Reuse only a buffer of about the requested size. The memory budget counts a buffer's content
    // and not its capacity, so a much larger buffer would use memory that isn't counted.
    const sizeClass = Math.clz32(length)
    const piece = this.#pieces[sizeClass]
    if (piece === undefined || piece.bytes.length < length) return new Writer(length)
    this.#pieces[sizeClass] = undefined
    piece.clear()
    return piece
  }

  /**
   * Keeps a buffer from `takePiece` for reuse. Call this after the socket has taken all its bytes.
   */
  keepPiece(piece: Writer): void {
    this.#pieces[Math.clz32(piece.bytes.length)] = piece
  }

  /** Records that a connection has flushed its output, and no longer holds a borrowed buffer. */
  flushed(): void {
    this.#borrowers--
  }

  /**
   * Takes a writer back, so that it can be reused. Call this only when its bytes are no longer
   * needed.
   */
  giveBack(writer: Writer): void {
    const sizeBytes = writer.bytes.length
    if (sizeBytes > REUSED_MAX_BYTES) return freeArrayNow(writer.bytes)
    const maxBytes = Math.min(KEEP_ALL_BYTES_MAX, this.#bufferBytes)
    if (this.#freeBytes + sizeBytes > maxBytes) return
    writer.clear()
    this.#free.push(writer)
    this.#freeBytes += sizeBytes
  }
}
