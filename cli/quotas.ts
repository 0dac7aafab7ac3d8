/** Quota checks that take more than one request to the server. */
import type { ZkClient } from '../client/client.ts'
import { op } from '../client/multi.ts'
import { hasErrorCode, ignoreErrorCode } from '../client/retry.ts'
import { toFullPath } from '../client/subtree/export-file.ts'
import { quotasWithin } from '../client/subtree/read.ts'
import { probeWrite } from '../client/subtree/requests.ts'
import { escapeName } from '../lib/base/escape-text.ts'
import {
  parentOf,
  QUOTA_LIMITS_NAME,
  QUOTA_PATH,
  QUOTA_STATS_NAME,
  SYSTEM_PATH,
} from '../lib/wire/paths.ts'
import { printQuota } from '../lib/wire/quota-text.ts'
import { CommandError } from './errors.ts'

/**
 * Throws CommandError if an ancestor or a descendant of the znode `below` has a quota. Quotas can't
 * be nested, because servers count each znode towards only one quota.
 */
export async function refuseNestedQuota(zk: ZkClient, below: string): Promise<void> {
  // Use a client without a chroot, so that the parents above the chroot are checked too.
  const root = zk.withChroot('')
  const path = toFullPath(zk.chroot || '/', below)
  const refuse = (relation: 'parent' | 'child', other: string): never => {
    throw new CommandError(
      `${escapeName(path)} has a ${relation} ${escapeName(other)} which has a quota`,
      `delquota ${escapeName(other)}`,
    )
  }
  for (let at = parentOf(path); at !== ''; at = parentOf(at)) {
    if ((await root.getQuota(at)) !== undefined) refuse('parent', at)
  }
  for (const other of (await quotasWithin(root, path)).keys()) {
    if (other !== path) refuse('child', other)
  }
}

/**
 * Whether the leader enforces hard limits; undefined if this user cannot find out. No request
 * reports the setting `enforceQuota`. So this function sets up a temporary quota of 0 znodes, and
 * tests whether the leader refuses a create below it.
 */
export async function isQuotaEnforced(zk: ZkClient): Promise<boolean | undefined> {
  const root = zk.withChroot('')
  const path = `${SYSTEM_PATH}/zk-${zk.uuid()}`
  const leaves = [QUOTA_LIMITS_NAME, QUOTA_STATS_NAME].map(name => `${QUOTA_PATH}${path}/${name}`)
  let failure: string | undefined = 'unknown'
  try {
    await ignoreErrorCode('nodeExists', root.create(QUOTA_PATH + SYSTEM_PATH))
    const text = printQuota({ count: -1, bytes: -1, countHardLimit: 0, byteHardLimit: -1 })
    await root.multi([op.create(QUOTA_PATH + path), ...leaves.map(leaf => op.create(leaf, text))])
    failure = await probeWrite(root, op.create(path))
  } catch (error) {
    if (!hasErrorCode(error, 'noAuth', 'notReadOnly')) throw error
  } finally {
    await ignoreErrorCode('noAuth', root.deleteQuota(path))
  }
  return failure === undefined ? false : failure === 'quotaExceeded' || undefined
}
