/**
 * Lists the children of a znode with little memory. The protocol has no paging, and the reply may
 * have hundreds of megabytes. So the names are divided into buckets by their hash while the reply
 * arrives. Each getChildren request keeps the names of only some buckets, and a long list is
 * requested several times until all buckets are covered.
 */
import { FrameCutter } from '../lib/wire/frames/frame.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { JuteError, Reader, UNLIMITED_FIELD_BYTES } from '../lib/wire/reader.ts'
import { Writer } from '../lib/wire/writer.ts'
import { Chroot } from './chroot.ts'
import type { Request, Signal } from './send-request.ts'

/** The methods of ZkClient that this file needs. */
export interface Requester {
  readonly chroot: string
  request<T>(request: Request<T>, options: { readonly signal?: Signal | undefined }): Promise<T>
}

const BUCKET_BITS = 4
const BUCKETS: number = 1 << BUCKET_BITS
/**
 * The first read of a child list keeps the names only if the list has at most this many bytes. For
 * a larger list, the first read only records the size, and `readMore` fetches the names. The limit
 * is small because hundreds of lists are open at once while a subtree is traversed.
 */
const SHORT_BYTES: number = 16 << 10
/** The size of the count at the start of a reply. */
const COUNT_BYTES = 4

export class ChildNameReader {
  readonly #zk: Requester
  readonly #signal: Signal | undefined
  /** The names kept from the last read, each preceded by its length as in the reply. */
  #kept: Writer | undefined = undefined
  #names: Reader | undefined = undefined
  #nextBucket = 0
  #listBytes = 0

  /** Reads the list for the first time. Rejects with ZkError if that fails. */
  static async open(zk: Requester, path: string, signal?: Signal): Promise<ChildNameReader> {
    const list = new ChildNameReader(zk, signal)
    await list.#read(path, bytes => (bytes <= SHORT_BYTES ? BUCKETS : 0))
    return list
  }

  private constructor(zk: Requester, signal: Signal | undefined) {
    this.#zk = zk
    this.#signal = signal
  }

  /** The size of the whole list at the last read, including the length fields. */
  get listBytes(): number {
    return this.#listBytes
  }

  get heldBytes(): number {
    return this.#kept?.bytes.length ?? 0
  }

  /** Whether `readMore` may find names. */
  get hasMore(): boolean {
    return this.#nextBucket < BUCKETS
  }

  /** Returns the next name that the last read has kept. The names come in no particular order. */
  next(): IteratorResult<string, undefined> {
    const names = this.#names
    if (names === undefined || names.remaining === 0) return { done: true, value: undefined }
    return { done: false, value: names.text() }
  }

  /**
   * Fetches the child list again, and keeps the names in the next few hash buckets instead of the
   * current ones. It keeps about `maxBytes` of names, but always at least one bucket.
   */
  async readMore(path: string, maxBytes: number): Promise<void> {
    await this.#read(path, bytes => Math.max(1, Math.floor((BUCKETS * maxBytes) / bytes)))
  }

  async #read(path: string, bucketsFor: (bodyBytes: number) => number): Promise<void> {
    const operation = 'getChildren'
    const full = new Chroot(this.#zk.chroot).full(operation, path)
    const from = this.#nextBucket
    let to = from
    const stream = (bodyBytes: number): ((piece: Uint8Array) => void) => {
      this.#listBytes = bodyBytes - COUNT_BYTES
      to = Math.min(BUCKETS, from + bucketsFor(bodyBytes))
      if (to === from || this.#listBytes === 0) {
        this.#kept = undefined
        return () => {}
      }
      // Allocate 10% more than the average, because buckets differ a little in size.
      this.#kept ??= new Writer(Math.ceil((1.1 * bodyBytes * (to - from)) / BUCKETS))
      return collector(this.#kept, from, to)
    }
    const read = ({ bytes, position, end }: Reader): void => {
      if (end > position) stream(end - position)(bytes.subarray(position, end))
    }
    const write = (writer: Writer): unknown => writer.string(full).boolean(false)
    const request = {
      operation,
      path,
      type: OpCode.getChildren,
      isWrite: false,
      write,
      stream,
      read,
    }
    await this.#zk.request(request, { signal: this.#signal })
    this.#nextBucket = to
    this.#names = this.#kept && new Reader(this.#kept.written(), UNLIMITED_FIELD_BYTES)
  }
}

/**
 * Returns a function that receives a child list piece by piece. It adds a name to `kept` if the
 * name's hash bucket is in the range [from, to).
 */
function collector(kept: Writer, from: number, to: number): (piece: Uint8Array) => void {
  kept.clear()
  // Each name is preceded by its length, just like a frame, so FrameCutter can split the names.
  const names = new FrameCutter(
    {
      frame: (bytes, start, end) => {
        const bucket = bucketOf(bytes, start, end)
        if (bucket >= from && bucket < to) kept.int(end - start).raw(bytes, start, end - start)
        return true
      },
      badLength: length => {
        throw new JuteError(`a name of ${length} bytes`)
      },
    },
    UNLIMITED_FIELD_BYTES,
  )
  let skipped = 0
  return piece => {
    const skip = Math.min(piece.length, COUNT_BYTES - skipped)
    skipped += skip
    names.push(piece.subarray(skip))
  }
}

/**
 * Assigns a name to a bucket by its FNV-1a hash. A final multiplication makes sure that names which
 * differ only in their last byte are spread over the buckets too.
 */
function bucketOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at]!, 0x01000193)
  return Math.imul(hash, 0x9e3779b1) >>> (32 - BUCKET_BITS)
}
