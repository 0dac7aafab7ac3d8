/**
 * A stream is a part of a reply whose data stays in the tree until the client is ready to receive
 * it. A stream still delivers the state from the time of its request, because the tree tells it to
 * copy any data that is about to change.
 */
import { RingQueue } from '../../../lib/base/ring.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { freeArrayNow } from '../memory/free-array.ts'

export interface Stream {
  /** The number of bytes that the stream still has to write. */
  readonly leftBytes: number
  /**
   * The memory that the stream itself uses. Data that it still reads from the tree doesn't count.
   */
  readonly heldBytes: number
  /** Appends the stream's next `count` bytes to `out`. `count` must not exceed `leftBytes`. */
  writeTo(out: Writer, count: number): void
  /** Releases the stream. Call this exactly once. */
  close(): void
}

/**
 * A reader of znodes that must be told before a znode changes. `keep` copies the data of that znode
 * that the reader still needs, and returns the size of the copy.
 */
interface Keeper {
  keep(id: number): number
}

/** The open streams of one tree. */
export class OpenStreams {
  readonly listings: Set<Keeper> = new Set()
  /** The readers of znode values that are being streamed, keyed by the znode's id. */
  readonly values: Map<number, Keeper> = new Map()
  /**
   * Called with the size of each copy as soon as the copy is made, because a single transaction can
   * cause many copies. The callback may close streams.
   */
  onCopied: (bytes: number) => void = () => {}

  get size(): number {
    return this.listings.size + this.values.size
  }

  beforeValueChanges(id: number): void {
    const value = this.values.size > 0 ? this.values.get(id) : undefined
    if (value !== undefined) this.onCopied(value.keep(id))
  }

  /**
   * Lets the streams copy what they still need from a znode. It is called before the znode is
   * deleted or gets a new id.
   */
  beforeIdEnds(id: number): void {
    this.beforeValueChanges(id)
    if (this.listings.size === 0) return
    for (const listing of this.listings) {
      const bytes = listing.keep(id)
      if (bytes > 0) this.onCopied(bytes)
    }
  }
}

const CHUNK_BYTES: number = 64 << 10

/**
 * A stream of copied bytes. They are kept in chunks, because a single buffer needs twice its memory
 * while it grows.
 */
export class ByteStream implements Stream {
  readonly #chunks = new RingQueue<Writer>()
  /** The position in the first chunk. */
  #at = 0
  #leftBytes = 0
  #capacityBytes = 0

  get leftBytes(): number {
    return this.#leftBytes
  }

  get heldBytes(): number {
    return this.#capacityBytes
  }

  append(bytes: Uint8Array, start: number, count: number): void {
    for (let at = 0; at < count; at += CHUNK_BYTES) {
      const length = Math.min(CHUNK_BYTES, count - at)
      let chunk = this.#chunks.at(this.#chunks.length - 1)
      if (chunk === undefined || chunk.length + length > CHUNK_BYTES) {
        // A chunk that grows may end up half empty, so only the first one starts small.
        this.#chunks.push((chunk = new Writer(chunk === undefined ? length : CHUNK_BYTES)))
      } else this.#capacityBytes -= chunk.bytes.length
      this.#capacityBytes += chunk.raw(bytes, start + at, length).bytes.length
    }
    this.#leftBytes += count
  }

  writeTo(out: Writer, count: number): void {
    this.#leftBytes -= count
    for (const end = out.length + count; out.length < end; ) {
      const { bytes, length } = this.#chunks.peek()!
      const taken = Math.min(end - out.length, length - this.#at)
      out.raw(bytes, this.#at, taken)
      this.#at += taken
      if (this.#at === length) this.#freeFirst()
    }
  }

  close(): void {
    while (this.#chunks.length > 0) this.#freeFirst()
  }

  #freeFirst(): void {
    const { bytes } = this.#chunks.shift()!
    this.#capacityBytes -= bytes.length
    freeArrayNow(bytes)
    this.#at = 0
  }
}
