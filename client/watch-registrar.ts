/** Adds and removes persistent watches, and the one-shot watches that `for await` loops use. */
import { AddWatchMode, WatcherType } from '../lib/wire/opcodes.ts'
import { OPERATIONS } from '../lib/wire/records/operations.ts'
import type { Chroot } from './chroot.ts'
import type { SessionDriver } from './driver.ts'
import { type Asked, ZkError } from './errors.ts'
import type { RemovalOptions, WatchOptions } from './options.ts'
import { type Signal, sendOperation, sendRequest } from './send-request.ts'
import type { LastingKind, WatchType } from './server-watches.ts'
import { Watch } from './watch.ts'
import type { Watcher, WatchKind } from './watches.ts'

export type { WatchType }

const REMOVED: Readonly<Record<WatchType, readonly [number, readonly WatchKind[]]>> = {
  children: [WatcherType.children, ['child']],
  data: [WatcherType.data, ['data', 'exist']],
  any: [WatcherType.any, ['data', 'exist', 'child', 'persistent', 'recursive']],
  persistent: [WatcherType.persistent, ['persistent']],
  recursive: [WatcherType.persistentRecursive, ['recursive']],
}

const MODES = { persistent: AddWatchMode.persistent, recursive: AddWatchMode.persistentRecursive }

export class WatchRegistrar {
  readonly #driver: SessionDriver
  readonly #chroot: Chroot

  constructor(driver: SessionDriver, chroot: Chroot) {
    this.#driver = driver
    this.#chroot = chroot
  }

  async open(path: string, { recursive, watch: given, signal }: WatchOptions): Promise<Watch> {
    const full = this.#chroot.full('addWatch', path)
    const { watches } = this.#driver
    const kind = recursive ? 'recursive' : 'persistent'
    const watch = this.#watch(async () => {
      if (watches.remove(kind, full, notify)) await removeUnusedServerWatches(this.#driver, full)
    })
    const notify = given ?? watch.notify
    // Register the watcher before sending the request. Otherwise, closing another watch of this
    // path in the meantime would remove the watch from the server.
    watches.add(kind, full, notify, this.#chroot)
    try {
      const added = this.#add(kind, path, signal)
      const isShared = kind === 'persistent' && watches.has('recursive', full)
      await Promise.all([added, isShared && this.#keepRecursive(path)])
    } catch (error) {
      void watch.close()
      throw error
    }
    return watch
  }

  async #add(kind: LastingKind, path: string, signal: Signal | undefined): Promise<void> {
    const fields = { path: this.#chroot.add(path), type: MODES[kind] }
    const { type, write, read } = OPERATIONS.addWatch
    await sendRequest(
      this.#driver,
      {
        operation: 'addWatch',
        path,
        type,
        isWrite: false,
        write: writer => {
          write(writer, fields)
          this.#driver.watches.server.added(kind, fields.path)
        },
        read,
      },
      signal,
    )
  }

  /**
   * Sets a path's recursive watch again after a persistent watch was added at the same path.
   * Servers before 3.9 keep only one of the two, so the persistent watch has replaced the recursive
   * one. The client prefers the recursive watch, because its events include those of the persistent
   * watch. On those servers, events can be lost until the recursive watch is set again.
   */
  async #keepRecursive(path: string): Promise<void> {
    const fields = { path: this.#chroot.add(path), type: WatcherType.persistentRecursive }
    const isKept = sendOperation(this.#driver, 'checkWatches', path, fields, undefined).then(
      () => true,
      () => false,
    )
    await this.#add('recursive', path, undefined)
    if (!(await isKept)) this.#driver.watches.interrupted('recursive', fields.path)
  }

  async remove(
    path: string,
    type: WatchType,
    { local, watch, signal }: RemovalOptions,
  ): Promise<readonly WatchKind[]> {
    const asked = { operation: 'removeWatches', path }
    if (!Object.hasOwn(REMOVED, type)) {
      const reason = `type is ${type}; expected ${Object.keys(REMOVED).join(', ')}`
      throw new ZkError('badArguments', asked, { reason })
    }
    const full = this.#chroot.full('removeWatches', path)
    const { session, watches } = this.#driver
    // One watch on the server may serve several watcher functions in this client. If other watchers
    // may still need the server's watch, remove the matching functions only from the client's own
    // list. `removeUnusedServerWatches` then removes the server's watch if no watcher is left for
    // it.
    const isShared = watch !== undefined || (type !== 'any' && watches.server.covers('data', full))
    if (!isShared) {
      const isLocal = local && session.state === 'connecting'
      if (!isLocal) await removeFromServer(this.#driver, asked, full, type, signal)
      return this.#removeWatchers(full, type, undefined)
    }
    const kinds = this.#removeWatchers(full, type, watch)
    if (kinds.length > 0) await removeUnusedServerWatches(this.#driver, full)
    else if (watch === undefined) throw new ZkError('noWatcher', asked)
    return kinds
  }

  #removeWatchers(full: string, type: WatchType, only: Watcher | undefined): readonly WatchKind[] {
    const { watches, openWatches } = this.#driver
    return REMOVED[type][1].filter(kind => {
      if (only !== undefined) return watches.remove(kind, full, only)
      const removed = watches.removeAll([kind], full)
      for (const watch of openWatches) if (removed.has(watch.notify)) void watch.close()
      return removed.size > 0
    })
  }

  /** Returns a Watch that collects the events of one-shot watches at a path. */
  once(path: string): Watch {
    const full = this.#chroot.full('follow', path)
    const watch = this.#watch(async () => {
      // Remove the watch from the server in the background, so that leaving a `for await` loop
      // doesn't have to wait for the answer.
      if (this.#removeWatchers(full, 'data', watch.notify).length > 0)
        void removeUnusedServerWatches(this.#driver, full)
    })
    return watch
  }

  /** Creates a Watch that ends with the session. */
  #watch(onClose: () => Promise<void>): Watch {
    const { openWatches } = this.#driver
    const watch = new Watch(async () => {
      openWatches.delete(watch)
      await onClose()
    })
    openWatches.add(watch)
    return watch
  }
}

/**
 * Removes the server's watches at a full path if no watcher needs them. Never rejects: if the
 * removal fails, the client simply drops further events, since they have no watcher.
 */
export async function removeUnusedServerWatches(
  driver: SessionDriver,
  path: string,
): Promise<void> {
  // Without a connection there is nothing to remove, because the next connection restores only the
  // watches that are still needed.
  if (driver.session.state === 'connecting' || driver.session.isOver) return
  const asked = { operation: 'removeWatches', path }
  const types = driver.watches.unneeded(path, () => void removeUnusedServerWatches(driver, path))
  await Promise.allSettled(types.map(type => removeFromServer(driver, asked, path, type)))
}

async function removeFromServer(
  driver: SessionDriver,
  asked: Asked,
  path: string,
  watchType: WatchType,
  signal?: Signal,
): Promise<void> {
  const { type, write, read } = OPERATIONS.removeWatches
  await sendRequest(
    driver,
    {
      ...asked,
      type,
      isWrite: false,
      write: writer => {
        write(writer, { path, type: REMOVED[watchType][0] })
        driver.watches.server.removed(watchType, path)
      },
      read,
    },
    signal,
  )
}
