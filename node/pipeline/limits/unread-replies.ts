/** Clients that do not read what they are sent (client.md "Limits"). */
import type { Config } from '../../config/config.ts'
import type { Connection } from '../connection.ts'

/** The member stops reading from a client that has this many bytes of unread replies. */
export const UNREAD_REPLIES_PAUSE_BYTES: number = 1 << 20
/** A client with this many bytes of unread output (mostly notifications) is disconnected. */
export const UNREAD_REPLIES_MAX_BYTES: number = 64 << 20
/** Part of the memory for output that clients have not read yet. */
const UNREAD_PART = 1 / 8

/**
 * A client that does not read its replies gets no further ones. Withheld notifications do not
 * count, because they wait for its next request.
 */
export function isUnread(connection: Connection): boolean {
  const eventBytes = connection.withholdsReply ? 0 : connection.withheldBytes
  return unsentBytes(connection) - eventBytes > UNREAD_REPLIES_PAUSE_BYTES
}

function unsentBytes(connection: Connection): number {
  const { output, transport, withheldBytes } = connection
  return (output?.length ?? 0) + withheldBytes + transport.queuedBytes()
}

/** Sends large output early, and disconnects a client with too much unread output. */
export function limitUnread(connection: Connection): void {
  if (unsentBytes(connection) <= UNREAD_REPLIES_PAUSE_BYTES) return
  connection.flush()
  const unsent = unsentBytes(connection)
  // A single reply may exceed the limit, and more output may follow it.
  const longestBytes = connection.longestOutputBytes + UNREAD_REPLIES_PAUSE_BYTES
  if (unsent <= Math.max(UNREAD_REPLIES_MAX_BYTES, longestBytes)) return
  connection.refuse(`${unsent} bytes of replies and notifications are not being read`)
}

/** Clients are disconnected until the sum is below this part of the limit. */
const RELIEVED = 7 / 8

/** A client connection, or an HTTP connection with an answer that is being sent. */
export type OutputConnection = Pick<Connection, 'queuedBytes' | 'unsentBytes' | 'drop' | 'refuse'>

/**
 * The unread output of all clients together. One notification of a long path may go to thousands
 * of clients that do not read, so the sum is checked whenever a socket does not take its output
 * at once. Above the limit the slowest readers are disconnected. Their output is dropped at once,
 * but their connections end with the turn, because a write may be in the middle of being applied.
 */
export class UnreadSum {
  /** Includes connections whose session has ended and whose last replies are still unread. */
  readonly #behind = new Set<OutputConnection>()
  readonly maxBytes: number
  /** An upper bound: sockets empty themselves between two checks. */
  #bytes = 0
  #dropped: { readonly connection: OutputConnection; readonly reason: string }[] = []

  /** `memoryBytes`: memory that the process may use. */
  constructor({ unreadMaxBytes }: Config['limits'], memoryBytes: number) {
    this.maxBytes = unreadMaxBytes || memoryBytes * UNREAD_PART
  }

  /** The socket of a connection has not taken all output, now or at the last check. */
  count(connection: OutputConnection): void {
    this.#recount(connection)
    if (this.#bytes > this.maxBytes) this.#relieve()
  }

  /** Its socket is closed. */
  forget(connection: OutputConnection): void {
    this.#behind.delete(connection)
    this.#bytes -= connection.unsentBytes
    connection.unsentBytes = 0
  }

  /** Ends the connections that were dropped in this turn. */
  endDropped(): void {
    if (this.#dropped.length === 0) return
    const dropped = this.#dropped
    this.#dropped = []
    for (const { connection, reason } of dropped) connection.refuse(reason)
  }

  #recount(connection: OutputConnection): void {
    const bytes = connection.queuedBytes()
    this.#bytes += bytes - connection.unsentBytes
    connection.unsentBytes = bytes
    if (bytes > 0) this.#behind.add(connection)
    else this.#behind.delete(connection)
  }

  #relieve(): void {
    for (const connection of this.#behind) this.#recount(connection)
    if (this.#bytes <= this.maxBytes) return
    const behind = [...this.#behind].sort((a, b) => b.unsentBytes - a.unsentBytes)
    // A single client has a limit of its own.
    for (const connection of behind.slice(0, -1)) {
      if (this.#bytes <= this.maxBytes * RELIEVED) return
      const reason =
        `${this.#bytes} bytes are not being read by ${behind.length} clients, ` +
        `${connection.unsentBytes} of them by this one; the limit is ${this.maxBytes}`
      connection.drop()
      this.#dropped.push({ connection, reason })
      this.forget(connection)
    }
  }
}
