/** Clients that do not read what they are sent (client.md "Limits"). */
import type { Connection } from '../connection.ts'

/** The member stops reading from a client that has this many bytes of unread replies. */
export const UNREAD_REPLIES_PAUSE_BYTES: number = 1 << 20
/** A client with this many bytes of unread output (mostly notifications) is disconnected. */
export const UNREAD_REPLIES_MAX_BYTES: number = 64 << 20

/**
 * A client that does not read its replies gets no further ones. Withheld notifications do not
 * count, because they wait for its next request.
 */
export function isUnread(connection: Connection): boolean {
  if (connection.hasLongReply) return true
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
