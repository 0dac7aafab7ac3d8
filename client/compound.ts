/** Operations that need several requests. They are not atomic. */
import { Perms } from '../lib/wire/opcodes.ts'
import { baseNameOf, parentOf, SYSTEM_PATH } from '../lib/wire/paths.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { ChildNameReader, type Requester } from './child-list.ts'
import { childPathOf } from './chroot.ts'
import {
  hasErrorCode,
  ignoreErrorCode,
  isRefusal,
  isRetryable,
  RetryBackoff,
  type RetryClient,
  raceWithAbort,
  retryTransient,
} from './retry.ts'
import type { Signal } from './send-request.ts'
import { walkSubtree } from './walk.ts'
import type { AclEntry, Created, CreateOptions, Data, ZnodeData } from './znodes.ts'

/** The methods of ZkClient that this file needs. */
interface Znodes extends RetryClient, Requester {
  readonly session: { readonly id: bigint } | undefined
  uuid(): string
  create(path: string, data: Data, options: Plain & Compound): Promise<Created>
  setData(path: string, data: Data, options: Versioned): Promise<Stat>
  delete(path: string, options?: Versioned): Promise<void>
  exists(path: string): Promise<Stat | undefined>
  getData(path: string, options: Versioned): Promise<ZnodeData>
  getChildren(path: string, options?: Versioned): Promise<{ readonly children: readonly string[] }>
  sync(path: string): Promise<void>
}

interface Versioned {
  readonly version?: number | undefined
  readonly signal?: Signal | undefined
}

/** How missing parents are created. */
interface Parents {
  readonly mode?: 'persistent' | 'container'
  readonly acl?: readonly AclEntry[] | undefined
  readonly signal?: Signal | undefined
}

/** The options of a plain create, which needs only one request. */
type Plain = CreateOptions & { readonly signal?: Signal | undefined }

/**
 * Runs `request`. If `parent` is missing, creates it with its missing ancestors and tries again.
 */
export async function retryWithParents<T>(
  zk: Znodes,
  parent: string,
  parents: Parents,
  request: () => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      // Give up if the missing parent is the client's root, which is possible only with a chroot.
      // The client can't create its chroot znode, because that znode's parent lies outside the
      // chroot.
      if (!hasErrorCode(error, 'noNode') || parent === '' || parent === '/') throw error
      // Try to create the deepest missing parent first, and go up only if that fails. Starting at
      // the top could fail, because the client may have no permissions on the ancestors that
      // already exist.
      const create = (): Promise<unknown> => zk.create(parent, null, parents)
      await ignoreErrorCode('nodeExists', retryWithParents(zk, parentOf(parent), parents, create))
    }
  }
}

/**
 * Creates a znode exactly once, even if answers are lost. The znode gets a unique name, and
 * `create` is repeated only if no znode with that name exists. The name has the same format as in
 * Curator's protection mode.
 */
export async function createProtected(
  zk: Znodes,
  path: string,
  create: (path: string) => Promise<Created>,
  signal: Signal | undefined,
): Promise<Created> {
  const retry = new RetryBackoff(zk, signal)
  const parent = parentOf(path) || '/'
  const prefix = `_c_${zk.uuid()}-${baseNameOf(path)}`
  for (;;) {
    try {
      return await create(childPathOf(parent, prefix))
    } catch (error) {
      if (!isRetryable(zk, error)) throw error
      // The create may have succeeded despite the error, so look for the znode. Look even if the
      // caller has aborted, because in that case the znode must be found in order to be deleted.
      const found = isRefusal(error)
        ? undefined
        : await retryTransient(zk, () => find(zk, parent, prefix))
      if (found !== undefined) return found
      await retry.after(error)
    }
  }
}

async function find(zk: Znodes, parent: string, prefix: string): Promise<Created | undefined> {
  // Sync before searching, because the current server may lag behind the one that created the
  // znode, and would then not list it.
  await zk.sync(parent)
  const names = (await ignoreErrorCode('noNode', zk.getChildren(parent)))?.children ?? []
  for (const path of names.filter(n => n.startsWith(prefix)).map(n => childPathOf(parent, n))) {
    const stat = await zk.exists(path)
    if (stat === undefined) continue
    if (stat.ephemeralOwner === 0n || stat.ephemeralOwner === zk.session?.id) return { path, stat }
    // The znode is ephemeral, and belongs to an earlier session of this client. It would disappear
    // as soon as the servers end that session, so delete it instead of using it.
    await ignoreErrorCode('noNode', zk.delete(path))
  }
  return undefined
}

/** Implements `create` with the options `parents` and `protected`. */
export async function createWithOptions(
  zk: Znodes,
  path: string,
  data: Data,
  { parents, protected: isProtected, signal, ...options }: Plain & Compound,
): Promise<Created> {
  // Give the parents the znode's ACL only if that ACL allows creating children. Otherwise nothing
  // could be created below the topmost new parent.
  const acl = options.acl?.some(({ perms }) => perms & Perms.create) ? options.acl : undefined
  const create = (at: string, more: Pick<Plain, 'signal'>): Promise<Created> => {
    const request = (): Promise<Created> => zk.create(at, data, { ...options, ...more })
    return parents ? retryWithParents(zk, parentOf(at), { acl, ...more }, request) : request()
  }
  if (!isProtected) return await create(path, { signal })
  if (signal?.aborted === true) throw signal.reason
  const created = createProtected(zk, path, at => create(at, {}), signal)
  // If the signal aborts, delete the znode as soon as it has been created. The caller never learns
  // the znode's name, and so can't delete it.
  return await raceWithAbort(created, signal, own => retryTransient(zk, () => zk.delete(own.path)))
}

export interface Compound {
  /**
   * Creates missing parents as empty, persistent znodes. They get the same ACL as the new znode, or
   * `OPEN` if that ACL doesn't allow creating children.
   */
  readonly parents?: boolean | undefined
  /**
   * Makes sure that a sequential znode is created exactly once, even if the connection is lost. As
   * in Curator, the znode's name gets a prefix of `_c_`, a UUID and `-`. If the answer is lost, the
   * client looks for that prefix to find out whether the znode was created.
   */
  readonly protected?: boolean | undefined
}

export async function createOrSet(
  zk: Znodes,
  path: string,
  data: Data,
  options: Plain & Pick<Compound, 'parents'>,
): Promise<Stat> {
  for (;;) {
    const stat =
      (await ignoreErrorCode('noNode', zk.setData(path, data, { signal: options.signal }))) ??
      (await ignoreErrorCode('nodeExists', zk.create(path, data, options)))?.stat
    if (stat !== undefined) return stat
  }
}

/**
 * Implements `ZkClient.update`. Returns the data that was written, and the znode's stat after the
 * write.
 */
export async function updateData(
  zk: Znodes,
  path: string,
  change: (current: ZnodeData | undefined) => Data | Promise<Data>,
  options: Plain & Pick<Compound, 'parents'>,
): Promise<{ readonly data: Data; readonly stat: Stat }> {
  const { signal } = options
  for (;;) {
    const current = await ignoreErrorCode('noNode', zk.getData(path, { signal }))
    const data = await change(current)
    try {
      if (current === undefined) return { data, stat: (await zk.create(path, data, options)).stat }
      return { data, stat: await zk.setData(path, data, { version: current.stat.version, signal }) }
    } catch (error) {
      // These errors mean that another client has changed the znode first. In that case, try again.
      const isLate =
        current === undefined
          ? hasErrorCode(error, 'nodeExists')
          : hasErrorCode(error, 'badVersion', 'noNode')
      if (!isLate) throw error
    }
  }
}

/**
 * Deletes a znode and everything below it, including znodes that other clients create meanwhile.
 * `/` itself is never deleted.
 */
export async function deleteTree(zk: Znodes, path: string, options: Versioned): Promise<void> {
  const { signal } = options
  if (path === '/') {
    for (let isEmpty = false; !isEmpty; ) isEmpty = await deleteBelow(zk, path, signal)
    return
  }
  // Try to delete the znode itself first. Servers check the permission and the version before they
  // check for children, so if either is wrong, this fails before any descendant is deleted.
  while (!(await isDeleted(zk.delete(path, options)))) await deleteBelow(zk, path, signal)
}

/**
 * Deletes the descendants of `top`. Returns false if one of them remains because another client has
 * given it a new child.
 */
async function deleteBelow(zk: Znodes, top: string, signal?: Signal): Promise<boolean> {
  const isGone = (path: string): Promise<boolean> =>
    isDeleted(ignoreErrorCode('noNode', zk.delete(path, { signal })))
  let isEmpty = true
  await walkSubtree(top, {
    enter: async path => {
      if (path !== top && (zk.chroot + path === SYSTEM_PATH || (await isGone(path))))
        return undefined
      return {
        state: null,
        children: await ignoreErrorCode('noNode', ChildNameReader.open(zk, path, signal)),
      }
    },
    leave: async path => {
      if (path !== top && !(await isGone(path))) isEmpty = false
    },
  })
  return isEmpty
}

/** Waits for a delete. Returns false if it failed because the znode has children. */
async function isDeleted(request: Promise<unknown>): Promise<boolean> {
  return (
    (await ignoreErrorCode(
      'notEmpty',
      request.then(() => true),
    )) === true
  )
}
