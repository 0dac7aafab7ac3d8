/** Passes on what a client sends: at once, or on a busy member in the client's turn. */
import type { Readable } from 'node:stream'
import type { ClientWork } from './client-work.ts'
import type { ReadTurn } from './read-turn.ts'

/** When this much of a client waits for its turn, the member stops reading from its socket. */
export const WAITING_MAX_BYTES: number = 128 << 10
/** Larger chunks are not worth copying to save a write. */
const JOINED_MAX_BYTES: number = 64 << 10
/**
 * A client counts as light once it has sent this many short chunks in a row without taking part in
 * a burst. The requests that follow a reconnect or a widespread notification are short too.
 */
export const LIGHT_AFTER_CHUNKS = 4
const SHORT_CHUNK_BYTES = 1024
/** The memory of a chunk besides its bytes. */
const CHUNK_BYTES = 256

interface InputOptions {
  readonly work: ClientWork
  readonly turn: Pick<ReadTurn, 'beganMs'>
  /** When this much of all clients waits, further chunks are passed on at once. */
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
  #isPaused = false
  #shortChunks = 0
  readonly #socket: Readable

  /** Create it before other listeners for the end of the socket, which must come after its data. */
  constructor(socket: Readable, options: InputOptions) {
    this.#options = options
    this.#socket = socket
    const passOn = (): void => this.#passOn()
    socket.on('data', (chunk: Buffer) => this.#onChunk(chunk))
    socket.on('end', passOn).on('error', passOn).on('close', passOn)
  }

  /** The memory of the chunks that wait for their turn. */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** The client takes part in a burst, so its next requests don't overtake those of others. */
  markHeavy(): void {
    this.#shortChunks = 0
  }

  pause(): void {
    this.#isPaused = true
    this.#socket.pause()
  }

  resume(): void {
    this.#isPaused = false
    if (this.#waitingBytes < WAITING_MAX_BYTES) this.#socket.resume()
  }

  #onChunk(chunk: Buffer): void {
    const { allMaxBytes, onData, turn, work } = this.#options
    if (chunk.length > SHORT_CHUNK_BYTES) this.markHeavy()
    else if (this.#shortChunks < LIGHT_AFTER_CHUNKS) this.#shortChunks++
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
    if (this.#waitingBytes >= WAITING_MAX_BYTES) this.#socket.pause()
    if (work.waitingBytes > allMaxBytes) this.#passOn()
    else if (!this.#isDeferred) this.#defer()
  }

  #defer(): void {
    this.#isDeferred = true
    this.#options.work.defer(() => {
      this.#isDeferred = false
      this.#passOn()
    }, this.#shortChunks >= LIGHT_AFTER_CHUNKS)
  }

  /** Joins short chunks, so that their replies leave in one write. */
  #passOn(): void {
    const chunks = this.#chunks
    if (chunks === undefined) return
    const { onData, work } = this.#options
    const bytes = this.#waitingBytes
    work.waitingBytes -= bytes
    this.#waitingBytes = 0
    this.#chunks = undefined
    if (chunks.length > 1 && bytes < JOINED_MAX_BYTES) onData(Buffer.concat(chunks), this.#cameAtMs)
    else for (const chunk of chunks) onData(chunk, this.#cameAtMs)
    if (bytes >= WAITING_MAX_BYTES && !this.#isPaused) this.#socket.resume()
  }
}
