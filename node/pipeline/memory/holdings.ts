/** Measures what each client makes the member hold, and whether the client reads its output. */
import { hasBuffers, type MemoryUsage, STALLED_MS } from './policy.ts'
import type { SocketQueues } from './system-memory.ts'

/** A client connection, or an HTTP connection with an answer that is being sent. */
export interface Holder {
  /** `address:port` */
  readonly client: string
  readonly remote: { readonly address: string }
  /** 0: it has none. */
  readonly sessionId: bigint
  /** The objects of the connection and of its socket. */
  baseBytes(): number
  watchBytes(): number
  /** Requests that are incomplete, or wait to be executed. */
  requestBytes(): number
  /** The memory of the output that the kernel has not taken yet. */
  queuedBytes(): number
  /** All that was ever handed to its socket, and the part that still waits there for the kernel. */
  sentBytes(): number
  socketBytes(): number
  /** The client has taken output that had to wait, or has sent bytes that wait now. */
  onSignOfLife?(): void
  /** The timeout of its session, if only a sign of life can keep that session from expiring. */
  endangeredTimeoutMs?(nowMs: number): number | undefined
  /** There may be room for more of its output. */
  continueLongReply?(): void
  /** Frees its buffers at once. This may happen while a write is being applied. */
  drop(): void
  /** Ends the connection after `drop`, and logs the reason. */
  refuse(reason: string): void
}

/** The usage of one holder at the last review. */
export class Holding implements MemoryUsage {
  readonly holder: Holder
  readonly address: string
  baseBytes = 0
  watchBytes = 0
  requestBytes = 0
  replyBytes = 0
  kernelBytes = 0
  stillMs = 0
  reader: MemoryUsage['reader'] = 'unknown'
  /** All output that the kernel has taken, and what it still had of that when we last looked. */
  #takenBytes = 0
  #sendQueueBytes: number | undefined = undefined
  /** Output waits for the client. What the member itself withholds does not count. */
  #isBehind = false
  #movedAtMs = 0
  /** The first `checkForStall` since the output last moved. */
  #suspectedAtMs = Number.NEGATIVE_INFINITY

  constructor(holder: Holder) {
    this.holder = holder
    this.address = holder.remote.address
  }

  get hasSession(): boolean {
    return this.holder.sessionId !== 0n
  }

  get isBehind(): boolean {
    return this.#isBehind
  }

  /** An upper bound for the output in its socket and in the kernel, also between two reviews. */
  get undeliveredBytes(): number {
    return this.holder.sentBytes() - this.#takenBytes + this.kernelBytes
  }

  /**
   * `queues`: undefined if this review has not asked the kernel. Returns whether the client has
   * shown a sign of life (`Holder.onSignOfLife`).
   */
  measure(queues: SocketQueues | undefined, countsKernel: boolean, nowMs: number): boolean {
    const { holder, requestBytes } = this
    const hadBuffers = hasBuffers(this)
    const wasBehind = this.#isBehind
    const counted = countsKernel ? queues : undefined
    const socketBytes = holder.socketBytes()
    this.baseBytes = holder.baseBytes()
    this.watchBytes = holder.watchBytes()
    this.requestBytes = holder.requestBytes() + (counted?.receiveBytes ?? 0)
    this.replyBytes = holder.queuedBytes()
    this.kernelBytes = counted?.sendBytes ?? 0
    this.#isBehind = socketBytes + this.kernelBytes > 0
    const hasRead = this.#hasMoved(holder.sentBytes() - socketBytes, queues) && wasBehind
    if (hasRead || (!wasBehind && (this.#isBehind || !hadBuffers))) this.#movedAtMs = nowMs
    this.stillMs = nowMs - this.#movedAtMs
    if (hasRead) this.reader = 'reading'
    else if (!this.#isBehind) this.reader = 'unknown'
    return hasRead || this.requestBytes > requestBytes
  }

  /** Call this only while the kernel is asked regularly. Otherwise a slow reader looks stalled. */
  checkForStall(nowMs: number): void {
    if (this.#suspectedAtMs < this.#movedAtMs) this.#suspectedAtMs = nowMs
    if (nowMs - this.#suspectedAtMs >= STALLED_MS) this.reader = 'stalled'
  }

  /**
   * A socket reports only complete writes, and Linux takes more only when a third of its buffer is
   * free. For a slow reader that can take many seconds, so the kernel's own queue counts too.
   */
  #hasMoved(takenBytes: number, queues: SocketQueues | undefined): boolean {
    const before = this.#sendQueueBytes
    const hasTaken = takenBytes !== this.#takenBytes
    this.#takenBytes = takenBytes
    if (hasTaken || queues !== undefined) this.#sendQueueBytes = queues?.sendBytes
    return hasTaken || (before !== undefined && before !== this.#sendQueueBytes)
  }
}
