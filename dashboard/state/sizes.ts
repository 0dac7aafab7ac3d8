/** Compares the largest value and the largest list of children with `jute.maxbuffer`. */
import { formatBytes } from '../../lib/base/amounts.ts'
import type { Finding } from '../../lib/verdicts/findings/finding.ts'
import type { Member, ZnodeSizes } from '../../lib/wire/status/live.ts'

/** The default of `jute.maxbuffer`, in servers and in Java clients. */
export const DEFAULT_MAX_BUFFER = 0xfffff
/** The page warns at this share of the limit. The alert ZkValueNearLimit has the same threshold. */
export const SIZE_WARNING_SHARE = 0.8

/**
 * Combines the members' reports. The lowest limit counts, because every member must be able to
 * replicate a write. Returns undefined if no member reports sizes.
 */
export function combineSizeReports(members: readonly Member[]): ZnodeSizes | undefined {
  const all = members.flatMap(({ sizes }) => sizes ?? [])
  if (all.length === 0) return undefined
  return {
    maxBufferBytes: Math.min(...all.map(each => each.maxBufferBytes)),
    valueBytes: Math.max(...all.map(each => each.valueBytes)),
    childListBytes: Math.max(...all.map(each => each.childListBytes)),
  }
}

/** The size of the largest request that the page may send. */
export function requestMaxBytes(members: readonly Member[]): number {
  return combineSizeReports(members)?.maxBufferBytes ?? DEFAULT_MAX_BUFFER
}

export function shareOfLimitText(bytes: number, limitBytes: number): string {
  return `${Math.floor((100 * bytes) / limitBytes)} % of ${formatBytes(limitBytes)}`
}

/**
 * Describes a size that is close to its limit. A list that only exceeds the clients' default isn't
 * reported here, because members with a higher limit usually have clients with a higher limit too.
 */
export function sizeWarning(members: readonly Member[]): Finding | undefined {
  const sizes = combineSizeReports(members)
  if (sizes === undefined) return undefined
  const { maxBufferBytes, valueBytes, childListBytes } = sizes
  if (valueBytes > maxBufferBytes * SIZE_WARNING_SHARE) {
    return {
      level: 'warning',
      check: 'value',
      text: `A znode is close to jute.maxbuffer: its value has ${shareOfLimitText(valueBytes, maxBufferBytes)}.`,
      remedy: 'A write above the limit fails with ConnectionLoss. Run zk doctor to find the znode.',
    }
  }
  const listMaxBytes = Math.max(maxBufferBytes, DEFAULT_MAX_BUFFER)
  if (childListBytes <= listMaxBytes * SIZE_WARNING_SHARE) return undefined
  return {
    level: 'warning',
    check: 'child-list',
    text: `A list of children is close to jute.maxbuffer: it has ${shareOfLimitText(childListBytes, listMaxBytes)}.`,
    remedy:
      'Java clients cannot read a list above their own limit. Run zk doctor to find the znode.',
  }
}
