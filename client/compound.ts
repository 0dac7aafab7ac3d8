/** Operations that need several requests. They are not atomic. */
import { Perms } from '../lib/wire/opcodes.ts'
import { nameOf, parentOf, SYSTEM_PATH } from '../lib/wire/paths.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import type { Signal } from './ask.ts'
import { ChildList, type Requester } from './child-list.ts'
import { childOf } from './chroot.ts'
import {
  hasCode,
  isRefusal,
  isRetryable,
  orAbort,
  persist,
  Retry,
  type RetryClient,
  unless,
} from './persist.ts'
import { walkSubtree } from './walk.ts'
import type { AclEntry, Created, CreateOptions, Data, ZnodeData } from './znodes.ts'

/** The part of a ZkClient that matters here. */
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

/** The options of a single request. */
type Plain = CreateOptions & { readonly signal?: Signal | undefined }

/** Repeats `request` after it has created `parent` and the missing znodes above it. */
export async function below<T>(
  zk: Znodes,
  parent: string,
  parents: Parents,
  request: () => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      // The root is missing only if it is a chroot, which lies outside the client's subtree.
      if (!hasCode(error, 'noNode') || parent === '' || parent === '/') throw error
      // From the bottom up, because the client may have no rights in the znodes that exist.
      const create = (): Promise<unknown> => zk.create(parent, null, parents)
      await unless('nodeExists', below(zk, parentOf(parent), parents, create))
    }
  }
}

/**
 * Creates a znode once, also if answers are lost: `create` is repeated only if no znode has its
 * unique name. The names are those of Curator's protection mode.
 */
export async function createProtected(
  zk: Znodes,
  path: string,
  create: (path: string) => Promise<Created>,
  signal: Signal | undefined,
): Promise<Created> {
  const retry = new Retry(zk, signal)
  const parent = parentOf(path) || '/'
  const prefix = `_c_${zk.uuid()}-${nameOf(path)}`
  for (;;) {
    try {
      return await create(childOf(parent, prefix))
    } catch (error) {
      if (!isRetryable(zk, error)) throw error
      // Also after an abort, because the caller must then delete the znode.
      const found = isRefusal(error) ? undefined : await persist(zk, () => find(zk, parent, prefix))
      if (found !== undefined) return found
      await retry.after(error)
    }
  }
}

async function find(zk: Znodes, parent: string, prefix: string): Promise<Created | undefined> {
  // The server may be behind the one that has created the znode.
  await zk.sync(parent)
  const names = (await unless('noNode', zk.getChildren(parent)))?.children ?? []
  for (const path of names.filter(n => n.startsWith(prefix)).map(n => childOf(parent, n))) {
    const stat = await zk.exists(path)
    if (stat === undefined) continue
    if (stat.ephemeralOwner === 0n || stat.ephemeralOwner === zk.session?.id) return { path, stat }
    // The client has given up that session, and the servers are about to end it.
    await unless('noNode', zk.delete(path))
  }
  return undefined
}

/** `create` with the options `parents` and `protected`. */
export async function createWith(
  zk: Znodes,
  path: string,
  data: Data,
  { parents, protected: isProtected, signal, ...options }: Plain & Compound,
): Promise<Created> {
  // With an ACL that permits no children, the first parent would be the last znode.
  const acl = options.acl?.some(({ perms }) => perms & Perms.create) ? options.acl : undefined
  const create = (at: string, more: Pick<Plain, 'signal'>): Promise<Created> => {
    const request = (): Promise<Created> => zk.create(at, data, { ...options, ...more })
    return parents ? below(zk, parentOf(at), { acl, ...more }, request) : request()
  }
  if (!isProtected) return await create(path, { signal })
  if (signal?.aborted === true) throw signal.reason
  const created = createProtected(zk, path, at => create(at, {}), signal)
  // The caller never learns the name, so it could not delete the znode.
  return await orAbort(created, signal, own => persist(zk, () => zk.delete(own.path)))
}

export interface Compound {
  /**
   * Creates missing parents, persistent and empty. They get the same ACL, or `OPEN` if that permits
   * no children.
   */
  readonly parents?: boolean | undefined
  /**
   * Puts `_c_`, a UUID and `-` before the name, as Curator does. After a lost answer the client finds
   * the znode by that name, so a sequential znode is created exactly once.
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
      (await unless('noNode', zk.setData(path, data, { signal: options.signal }))) ??
      (await unless('nodeExists', zk.create(path, data, options)))?.stat
    if (stat !== undefined) return stat
  }
}

/** Returns the data that was written, and the stat after that. */
export async function update(
  zk: Znodes,
  path: string,
  change: (current: ZnodeData | undefined) => Data | Promise<Data>,
  options: Plain & Pick<Compound, 'parents'>,
): Promise<{ readonly data: Data; readonly stat: Stat }> {
  const { signal } = options
  for (;;) {
    const current = await unless('noNode', zk.getData(path, { signal }))
    const data = await change(current)
    try {
      if (current === undefined) return { data, stat: (await zk.create(path, data, options)).stat }
      return { data, stat: await zk.setData(path, data, { version: current.stat.version, signal }) }
    } catch (error) {
      // Another client was faster.
      const isLate =
        current === undefined
          ? hasCode(error, 'nodeExists')
          : hasCode(error, 'badVersion', 'noNode')
      if (!isLate) throw error
    }
  }
}

/** Deletes a znode and all below it, also what others create meanwhile. The root itself stays. */
export async function deleteTree(zk: Znodes, path: string, options: Versioned): Promise<void> {
  const { signal } = options
  if (path === '/') {
    for (let isEmpty = false; !isEmpty; ) isEmpty = await deleteBelow(zk, path, signal)
    return
  }
  // Servers check the right and the version before the children, so a refusal deletes nothing.
  while (!(await isDeleted(zk.delete(path, options)))) await deleteBelow(zk, path, signal)
}

/** False if a znode stays, because another client has given it a new child. */
async function deleteBelow(zk: Znodes, top: string, signal?: Signal): Promise<boolean> {
  const isGone = (path: string): Promise<boolean> =>
    isDeleted(unless('noNode', zk.delete(path, { signal })))
  let isEmpty = true
  await walkSubtree(top, {
    enter: async path => {
      if (path !== top && (zk.chroot + path === SYSTEM_PATH || (await isGone(path))))
        return undefined
      return { state: null, children: await unless('noNode', ChildList.open(zk, path, signal)) }
    },
    leave: async path => {
      if (path !== top && !(await isGone(path))) isEmpty = false
    },
  })
  return isEmpty
}

/** False if the znode has children. */
async function isDeleted(request: Promise<unknown>): Promise<boolean> {
  return (
    (await unless(
      'notEmpty',
      request.then(() => true),
    )) === true
  )
}
