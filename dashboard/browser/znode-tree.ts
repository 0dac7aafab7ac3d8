/** The expanded part of the znode tree, kept up to date by watches. */
import type { ZkClient } from '../../client/client.ts'
import { isWatchRefusal } from '../../client/errors.ts'
import type { Children } from '../../client/reads.ts'
import { hasErrorCode, retryTransient } from '../../client/retry.ts'
import type { WatchEvent } from '../../client/watches.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { faultText } from '../state/faults.ts'
import { foldersAbove, type OpenFolders, sortedNames } from '../state/tree.ts'
import { Observable } from './observable.ts'

export interface TreeState {
  readonly folders: OpenFolders
  /** The stats of the visible rows. */
  readonly stats: ReadonlyMap<string, Stat>
  readonly fault: string | undefined
}

/**
 * The shortest interval between two reads of a folder that keeps changing. Large folders wait
 * longer.
 */
const REREAD_MS = 500
const REREAD_MS_PER_CHILD = 0.05

export class ZnodeTree {
  readonly tree: Observable<TreeState> = new Observable<TreeState>({
    folders: new Map(),
    stats: new Map(),
    fault: undefined,
  })
  readonly #zk: ZkClient
  readonly #planned = new Set<string>()
  readonly #off: () => void
  #isOver = false

  constructor(zk: ZkClient) {
    this.#zk = zk
    this.#off = zk.on('state', state => {
      // The watches have ended with the session, so read all open folders again.
      if (state === 'expired') for (const path of this.tree.value.folders.keys()) this.#plan(path)
    })
  }

  /**
   * Stops updating the tree. Call this when the page switches to another view. Otherwise each open
   * folder would still be read again after every change.
   */
  end(): void {
    this.#isOver = true
    this.#off()
  }

  async open(path: string): Promise<void> {
    try {
      const { children } = await retryTransient(this.#zk, () => this.#list(path))
      this.#set(folders => folders.set(path, sortedNames(children)))
    } catch (error) {
      this.#set(folders => folders.delete(path))
      if (hasErrorCode(error, 'noNode')) return
      this.tree.set({ ...this.tree.value, fault: faultText(error) })
    }
  }

  /**
   * Lists a znode's children and sets a watch. If the member refuses the watch, the list is polled
   * instead.
   */
  async #list(path: string): Promise<Children> {
    try {
      return await this.#zk.getChildren(path, { watch: this.#changed })
    } catch (error) {
      if (!isWatchRefusal(error)) throw error
      return await this.#zk.getChildren(path).finally(() => this.#plan(path))
    }
  }

  close(path: string): void {
    this.#set(folders => folders.delete(path))
  }

  /** Opens all folders above a znode. */
  async reveal(path: string): Promise<void> {
    const closed = foldersAbove(path).filter(above => !this.tree.value.folders.has(above))
    await Promise.all(closed.map(above => this.open(above)))
  }

  /** Reads the stats of the znodes at `paths`, and forgets the stats of all other znodes. */
  async show(paths: readonly string[]): Promise<void> {
    try {
      const found = await Promise.all(
        paths.map(async path => {
          const stat = await this.#statOf(path)
          return [path, stat] as const
        }),
      )
      const stats = new Map<string, Stat>()
      for (const [path, stat] of found) if (stat !== undefined) stats.set(path, stat)
      this.tree.set({ ...this.tree.value, stats })
    } catch {
      // Keep the old stats. A lost connection is already reported at the top of the page.
    }
  }

  /**
   * Reads a znode's stat. Returns undefined if the znode is gone, or if this user may not read it.
   */
  async #statOf(path: string): Promise<Stat | undefined> {
    try {
      return await this.#zk.exists(path)
    } catch (error) {
      if (!hasErrorCode(error, 'noAuth')) throw error
      // The member sends no more events for this folder, so its rows would become outdated.
      if (this.tree.value.folders.has(path)) this.close(path)
      return undefined
    }
  }

  readonly #changed = ({ path }: WatchEvent): void => this.#plan(path)

  #plan(path: string): void {
    if (this.#isOver || this.#planned.has(path)) return
    this.#planned.add(path)
    const size = this.tree.value.folders.get(path)?.length ?? 0
    setTimeout(
      () => {
        this.#planned.delete(path)
        if (!this.#isOver && this.tree.value.folders.has(path)) void this.open(path)
      },
      Math.max(REREAD_MS, size * REREAD_MS_PER_CHILD),
    )
  }

  #set(change: (folders: Map<string, readonly string[]>) => unknown): void {
    const folders = new Map(this.tree.value.folders)
    change(folders)
    this.tree.set({ ...this.tree.value, folders, fault: undefined })
  }
}
