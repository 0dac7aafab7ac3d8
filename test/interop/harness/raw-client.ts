/**
 * One connection that a test controls completely: the test decides what is sent, and replies are
 * kept as received. It encodes frames like our client, but never repeats a request and never
 * reconnects. It is separate from that client so that no retry can hide a server's mistake.
 */
import type { Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { openSocket } from '../../../client/io/sockets.ts'
import {
  AnswerFrames,
  type FieldWriter,
  RequestFrames,
} from '../../../lib/wire/frames/client-frames.ts'
import { Xid } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import {
  type ConnectRequest,
  type ConnectResponse,
  type ReplyHeader,
  type WatcherEvent,
  watcherEvent,
} from '../../../lib/wire/records/proto.ts'
import { WAIT_MS, within } from './wait.ts'

/** One reply: its header and its undecoded body. */
export interface Reply extends ReplyHeader {
  readonly body: Uint8Array
  /** The frame without its length. */
  readonly frame: Uint8Array
  /** Position among all frames of this connection. */
  readonly order: number
}

export interface Notification extends WatcherEvent, Omit<Reply, 'body'> {}

/** The server's answer to a ConnectRequest, with the length of its body. */
export interface Handshake extends ConnectResponse {
  readonly bodyBytes: number
}

/** The fields of the ConnectRequest. Default: the values of a Java client. */
export interface ConnectKnobs extends Partial<ConnectRequest> {
  /** Sent after the record, inside the frame. */
  readonly trailing?: Uint8Array
  /** Clients before 3.4 and go-zookeeper: no readOnly byte. */
  readonly withoutReadOnly?: boolean
}

const HEADER_BYTES = 16

export class ClosedError extends Error {
  constructor(what: string) {
    super(what)
    this.name = 'ClosedError'
  }
}

interface Waiting<T> {
  readonly xid: number
  readonly resolve: (answer: T) => void
  readonly reject: (error: Error) => void
}

export class RawClient {
  /** Notifications in the order of arrival. Tests remove them. */
  readonly notifications: Notification[] = []
  /** Resolves when the server has ended the connection (FIN or reset). */
  readonly closed: Promise<void>
  isClosed = false
  readonly #socket: Socket
  readonly #answers = new AnswerFrames({
    greeted: (answer, bodyBytes) => this.#greeted({ ...answer, bodyBytes }),
    answered: (xid, zxid, err, reader) => this.#answered({ xid, zxid, err }, reader),
  })
  readonly #pending: Waiting<Reply>[] = []
  #handshake: Waiting<Handshake> | undefined
  #eventWaiters: (() => void)[] = []
  #frames = 0
  #lastXid = 0

  private constructor(port: number, host: string, tls: ConnectionOptions | undefined) {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.closed = promise
    const server = { host, port, address: host, name: `${host}:${port}` }
    this.#socket = openSocket(server, tls, {
      opened: () => {},
      received: bytes => this.#answers.received(bytes),
      // A reset counts as a normal end.
      closed: () => {
        this.#onClose()
        resolve()
      },
    })
  }

  /** Opens a connection, over TLS if `tls` is given, and sends nothing. */
  static async open(
    port: number,
    host: string = '127.0.0.1',
    tls?: ConnectionOptions,
  ): Promise<RawClient> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const client = new RawClient(port, host, tls)
    client.#socket.once(tls === undefined ? 'connect' : 'secureConnect', resolve)
    client.#socket.once('error', reject)
    await within(promise, `connection to ${port}`)
    return client
  }

  /** Sends a ConnectRequest and returns the answer. Rejects with ClosedError if there is none. */
  async handshake(knobs: ConnectKnobs = {}): Promise<Handshake> {
    const { trailing = new Uint8Array(0), withoutReadOnly = false, ...given } = knobs
    const fields = withoutReadOnly ? { ...given, readOnly: undefined } : given
    const { promise, resolve, reject } = Promise.withResolvers<Handshake>()
    this.#handshake = { xid: 0, resolve, reject }
    if (this.isClosed) this.#onClose()
    else this.send(new RequestFrames().connect(fields, writer => writer.raw(trailing)).take())
    return within(promise, 'ConnectResponse')
  }

  /** Sends the bytes unchanged. */
  send(bytes: Uint8Array): void {
    this.#socket.write(bytes)
  }

  /** Number of frames received. */
  get frames(): number {
    return this.#frames
  }

  /** The client's next xid. */
  nextXid(): number {
    return ++this.#lastXid
  }

  /** Sends a request and returns its reply, also if that has an error code. */
  async call(type: number, body?: FieldWriter, xid: number = this.nextXid()): Promise<Reply> {
    return this.expect(xid, requestFrame(type, body, xid))
  }

  /** Sends `frame` and returns the reply to `xid`, or the next one in order. */
  async expect(xid: number, frame: Uint8Array): Promise<Reply> {
    const { promise, resolve, reject } = Promise.withResolvers<Reply>()
    this.#pending.push({ xid, resolve, reject })
    if (this.isClosed) this.#onClose()
    else this.send(frame)
    return within(promise, `reply to ${xid}`)
  }

  /** Waits until `count` notifications have arrived that no test has removed yet. */
  async waitEvents(count: number, timeoutMs: number = WAIT_MS): Promise<void> {
    while (this.notifications.length < count) {
      if (this.isClosed) throw new ClosedError(`closed before event ${count}`)
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#eventWaiters.push(resolve)
      await within(promise, `event ${this.notifications.length + 1} of ${count}`, timeoutMs)
    }
  }

  /** Stops reading: the server's replies stay in the sockets' buffers. */
  pauseReading(): void {
    this.#socket.pause()
  }

  resumeReading(): void {
    this.#socket.resume()
  }

  /** Ends the connection without closing the session. */
  destroy(): void {
    this.#socket.destroy()
  }

  /** Half-closes the connection: FIN follows the sent data. */
  end(): void {
    this.#socket.end()
  }

  #greeted(answer: Handshake): void {
    this.#handshake?.resolve(answer)
    this.#handshake = undefined
  }

  #answered(header: ReplyHeader, reader: Reader): void {
    const { bytes, position, end } = reader
    const frame = bytes.slice(position - HEADER_BYTES, end)
    const order = this.#frames++
    if (header.xid === Xid.notification) {
      this.notifications.push({ ...header, ...watcherEvent.read(reader), frame, order })
      for (const wake of this.#eventWaiters.splice(0)) wake()
      return
    }
    // Auth replies may overtake others. All other replies come in order.
    const same = this.#pending.findIndex(({ xid }) => xid === header.xid)
    const [pending] = this.#pending.splice(Math.max(same, 0), 1)
    if (pending === undefined) throw new Error(`reply to ${header.xid}, but no request is pending`)
    pending.resolve({ ...header, body: frame.subarray(HEADER_BYTES), frame, order })
  }

  #onClose(): void {
    this.isClosed = true
    this.#handshake?.reject(new ClosedError('no ConnectResponse'))
    this.#handshake = undefined
    for (const pending of this.#pending.splice(0)) {
      pending.reject(new ClosedError(`closed before the reply to ${pending.xid}`))
    }
    for (const wake of this.#eventWaiters.splice(0)) wake()
  }
}

/** A request with its header and length. */
export function requestFrame(type: number, body: FieldWriter | undefined, xid: number): Uint8Array {
  return new RequestFrames().request(xid, type, body).take()
}
