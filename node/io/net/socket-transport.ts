/** Sends data to a client over a socket or another stream. */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Transport } from '../../pipeline/connections/connection.ts'
import { SMALL_OUTPUT_BYTES } from '../../pipeline/memory/policy.ts'

/** How long a client may take to read its last replies after the end of its session. */
const LAST_WORDS_MS = 10_000
/**
 * The size of the buffer in which short pieces of output are joined while they wait to be sent.
 * Queuing each piece separately would cost the socket a few hundred extra bytes per piece, which is
 * more than the size of a watch notification.
 */
const GATHERED_BYTES = 16 << 10
/**
 * The size limit for one write to a TLS socket. Node.js encrypts each write into one buffer, and
 * keeps that buffer until the connection ends. Without this limit, 300 clients that have once read
 * 900 kB would hold 270 MB.
 */
export const TLS_WRITE_MAX_BYTES: number = 63 << 10

export class SocketTransport implements Transport {
  readonly reportsClose = true
  /** Called when output that had to wait has been sent. */
  onDrained: () => void = () => {}
  readonly sendParts: Transport['sendParts']
  readonly #socket: Duplex
  readonly #tcp: Socket | undefined
  #gathered: Buffer | undefined
  #gatheredBytes = 0
  #putBackBytes = 0
  readonly #writeMaxBytes: number
  /**
   * The output that is being written slice by slice. We queue it here, because the socket would
   * merge everything in its own queue into one large write.
   */
  #backlog: Buffer[] | undefined = undefined
  #backlogBytes = 0
  #lastWordsLimit: NodeJS.Timeout | undefined = undefined

  /** `tcp` is the underlying TCP connection, if it carries only this stream. */
  constructor(socket: Duplex, tcp?: Socket) {
    this.#tcp = tcp
    this.#socket = socket
    this.#writeMaxBytes = 'encrypted' in socket ? TLS_WRITE_MAX_BYTES : Number.POSITIVE_INFINITY
    this.sendParts = socket === tcp ? parts => this.#sendParts(parts) : undefined
    socket.on('drain', () => {
      this.#passOn()
      this.#written()
    })
  }

  /** Starts passing the socket's input to `receive`. */
  read(receive: (chunk: Buffer) => void): void {
    const socket = this.#socket
    socket.on('data', (data: Buffer) => {
      const chunk = this.#putBackBytes === 0 ? data : data.subarray(this.#putBackBytes)
      this.#putBackBytes -= data.length - chunk.length
      if (chunk.length === 0) return
      receive(chunk)
      // A paused socket keeps reading until its own buffer is full. When hundreds of clients flood
      // the member, that doubles the time and memory for reading. So we fill the buffer with the
      // chunk that we have just handled, and skip that chunk when it comes again.
      if (chunk.length < socket.readableHighWaterMark || !socket.isPaused()) return
      this.#putBackBytes = chunk.length
      socket.unshift(chunk)
    })
  }

  send(bytes: Uint8Array, length: number): boolean {
    const socket = this.#socket
    if (!socket.writable) return true
    // Collect small outputs in a buffer while the socket is waiting for 'drain' or `#backlog` is
    // being written. The end of that wait is what triggers sending the buffer. So don't collect
    // output at other times, because it could remain unsent.
    if ((socket.writableNeedDrain || this.#backlog !== undefined) && length < GATHERED_BYTES) {
      this.#gather(bytes, length)
      return true
    }
    this.#passOn()
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, length)
    if (socket.writableLength > 0 && length < Math.max(GATHERED_BYTES, bytes.length / 2)) {
      // The bytes have to wait in the socket's queue. Copy them, because `view` would keep the
      // whole of `bytes.buffer` in memory while they wait.
      this.#write(Buffer.from(view))
      return true
    }
    this.#write(view)
    // If the queue is empty, the operating system accepted the bytes during the call.
    return socket.writableLength + this.#backlogBytes === 0
  }

  queuedBytes(): number {
    return this.#socket.writableLength + this.#backlogBytes + this.#gatheredBytes
  }

  unreadBytes(): number {
    return this.#socket.readableLength - this.#putBackBytes
  }

  pause(): void {
    this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }

  end(): void {
    this.#passOn()
    this.#writeBacklog(Number.POSITIVE_INFINITY)
    this.#socket.end()
    // Keep reading, and discard the input. If input stayed unread, we wouldn't notice when the
    // client closes its side. The kernel would also reset the connection before the client has read
    // the last replies.
    this.resume()
    // A client that does not close its side must not keep this socket open.
    this.#lastWordsLimit = setTimeout(() => this.reset(), LAST_WORDS_MS).unref()
  }

  /** Call this when the socket has closed. */
  closed(): void {
    clearTimeout(this.#lastWordsLimit)
  }

  destroy(): void {
    this.#gathered = undefined
    this.#gatheredBytes = 0
    this.#backlog = undefined
    this.#backlogBytes = 0
    this.#socket.destroy()
  }

  reset(): void {
    const { writableEnded, writableFinished, writableLength } = this.#socket
    // Don't reset a socket that is in the middle of shutting down, because libuv would refuse.
    const isShuttingDown = writableEnded && !writableFinished && writableLength === 0
    if (this.#tcp?.destroyed === false && !isShuttingDown) this.#tcp.resetAndDestroy()
    this.destroy()
  }

  #sendParts(parts: readonly Uint8Array[]): boolean {
    const socket = this.#socket
    if (!socket.writable) return true
    socket.cork()
    for (const part of parts) socket.write(part, part === parts.at(-1) ? this.#written : undefined)
    socket.uncork()
    return socket.writableLength === 0
  }

  #write(bytes: Buffer): void {
    const socket = this.#socket
    const queuedBytes = socket.writableLength + bytes.length
    const isSlicing = this.#backlog !== undefined
    if (isSlicing || queuedBytes > this.#writeMaxBytes) {
      this.#backlog ??= []
      this.#backlog.push(bytes)
      this.#backlogBytes += bytes.length
      if (!isSlicing) this.#writeBacklog(this.#writeMaxBytes)
    } else if (queuedBytes >= SMALL_OUTPUT_BYTES) {
      // When memory is short, the connection may be paused until `bytes` has been sent. We can't
      // rely on 'drain' to learn when that is, because a small write doesn't cause that event. So
      // pass a callback.
      socket.write(bytes, this.#written)
    } else socket.write(bytes)
  }

  #writeBacklog(maxBytes: number): void {
    const backlog = this.#backlog
    if (backlog === undefined || !this.#socket.writable) return
    this.#socket.cork()
    for (let left = Math.min(maxBytes, this.#backlogBytes); left > 0; ) {
      const first = backlog[0]!
      const slice = first.subarray(0, left)
      if (slice.length < first.length) backlog[0] = first.subarray(left)
      else backlog.shift()
      left -= slice.length
      this.#backlogBytes -= slice.length
      this.#socket.write(slice, left === 0 ? this.#sliceWritten : undefined)
    }
    this.#socket.uncork()
  }

  readonly #sliceWritten = (): void => {
    if (this.#backlogBytes > 0) this.#writeBacklog(this.#writeMaxBytes)
    else {
      this.#backlog = undefined
      this.#passOn()
    }
    this.#written()
  }

  readonly #written = (): void => {
    if (this.#socket.writable) this.onDrained()
  }

  #gather(bytes: Uint8Array, length: number): void {
    if (this.#gatheredBytes + length > GATHERED_BYTES) this.#passOn()
    this.#gathered ??= Buffer.allocUnsafeSlow(GATHERED_BYTES)
    this.#gathered.set(bytes.subarray(0, length), this.#gatheredBytes)
    this.#gatheredBytes += length
  }

  #passOn(): void {
    const gathered = this.#gathered
    if (gathered === undefined) return
    const length = this.#gatheredBytes
    this.#gathered = undefined
    this.#gatheredBytes = 0
    if (this.#socket.writable) this.#write(gathered.subarray(0, length))
  }
}
