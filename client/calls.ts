/**
 * Holds the pending requests of a session, in the order in which the application made them.
 * Requests that were already sent come first, followed by those that are waiting to be sent.
 */

import { errorMessageOf } from '../lib/base/error-message.ts'
import { RingQueue } from '../lib/base/ring.ts'
import type { BodySink, RequestFrames } from '../lib/wire/frames/client-frames.ts'
import { nextXid } from '../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../lib/wire/reader.ts'
import type { Writer } from '../lib/wire/writer.ts'
import { type Asked, ZkError, type ZkErrorCode } from './errors.ts'

/** One request, and the handlers of its answer. */
export interface Call extends Asked {
  /** The opcode of the request. */
  readonly type: number
  /** True for a write, which is never sent twice. */
  readonly isWrite: boolean
  readonly write: (writer: Writer) => unknown
  /** Called with the answer. The reader's bytes are valid only during the call. */
  readonly answered: (err: number, reader: Reader) => void
  readonly stream?: ((bodyBytes: number) => BodySink) | undefined
  readonly failed: (error: ZkError) => void
}

export class PendingCall {
  readonly call: Call
  readonly deadlineMs: number
  xid = 0
  sentMs = 0
  /** Number of connections that were lost while this request was pending. */
  losses = 0
  /**
   * True once the caller has received a result or an error. If the request was already sent, it
   * stays in the queue, because the server will still answer it in order.
   */
  isOver = false

  constructor(call: Call, deadlineMs: number) {
    this.call = call
    this.deadlineMs = deadlineMs
  }
}

/**
 * A read fails once this many connections were lost while it was pending. The read itself may be
 * what breaks the connection, and sending it again and again would make the other requests fail
 * too.
 */
const LOSSES_MAX = 3

export class PendingCalls {
  #sent = new RingQueue<PendingCall>()
  #waiting = new RingQueue<PendingCall>()
  #lastXid = 0

  get sentCount(): number {
    return this.#sent.length
  }

  /** When the oldest unanswered request was sent. */
  get oldestSentMs(): number | undefined {
    return this.#sent.peek()?.sentMs
  }

  /**
   * Returns a function that receives the body of the answer to request `xid` piece by piece.
   * Returns undefined if that request expects its answer in one piece.
   */
  stream(xid: number, bodyBytes: number): BodySink | undefined {
    const pending = this.#sent.peek()
    return pending?.xid === xid ? pending.call.stream?.(bodyBytes) : undefined
  }

  add(call: Call, deadlineMs: number): PendingCall {
    const pending = new PendingCall(call, deadlineMs)
    this.#waiting.push(pending)
    return pending
  }

  /**
   * Adds the waiting requests to `requests`, and calls `onSent` for each one that is added. A
   * request that is invalid or too large fails instead.
   */
  send(requests: RequestFrames, maxBytes: number, onSent: (pending: PendingCall) => void): void {
    for (;;) {
      const pending = this.#waiting.shift()
      if (pending === undefined) return
      if (pending.isOver) continue
      pending.xid = nextXid(this.#lastXid)
      const reason = fault(requests, pending, maxBytes)
      if (reason !== undefined) {
        fail(pending, 'badArguments', { reason })
        continue
      }
      this.#lastXid = pending.xid
      this.#sent.push(pending)
      onSent(pending)
    }
  }

  /**
   * Passes an answer to the oldest sent request. Throws JuteError if the answer's xid isn't that
   * request's xid, because later answers could then not be matched to their requests either.
   */
  answer(xid: number, err: number, reader: Reader): void {
    const pending = this.#sent.peek()
    if (pending?.xid !== xid) {
      throw new JuteError(`an answer to ${xid}, expected is one to ${pending?.xid ?? 'nothing'}`)
    }
    this.#sent.shift()
    if (pending.isOver) return
    pending.isOver = true
    pending.call.answered(err, reader)
  }

  /**
   * Handles a lost connection. Reads are sent again on the next connection, a limited number of
   * times. Writes fail, because their outcome is unknown.
   */
  connectionLost(reason: string): void {
    const sent = this.#sent
    const waiting = this.#waiting
    this.#sent = new RingQueue()
    this.#waiting = new RingQueue()
    for (let pending = sent.shift(); pending !== undefined; pending = sent.shift()) {
      const { isWrite } = pending.call
      if (!isWrite && ++pending.losses < LOSSES_MAX) this.#waiting.push(pending)
      else fail(pending, 'connectionLoss', { reason, mayHaveHappened: isWrite })
    }
    for (let pending = waiting.shift(); pending !== undefined; pending = waiting.shift()) {
      this.#waiting.push(pending)
    }
  }

  /** Fails the requests whose deadline has passed. */
  expire(nowMs: number): void {
    for (const ring of [this.#sent, this.#waiting]) {
      for (let i = 0; i < ring.length; i++) {
        const pending = ring.at(i)!
        if (pending.isOver) continue
        if (pending.deadlineMs > nowMs) break
        const mayHaveHappened = ring === this.#sent && pending.call.isWrite
        fail(pending, 'requestTimeout', { mayHaveHappened })
      }
    }
    // Remove finished requests from the front of the queue. While the client has no connection, no
    // other code removes them, so they would pile up.
    while (this.#waiting.peek()?.isOver === true) this.#waiting.shift()
  }

  /** The earliest deadline of all requests. Infinity if none is pending. */
  get deadlineMs(): number {
    return Math.min(deadlineOf(this.#sent), deadlineOf(this.#waiting))
  }

  /** Fails all requests, because no more answers will come. */
  failAll(code: ZkErrorCode, reason?: string): void {
    const sent = this.#sent
    const waiting = this.#waiting
    this.#sent = new RingQueue()
    this.#waiting = new RingQueue()
    for (let pending = sent.shift(); pending !== undefined; pending = sent.shift()) {
      fail(pending, code, { reason, mayHaveHappened: pending.call.isWrite })
    }
    for (let pending = waiting.shift(); pending !== undefined; pending = waiting.shift()) {
      fail(pending, code, { reason })
    }
  }
}

/**
 * Encodes a request and appends it to `requests`. If the request is invalid or too large, appends
 * nothing and returns the reason.
 */
function fault(
  requests: RequestFrames,
  { call, xid }: PendingCall,
  maxBytes: number,
): string | undefined {
  try {
    requests.request(xid, call.type, call.write)
  } catch (error) {
    // JavaScript callers can pass values that can't be encoded. Fail only this request, so that the
    // other requests are unaffected.
    return errorMessageOf(error)
  }
  const { lastBytes } = requests
  if (lastBytes <= maxBytes) return undefined
  requests.undo()
  return (
    `a request of ${lastBytes} bytes; expected at most ${maxBytes}, ` +
    'which requestMaxBytes here and jute.maxbuffer on all servers set'
  )
}

/** The deadline of the first pending request. Later requests have later deadlines. */
function deadlineOf(ring: RingQueue<PendingCall>): number {
  for (let i = 0; i < ring.length; i++) {
    const pending = ring.at(i)!
    if (!pending.isOver) return pending.deadlineMs
  }
  return Number.POSITIVE_INFINITY
}

function fail(
  pending: PendingCall,
  code: ZkErrorCode,
  details: { readonly reason?: string | undefined; readonly mayHaveHappened?: boolean },
): void {
  if (pending.isOver) return
  pending.isOver = true
  pending.call.failed(new ZkError(code, pending.call, details))
}
