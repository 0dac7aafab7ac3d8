/** Manages the znodes, ACLs and quotas of applications, using one short session. */

import type { ZkClient } from '../../client/client.ts'
import { ZkError } from '../../client/errors.ts'
import { connect } from '../../client/io/connect.ts'
import { op } from '../../client/multi.ts'
import { ignoreErrorCode, TRANSIENT_ERRORS } from '../../client/retry.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { printHostPort } from '../../lib/wire/config-string.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import {
  isWithin,
  parentOf,
  QUOTA_LIMITS_NAME,
  QUOTA_PATH,
  QUOTA_STATS_NAME,
  SYSTEM_PATH,
} from '../../lib/wire/paths.ts'
import { printQuota } from '../../lib/wire/quota-text.ts'
import type { Credentials } from '../ports/ensemble-api.ts'
import {
  type Grant,
  type QuotaLimits,
  type QuotaUsage,
  type TreeApi,
  TreeError,
  type TreeSession,
} from '../ports/tree-api.ts'
import { type MemberPorts, sessionRoute } from './super-user.ts'

const SESSION_MS = 10_000
/**
 * How long one call may spend deleting, so that a large subtree doesn't delay other work, such as
 * applying a new password.
 */
const DELETE_MS = 10_000

/**
 * The ACL for the parent znodes that the operator creates, and for quota znodes. It allows reading,
 * because client libraries read each parent of a path that they create.
 */
const READ_ONLY: readonly Grant[] = [{ scheme: 'world', id: 'anyone', perms: Perms.read }]

export class TreeClient implements TreeApi {
  readonly #ports: MemberPorts

  constructor(ports: MemberPorts = PORTS) {
    this.#ports = ports
  }

  open(host: string, credentials: Credentials, beforeWrite: () => void = () => {}): TreeSession {
    let client: Promise<ZkClient> | undefined
    /** Set after the first timeout, so that further calls fail at once. */
    let lost: TreeError | undefined
    const run = async <T>(work: (zk: Znodes) => Promise<T>): Promise<T> => {
      if (lost !== undefined) throw lost
      try {
        client ??= sessionRoute(host, this.#ports, credentials).then(({ place, options }) =>
          connect(printHostPort(place), { ...options, sessionTimeoutMs: SESSION_MS }),
        )
        return await work(announcingWrites(await client, beforeWrite))
      } catch (error) {
        if (!(error instanceof ZkError)) throw error
        const isUnanswered = error.code !== 'notReadOnly' && TRANSIENT_ERRORS.includes(error.code)
        const failure = new TreeError(error.message, isUnanswered)
        if (isUnanswered) lost = failure
        throw failure
      }
    }
    return {
      ensure: (path, acl) => run(zk => ensure(zk, path, acl)),
      setQuota: (path, limits) => run(zk => setQuota(zk, path, limits)),
      setTenantQuota: (path, limits) => run(zk => setTenantQuota(zk, path, limits)),
      remove: (path, tenantPaths) => run(zk => remove(zk, path, tenantPaths)),
      getRootAcl: () => run(async zk => (await zk.getAcl('/')).acl),
      setRootAcl: acl =>
        run(async zk => {
          for (const path of ['/', SYSTEM_PATH, QUOTA_PATH]) await ensure(zk, path, acl)
        }),
      // Close the session in the background, because the operator needn't wait for that.
      close: () => void client?.then(zk => zk.close()).catch(() => {}),
    }
  }
}

const READS = ['exists', 'getAcl', 'getChildren', 'getData', 'getQuota'] as const
const WRITES = ['create', 'delete', 'deleteQuota', 'multi', 'setAcl', 'setData'] as const

type Znodes = Pick<ZkClient, (typeof READS | typeof WRITES)[number]>

function announcingWrites(zk: ZkClient, beforeWrite: () => void): Znodes {
  const methods = [...READS, ...WRITES].map(name => [
    name,
    (...args: readonly unknown[]): unknown => {
      if (WRITES.some(each => each === name)) beforeWrite()
      return Reflect.apply(zk[name], zk, args)
    },
  ])
  return Object.fromEntries(methods) as Znodes
}

/**
 * The operator writes this text to a quota's znode below /zookeeper/quota if the quota is for a
 * tenant. That distinguishes it from a quota that was set for a ZkNode and remained after the
 * ZkNode was deleted.
 */
const OF_TENANT = 'tenant'

async function setTenantQuota(
  zk: Znodes,
  path: string,
  limits: QuotaLimits | undefined,
): Promise<QuotaUsage | undefined> {
  const folder = QUOTA_PATH + path
  const isMarked = (await ignoreErrorCode('noNode', zk.getData(folder)))?.text === OF_TENANT
  if (limits === undefined) {
    if (isMarked) await zk.delete(folder, { recursive: true })
    return undefined
  }
  if ((await zk.exists(path)) === undefined) await create(zk, path, READ_ONLY)
  if (!isMarked) {
    await ensure(zk, folder, READ_ONLY)
    await zk.setData(folder, OF_TENANT)
  }
  return await setQuota(zk, path, limits)
}

async function setQuota(
  zk: Znodes,
  path: string,
  limits: QuotaLimits | undefined,
): Promise<QuotaUsage | undefined> {
  const folder = QUOTA_PATH + path
  if (limits === undefined) {
    // Keep a quota that an administrator has set by hand, which we recognize by its different ACL.
    if (await hasAcl(zk, `${folder}/${QUOTA_LIMITS_NAME}`, READ_ONLY)) await zk.deleteQuota(path)
    return undefined
  }
  await reconcileQuota(zk, folder, limits)
  const usage = (await zk.getQuota(path))?.usage
  return usage && { znodes: usage.count, bytes: usage.bytes }
}

/**
 * Sets a quota and protects its znodes with an ACL. Clients then can't change the quota's limits or
 * recorded usage. They also can't get around it by adding another quota lower in the subtree.
 */
async function reconcileQuota(
  zk: Znodes,
  folder: string,
  { znodes, bytes }: QuotaLimits,
): Promise<void> {
  await ensure(zk, folder, READ_ONLY)
  const text = printQuota({ count: -1, bytes: -1, countHardLimit: znodes, byteHardLimit: bytes })
  const limits = `${folder}/${QUOTA_LIMITS_NAME}`
  const both = [limits, `${folder}/${QUOTA_STATS_NAME}`]
  const isOwn = (await Promise.all(both.map(each => hasAcl(zk, each, READ_ONLY)))).every(Boolean)
  for (const name of (await zk.getChildren(folder)).children) {
    const child = `${folder}/${name}`
    if (!isOwn || !both.includes(child)) await zk.delete(child, { recursive: true })
  }
  // Create both quota znodes. Members measure the subtree's current usage when the second one is
  // created.
  if (!isOwn) await zk.multi(both.map(each => op.create(each, text, { acl: READ_ONLY })))
  else if ((await zk.getData(limits)).text !== text) await zk.setData(limits, text)
}

async function ensure(zk: Znodes, path: string, acl: readonly Grant[]): Promise<void> {
  const found = await ignoreErrorCode('noNode', zk.getAcl(path))
  if (found === undefined) await create(zk, path, acl)
  else if (found.stat.ephemeralOwner !== 0n) {
    throw new TreeError(`${path} is the ephemeral znode of a client`, false)
  } else if (!isSame(found.acl, acl)) await zk.setAcl(path, acl)
}

async function create(zk: Znodes, path: string, acl: readonly Grant[]): Promise<void> {
  const parent = parentOf(path) || '/'
  if ((await zk.exists(parent)) === undefined) await create(zk, parent, READ_ONLY)
  await zk.create(path, null, { acl })
}

async function hasAcl(zk: Znodes, path: string, acl: readonly Grant[]): Promise<boolean> {
  return isSame((await ignoreErrorCode('noNode', zk.getAcl(path)))?.acl ?? [], acl)
}

/** Whether two ACLs are equal, ignoring repeated entries, which members drop. */
function isSame(a: readonly Grant[], b: readonly Grant[]): boolean {
  const textOf = (acl: readonly Grant[]): string =>
    [...new Set(acl.map(({ scheme, id, perms }) => JSON.stringify([scheme, id, perms])))].join()
  return textOf(a) === textOf(b)
}

async function remove(zk: Znodes, path: string, tenantPaths: readonly string[]): Promise<boolean> {
  const signal = AbortSignal.timeout(DELETE_MS)
  try {
    for (const top of [path, QUOTA_PATH + path]) {
      await ignoreErrorCode('noNode', zk.delete(top, { recursive: true, signal }))
    }
  } catch (error) {
    if (signal.aborted) return false
    throw error
  }
  // Also removes the empty parents of the quota.
  await zk.deleteQuota(path)
  await removeParents(zk, path, tenantPaths)
  return true
}

/**
 * Removes the empty ancestors of `path` that lie below the root of a tenant's subtree (one of
 * `tops`). They count against the tenant's quota, and their ACL doesn't let the tenant delete them.
 */
async function removeParents(zk: Znodes, path: string, tops: readonly string[]): Promise<void> {
  const isBelowTop = (at: string): boolean =>
    !tops.includes(at) && tops.some(top => isWithin(at, top))
  for (let parent = parentOf(path); isBelowTop(parent); parent = parentOf(parent)) {
    const found = await ignoreErrorCode('noNode', zk.getAcl(parent))
    if (found === undefined) continue
    const { numChildren, dataLength } = found.stat
    if (numChildren > 0 || dataLength > 0 || !isSame(found.acl, READ_ONLY)) return
    await zk.delete(parent)
  }
}
