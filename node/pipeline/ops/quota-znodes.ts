/** The check of writes to a quota's znodes (client.md "Quotas"). */
import { pathLimitedByQuota, QUOTA_LIMITS_NAME, QUOTA_STATS_NAME } from '../../../lib/wire/paths.ts'
import { isValidQuotaText } from '../../../lib/wire/quota-text.ts'
import type { PathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { bytesInRange } from '../../../lib/wire/views.ts'
import { isSystemPath } from '../../tree/digests/digest.ts'

/**
 * Whether a request would store malformed text in a quota, or give the root a quota. Only new
 * requests are checked, because transactions from older servers must still apply.
 */
export function isInvalidQuotaZnode(znode: PathAndData): boolean {
  const { view, pathStart, pathLength, dataStart, dataLength } = znode
  // Reading `znode.path` decodes the path, which ordinary writes don't need.
  if (!isSystemPath(view, pathStart, pathLength)) return false
  const subject =
    pathLimitedByQuota(znode.path, QUOTA_LIMITS_NAME) ??
    pathLimitedByQuota(znode.path, QUOTA_STATS_NAME)
  if (subject === undefined) return false
  if (subject === '' || dataLength < 0) return true
  return !isValidQuotaText(bytesInRange(view, dataStart, dataLength))
}
