/**
 * Encodes a client's requests as frames, and decodes frames into answers. This layer has no
 * session, and never orders, waits or retries. So tools and tests can also use it to send requests
 * that a normal client never would, and see every answer as the server gave it.
 */

import { intAt, JuteError, Reader, UNLIMITED_FIELD_BYTES } from '../reader.ts'
import { type FieldsOf, type OperationName, requestOf } from '../records/operations.ts'
import {
  type ConnectRequest,
  type ConnectResponse,
  connectRequest,
  connectResponse,
  requestHeader,
} from '../records/proto.ts'
import { Writer } from '../writer.ts'
import { FrameCutter } from './frame.ts'

/** Adds the fields of a message. */
export type FieldWriter = (writer: Writer) => unknown

/** A writer whose buffer has grown beyond this size is replaced after use. */
const KEPT_BYTES = 1 << 20

/** Asks for a new session, as a Java client does. */
const NEW_SESSION: ConnectRequest = {
  protocolVersion: 0,
  lastZxidSeen: 0n,
  timeOut: 10_000,
  sessionId: 0n,
  passwd: new Uint8Array(16),
  readOnly: false,
}

/** Messages to a server, collected until `take`. */
export class RequestFrames {
  #writer = new Writer(4096)
  /** The start of the last message. */
  #mark = 0

  /**
   * Adds a ConnectRequest, with which every connection begins. The optional callback `write` can
   * append extra bytes to the request.
   */
  connect(fields: Partial<ConnectRequest> = {}, write?: FieldWriter): this {
    this.#mark = this.#writer.beginFrame()
    connectRequest.write(this.#writer, { ...NEW_SESSION, ...fields })
    write?.(this.#writer)
    this.#writer.endFrame(this.#mark)
    return this
  }

  /** Adds a request. If `write` throws, adds nothing. */
  request(xid: number, type: number, write?: FieldWriter): this {
    this.#mark = this.#writer.beginFrame()
    try {
      requestHeader.write(this.#writer, { xid, type })
      write?.(this.#writer)
    } catch (error) {
      this.undo()
      throw error
    }
    this.#writer.endFrame(this.#mark)
    return this
  }

  /** Adds the request of a named operation, encoded from its fields. */
  ask<N extends OperationName>(xid: number, operation: N, fields: FieldsOf<N>): this {
    const { type, write } = requestOf(operation, fields)
    return this.request(xid, type, write)
  }

  /** Length of the last message. */
  get lastBytes(): number {
    return this.#writer.length - this.#mark - 4
  }

  /** Removes the last message. */
  undo(): void {
    this.#writer.rewind(this.#mark)
  }

  /** Returns and removes all messages. The caller may keep the bytes. */
  take(): Uint8Array {
    const bytes = this.#writer.copy()
    if (bytes.length > KEPT_BYTES) this.#writer = new Writer(4096)
    else this.#writer.clear()
    return bytes
  }
}

export interface AnswerHandler {
  /** Receives the answer to the ConnectRequest. `bytes` is the length of that answer. */
  greeted(answer: ConnectResponse, bytes: number): void
  /**
   * Receives a reply, or an event if the xid is `Xid.notification`. The reader is positioned after
   * the header, and its bytes are valid only during the call.
   */
  answered(xid: number, zxid: bigint, err: number, reader: Reader): void
  /**
   * Called when only the first part of a reply has arrived. If this method returns a function, that
   * function receives the body in pieces, and `answered` then gets an empty body.
   */
  stream?(xid: number, bodyBytes: number): BodySink | undefined
}

/** Receives a piece of a reply's body. The bytes are valid only during the call. */
export type BodySink = (piece: Uint8Array) => void

/** Frame length, xid, zxid and error code. */
const HEAD_BYTES = 20

interface Streamed {
  readonly head: Uint8Array
  readonly sink: BodySink
  missingBytes: number
}

/** The messages from a server on one connection. */
export class AnswerFrames {
  readonly #handler: AnswerHandler
  readonly #reader = new Reader(undefined, UNLIMITED_FIELD_BYTES)
  readonly #cutter: FrameCutter
  #isGreeted = false
  #streamed: Streamed | undefined = undefined

  constructor(handler: AnswerHandler) {
    this.#handler = handler
    this.#cutter = new FrameCutter(
      {
        frame: (bytes, start, end) => this.#take(bytes, start, end),
        badLength: length => {
          throw new JuteError(`a frame of ${length} bytes`)
        },
      },
      UNLIMITED_FIELD_BYTES,
    )
  }

  /** Handles all complete messages. Throws JuteError if the bytes are malformed. */
  received(bytes: Uint8Array): void {
    this.#cutter.push(this.#streamed === undefined ? bytes : this.#stream(this.#streamed, bytes))
    if (this.#isGreeted && this.#cutter.waitingBytes >= HEAD_BYTES) this.#offerStream()
  }

  /** Stops handling messages, including those that have already arrived. */
  close(): void {
    this.#streamed = undefined
    this.#cutter.close()
  }

  #offerStream(): void {
    const { waiting } = this.#cutter
    const missingBytes = 4 + intAt(waiting, 0) - HEAD_BYTES
    const sink = this.#handler.stream?.(intAt(waiting, 4), missingBytes)
    if (sink === undefined) return
    this.#streamed = { head: waiting.slice(0, HEAD_BYTES), sink, missingBytes }
    this.#stream(this.#streamed, waiting.subarray(HEAD_BYTES))
    this.#cutter.dropWaiting()
  }

  /** Passes the next piece of a reply to its sink. Returns the bytes that follow the reply. */
  #stream(reply: Streamed, bytes: Uint8Array): Uint8Array {
    const length = Math.min(bytes.length, reply.missingBytes)
    reply.sink(bytes.subarray(0, length))
    reply.missingBytes -= length
    if (reply.missingBytes === 0) {
      this.#streamed = undefined
      this.#take(reply.head, 4, HEAD_BYTES)
    }
    return bytes.subarray(length)
  }

  #take(bytes: Uint8Array, start: number, end: number): boolean {
    const reader = this.#reader
    reader.reset(bytes, start, end)
    if (this.#isGreeted) {
      this.#handler.answered(reader.int(), reader.long(), reader.int(), reader)
    } else {
      this.#isGreeted = true
      this.#handler.greeted(connectResponse.read(reader), end - start)
    }
    return true
  }
}
