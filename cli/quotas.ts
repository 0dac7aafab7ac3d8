/** Quota checks that take more than one request to the server. */
import type { ZkClient } from '../client/client.ts'
import { op } from '../client/multi.ts'
import { hasCode, unless } from '../client/persist.ts'
import { atTop } from '../client/subtree/export-file.ts'
import { quotasWithin } from '../client/subtree/read.ts'
import { probeWrite } from '../client/subtree/requests.ts'
import { shownName } from '../lib/base/shown.ts'
import { LIMITS_NAME, parentOf, QUOTA_PATH, STATS_NAME, SYSTEM_PATH } from '../lib/wire/paths.ts'
import { printQuota } from '../lib/wire/quota-text.ts'
import { CommandError } from './errors.ts'

/**
 * Throws CommandError if an ancestor or a descendant of the znode `below` has a quota. Quotas can't
 * be nested, because servers count each znode towards only one quota.
 */
export async function refuseNested(zk: ZkClient, below: string): Promise<void> {
  // Use a client without a chroot, so that the parents above the chroot are checked too.
  const root = zk.withChroot('')
  const path = atTop(zk.chroot || '/', below)
  const refuse = (relation: 'parent' | 'child', other: string): never => {
    throw new CommandError(
      `${shownName(path)} has a ${relation} ${shownName(other)} which has a quota`,
      `delquota ${shownName(other)}`,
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
  const leaves = [LIMITS_NAME, STATS_NAME].map(name => `${QUOTA_PATH}${path}/${name}`)
  let failure: string | undefined = 'unknown'
  try {
    await unless('nodeExists', root.create(QUOTA_PATH + SYSTEM_PATH))
    const text = printQuota({ count: -1, bytes: -1, countHardLimit: 0, byteHardLimit: -1 })
    await root.multi([op.create(QUOTA_PATH + path), ...leaves.map(leaf => op.create(leaf, text))])
    failure = await probeWrite(root, op.create(path))
  } catch (error) {
    if (!hasCode(error, 'noAuth', 'notReadOnly')) throw error
  } finally {
    await unless('noAuth', root.deleteQuota(path))
  }
  return failure === undefined ? false : failure === 'quotaExceeded' || undefined
}
