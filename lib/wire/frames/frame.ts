import { intAt } from '../reader.ts'
import { borrowBuffer, returnBuffer } from './frame-buffers.ts'

/** Receives the frames of a connection. */
export interface FrameHandler {
  /**
   * Handles a complete frame in bytes[start, end), without its length field. The bytes are valid
   * only during the call. Return false to pause until `resume`.
   */
  frame(bytes: Uint8Array, start: number, end: number): boolean
  /**
   * Handles an invalid length field. `bytes` contains that field and everything that arrived with
   * it. Return false to end the connection, or true to wait for more bytes. Waiting is needed for
   * four-letter words, which look like an invalid length.
   */
  badLength(length: number, bytes: Uint8Array): boolean
}

const EMPTY: Uint8Array = new Uint8Array(0)

/**
 * Cuts length-prefixed frames out of arbitrary chunks (client.md "Frames"). A frame that lies
 * completely in a chunk is passed on in place; only an incomplete tail is copied.
 */
export class FrameCutter {
  readonly #handler: FrameHandler
  readonly #maxLength: number
  #kept: Uint8Array = EMPTY
  #keptLength = 0
  #paused = false
  #over = false
  /**
   * True while the handler is reading from `#kept`. During that time, the buffer must not be
   * returned to the pool, because another FrameCutter could take it and overwrite it.
   */
  #isCuttingKept = false

  constructor(handler: FrameHandler, maxLength: number) {
    this.#handler = handler
    this.#maxLength = maxLength
  }

  /**
   * The number of buffered bytes. They are the start of an incomplete frame. While delivery is
   * paused, they also include any complete frames that haven't been delivered.
   */
  get waitingBytes(): number {
    return this.#keptLength
  }

  /** The buffered bytes. They are valid until the next `push`. */
  get waiting(): Uint8Array {
    return this.#kept.subarray(0, this.#keptLength)
  }

  /**
   * Discards the buffered part of an incomplete frame. Use this if the caller reads the rest of
   * that frame itself. The next `push` must start with a new frame.
   */
  dropWaiting(): void {
    if (!this.#isCuttingKept) this.#replaceKept(EMPTY)
    this.#keptLength = 0
  }

  /** True while the delivery of frames is paused. `resume` ends the pause. */
  get isPaused(): boolean {
    return this.#paused
  }

  /**
   * Adds bytes as they arrive. The handler must not call this method; it may only call `resume` and
   * `close`.
   */
  push(chunk: Uint8Array): void {
    const from = this.offer(chunk)
    if (from < chunk.length) this.#keep(chunk, from, chunk.length)
  }

  /**
   * Like `push`, but if the handler pauses, the rest of the chunk isn't buffered, and the caller
   * must keep it. Returns the number of bytes taken.
   */
  offer(chunk: Uint8Array): number {
    let from = 0
    // Complete the buffered frame by copying only the bytes that it lacks. The later frames in the
    // chunk aren't copied.
    while (this.#keptLength > 0 && from < chunk.length && !this.#paused && !this.#over) {
      const to = Math.min(chunk.length, from + this.#lacking())
      this.#keep(chunk, from, to)
      from = to
      if (from === chunk.length || this.#lacking() === 0) this.#cutKept()
    }
    if (!this.#paused) from = this.#cut(chunk, from, chunk.length)
    if (this.#paused && !this.#over) return from
    if (!this.#over && from < chunk.length) this.#keep(chunk, from, chunk.length)
    return chunk.length
  }

  /** Checks whether the buffered bytes and `chunk` together may contain a complete frame. */
  hasFrameWith(chunk: Uint8Array = EMPTY): boolean {
    if (this.#keptLength > 0 || chunk.length < 4) return chunk.length >= this.#lacking()
    return chunk.length >= 4 + intAt(chunk, 0)
  }

  /**
   * How many bytes are needed to complete the frame or its length field. Infinity if the length is
   * invalid.
   */
  #lacking(): number {
    if (this.#keptLength < 4) return 4 - this.#keptLength
    const size = intAt(this.#kept, 0)
    if (size < 0 || size > this.#maxLength) return Number.POSITIVE_INFINITY
    return size + 4 - this.#keptLength
  }

  /**
   * Stops delivering frames until `resume` is called. Bytes that arrive during the pause are
   * buffered.
   */
  pause(): void {
    this.#paused = true
  }

  /** Continues after the handler has returned false. */
  resume(): void {
    if (!this.#paused) return
    this.#paused = false
    if (this.#keptLength > 0 && !this.#over) this.#cutKept()
  }

  /**
   * Discards the buffered bytes and stops delivering frames. Call this when the connection has
   * ended.
   */
  close(): void {
    this.#over = true
    this.dropWaiting()
  }

  #cutKept(): void {
    let used: number
    this.#isCuttingKept = true
    try {
      used = this.#cut(this.#kept, 0, this.#keptLength)
    } finally {
      this.#isCuttingKept = false
      if (this.#over) this.dropWaiting()
    }
    // If no frame was completed, leave the buffered bytes where they are. Copying them for every
    // chunk would take quadratic time.
    if (this.#over || used === 0) return
    this.#replaceKept(used === this.#keptLength ? EMPTY : this.#kept.slice(used, this.#keptLength))
    this.#keptLength -= used
  }

  /**
   * Passes the complete frames in bytes[start, length) to the handler. Returns the offset of the
   * first byte that wasn't handled.
   */
  #cut(bytes: Uint8Array, start: number, length: number): number {
    let at = start
    while (!this.#paused && !this.#over && length - at >= 4) {
      const size = intAt(bytes, at)
      if (size < 0 || size > this.#maxLength) {
        if (!this.#handler.badLength(size, bytes.subarray(at, length))) this.close()
        return at
      }
      const end = at + 4 + size
      if (end > length) break
      const isContinued = this.#handler.frame(bytes, at + 4, end)
      at = end
      if (!isContinued) this.#paused = true
    }
    return at
  }

  /** Adds chunk[from, to) to the kept bytes. */
  #keep(chunk: Uint8Array, from: number, to: number): void {
    const needed = this.#keptLength + to - from
    if (needed > this.#kept.length) {
      const grown = this.#bufferFor(
        needed,
        this.#keptLength > 0 ? this.waiting : chunk.subarray(from),
      )
      grown.set(this.#kept.subarray(0, this.#keptLength))
      this.#replaceKept(grown)
    }
    this.#kept.set(chunk.subarray(from, to), this.#keptLength)
    this.#keptLength = needed
  }

  /**
   * Returns a buffer of at least `needed` bytes for the frame that begins with `head`. It prefers a
   * buffer from the pool that can hold the whole frame, and otherwise allocates one.
   */
  #bufferFor(needed: number, head: Uint8Array): Uint8Array {
    const size = head.length < 4 ? -1 : intAt(head, 0)
    const claimed = size >= 0 && size <= this.#maxLength ? size + 4 : 0
    // Don't allocate the announced length at once, because the peer may never send that much. Grow
    // the buffer as the bytes arrive.
    const grownBytes = Math.max(needed, Math.min(claimed, needed * 2))
    return borrowBuffer(Math.max(needed, claimed)) ?? new Uint8Array(grownBytes)
  }

  #replaceKept(bytes: Uint8Array): void {
    returnBuffer(this.#kept)
    this.#kept = bytes
  }
}
