/**
 * The steps that recipes have in common. Each step is retried after a lost connection, and when a
 * server refuses it temporarily.
 */
import { parentOf, SYSTEM_PATH } from '../../lib/wire/paths.ts'
import { ABORTABLE_RULES, checkOptions, LIST_RULE, type OptionRules } from '../arguments.ts'
import { Chroot, childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { createProtected, retryWithParents } from '../compound.ts'
import type { Watched } from '../options.ts'
import type { Children } from '../reads.ts'
import {
  hasErrorCode,
  ignoreErrorCode,
  raceWithAbort,
  retryAlsoOverQuota,
  retryTransient,
} from '../retry.ts'
import type { Signal } from '../send-request.ts'
import type { Watcher } from '../watches.ts'
import type { AclEntry, Created, Data, ZnodeData } from '../znodes.ts'

export interface RecipeOptions {
  /** The ACL of all znodes that the recipe creates. Default: `OPEN`. */
  readonly acl?: readonly AclEntry[] | undefined
}

export interface Waiting {
  /**
   * Cancels the call when the signal aborts. For example, with `AbortSignal.timeout(1000)` the call
   * waits for at most a second.
   */
  readonly signal?: Signal | undefined
}

/**
 * The container znode that holds the helper znodes of `witness.ts`, which show whether a write was
 * applied. The path is relative to the client's chroot.
 */
export const WITNESSES_PATH = '/zkcluster-witnesses'
/**
 * The name of a persistent child that the counter recipe adds to its znode. If that znode is a
 * container, the child keeps the servers from deleting it.
 */
export const PLACEHOLDER_CHILD_NAME = 'zkcluster-keep'

interface Aborter {
  readonly signal: AbortSignal & Signal
  abort(reason?: unknown): void
}

/** The platform's AbortController, declared here because pure code has no platform types. */
export const AbortController: new () => Aborter = (
  globalThis as unknown as { readonly AbortController: new () => Aborter }
).AbortController

/**
 * Throws ZkError for wrong arguments of a recipe's constructor. `rules` describes the options that
 * only this recipe has.
 */
export function checkRecipe(
  operation: string,
  path: string,
  options: RecipeOptions,
  rules: OptionRules = {},
): void {
  new Chroot('').full(operation, path)
  checkOptions(options, { acl: LIST_RULE, ...rules }, { operation, path })
}

/**
 * Checks the options of a recipe's method, and returns the signal. Throws the signal's reason if it
 * has already aborted, and ZkError for unknown options.
 */
export function checkedSignalOf(
  options: Waiting,
  operation: string,
  path: string,
): Signal | undefined {
  checkOptions(options, ABORTABLE_RULES, { operation, path })
  if (options.signal?.aborted === true) throw options.signal.reason
  return options.signal ?? undefined
}

/**
 * Waits until `isDone` returns true. It is checked whenever the client's state or `isInDoubt`
 * changes.
 */
export async function waitForClientState(
  zk: ZkClient,
  isDone: () => boolean,
  signal: Signal | undefined,
): Promise<void> {
  const offs: (() => void)[] = []
  const done = new Promise<void>(resolve => {
    const check = (): void => {
      if (isDone()) resolve()
    }
    offs.push(zk.on('state', check), zk.on('doubt', check), zk.on('certain', check))
    check()
  })
  try {
    await raceWithAbort(done, signal)
  } finally {
    for (const off of offs) off()
  }
}

/**
 * Waits until a watch at `path` fires or the session ends. The callback `arm` must send the request
 * that sets the watch. It can return true to skip the wait. The wait is also skipped if `arm` fails
 * with `noNode`, because no watch was set in that case. The watch is always removed at the end.
 * Afterwards, the caller must check its condition again, because it may still not hold.
 */
export async function waitForEvent(
  zk: ZkClient,
  path: string,
  arm: (watched: Watched) => Promise<unknown>,
  signal: Signal | undefined,
): Promise<void> {
  let wake = (): void => {}
  const event = new Promise<void>(resolve => {
    wake = resolve
  })
  const watch: Watcher = () => wake()
  const offs = [zk.on('expired', () => wake()), zk.on('closed', () => wake())]
  const over = new AbortController()
  const armed = retryTransient(zk, () => arm({ watch, signal: over.signal }), over.signal).catch(
    (error: unknown) => {
      if (hasErrorCode(error, 'noNode')) return true
      throw error
    },
  )
  try {
    await raceWithAbort(
      Promise.race([event, armed.then(result => (result === true ? undefined : event))]),
      signal,
    )
  } finally {
    for (const off of offs) off()
    over.abort()
    void Promise.allSettled([armed])
      .then(() => zk.removeWatches(path, 'any', { watch }))
      .catch(() => {})
  }
}

/**
 * Runs `request`. If `parent` is missing, creates it and its ancestors as containers and tries
 * again.
 */
export async function retryWithContainers<T>(
  zk: ZkClient,
  parent: string,
  { acl }: RecipeOptions,
  request: () => Promise<T>,
): Promise<T> {
  return await retryWithParents(zk, parent, { mode: 'container', acl }, request)
}

/** Creates a znode and its missing parents. Returns undefined if the znode exists already. */
export async function createIfMissing(
  zk: ZkClient,
  path: string,
  data: Data,
  mode: 'persistent' | 'ephemeral' | 'container',
  options: RecipeOptions,
  signal?: Signal,
): Promise<Created | undefined> {
  const create = (): Promise<Created> => zk.create(path, data, { mode, acl: options.acl })
  const request = retryTransient(
    zk,
    () => retryWithContainers(zk, parentOf(path), options, create),
    signal,
  )
  return await ignoreErrorCode('nodeExists', request)
}

/** Returns the content of a znode, or undefined if the znode does not exist. */
export async function getDataIfExists(
  zk: ZkClient,
  path: string,
  signal?: Signal,
): Promise<ZnodeData | undefined> {
  const request = retryTransient(zk, () => zk.getData(path), signal)
  return await ignoreErrorCode('noNode', request)
}

/** Returns the names of the children, or an empty list if the znode does not exist. */
export async function getChildrenOrEmpty(
  zk: ZkClient,
  path: string,
  { watch, signal }: Watched = {},
): Promise<readonly string[]> {
  const request = retryTransient(zk, () => zk.getChildren(path, { watch }), signal)
  return participantsOf(zk, path, (await ignoreErrorCode('noNode', request))?.children ?? [])
}

/**
 * Returns the sorted names of a znode's children. If the znode is missing, it is created as a
 * container, because a child watch can only be set on an existing znode.
 */
export async function sortedChildren(
  zk: ZkClient,
  path: string,
  options: RecipeOptions,
  { watch, signal }: Watched,
): Promise<readonly string[]> {
  const list = (): Promise<Children> => zk.getChildren(path, { watch })
  const { children } = await retryAlsoOverQuota(
    zk,
    () => retryWithContainers(zk, path, options, list),
    signal,
  )
  return participantsOf(zk, path, children).sort()
}

/**
 * Returns the child names that stand for participants in a recipe. It leaves out /zookeeper and the
 * helper znodes that recipes create.
 */
function participantsOf(zk: ZkClient, path: string, names: readonly string[]): string[] {
  return names.filter(name => {
    const child = childPathOf(path, name)
    return (
      name !== PLACEHOLDER_CHILD_NAME &&
      child !== WITNESSES_PATH &&
      zk.chroot + child !== SYSTEM_PATH
    )
  })
}

/** Creates an ephemeral sequential znode. A retry after a lost reply doesn't create a duplicate. */
export async function createOwnZnode(
  zk: ZkClient,
  parent: string,
  name: string,
  data: Data,
  options: RecipeOptions,
  signal: Signal | undefined,
): Promise<Created> {
  const kind = { mode: 'ephemeral', sequential: true, acl: options.acl } as const
  const create = (path: string): Promise<Created> => {
    return retryWithContainers(zk, parent, options, () => zk.create(path, data, kind))
  }
  return await createProtected(zk, childPathOf(parent, name), create, signal)
}

/** Deletes a znode if it is there. */
export async function deleteIfExists(zk: ZkClient, path: string, signal?: Signal): Promise<void> {
  const request = retryTransient(zk, () => zk.delete(path), signal)
  await ignoreErrorCode('noNode', request)
}

/** Deletes an ephemeral znode with a unique name. Its session may have ended already. */
export async function removeOwnZnode(zk: ZkClient, path: string): Promise<void> {
  await awaitRemoval(zk, deleteIfExists(zk, path))
}

/**
 * Waits until `removal` has deleted an ephemeral znode. Stops waiting if the client has been
 * disconnected for so long that its session may have expired. The session and its znode may still
 * exist even then, because sessions survive a restart of the servers. So `removal` keeps running in
 * the background, and deletes the znode once a server can be reached.
 */
export async function awaitRemoval(zk: ZkClient, removal: Promise<void>): Promise<void> {
  const over = new AbortController()
  const isCutOff = (): boolean => zk.state !== 'connected' && zk.isInDoubt
  try {
    await Promise.race([removal, waitForClientState(zk, isCutOff, over.signal)])
  } catch (error) {
    // If the client is closing or its session has ended, the error doesn't matter, because the
    // ephemeral znode is deleted with the session.
    if (!hasErrorCode(error, 'closing') && !zk.isOver) throw error
  } finally {
    over.abort()
  }
}
