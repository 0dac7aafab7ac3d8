/**
 * Requests that the member takes from a socket although it doesn't execute them yet. A client with
 * one thread, such as kazoo, can't read its replies while it is in the middle of sending a request.
 * If the member stopped reading because of those replies, each side would wait for the other.
 */
import { Writer } from '../../../lib/wire/writer.ts'
import { ByteStream } from '../../tree/streams.ts'

/**
 * The limit for the bytes that are read ahead from one client. The count starts again whenever the
 * client reads some of its output. Reading ahead is meant to let a client finish sending one
 * request, and a client that sends this much without reading any replies is doing more than that.
 */
export const READ_AHEAD_MAX_BYTES: number = 64 << 20
/** The size of a chunk, which is as much as one read from a socket returns. */
const CHUNK_BYTES: number = 64 << 10

export class ReadAhead {
  readonly #stream = new ByteStream()
  /**
   * `#takenBytes` is how much output the client had read at the last `add`. `#addedBytes` is how
   * much it has sent since it last read any.
   */
  #takenBytes = 0
  #addedBytes = 0
  #creditBytes = 0

  get bytes(): number {
    return this.#stream.leftBytes
  }

  /**
   * Whether the member may keep receiving. Working off the backlog may take longer than the session
   * timeout, and a client that can't finish sending its request meanwhile gives up. So the member
   * keeps receiving, at half the rate at which it works off the backlog.
   */
  get hasCredit(): boolean {
    return this.#creditBytes > 0
  }

  /**
   * Whether the limit is reached. `takenBytes` is the total output that has left the client's
   * socket.
   */
  isFull(takenBytes: number): boolean {
    return takenBytes === this.#takenBytes && this.#addedBytes >= READ_AHEAD_MAX_BYTES
  }

  add(chunk: Uint8Array, takenBytes: number): void {
    if (takenBytes !== this.#takenBytes) this.#addedBytes = 0
    this.#takenBytes = takenBytes
    this.#addedBytes += chunk.length
    this.#creditBytes = Math.max(0, this.#creditBytes - chunk.length)
    this.#stream.append(chunk, 0, chunk.length)
  }

  /** Removes and returns the oldest bytes. */
  take(): Uint8Array {
    const length = Math.min(CHUNK_BYTES, this.bytes)
    const chunk = new Writer(length)
    this.#stream.writeTo(chunk, length)
    this.#creditBytes += length / 2
    return chunk.written()
  }

  close(): void {
    this.#stream.close()
  }
}
