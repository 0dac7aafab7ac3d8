/** The current connection of a session: its messages, and how long each side has been silent. */
import {
  AnswerFrames,
  type AnswerHandler,
  RequestFrames,
} from '../lib/wire/frames/client-frames.ts'
import { Xid } from '../lib/wire/opcodes.ts'

/**
 * The longest interval between pings, because load balancers close idle connections. The Java
 * client pings at least every ten seconds.
 */
const PING_MAX_MS = 9500

export class Connection {
  readonly #handler: AnswerHandler
  /** The requests that are waiting to be sent. `take()` returns their bytes. */
  requests: RequestFrames = new RequestFrames()
  #answers: AnswerFrames | undefined = undefined
  #heardMs = 0
  /** When the last request or ping was sent. */
  #askedMs = 0
  /** The send time of the latest request or ping that has been answered. */
  #reachedMs = 0
  /** The send times of the unanswered pings. */
  #pingsMs: number[] = []

  constructor(handler: AnswerHandler) {
    this.#handler = handler
  }

  /** When the server last sent something. */
  get heardMs(): number {
    return this.#heardMs
  }

  /** Begins a new connection. */
  open(nowMs: number): void {
    this.requests = new RequestFrames()
    this.#answers = new AnswerFrames(this.#handler)
    this.#heardMs = nowMs
    this.#askedMs = nowMs
    this.#reachedMs = nowMs
    this.#pingsMs = []
  }

  /** Stops handling answers, including those that have already arrived. */
  close(): void {
    this.#answers?.close()
    this.#answers = undefined
  }

  /** Handles the answers. Throws JuteError if the bytes are malformed. */
  received(bytes: Uint8Array, nowMs: number): void {
    this.#heardMs = nowMs
    this.#answers?.received(bytes)
  }

  /** Returns the bytes to send, if there are any. */
  take(): Uint8Array | undefined {
    const bytes = this.requests.take()
    return bytes.length === 0 ? undefined : bytes
  }

  asked(xid: number, nowMs: number): void {
    this.#askedMs = nowMs
    if (xid === Xid.ping) this.#pingsMs.push(nowMs)
  }

  /** Records that the server has answered a request that was sent at `sentMs`. */
  answered(sentMs: number | undefined): void {
    if (sentMs !== undefined && sentMs > this.#reachedMs) this.#reachedMs = sentMs
  }

  pingAnswered(): void {
    this.answered(this.#pingsMs.shift())
  }

  /** When the next ping is due. */
  pingAtMs(timeoutMs: number): number {
    return this.#askedMs + Math.min(PING_MAX_MS, timeoutMs / 3)
  }

  /**
   * Returns the time at which the client gives up on this server and tries another. The server
   * measures the session timeout from the last request that it received. So the client counts from
   * the time when it sent the last request that was answered. It doesn't count from the arrival of
   * an answer or a notification, because that doesn't prove that new requests still reach the
   * server.
   */
  giveUpAtMs(timeoutMs: number): number {
    return this.#reachedMs + (timeoutMs * 2) / 3
  }
}
