/**
 * A session for the application workloads. It keeps only the beginning of each reply, because a
 * generator that assembled lists of a megabyte would need more CPU than the servers it measures.
 */
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type SecureContext } from 'node:tls'
import { Xid } from '../../../lib/wire/opcodes.ts'
import {
  CLOSE,
  connectFrame,
  type Frame,
  NO_SESSION,
  PING,
  type SessionTicket,
} from '../load/frames.ts'

const SESSION_TIMEOUT_MS = 40_000
/** Java's client pings after ten idle seconds. */
const PING_EVERY_MS = 10_000
/** Enough for the path that a create returns, and for the path of an event. */
const HEAD_BYTES = 256
/** The frame's length, the xid, the zxid and the error code. */
const HEADER_BYTES = 20
const READ_BUFFER = Buffer.alloc(1 << 20)

export interface Address {
  readonly port: number
  readonly tls?: SecureContext
}

export interface Reply {
  readonly zxid: bigint
  readonly bodyBytes: number
  /** The first bytes of the body. */
  readonly head: Buffer
}

interface Call {
  readonly xid: number
  readonly resolve: (reply: Reply) => void
  readonly reject: (error: Error) => void
}

/** The Jute string at this offset. */
export function stringAt(bytes: Buffer, at: number): string {
  return bytes.toString('utf8', at + 4, at + 4 + bytes.readInt32BE(at))
}

export class Session {
  readonly #head = Buffer.alloc(HEAD_BYTES)
  readonly #calls: Call[] = []
  readonly #watchers = new Map<string, () => void>()
  readonly #pings = setInterval(() => this.#pingIfIdle(), PING_EVERY_MS).unref()
  #socket: Socket | undefined = undefined
  #ticket: SessionTicket = NO_SESSION
  #greeting: PromiseWithResolvers<void> | undefined = undefined
  #nextXid = 1
  #isIdle = true
  /** How much of the current frame has arrived. */
  #receivedBytes = 0

  static async open(address: Address): Promise<Session> {
    const session = new Session()
    await session.connect(address)
    return session
  }

  /** Drops the current connection, if there is one, and continues the session at `address`. */
  connect(address: Address): Promise<void> {
    const attempt = (): Promise<void> => this.#connectOnce(address)
    // An overloaded server drops handshakes that take too long, and real clients try again.
    return attempt().catch(attempt).catch(attempt)
  }

  async #connectOnce({ port, tls }: Address): Promise<void> {
    this.#socket?.destroy()
    this.#receivedBytes = 0
    this.#greeting = Promise.withResolvers()
    const onread = { buffer: READ_BUFFER, callback: (size: number) => this.#onRead(size) }
    const options = { port, host: '127.0.0.1', onread }
    const socket = tls ? connectTls({ ...options, secureContext: tls }) : connect(options)
    this.#socket = socket
    const fail = (cause: unknown): void => {
      if (socket !== this.#socket) return
      const error = new Error(`Lost the connection to port ${port}.`, { cause })
      this.#socket = undefined
      this.#greeting?.reject(error)
      for (const call of this.#calls.splice(0)) call.reject(error)
    }
    socket.setNoDelay(true).on('error', fail).on('close', fail)
    socket.write(connectFrame(SESSION_TIMEOUT_MS, this.#ticket))
    await this.#greeting.promise
  }

  /** Rejects if the server answers with an error, or out of order. */
  call(frame: Frame, xid: number = this.#nextXid++): Promise<Reply> {
    return new Promise((resolve, reject) => {
      this.#send(frame, xid)
      this.#calls.push({ xid, resolve, reject })
    })
  }

  /** Resolves at the next watch event for this path. */
  event(path: string): Promise<void> {
    return new Promise(resolve => this.#watchers.set(path, resolve))
  }

  async close(): Promise<void> {
    clearInterval(this.#pings)
    await this.call(CLOSE)
    this.#socket?.destroy()
  }

  #send({ bytes }: Frame, xid: number): void {
    const socket = this.#socket
    if (socket === undefined) throw new Error('The session has lost its connection.')
    const start = Buffer.from(bytes.subarray(0, 8))
    start.writeInt32BE(xid, 4)
    if (socket.writableCorked === 0) {
      socket.cork()
      process.nextTick(() => socket.uncork())
    }
    socket.write(start)
    socket.write(bytes.subarray(8))
    this.#isIdle = false
  }

  #pingIfIdle(): void {
    const isConnected = this.#socket !== undefined && this.#greeting === undefined
    if (this.#isIdle && isConnected) this.#send(PING, Xid.ping)
    this.#isIdle = true
  }

  #onRead(size: number): boolean {
    for (let at = 0; at < size; ) {
      const received = this.#receivedBytes
      const wanted = received < 4 ? 4 : 4 + this.#head.readInt32BE(0)
      const length = Math.min(wanted - received, size - at)
      if (received < HEAD_BYTES) READ_BUFFER.copy(this.#head, received, at, at + length)
      at += length
      this.#receivedBytes += length
      if (received < 4 || this.#receivedBytes < wanted) continue
      this.#receivedBytes = 0
      if (this.#greeting === undefined) this.#onReply(wanted)
      else this.#onGreeting(this.#greeting)
    }
    return true
  }

  #onGreeting({ resolve, reject }: PromiseWithResolvers<void>): void {
    const head = this.#head
    const password = Uint8Array.from(head.subarray(24, 40))
    this.#greeting = undefined
    this.#ticket = { id: head.readBigInt64BE(12), password, lastZxid: 0n }
    if (head.readInt32BE(8) > 0) resolve()
    else reject(new Error('The session has expired.'))
  }

  #onReply(frameBytes: number): void {
    const xid = this.#head.readInt32BE(4)
    if (xid === Xid.ping) return
    if (xid === Xid.notification) {
      this.#watchers.get(stringAt(this.#head, HEADER_BYTES + 8))?.()
      return
    }
    const call = this.#calls.shift()
    if (call === undefined) throw new Error(`Received reply ${xid} without a request.`)
    const error = this.#head.readInt32BE(16)
    if (xid !== call.xid || error !== 0) {
      call.reject(new Error(`Request ${call.xid} received reply ${xid} with error code ${error}.`))
      return
    }
    const head = Buffer.from(this.#head.subarray(HEADER_BYTES, frameBytes))
    call.resolve({ zxid: this.#head.readBigInt64BE(8), bodyBytes: frameBytes - HEADER_BYTES, head })
  }
}
