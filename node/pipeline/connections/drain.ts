/**
 * Disconnects clients without losing any of their requests. The protocol has no way to tell a
 * client to use another member, so the timing matters. The member closes a connection when no reply
 * is outstanding and the client is least likely to be sending a request.
 */

import type { Pipeline } from '../pipeline.ts'
import { type Connection, ConnectionPhase } from './connection.ts'
import { PauseReason } from './pause-reason.ts'

/** A client that was silent for this long is unlikely to send a request right now. */
export const DRAIN_IDLE_MS = 100
/**
 * If a client usually pauses at least this long between a reply and its next request, the member
 * disconnects it right after a reply.
 */
export const DRAIN_PAUSE_MS = 10
/**
 * How long the member waits for a client to pause between requests. After this time, the member
 * disconnects a client right after a reply, even if that client never pauses. With luck, the client
 * library notices the closed connection before it sends the next request.
 */
export const DRAIN_PAUSE_WAIT_MS = 1000
/**
 * A member closes the first DRAIN_BURST idle connections at once, and spreads the others over this
 * time. That way, the clients do not all reconnect to the other members at the same moment.
 */
export const DRAIN_SPREAD_MS = 1000
export const DRAIN_BURST = 100
/** How long the member keeps reading from clients that always have requests in flight. */
export const DRAIN_READING_MS = 2000
/** How long the member waits for outstanding replies. */
export const DRAIN_MAX_MS = 4000

/** Closes all client connections when the member shuts down. */
export class ConnectionDrain {
  readonly #pipeline: Pipeline
  readonly #closer: IdleCloser
  readonly #startedMs: number
  readonly #reason: string

  /** Starts the drain. No new client is served from now on. */
  constructor(pipeline: Pipeline, reason: string, nowMs: number) {
    this.#pipeline = pipeline
    this.#reason = reason
    this.#startedMs = nowMs
    this.#closer = new IdleCloser(pipeline, pipeline.connections, reason, nowMs)
    pipeline.isServing = false
  }

  /**
   * Returns true when no connection is left. Call this right after the sockets were read, so that a
   * client that has just sent a request doesn't look idle.
   */
  poll(nowMs: number): boolean {
    const { connections } = this.#pipeline
    const tookMs = nowMs - this.#startedMs
    if (tookMs >= DRAIN_READING_MS) this.#closer.stopReading()
    this.#closer.closeIdle(nowMs, DRAIN_IDLE_MS)
    if (tookMs >= DRAIN_MAX_MS) this.closeAll()
    return connections.size === 0
  }

  /** Closes the remaining connections without waiting for their replies. */
  closeAll(): void {
    this.#pipeline.cycle(() => {
      for (const connection of this.#pipeline.connections) connection.close(this.#reason)
    })
  }
}

/** Closes each of the given connections at a moment when its client isn't waiting for a reply. */
export class IdleCloser {
  /** Called before a connection is closed. If it returns false, the connection stays open. */
  mayClose: (connection: Connection) => boolean = () => true
  readonly #pipeline: Pipeline
  readonly #connections: ReadonlySet<Connection>
  /**
   * The time of the latest reply on each connection. Only replies since this object was created are
   * recorded.
   */
  readonly #answeredMs = new Map<Connection, number>()
  readonly #startedMs: number
  readonly #reason: string
  readonly #listener = (connection: Connection): void => this.#onFlushed(connection)
  /** The number of connections at the start. */
  readonly #count: number
  #closedIdle = 0
  #closedWithReply = 0
  #isReading = true

  /**
   * Sets `pipeline.onFlushed`, so that this object is told when a connection's replies have been
   * sent. This replaces the callback of any earlier `IdleCloser`.
   */
  constructor(
    pipeline: Pipeline,
    connections: ReadonlySet<Connection>,
    reason: string,
    nowMs: number,
  ) {
    this.#pipeline = pipeline
    this.#connections = connections
    this.#reason = reason
    this.#startedMs = nowMs
    this.#count = connections.size
    pipeline.onFlushed = this.#listener
  }

  get closedCount(): number {
    return this.#closedIdle + this.#closedWithReply
  }

  /**
   * Closes the idle connections. A client counts as idle after `idleMs` of silence. For a client
   * that has received a reply since this `IdleCloser` was created, the limit is `afterReplyMs`
   * instead. Call this method repeatedly. Always call it right after the sockets were read, so that
   * a client that has just sent a request doesn't look idle.
   */
  closeIdle(nowMs: number, idleMs: number, afterReplyMs: number = idleMs): void {
    const maxClosed = DRAIN_BURST + (this.#count * (nowMs - this.#startedMs)) / DRAIN_SPREAD_MS
    this.#pipeline.cycle(() => {
      for (const connection of this.#connections) {
        if (this.#closedIdle >= maxClosed) return
        const silenceMs = this.#answeredMs.has(connection) ? afterReplyMs : idleMs
        if (!connection.isOpen || !this.#isIdleSince(connection, nowMs - silenceMs)) continue
        if (!this.mayClose(connection)) continue
        connection.endAfterFlush(this.#reason)
        this.#closedIdle++
      }
    })
  }

  /**
   * Stops reading from clients that always have requests in flight. Their further requests get no
   * reply.
   */
  stopReading(): void {
    if (!this.#isReading) return
    this.#isReading = false
    for (const connection of this.#connections) connection.pause(PauseReason.drain)
  }

  /** Stops closing connections, and leaves the remaining ones open. */
  stop(): void {
    if (this.#pipeline.onFlushed === this.#listener) this.#pipeline.onFlushed = undefined
  }

  #isIdleSince(connection: Connection, sinceMs: number): boolean {
    if (!this.#hasNothingPending(connection)) return false
    if (!this.#isReading) return true
    const { heardAtMs, stats, transport, unreadBytes } = connection
    // The client isn't idle if part of a request has arrived, or if a whole request is still unread
    // because the connection is waiting in the `FairQueue`.
    if (unreadBytes + (transport.unreadBytes?.() ?? 0) > 0) return false
    return Math.max(heardAtMs, stats.lastResponseAtMs) <= sinceMs
  }

  #hasNothingPending(connection: Connection): boolean {
    if (connection.phase === ConnectionPhase.attaching || connection.waiting.length > 0)
      return false
    if (connection.hasLongReply || connection.withholdsReply) return false
    return !connection.isPausedExceptFor(PauseReason.drain)
  }

  /**
   * Called when a connection's pending replies have been sent, which may be the moment to end it.
   */
  #onFlushed(connection: Connection): void {
    if (!this.#connections.has(connection) || !this.mayClose(connection)) return
    const nowMs = this.#pipeline.time.nowMs
    // Continue only if the output included a reply to a request. Watch events and pings say nothing
    // about when the client will send its next request.
    if (!connection.isOpen || connection.stats.lastResponseAtMs !== nowMs) return
    const { heardAtMs } = connection
    const thinkTimeMs = heardAtMs - (this.#answeredMs.get(connection) ?? nowMs)
    // Estimate how long the client will stay idle. `thinkTimeMs` is how long it paused before this
    // request. Subtract the time that the member needed to reply. If the result is negative, the
    // next request may follow at once.
    const idleForMs = thinkTimeMs - (nowMs - heardAtMs)
    this.#answeredMs.set(connection, nowMs)
    if (!this.#hasNothingPending(connection) || connection.unreadBytes > 0) return
    if (idleForMs >= DRAIN_PAUSE_MS || nowMs - this.#startedMs >= DRAIN_PAUSE_WAIT_MS) {
      connection.endAfterFlush(this.#reason)
      this.#closedWithReply++
    }
  }
}
