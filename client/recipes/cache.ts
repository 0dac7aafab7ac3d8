/**
 * Keeps a local copy of a subtree. A persistent recursive watch reports which znodes have changed,
 * and the cache reads each of them again. So a cached znode never reverts to an older value. The
 * cache reports a change only after it has read the new content.
 */
import { RingQueue } from '../../lib/base/ring.ts'
import { baseNameOf, parentOf } from '../../lib/wire/paths.ts'
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { hasErrorCode, raceWithAbort, retryTransient } from '../retry.ts'
import type { Watch } from '../watch.ts'
import type { WatchEvent } from '../watches.ts'
import type { ZnodeData } from '../znodes.ts'
import { CacheChanges, isSameVersion } from './cache-changes.ts'
import { AbortController, checkedSignalOf, type Waiting } from './steps.ts'

/**
 * The limit of concurrent reads. If all requests for a large subtree were sent at once, the last
 * ones would time out.
 */
const READS_MAX = 256

/**
 * Represents a caller that is waiting until certain znodes have been read again. Reads are numbered
 * in order. `open` maps each of those znodes to the number of the earliest read that is good
 * enough. An earlier read may have missed a change.
 */
interface Round {
  readonly open: Map<string, number>
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

interface Content {
  readonly value: ZnodeData | undefined
  /** The names of the children, if they were read. */
  readonly names: readonly string[]
}

const NOTHING: Content = { value: undefined, names: [] }

/** A copy of a subtree in memory, which keeps itself up to date. Create it with `Cache.open`. */
export class Cache {
  readonly #zk: ZkClient
  readonly #root: string
  readonly #values = new Map<string, ZnodeData>()
  readonly #names = new Map<string, Set<string>>()
  /** The znodes to read. The value is true if their children must be read too. */
  readonly #todo = new Map<string, boolean>()
  /**
   * The paths of `#todo` whose read can start, in order. Taking the first key of `#todo` instead
   * would take quadratic time, because each new iterator of a Map skips all deleted entries again.
   */
  readonly #ready = new RingQueue<string>()
  /** The sequence number of the read in flight for each path. */
  readonly #reading = new Map<string, number>()
  #reads = 0
  readonly #rounds = new Set<Round>()
  readonly #feeds = new Set<CacheChanges>()
  #watch: Watch | undefined = undefined
  /** True from the moment that the connection is lost until the watch reports `reconnected`. */
  #isCutOff = false
  #off = (): void => {}
  readonly #over = new AbortController()
  #error: unknown = undefined

  /**
   * Creates a cache, and resolves once it has read the whole subtree. Rejects with `noAuth` if
   * this client may not read the znode at `path`. Descendants that it may not read are left out.
   */
  static async open(zk: ZkClient, path: string, options: Waiting = {}): Promise<Cache> {
    const signal = checkedSignalOf(options, 'open', path)
    const cache = new Cache(zk, path)
    try {
      await raceWithAbort(cache.#load(), signal)
      return cache
    } catch (error) {
      cache.close()
      throw error
    }
  }

  private constructor(zk: ZkClient, path: string) {
    this.#zk = zk
    this.#root = path
  }

  /** The content of a znode, or undefined if it does not exist. */
  get(path: string): ZnodeData | undefined {
    return this.#values.get(path)
  }

  /** The names of the children, sorted. */
  children(path: string): readonly string[] {
    return [...(this.#names.get(path) ?? [])].sort()
  }

  /** The number of znodes. */
  get size(): number {
    return this.#values.size
  }

  /** All paths with their content. */
  entries(): IterableIterator<[string, ZnodeData]> {
    return this.#values.entries()
  }

  /**
   * Whether the cache is up to date. It is false while the client is disconnected, and while the
   * cache is still reading znodes that are known to have changed. The cache then shows an earlier
   * state.
   */
  get isCurrent(): boolean {
    const isIdle = this.#todo.size === 0 && this.#reading.size === 0
    return isIdle && !this.#isCutOff && !this.#isOver && this.#zk.state === 'connected'
  }

  /**
   * Waits until the cache contains every write that was acknowledged to any client before this
   * call.
   */
  async sync(): Promise<void> {
    await this.#persist(() => this.#zk.sync(this.#root))
    // Servers send no event if the root gets an ACL that keeps this client out.
    this.#plan(this.#root, false)
    await this.#round()
  }

  /**
   * Yields an `added` change for each znode that is already in the cache, and then each further
   * change. If your loop is slower than the changes, it skips intermediate values, but it always
   * gets the latest one.
   */
  [Symbol.asyncIterator](): CacheChanges {
    const feed: CacheChanges = new CacheChanges(this.#values, () => this.#feeds.delete(feed))
    if (this.#isOver) feed.end()
    else this.#feeds.add(feed)
    return feed
  }

  /**
   * Stops updating the cache, and ends all `for await` loops over it. You can still read the last
   * content.
   */
  close(): void {
    this.#end(undefined)
    void this.#watch?.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end(undefined)
    await this.#watch?.close()
  }

  get #isOver(): boolean {
    return this.#over.signal.aborted
  }

  #persist<T>(request: () => Promise<T>): Promise<T> {
    return retryTransient(this.#zk, request, this.#over.signal)
  }

  async #load(): Promise<void> {
    this.#off = this.#zk.on('state', (state, error) => {
      if (state === 'connecting') this.#isCutOff = true
      if (this.#zk.isOver) this.#end(error)
    })
    const watch = (event: WatchEvent): void => this.#changed(event)
    this.#watch = await this.#persist(() => {
      return this.#zk.addWatch(this.#root, { recursive: true, watch })
    })
    if (this.#isOver) void this.#watch.close()
    this.#plan(this.#root, true)
    await this.#round()
  }

  #changed({ type, path }: WatchEvent): void {
    if (this.#isOver) return
    if (type === 'reconnected') {
      // Servers don't report the changes made while the client was disconnected, so read everything
      // again.
      this.#isCutOff = false
      this.#plan(this.#root, true)
    } else if (type === 'deleted') this.#drop(path)
    else this.#plan(path, false)
  }

  #plan(path: string, isDeep: boolean): void {
    this.#note(path, isDeep)
    this.#readNext()
  }

  /**
   * Notes that a znode must be read. If a read of it is in flight, that read may miss the change,
   * so the znode becomes ready for another read when that one has ended.
   */
  #note(path: string, isDeep: boolean): void {
    const wasDeep = this.#todo.get(path)
    if (wasDeep === undefined && !this.#reading.has(path)) this.#ready.push(path)
    this.#todo.set(path, isDeep || wasDeep === true)
  }

  #readNext(): void {
    while (this.#reading.size < READS_MAX && !this.#isOver) {
      const path = this.#ready.shift()
      if (path === undefined) return
      const isDeep = this.#todo.get(path) === true
      this.#todo.delete(path)
      const read = ++this.#reads
      this.#reading.set(path, read)
      void this.#read(path, isDeep, read)
    }
  }

  async #read(path: string, isDeep: boolean, read: number): Promise<void> {
    try {
      const { value, names } = await this.#persist(() => this.#fetch(path, isDeep))
      if (this.#isOver) return
      this.#reading.delete(path)
      if (this.#todo.has(path)) this.#ready.push(path)
      if (value === undefined) this.#drop(path)
      else this.#keep(path, value)
      const isListed = isDeep && value !== undefined
      const children = isListed ? this.#compare(path, names) : []
      this.#finish(path, read, children)
      this.#readNext()
    } catch (error) {
      this.#end(error)
      void this.#watch?.close()
    }
  }

  async #fetch(path: string, isDeep: boolean): Promise<Content> {
    const known = this.#values.get(path)
    try {
      if (!isDeep) return { value: await this.#zk.getData(path), names: [] }
      if (known === undefined) {
        const [value, { children }] = await Promise.all([
          this.#zk.getData(path),
          this.#zk.getChildren(path),
        ])
        return { value, names: children }
      }
      const { children, stat } = await this.#zk.getChildren(path)
      const value = isSameVersion(known, { stat }) ? known : await this.#zk.getData(path)
      return { value, names: children }
    } catch (error) {
      if (hasErrorCode(error, 'noNode')) return NOTHING
      // An unreadable root is an error, because a wrong password must not look like an empty tree.
      if (hasErrorCode(error, 'noAuth') && path !== this.#root) return NOTHING
      throw error
    }
  }

  /**
   * Schedules a read of every child, and returns their paths. This includes cached children that
   * are missing from `names`, because they may have been created after `names` was read.
   */
  #compare(path: string, names: readonly string[]): readonly string[] {
    const all = new Set([...names, ...(this.#names.get(path) ?? [])])
    const paths = [...all].map(name => childPathOf(path, name))
    for (const each of paths) this.#note(each, true)
    return paths
  }

  #keep(path: string, value: ZnodeData): void {
    const isNew = !isSameVersion(this.#values.get(path), value)
    this.#values.set(path, value)
    if (!isNew) return
    if (path !== this.#root) {
      const parent = parentOf(path) || '/'
      const names = this.#names.get(parent)
      if (names === undefined) this.#names.set(parent, new Set([baseNameOf(path)]))
      else names.add(baseNameOf(path))
    }
    for (const feed of this.#feeds) feed.changed(path)
  }

  /** Removes a znode that no longer exists. */
  #drop(path: string): void {
    // If a read of this znode is in flight, don't remove the znode yet, but schedule another read.
    // Otherwise the outdated result of the first read could put the znode back into the cache.
    if (this.#reading.has(path)) {
      this.#note(path, false)
      return
    }
    for (const name of this.#names.get(path) ?? []) this.#drop(childPathOf(path, name))
    if (!this.#values.delete(path)) return
    const parent = parentOf(path) || '/'
    const siblings = this.#names.get(parent)
    siblings?.delete(baseNameOf(path))
    if (siblings?.size === 0) this.#names.delete(parent)
    for (const feed of this.#feeds) feed.changed(path)
  }

  /** Waits until the cache has read every znode that is currently known to have changed. */
  async #round(): Promise<void> {
    if (this.#isOver) throw this.#error
    const open = new Map(this.#reading)
    // For a znode that has changed again since its current read was sent, wait for the next read,
    // because the current one may miss that change.
    for (const path of this.#todo.keys()) open.set(path, this.#reads + 1)
    if (open.size === 0) return
    await new Promise<void>((resolve, reject) => this.#rounds.add({ open, resolve, reject }))
  }

  #finish(path: string, read: number, children: readonly string[]): void {
    for (const round of this.#rounds) {
      const from = round.open.get(path)
      if (from === undefined) continue
      if (read >= from) round.open.delete(path)
      // The children count even if this read was too early, because the next one may not list them.
      for (const child of children) round.open.set(child, this.#reads + 1)
      if (round.open.size > 0) continue
      this.#rounds.delete(round)
      round.resolve()
    }
  }

  #end(error: unknown): void {
    if (this.#isOver) return
    this.#error = error ?? new Error('the cache is closed')
    this.#over.abort(this.#error)
    this.#off()
    for (const { reject } of this.#rounds) reject(this.#error)
    this.#rounds.clear()
    // While the client is being closed, a read may fail with `closing` before the client's state
    // changes. That is a normal end, so the `for await` loops over the cache must not throw.
    const fault = hasErrorCode(error, 'closing') ? undefined : error
    for (const feed of this.#feeds) feed.end(fault)
    this.#feeds.clear()
  }
}
