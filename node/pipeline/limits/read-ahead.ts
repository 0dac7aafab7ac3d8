/**
 * Buffers requests that the member has read from a socket but can't execute yet. A single-threaded
 * client, such as kazoo, can't read its replies while it is in the middle of sending a request. If
 * the member stopped reading until the client had read those replies, each side would wait for the
 * other.
 */
import { Writer } from '../../../lib/wire/writer.ts'
import { ByteStream } from '../../tree/replies/streams.ts'

/**
 * The most bytes that the member reads ahead from one client. The count restarts whenever the
 * client reads some of its replies. This much is enough, because reading ahead only has to let the
 * client finish sending a single request.
 */
export const READ_AHEAD_MAX_BYTES: number = 64 << 20
/** The size of a chunk, which is as much as one read from a socket returns. */
const CHUNK_BYTES: number = 64 << 10

export class ReadAhead {
  readonly #stream = new ByteStream()
  /**
   * `#takenBytes` is how much output the client had read in total when `add` was last
   * called. `#addedBytes` is how many bytes the client has sent since it last read any output.
   */
  #takenBytes = 0
  #addedBytes = 0
  #creditBytes = 0

  get bytes(): number {
    return this.#stream.leftBytes
  }

  /**
   * Whether the member has processed enough of the buffered requests to read more from the socket.
   * It may read one byte for every two that it processes. Waiting until the buffer is empty could
   * take longer than the session timeout. The client would then give up, because it couldn't finish
   * sending its request.
   */
  get hasCredit(): boolean {
    return this.#creditBytes > 0
  }

  /**
   * Checks whether `READ_AHEAD_MAX_BYTES` has been reached. `takenBytes` is the total output
   * that has left the member's socket for this client so far.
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
