/** Quotas are znodes below /zookeeper/quota. Servers read them and update the usage. */
import {
  baseNameOf,
  parentOf,
  QUOTA_LIMITS_NAME,
  QUOTA_PATH,
  QUOTA_STATS_NAME,
} from '../lib/wire/paths.ts'
import { parseQuota, printQuota, type QuotaNumbers } from '../lib/wire/quota-text.ts'
import { CHECKED_LATER, checkOptions } from './arguments.ts'
import { ZkError } from './errors.ts'
import { op, type WriteOp } from './multi.ts'
import { hasErrorCode, ignoreErrorCode } from './retry.ts'
import type { Data, ZnodeData } from './znodes.ts'

export interface QuotaLimits {
  /**
   * The soft limit for the number of znodes in the subtree, including its root. If the limit is
   * exceeded, servers only log warnings.
   */
  readonly count?: number | undefined
  /**
   * The soft limit for the total size of the subtree's data, in bytes. If the limit is exceeded,
   * servers only log warnings.
   */
  readonly bytes?: number | undefined
  /**
   * The hard limit for the number of znodes. Servers refuse requests that would exceed a hard
   * limit.
   */
  readonly countHardLimit?: number | undefined
  readonly byteHardLimit?: number | undefined
}

export interface Quota {
  readonly limits: QuotaLimits
  readonly usage: { readonly count: number; readonly bytes: number }
  /**
   * Present if the stored text of the limits or the usage is malformed, which older servers
   * allowed. Only the readable entries are then returned, and the quota may not be enforced. Delete
   * the quota and set it again.
   */
  readonly isMalformed?: true
}

interface Znodes {
  exists(path: string): Promise<unknown>
  getData(path: string): Promise<ZnodeData>
  setData(path: string, data: Data): Promise<unknown>
  create(path: string, data?: Data): Promise<unknown>
  delete(path: string): Promise<unknown>
  multi(ops: readonly WriteOp<unknown>[]): Promise<unknown>
}

export async function getQuota(znodes: Znodes, path: string): Promise<Quota | undefined> {
  const top = topOf('getQuota', path)
  const [limits, usage] = await Promise.all([
    ignoreErrorCode('noNode', znodes.getData(`${top}/${QUOTA_LIMITS_NAME}`)),
    ignoreErrorCode('noNode', znodes.getData(`${top}/${QUOTA_STATS_NAME}`)),
  ])
  if (limits === undefined || usage === undefined) return undefined
  const [allowed, used] = [parseQuota(limits.data), parseQuota(usage.data)]
  const { count, bytes } = used.numbers
  const quota = { limits: limitsOf(allowed.numbers), usage: { count, bytes } }
  return allowed.isMalformed || used.isMalformed ? { ...quota, isMalformed: true } : quota
}

export async function setQuota(znodes: Znodes, path: string, limits: QuotaLimits): Promise<void> {
  const top = topOf('setQuota', path)
  const rules = {
    count: CHECKED_LATER,
    bytes: CHECKED_LATER,
    countHardLimit: CHECKED_LATER,
    byteHardLimit: CHECKED_LATER,
  }
  checkOptions(limits, rules, { operation: 'setQuota', path })
  if ((await znodes.exists(path)) === undefined) {
    throw new ZkError('noNode', { operation: 'setQuota', path })
  }
  const wrong = Object.entries(limits).find(([, limit]) => !Number.isInteger(limit ?? -1))
  if (wrong !== undefined) {
    const reason = `${wrong.join(' is ')}; expected whole numbers`
    throw new ZkError('badArguments', { operation: 'setQuota', path }, { reason })
  }
  const { count = -1, bytes = -1, countHardLimit = -1, byteHardLimit = -1 } = limits
  const text = printQuota({ count, bytes, countHardLimit, byteHardLimit })
  const changed = await ignoreErrorCode(
    'noNode',
    znodes.setData(`${top}/${QUOTA_LIMITS_NAME}`, text),
  )
  if (changed !== undefined) return
  for (let end = top.indexOf('/', QUOTA_PATH.length + 1); ; end = top.indexOf('/', end + 1)) {
    await ignoreErrorCode('nodeExists', znodes.create(end < 0 ? top : top.slice(0, end)))
    if (end < 0) break
  }
  // The server computes the subtree's current usage as soon as both the limits znode and the stats
  // znode exist.
  await znodes.multi([
    op.create(`${top}/${QUOTA_LIMITS_NAME}`, text),
    op.create(`${top}/${QUOTA_STATS_NAME}`, text),
  ])
}

/** Does nothing if there is no quota. */
export async function deleteQuota(znodes: Znodes, path: string): Promise<void> {
  const top = topOf('deleteQuota', path)
  for (const name of [QUOTA_LIMITS_NAME, QUOTA_STATS_NAME]) {
    await ignoreErrorCode('noNode', znodes.delete(`${top}/${name}`))
  }
  // Delete the quota's znode and its empty ancestors. Stop at the first znode that contains other
  // quotas.
  for (let at = top; at !== QUOTA_PATH && baseNameOf(at) !== ''; at = parentOf(at)) {
    try {
      await ignoreErrorCode('noNode', znodes.delete(at))
    } catch (error) {
      if (hasErrorCode(error, 'notEmpty')) return
      throw error
    }
  }
}

/** Returns only the limits that are set. */
function limitsOf(numbers: QuotaNumbers): QuotaLimits {
  return Object.fromEntries(Object.entries(numbers).filter(([, value]) => value >= 0))
}

/** Returns the path of the znode below /zookeeper/quota that holds the quota for `path`. */
function topOf(operation: string, path: string): string {
  if (path !== '/') return QUOTA_PATH + path
  throw new ZkError('badArguments', { operation, path }, { reason: 'the root has no quota' })
}
