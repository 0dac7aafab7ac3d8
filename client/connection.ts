/** The current connection of a session: its messages, and how long each side has been silent. */
import { AnswerFrames, type AnswerHandler, RequestFrames } from '../lib/wire/client-frames.ts'
import { Xid } from '../lib/wire/opcodes.ts'

/** Load balancers end connections that are idle for long. Java pings every ten seconds at least. */
const PING_MAX_MS = 9500

export class Connection {
  readonly #handler: AnswerHandler
  /** Requests for the next `take`. */
  requests: RequestFrames = new RequestFrames()
  #answers: AnswerFrames | undefined = undefined
  #heardMs = 0
  /** When the last request or ping was sent. */
  #askedMs = 0
  /** When the last request or ping was sent that has an answer. */
  #reachedMs = 0
  /** When the pings without an answer were sent. */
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

  /** No more answers are handled, not even those that have arrived. */
  close(): void {
    this.#answers?.close()
    this.#answers = undefined
  }

  /** Handles the answers. Throws JuteError if the bytes are none. */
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

  /** The server has answered a request that was sent at this time. */
  answered(sentMs: number | undefined): void {
    if (sentMs !== undefined && sentMs > this.#reachedMs) this.#reachedMs = sentMs
  }

  pingAnswered(): void {
    this.answered(this.#pingsMs.shift())
  }

  /** The client sends a ping at this time. */
  pingAtMs(timeoutMs: number): number {
    return this.#askedMs + Math.min(PING_MAX_MS, timeoutMs / 3)
  }

  /**
   * The client gives up the server at this time. The server counts from what it has received, and
   * neither a notification nor a late answer shows that requests still arrive.
   */
  giveUpAtMs(timeoutMs: number): number {
    return this.#reachedMs + (timeoutMs * 2) / 3
  }
}
