/** The check of `zk doctor` for values and lists of children that are close to `jute.maxbuffer`. */
import { formatBytes, formatCount } from '../../lib/base/amounts.ts'
import type { Finding } from '../../lib/verdicts/findings/finding.ts'
import type { AdminAnswer } from '../../lib/wire/status/admin-answers.ts'
import { DEFAULT_MAX_BUFFER } from '../request-size.ts'

/** A size or a counter is reported once it reaches this share of its limit. */
export const NEAR_LIMIT_SHARE = 0.75

/** A value or a list of children. For a list, `bytes` is the size of the reply to getChildren. */
export interface SizedValueOrList {
  readonly check: 'value' | 'child-list'
  readonly path: string
  readonly bytes: number
  /** The number of children in a list, if it is known. */
  readonly count?: number
}

/**
 * Returns the largest value and the largest list that a member names in its answer to `outlook`.
 * It names them only to a user who may read every znode.
 */
export function reportedSizes(outlook: AdminAnswer | undefined): readonly SizedValueOrList[] {
  const fields = [
    ['value', 'largest_value'],
    ['child-list', 'largest_child_list'],
  ] as const
  return fields.flatMap(([check, field]) => {
    const { path, bytes } = (outlook?.[field] ?? {}) as Partial<SizedValueOrList>
    return typeof path === 'string' && typeof bytes === 'number' ? [{ check, path, bytes }] : []
  })
}

/**
 * Judges a size. `isOfClients` says that `maxBufferBytes` is known to be the limit of the clients.
 * Otherwise it is that of the members, and the clients may still have the default.
 */
export function sizeFinding(
  sized: SizedValueOrList,
  maxBufferBytes: number,
  isOfClients: boolean,
): Finding | undefined {
  const { check, path, bytes } = sized
  const level = bytes > maxBufferBytes ? 'problem' : 'warning'
  const isNear = bytes >= maxBufferBytes * NEAR_LIMIT_SHARE
  if (check === 'value') {
    if (!isNear) return undefined
    return {
      level,
      check,
      text:
        `The value of ${path} has ${shareOfLimitText(bytes, maxBufferBytes)}. ` +
        'A write above that limit breaks the connection of its client.',
      remedy:
        'Raise jute.maxbuffer on all members first, and then in the clients. Or configure the application to store less in this znode.',
    }
  }
  if (isNear) {
    return {
      level,
      check,
      text: listText(sized, maxBufferBytes, 'jute.maxbuffer', 'Java clients'),
      remedy:
        'Raise jute.maxbuffer in these clients. Then find out why the application keeps so many children, and delete only those that it no longer needs.',
    }
  }
  if (isOfClients || bytes < DEFAULT_MAX_BUFFER * NEAR_LIMIT_SHARE) return undefined
  const limit = "a Java client's default jute.maxbuffer"
  return {
    level,
    check,
    text: listText(sized, DEFAULT_MAX_BUFFER, limit, 'clients with that default'),
    remedy:
      "The members' higher limit doesn't apply to replies, so raise jute.maxbuffer in the application too. If you have done that, give zk doctor the same flag in CLIENT_JVMFLAGS.",
  }
}

function listText(
  { path, bytes, count }: SizedValueOrList,
  limitBytes: number,
  limit: string,
  clients: string,
): string {
  const children = count === undefined ? 'children' : `${formatCount(count)} children`
  const more =
    count === undefined
      ? 'Above that limit'
      : `After about ${formatCount(((limitBytes - bytes) * count) / bytes)} more`
  const who =
    bytes > limitBytes ? clients[0]!.toUpperCase() + clients.slice(1) : `${more}, ${clients}`
  return (
    `The ${children} of ${path} make a list of ${shareOfLimitText(bytes, limitBytes, limit)}. ` +
    `${who} cannot list them: each attempt breaks their connection.`
  )
}

export function shareOfLimitText(
  bytes: number,
  limitBytes: number,
  limit = 'jute.maxbuffer',
): string {
  return `${formatBytes(bytes)}, ${Math.floor((100 * bytes) / limitBytes)} % of ${limit}`
}
