/** The limits for clients that do not read their replies and notifications. */
import type { Connection } from '../connection.ts'
import { SMALL_OUTPUT_BYTES } from '../memory/policy.ts'

/** The member executes no request of a client that has this many bytes of unread replies. */
export const UNREAD_REPLIES_PAUSE_BYTES: number = 1 << 20
/** A client with this many bytes of unread output (mostly notifications) is disconnected. */
export const UNREAD_REPLIES_MAX_BYTES: number = 64 << 20

/**
 * Whether the client has so much unread output that its further requests must wait. Withheld
 * notifications do not count, because they are sent only after the client's next request.
 */
export function isUnread({ output }: Connection): boolean {
  if (output.isStreaming) return true
  const eventBytes = output.withholdsReply ? 0 : output.withheldBytes
  const bytes = output.unsentBytes - eventBytes
  if (bytes <= SMALL_OUTPUT_BYTES) return false
  return bytes > UNREAD_REPLIES_PAUSE_BYTES || output.roomBytes + eventBytes < 0
}

/** Sends large output early, and disconnects a client with too much unread output. */
export function limitUnread(connection: Connection): void {
  const { output } = connection
  if (output.unsentBytes <= UNREAD_REPLIES_PAUSE_BYTES) return
  output.flush()
  const unsent = output.unsentBytes
  // A single reply may be larger than the limit, and more output may follow it. So raise the limit
  // to fit the client's longest reply, plus a margin.
  const longestBytes = output.longestBytes + UNREAD_REPLIES_PAUSE_BYTES
  if (unsent <= Math.max(UNREAD_REPLIES_MAX_BYTES, longestBytes)) return
  connection.refuse(`${unsent} bytes of replies and notifications are not being read`)
}
