/** Passes on what a client sends: at once, or on a busy member in the client's turn. */
import type { Readable } from 'node:stream'
import type { ClientWork } from './client-work.ts'
import type { ReadTurn } from './read-turn.ts'

/**
 * A client that has sent this much does not wait for its turn, because only the pipeline decides
 * whether to stop reading from a socket.
 */
export const WAITING_MAX_BYTES: number = 64 << 10
/** The memory of a chunk besides its bytes. */
const CHUNK_BYTES = 256

interface InputOptions {
  readonly work: ClientWork
  readonly turn: Pick<ReadTurn, 'beganMs'>
  /** As `WAITING_MAX_BYTES`, for all clients together. */
  readonly allMaxBytes: number
  readonly onData: (chunk: Buffer, cameAtMs: number) => void
}

export class SocketInput {
  readonly #options: InputOptions
  #chunks: Buffer[] | undefined = undefined
  #waitingBytes = 0
  #cameAtMs = 0
  #isFirst = true
  #isDeferred = false

  /** Create it before other listeners for the end of the socket, which must come after its data. */
  constructor(socket: Readable, options: InputOptions) {
    this.#options = options
    const passOn = (): void => this.#passOn()
    socket.on('data', (chunk: Buffer) => this.#onChunk(chunk))
    socket.on('end', passOn).on('error', passOn).on('close', passOn)
  }

  /** The memory of the chunks that wait for their turn. */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  #onChunk(chunk: Buffer): void {
    const { allMaxBytes, onData, turn, work } = this.#options
    // The first chunk is a ConnectRequest or a four-letter word, which must not wait.
    if (this.#isFirst || (!this.#isDeferred && work.mayRun())) {
      this.#isFirst = false
      onData(chunk, turn.beganMs())
      return
    }
    if (this.#chunks === undefined) {
      this.#chunks = [chunk]
      this.#cameAtMs = turn.beganMs()
    } else this.#chunks.push(chunk)
    this.#waitingBytes += chunk.length + CHUNK_BYTES
    work.waitingBytes += chunk.length + CHUNK_BYTES
    if (this.#waitingBytes >= WAITING_MAX_BYTES || work.waitingBytes > allMaxBytes) this.#passOn()
    else if (!this.#isDeferred) this.#defer()
  }

  #defer(): void {
    this.#isDeferred = true
    this.#options.work.defer(() => {
      this.#isDeferred = false
      this.#passOn()
    })
  }

  /** Joins the chunks, so that their replies leave in one write. */
  #passOn(): void {
    const chunks = this.#chunks
    if (chunks === undefined) return
    this.#options.work.waitingBytes -= this.#waitingBytes
    this.#waitingBytes = 0
    this.#chunks = undefined
    this.#options.onData(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks), this.#cameAtMs)
  }
}
