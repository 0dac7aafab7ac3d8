/**
 * Applies the limits for unread output to the events that wait in feeds (docs/reference/limits.md).
 * A client's events count together with its other output, and all feeds count together with the
 * output of all clients.
 */
import type { FeedAccount } from '../../tree/watches/event-feed.ts'
import type { HeldMemory } from './held-memory.ts'
import { FEEDS_LEAST_PART, UNREAD_REPLIES_MAX_BYTES, unreadBytesOf } from './policy.ts'

export interface WatcherToDrop {
  readonly client: HeldMemory
  readonly eventBytes: number
  /** The limit that was exceeded, and whether it is the limit for a single client. */
  readonly maxBytes: number
  readonly isAlone: boolean
}

interface Limits {
  readonly unreadMaxBytes: number
  readonly feedsMaxBytes: number
}

/**
 * Yields the clients for which the most output is waiting, until the rest fits into the limits. The
 * caller must disconnect each client before it asks for the next, because `feeds` then shows how
 * much that has freed.
 */
export function* watchersToDrop(
  all: Iterable<HeldMemory>,
  feeds: Pick<FeedAccount, 'bytes'>,
  { feedsMaxBytes, unreadMaxBytes }: Limits,
): Generator<WatcherToDrop> {
  const leastBytes = Math.min(feedsMaxBytes, UNREAD_REPLIES_MAX_BYTES) * FEEDS_LEAST_PART
  if (feeds.bytes <= leastBytes) return
  const clients = [...all]
  let unreadBytes = clients.reduce((sum, client) => sum + unreadBytesOf(client), 0)
  const exceededBytes = (): number | undefined => {
    if (feeds.bytes > feedsMaxBytes) return feedsMaxBytes
    const isOver = feeds.bytes > leastBytes && feeds.bytes + unreadBytes > unreadMaxBytes
    return isOver ? unreadMaxBytes : undefined
  }
  // There may be a million cursors, so visit them only if a limit can have been reached.
  const mayBeOverAlone = feeds.bytes + unreadBytes > UNREAD_REPLIES_MAX_BYTES
  if (!mayBeOverAlone && exceededBytes() === undefined) return
  const waiting = clients.map(client => {
    const eventBytes = client.holder.eventBytes?.() ?? 0
    return { client, eventBytes, bytes: eventBytes + unreadBytesOf(client) }
  })
  for (const { bytes, client, eventBytes } of waiting.sort((a, b) => b.bytes - a.bytes)) {
    const isAlone = eventBytes > 0 && bytes > UNREAD_REPLIES_MAX_BYTES
    const maxBytes = isAlone ? UNREAD_REPLIES_MAX_BYTES : exceededBytes()
    if (maxBytes === undefined && bytes <= UNREAD_REPLIES_MAX_BYTES) return
    // Only disconnecting a watcher makes the feeds smaller.
    if (maxBytes === undefined || (eventBytes === 0 && feeds.bytes > feedsMaxBytes)) continue
    unreadBytes -= unreadBytesOf(client)
    yield { client, eventBytes, maxBytes, isAlone }
  }
}
