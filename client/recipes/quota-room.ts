/**
 * Finds out how much a hard quota still allows. Apache compares each operation of a transaction
 * with the usage before that transaction, so a transaction with many creates can exceed the quota.
 */
import { parentOf } from '../../lib/wire/paths.ts'
import type { ZkClient } from '../client.ts'
import { hasErrorCode } from '../retry.ts'

export interface QuotaRoom {
  readonly count: number
  readonly bytes: number
}

const UNLIMITED = Number.POSITIVE_INFINITY

/** Returns undefined if no hard quota that this client may read applies to the znode at `path`. */
export async function quotaRoomAt(zk: ZkClient, path: string): Promise<QuotaRoom | undefined> {
  const root = zk.withChroot('')
  const paths: string[] = []
  for (let each = zk.chroot + path.replace(/\/$/, ''); each !== ''; each = parentOf(each))
    paths.push(each)
  const read = (each: string): ReturnType<ZkClient['getQuota']> =>
    root.getQuota(each).catch((error: unknown) => {
      if (hasErrorCode(error, 'noAuth', 'badArguments')) return undefined
      throw error
    })
  // The quota of the nearest ancestor is the one that servers apply.
  const quota = (await Promise.all(paths.map(read))).find(each => each !== undefined)
  if (quota === undefined) return undefined
  const { countHardLimit = UNLIMITED, byteHardLimit = UNLIMITED } = quota.limits
  if (countHardLimit === UNLIMITED && byteHardLimit === UNLIMITED) return undefined
  return { count: countHardLimit - quota.usage.count, bytes: byteHardLimit - quota.usage.bytes }
}
