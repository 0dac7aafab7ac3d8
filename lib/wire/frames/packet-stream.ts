import type { Zxid } from '../ids.ts'
import { intAt, JuteError, LengthError, Reader } from '../reader.ts'
import { type Id, readId } from '../records/data.ts'
import { AUTHINFO_MAX_BYTES, PACKET_FIXED_BYTES, type QuorumPacket } from '../records/quorum.ts'

/**
 * The most identities that a packet may carry. All identities in a packet belong to one client
 * connection.
 */
const AUTHINFO_MAX = 1024
/**
 * The space to reserve for a packet's identities (`authinfo`), which is enough for most packets.
 */
const AUTHINFO_USUAL_BYTES = 256
/**
 * A packet's buffer is at most this many times as large as the part of the packet that has arrived.
 * Allocating the announced length at once would let a peer use up memory just by announcing a large
 * packet.
 */
const GROWTH_MAX = 16
const NOTHING: Uint8Array = new Uint8Array(0)

/**
 * Returns the length of the packet that starts at `at`, or -1 if bytes[at, end) does not hold all
 * of it. Throws JuteError for an unreasonable length, before waiting for that many bytes.
 */
export function measureQuorumPacket(
  bytes: Uint8Array,
  at: number,
  end: number,
  maxField: number,
): number {
  if (end - at < PACKET_FIXED_BYTES) return -1
  let next = skipField(bytes, at + 12, end, maxField)
  if (next < 0 || next + 4 > end) return -1
  const count = intAt(bytes, next)
  if (count < -1 || count > AUTHINFO_MAX) throw new JuteError(`unreasonable count ${count}`)
  next += 4
  const idsEnd = next + AUTHINFO_MAX_BYTES
  for (let i = 0; i < count * 2; i++) {
    next = skipField(bytes, next, end, Math.min(maxField, idsEnd - next))
    if (next < 0) return -1
  }
  return next - at
}

/**
 * Returns the offset just after the string or buffer that starts at `at`, or -1 if some of it
 * hasn't arrived yet.
 */
function skipField(bytes: Uint8Array, at: number, end: number, maxField: number): number {
  if (at + 4 > end) return -1
  const length = intAt(bytes, at)
  if (length < -1 || length > maxField) throw new LengthError(length)
  const next = at + 4 + Math.max(length, 0)
  return next > end ? -1 : next
}

/**
 * Cuts the stream of a quorum connection into packets. A packet may span several received chunks. A
 * SNAP packet is followed by a snapshot, which is not a packet. The caller gets the snapshot's
 * bytes with `takeRest()`, and returns any bytes after the snapshot with `push()`.
 */
export class PacketStream {
  readonly #maxField: number
  readonly #reader: Reader
  #bytes: Uint8Array = NOTHING
  #start = 0
  #end = 0
  /**
   * A packet that spans two received chunks is assembled in `#bytes`. This field then holds the
   * rest of the second chunk, which comes after that packet and hasn't been copied.
   */
  #following: Uint8Array = NOTHING
  /**
   * The identities (`authinfo`) that were read last. The next two fields give their position in
   * `#bytes`.
   */
  #ids: readonly Id[] | null = null
  #idsStart = 0
  #idsLength = 0

  constructor(maxField: number) {
    this.#maxField = maxField
    this.#reader = new Reader(undefined, maxField, true)
  }

  /** The number of bytes that have arrived, but haven't been returned as a packet yet. */
  get pendingBytes(): number {
    return this.#end - this.#start + this.#following.length
  }

  /**
   * Adds a received chunk. The chunk must not change afterwards, because the `data` of each packet
   * is a view into it. Code that keeps a packet's data must copy it.
   */
  push(chunk: Uint8Array): void {
    this.#joinFollowing()
    const pending = this.#end - this.#start
    if (pending === 0) {
      this.#use(chunk, chunk.length)
      return
    }
    const head = chunk.subarray(0, this.#lackingBytes())
    this.#append(head)
    const length = measureQuorumPacket(this.#bytes, this.#start, this.#end, this.#maxField)
    if (length < pending) {
      this.#append(chunk.subarray(head.length))
      return
    }
    this.#end = this.#start + length
    this.#following = chunk.subarray(length - pending)
  }

  /** The next complete packet; undefined when more bytes are needed. Throws JuteError. */
  next(): QuorumPacket | undefined {
    if (this.#start === this.#end) {
      this.#use(this.#following, this.#following.length)
      this.#following = NOTHING
    }
    const length = measureQuorumPacket(this.#bytes, this.#start, this.#end, this.#maxField)
    if (length < 0) {
      // The next packet is incomplete. Copy its bytes out of the received chunk, so that the chunk
      // can be freed.
      if (this.#start > 0) this.#moveTo(this.#end - this.#start + AUTHINFO_USUAL_BYTES)
      return undefined
    }
    const reader = this.#reader
    reader.reset(this.#bytes, this.#start, this.#start + length)
    this.#start += length
    const type = reader.int()
    return { type, zxid: reader.long() as Zxid, data: reader.buffer(), authinfo: this.#readIds() }
  }

  /** Returns all bytes that haven't been consumed yet, and empties the stream. */
  takeRest(): Uint8Array {
    this.#joinFollowing()
    const rest = this.#bytes.slice(this.#start, this.#end)
    this.#use(NOTHING, 0)
    return rest
  }

  /**
   * Reads the identities (`authinfo`) of a packet. If they equal the identities that were read
   * last, the same list is returned again. This happens with consecutive requests from one client.
   */
  #readIds(): readonly Id[] | null {
    const reader = this.#reader
    const { position, view } = reader
    if (view.getInt32(position) === -1) return null
    if (this.#ids === null || !reader.skipIf(view, this.#idsStart, this.#idsLength)) {
      this.#ids = reader.vector(readId)
      this.#idsStart = position
      this.#idsLength = reader.position - position
    }
    return this.#ids
  }

  /** Estimates how many more bytes the first packet needs. */
  #lackingBytes(): number {
    const pending = this.#end - this.#start
    const dataLength = pending < PACKET_FIXED_BYTES ? 0 : intAt(this.#bytes, this.#start + 12)
    return Math.max(0, PACKET_FIXED_BYTES + dataLength - pending) + AUTHINFO_USUAL_BYTES
  }

  #joinFollowing(): void {
    this.#append(this.#following)
    this.#following = NOTHING
  }

  /**
   * Appends bytes to `#bytes`. `#bytes` may be a chunk that was passed to `push`, and such a chunk
   * is never overwritten. It has no space after `#end`, so this method moves the data to a new
   * buffer first.
   */
  #append(more: Uint8Array): void {
    if (more.length === 0) return
    if (this.#end + more.length > this.#bytes.length) {
      const pending = this.#end - this.#start
      const lacking = this.#lackingBytes()
      // Usually the size of the new buffer follows from the data length in the packet's header. But
      // a packet ends with a list of client identities (`authinfo`), and the header doesn't give
      // the size of that list. So while a long list is arriving, we double the buffer each time it
      // is full.
      const isAnnounced = lacking > AUTHINFO_USUAL_BYTES && more.length <= lacking
      const room = isAnnounced ? lacking : pending + more.length
      this.#moveTo(Math.min(pending + room, (pending + more.length) * GROWTH_MAX))
    }
    this.#bytes.set(more, this.#end)
    this.#end += more.length
  }

  #moveTo(capacity: number): void {
    const own = new Uint8Array(capacity)
    own.set(this.#bytes.subarray(this.#start, this.#end))
    this.#use(own, this.#end - this.#start)
  }

  #use(bytes: Uint8Array, end: number): void {
    this.#bytes = bytes
    this.#start = 0
    this.#end = end
    this.#ids = null
  }
}
