/**
 * A client inside the member. It turns HTTP requests into frames of the client protocol, so that
 * the same sessions, ACLs and limits apply.
 */

import { ErrorCode, errorName } from '../../../lib/wire/errors.ts'
import { AnswerFrames, RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { nextXid, Xid } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import {
  type FieldsOf,
  OPERATIONS,
  type OperationName,
  type ResultOf,
} from '../../../lib/wire/records/operations.ts'
import type {
  Connection,
  Listener,
  RemoteEndpoint,
  Transport,
} from '../../pipeline/connections/connection.ts'
import type { Server } from '../../server.ts'

/** The session closes after this time without a request. */
const IDLE_MS = 3000
/** The time limit for a reply. Without a quorum, a reply may not come for a long time. */
const ANSWER_MS = 10_000
/**
 * How many bytes of memory are needed to handle one byte of a reply. A list of child names is
 * converted to strings and then to JSON, so it is held several times.
 */
const PARSED_PER_BYTE = 4

export interface Credentials {
  readonly scheme: string
  readonly auth: Uint8Array
}

/** A reply with an error. */
export class ReplyError extends Error {
  readonly code: number

  constructor(code: number) {
    super(errorName(code))
    this.code = code
  }
}

type Take = (err: number, body: Reader) => void

const NO_BODY: Reader = new Reader(new Uint8Array(0), 0)

export class ZnodeSession implements Transport {
  readonly #member: Server
  readonly #connection: Connection | undefined
  readonly #onEnd: (session: ZnodeSession) => void
  readonly #waiting = new Map<number, Take>()
  /** Requests wait here until the session exists. */
  readonly #requests = new RequestFrames()
  readonly #answers = new AnswerFrames({
    greeted: () => {
      this.#isAttached = true
      this.#push()
    },
    answered: (xid, _zxid, err, reader) => this.#answered(xid, err, reader),
  })
  #isAttached = false
  #isEnded = false
  #lastXid = 0
  /** The bytes received since the last complete reply. */
  #partialBytes = 0
  #idle: NodeJS.Timeout | undefined = undefined

  /**
   * `onEnd` is called when the session stops accepting requests. If the member refuses the new
   * connection, `onEnd` is called before the constructor returns.
   */
  constructor(
    member: Server,
    listener: Listener,
    remote: RemoteEndpoint,
    credentials: Credentials | undefined,
    onEnd: (session: ZnodeSession) => void,
  ) {
    this.#member = member
    this.#onEnd = onEnd
    this.#connection = member.accept(this, remote, listener)
    if (this.#connection === undefined) {
      this.destroy()
      return
    }
    this.#requests.connect({ readOnly: true })
    this.#push()
    if (credentials === undefined) return
    this.#request(Xid.auth, 'auth', { type: 0, ...credentials })
  }

  get isEnded(): boolean {
    return this.#isEnded
  }

  /** Rejects with ReplyError if the member refuses the request or does not answer. */
  ask<N extends OperationName>(operation: N, fields: FieldsOf<N>): Promise<ResultOf<N>> {
    return new Promise((resolve, reject) => {
      if (this.#isEnded) throw new ReplyError(ErrorCode.connectionLoss)
      clearTimeout(this.#idle)
      const xid = nextXid(this.#lastXid)
      this.#lastXid = xid
      const limit = setTimeout(() => this.#giveUp('no reply in time'), ANSWER_MS)
      this.#waiting.set(xid, (err, body) => {
        clearTimeout(limit)
        if (err === ErrorCode.ok) resolve(OPERATIONS[operation].read(body))
        else reject(new ReplyError(err))
      })
      this.#request(xid, operation, fields)
    })
  }

  close(): void {
    if (this.#isEnded) return
    this.#onEnd(this)
    this.#request(0, 'closeSession', {})
  }

  #giveUp(reason: string): void {
    const { pipeline } = this.#member
    pipeline.cycle(() => this.#connection?.close(reason))
    this.destroy()
  }

  // ----------------------------------------------------------------------------------- Transport

  send(bytes: Uint8Array, length: number): boolean {
    if (this.#isEnded) return true
    this.#partialBytes += length
    // Parse the replies at once. Any requests that they trigger are sent in a later turn of the
    // event loop.
    this.#answers.received(bytes.subarray(0, length))
    if (this.#partialBytes > this.#member.pipeline.memory.replyMaxBytes / PARSED_PER_BYTE) {
      this.#fail(ErrorCode.marshallingError)
      this.destroy()
      setImmediate(() => this.#giveUp('its reply is too long for an answer in JSON'))
    }
    return true
  }

  queuedBytes(): number {
    return 0
  }

  /** Does nothing, because a paused `Connection` buffers incoming requests itself. */
  pause(): void {}

  resume(): void {}

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.#isEnded) return
    this.#isEnded = true
    clearTimeout(this.#idle)
    this.#fail(ErrorCode.connectionLoss)
    this.#onEnd(this)
  }

  #fail(err: number): void {
    const waiting = [...this.#waiting.values()]
    this.#waiting.clear()
    for (const take of waiting) take(err, NO_BODY)
  }

  #request<N extends OperationName>(xid: number, operation: N, fields: FieldsOf<N>): void {
    this.#requests.ask(xid, operation, fields)
    if (this.#isAttached) this.#push()
  }

  /**
   * Passes the queued requests to the member in a later turn of the event loop. The member may be
   * in the middle of serving a client now, and it serves only one at a time.
   */
  #push(): void {
    const frames = this.#requests.take()
    setImmediate(() => {
      const connection = this.#connection
      if (connection?.isOpen === true) this.#member.pipeline.receive(connection, frames)
    })
  }

  #answered(xid: number, err: number, body: Reader): void {
    this.#partialBytes = 0
    // After a failed authentication, the member closes the connection.
    if (xid === Xid.auth && err !== ErrorCode.ok) this.#fail(ErrorCode.authFailed)
    const take = this.#waiting.get(xid)
    this.#waiting.delete(xid)
    take?.(err, body)
    if (this.#waiting.size === 0) {
      clearTimeout(this.#idle)
      this.#idle = setTimeout(() => this.close(), IDLE_MS)
    }
  }
}
