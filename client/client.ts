/** The operations of ZooKeeper 3.9 as promises. */
/// <reference lib="esnext.disposable" preserve="true" />
import { CONFIG_PATH } from '../lib/wire/paths.ts'
import { readStat, type Stat } from '../lib/wire/records/data.ts'
import type { FieldsOf, OperationName, ResultOf } from '../lib/wire/records/operations.ts'
import {
  ABORTABLE,
  COUNT,
  checkArgument,
  checkNoMore,
  checkOptions,
  FUNCTION,
  NO_OPTIONS,
} from './arguments.ts'
import { ask, askFor, type Request } from './ask.ts'
import { Chroot } from './chroot.ts'
import { type Compound, createOrSet, createWith, deleteTree, update } from './compound.ts'
import type { Driver } from './driver.ts'
import type { ClientEvent, StateListener } from './events.ts'
import { follow } from './follow.ts'
import { authInfoOf } from './login.ts'
import * as multi from './multi.ts'
import {
  type Abortable,
  type DeleteOptions,
  type Reconfiguration,
  type RemovalOptions,
  RULES,
  type UpsertOptions,
  type Versioned,
  type Watched,
  type WatchOptions,
} from './options.ts'
import { deleteQuota, getQuota, type Quota, type QuotaLimits, setQuota } from './quota.ts'
import { askRead, type Children, EXISTS, GET_CHILDREN, GET_DATA } from './reads.ts'
import type { WatchType } from './server-watches.ts'
import type { Credentials, SessionState } from './session.ts'
import type { Watch } from './watch.ts'
import type { WatchKind } from './watches.ts'
import { Watching } from './watching.ts'
import * as znodes from './znodes.ts'

export interface Identity {
  readonly scheme: string
  readonly user: string
}

/**
 * A session with an ensemble. Requests are pipelined and executed in order. A request that fails
 * rejects with ZkError, and none waits longer than the session timeout.
 */
export class ZkClient {
  readonly #driver: Driver
  readonly #chroot: Chroot
  readonly #watching: Watching

  constructor(driver: Driver, chroot: string = '') {
    this.#driver = driver
    this.#chroot = new Chroot(chroot)
    this.#watching = new Watching(driver, this.#chroot)
  }

  get state(): SessionState {
    return this.#driver.session.state
  }

  /** True once the client was closed, or its session has expired and `renew` is off. */
  get isOver(): boolean {
    return this.#driver.session.isOver
  }

  /** `host:port` of the server to which the client is connected or connecting. */
  get server(): string | undefined {
    return this.#driver.server
  }

  /** The path on the server that this client uses as its root, or '' if it has no chroot. */
  get chroot(): string {
    return this.#chroot.prefix
  }

  /** The session timeout negotiated with the server. */
  get sessionTimeoutMs(): number {
    return this.#driver.session.timeoutMs
  }

  /** The id and password of the session, or undefined before the first connection. */
  get session(): Credentials | undefined {
    return this.#driver.session.credentials
  }

  /** The zxid of the newest answer, which identifies the latest state that this client has seen. */
  get lastZxid(): bigint {
    return this.#driver.session.lastZxid
  }

  /**
   * True if the session may have expired, because the leader may not have heard from this client
   * within the session timeout. Its ephemeral znodes and locks may then be gone.
   */
  get isInDoubt(): boolean {
    return this.#driver.isInDoubt
  }

  /**
   * Keeps `isInDoubt` accurate even if the server has lost contact with the leader but still
   * answers. The client then sends a sync ten times per session timeout, and counts only answers
   * that come from the leader. Call this method before you create the ephemeral znode, as the lock
   * recipe does. Returns a function that ends the guard.
   */
  guardSession(): () => void {
    return this.#driver.guard()
  }

  /** Calls `listener` each time the event occurs. Returns a function that removes the listener. */
  on(event: ClientEvent, listener: StateListener): () => void {
    return this.#driver.events.add(event, listener)
  }

  /** Like `on`, but only for the next event. */
  once(event: ClientEvent, listener: StateListener): () => void {
    return this.#driver.events.add(event, listener, true)
  }

  /** Removes a listener that was added with `on` or `once`. */
  off(event: ClientEvent, listener: StateListener): void {
    this.#driver.events.remove(event, listener)
  }

  /**
   * Waits before a refused request is repeated: up to 0.1 s after the first failure, twice as long
   * after each further one, and at most 2 s. The wait ends early when the state of the client
   * changes.
   */
  async backOff(failures: number, options: Abortable = NO_OPTIONS): Promise<void> {
    const asked = { operation: 'backOff', path: undefined }
    checkArgument('failures', failures, COUNT, asked)
    checkOptions(options, ABORTABLE, asked, arguments[2])
    await this.#driver.backOff(failures, options.signal)
  }

  /** Returns a random UUID, which is useful for unique znode names. */
  uuid(): string {
    return this.#driver.uuid()
  }

  /**
   * Returns a client that shares this session and uses `path` as its root. `path` is a full path on
   * the server, even if this client already has a chroot.
   */
  withChroot(path: string): ZkClient {
    if (path !== '') this.#chroot.full('withChroot', path)
    return new ZkClient(this.#driver, path)
  }

  /**
   * Closes the session after all pending requests. Its ephemeral znodes are deleted at once. Gives
   * up after three seconds if no server answers.
   */
  async close(): Promise<void> {
    const { session } = this.#driver
    if (session.isOver) return
    await new Promise<void>(resolve => {
      this.on('state', () => {
        if (session.isOver) resolve()
      })
      this.#driver.close()
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  // ----------------------------------------------------------------------------------- writing

  async create(
    path: string,
    data: znodes.Data = null,
    options: znodes.CreateOptions & Compound & Abortable = NO_OPTIONS,
  ): Promise<znodes.Created> {
    const asked = { operation: 'create', path }
    checkOptions(options, RULES.create, asked, arguments[3])
    const { type, write } = znodes.creation(data, options, asked)
    // The name of a sequential znode may consist of its number only.
    const full = this.#chroot.full('create', path, options.sequential ? '0' : '')
    if (options.parents || options.protected) return await createWith(this, path, data, options)
    return await ask(
      this.#driver,
      {
        ...asked,
        type,
        isWrite: true,
        write: writer => write(writer, full),
        read: reader => ({ path: this.#chroot.strip(reader.text()), stat: readStat(reader) }),
      },
      options.signal,
    )
  }

  /** Sets the data of a znode, and creates the znode if it is missing. */
  async createOrSet(
    path: string,
    data: znodes.Data,
    options: UpsertOptions = NO_OPTIONS,
  ): Promise<Stat> {
    checkOptions(options, RULES.upsert, { operation: 'createOrSet', path }, arguments[3])
    return await createOrSet(this, path, data, options)
  }

  async delete(path: string, options: DeleteOptions = NO_OPTIONS): Promise<void> {
    const asked = { operation: 'delete', path }
    checkOptions(options, RULES.delete, asked, arguments[2])
    const version = znodes.versionOf(options.version, asked)
    const fields = { path: this.#chroot.full('delete', path), version }
    if (options.recursive) await deleteTree(this, path, { version, signal: options.signal })
    else await this.#ask('delete', path, fields, options)
  }

  async setData(path: string, data: znodes.Data, options: Versioned = NO_OPTIONS): Promise<Stat> {
    const asked = { operation: 'setData', path }
    checkOptions(options, RULES.versioned, asked, arguments[3])
    const fields = {
      path: this.#chroot.full('setData', path),
      data: znodes.bytesOf(data, asked),
      version: znodes.versionOf(options.version, asked),
    }
    return await this.#ask('setData', path, fields, options)
  }

  /** Like `setData`, but stores the value as JSON. */
  async setJson(path: string, value: unknown, options: Versioned = NO_OPTIONS): Promise<Stat> {
    const asked = { operation: 'setJson', path }
    checkNoMore(arguments[3], asked)
    return await this.setData(path, znodes.jsonOf(value, asked), options)
  }

  /**
   * Reads a znode, passes its content to `change`, and writes the result. Starts again if another
   * client has written in between. If the znode is missing, `change` gets undefined and the znode
   * is created. Returns the new content.
   */
  async update(
    path: string,
    change: (current: znodes.ZnodeData | undefined) => znodes.Data | Promise<znodes.Data>,
    options: UpsertOptions = NO_OPTIONS,
  ): Promise<znodes.ZnodeData> {
    const asked = { operation: 'update', path }
    checkArgument('change', change, FUNCTION, asked)
    checkOptions(options, RULES.upsert, asked, arguments[3])
    const { data, stat } = await update(this, path, change, options)
    return new znodes.ZnodeData(znodes.bytesOf(data, asked), stat)
  }

  /**
   * Like `update`, but parses and stores JSON. If the znode is missing or empty, `change` gets
   * undefined. Returns the new value.
   */
  async updateJson<T>(
    path: string,
    change: (current: T | undefined) => T | Promise<T>,
    options: UpsertOptions = NO_OPTIONS,
  ): Promise<T> {
    const asked = { operation: 'updateJson', path }
    checkArgument('change', change, FUNCTION, asked)
    checkNoMore(arguments[3], asked)
    const changeJson = async (current: znodes.ZnodeData | undefined): Promise<string> => {
      const value = current === undefined ? undefined : znodes.parsed(current, asked)
      return znodes.jsonOf(await change(value as T | undefined), asked)
    }
    return (await this.update(path, changeJson, options)).json() as T
  }

  /** Replaces the ACL of a znode. The option `version` is compared with the znode's `aversion`. */
  async setAcl(
    path: string,
    acl: readonly znodes.AclEntry[],
    options: Versioned = NO_OPTIONS,
  ): Promise<Stat> {
    const asked = { operation: 'setAcl', path }
    checkOptions(options, RULES.versioned, asked, arguments[3])
    const fields = {
      path: this.#chroot.full('setAcl', path),
      acl: znodes.aclOf(acl, asked),
      version: znodes.versionOf(options.version, asked),
    }
    return await this.#ask('setAcl', path, fields, options)
  }

  /** Executes all operations or none. Rejects with MultiError if one fails. */
  async multi<const T extends readonly multi.WriteOp<unknown>[]>(
    ops: T,
    options: Abortable = NO_OPTIONS,
  ): Promise<multi.Results<T>> {
    checkOptions(options, ABORTABLE, { operation: 'multi', path: undefined }, arguments[2])
    const records = multi.recordsOf(ops, 'write', this.#chroot)
    const answer = await this.#ask('multi', undefined, { ops: records }, options)
    const results = await multi.withStats(answer, full => this.exists(this.#chroot.strip(full)))
    return multi.resultsOf(ops, results, this.#chroot)
  }

  /** Changes the members of the ensemble. Returns the new configuration. */
  async reconfig(change: Reconfiguration): Promise<znodes.ZnodeData> {
    checkOptions(change, RULES.reconfig, { operation: 'reconfig', path: undefined }, arguments[1])
    const { joining, leaving, members, fromConfig } = change
    const fields = {
      joiningServers: joining?.join(',') ?? null,
      leavingServers: leaving?.join(',') ?? null,
      newMembers: members?.join(',') ?? null,
      curConfigId: fromConfig ?? -1n,
    }
    const { data, stat } = await this.#ask('reconfig', undefined, fields, change)
    return new znodes.ZnodeData(data, stat)
  }

  // ----------------------------------------------------------------------------------- reading

  /**
   * Returns the stat of a znode, or undefined if the znode does not exist. In that case, a watch
   * reports its creation.
   */
  async exists(path: string, options: Watched = NO_OPTIONS): Promise<Stat | undefined> {
    checkOptions(options, RULES.watched, { operation: 'exists', path }, arguments[2])
    const { stat } = await askRead(this.#driver, this.#chroot, EXISTS, path, options)
    return stat
  }

  async getData(path: string, options: Watched = NO_OPTIONS): Promise<znodes.ZnodeData> {
    checkOptions(options, RULES.watched, { operation: 'getData', path }, arguments[2])
    return await askRead(this.#driver, this.#chroot, GET_DATA, path, options)
  }

  /**
   * Returns the data of a znode parsed as JSON, or undefined if the data is empty. The result is
   * not checked against `T`.
   */
  async getJson<T = unknown>(path: string, options: Watched = NO_OPTIONS): Promise<T | undefined> {
    const asked = { operation: 'getJson', path }
    checkNoMore(arguments[2], asked)
    return znodes.parsed(await this.getData(path, options), asked) as T | undefined
  }

  async getChildren(path: string, options: Watched = NO_OPTIONS): Promise<Children> {
    checkOptions(options, RULES.watched, { operation: 'getChildren', path }, arguments[2])
    return await askRead(this.#driver, this.#chroot, GET_CHILDREN, path, options)
  }

  async getAcl(
    path: string,
    options: Abortable = NO_OPTIONS,
  ): Promise<{ readonly acl: readonly znodes.AclEntry[]; readonly stat: Stat }> {
    checkOptions(options, ABORTABLE, { operation: 'getAcl', path }, arguments[2])
    const fields = { path: this.#chroot.full('getAcl', path) }
    const { acl, stat } = await this.#ask('getAcl', path, fields, options)
    const entries = (acl ?? []).map(({ perms, scheme, id }) => {
      return { perms, scheme: scheme ?? '', id: id ?? '' }
    })
    return { acl: entries, stat }
  }

  /** Returns the number of znodes below this one, at any depth. */
  async getAllChildrenNumber(path: string, options: Abortable = NO_OPTIONS): Promise<number> {
    checkOptions(options, ABORTABLE, { operation: 'getAllChildrenNumber', path }, arguments[2])
    const fields = { path: this.#chroot.full('getAllChildrenNumber', path) }
    return await this.#ask('getAllChildrenNumber', path, fields, options)
  }

  /** Returns the paths of this session's ephemeral znodes that start with this prefix. */
  async getEphemerals(
    prefix: string = '/',
    options: Abortable = NO_OPTIONS,
  ): Promise<readonly string[]> {
    checkOptions(options, ABORTABLE, { operation: 'getEphemerals', path: prefix }, arguments[2])
    // A prefix need not be a valid path. The empty prefix matches all paths.
    const fields = { path: this.#chroot.full('getEphemerals', prefix || '/', '0') }
    const paths = await this.#ask('getEphemerals', prefix, fields, options)
    return (paths ?? []).map(path => this.#chroot.strip(path))
  }

  /**
   * Runs several getData and getChildren operations on one consistent state. If a read fails, its
   * result is the error.
   */
  async multiRead<const T extends readonly multi.ReadOp<unknown>[]>(
    ops: T,
    options: Abortable = NO_OPTIONS,
  ): Promise<multi.ReadResults<T>> {
    checkOptions(options, ABORTABLE, { operation: 'multiRead', path: undefined }, arguments[2])
    const records = multi.recordsOf(ops, 'read', this.#chroot)
    const results = await this.#ask('multiRead', undefined, { ops: records }, options)
    return multi.readResultsOf(ops, results, this.#chroot)
  }

  /**
   * Waits until the server has caught up with the leader. Later reads then see every write that was
   * acknowledged to any client before this call.
   */
  async sync(path: string = '/', options: Abortable = NO_OPTIONS): Promise<void> {
    checkOptions(options, ABORTABLE, { operation: 'sync', path }, arguments[2])
    await this.#ask('sync', path, { path: this.#chroot.full('sync', path) }, options)
  }

  /**
   * Returns the `server.N=` lines and the `version=` of the ensemble's configuration. On a
   * standalone server, the data is empty.
   */
  async getConfig(options: Watched = NO_OPTIONS): Promise<znodes.ZnodeData> {
    checkNoMore(arguments[1], { operation: 'getConfig', path: undefined })
    return await this.withChroot('').getData(CONFIG_PATH, options)
  }

  async whoAmI(options: Abortable = NO_OPTIONS): Promise<readonly Identity[]> {
    checkOptions(options, ABORTABLE, { operation: 'whoAmI', path: undefined }, arguments[1])
    const infos = await this.#ask('whoAmI', undefined, {}, options)
    return infos.map(({ authScheme, user }) => ({ scheme: authScheme ?? '', user: user ?? '' }))
  }

  /**
   * Adds credentials to the session, and sends them again on every later connection. For the scheme
   * `digest`, `auth` is `user:password`.
   */
  async addAuth(scheme: string, auth: string | Uint8Array): Promise<void> {
    const asked = { operation: 'addAuth', path: undefined }
    checkNoMore(arguments[2], asked)
    const info = authInfoOf(scheme, auth, asked)
    return new Promise((resolve, reject) => {
      this.#driver.addAuth(info, error => {
        if (error === undefined) resolve()
        else reject(error)
      })
    })
  }

  /**
   * Sends a raw request, for operations that have no method here. `write` adds the fields after the
   * header, and `read` parses the answer. The chroot is not applied, so use full paths.
   */
  async request<T>(request: Request<T>, options: Abortable = NO_OPTIONS): Promise<T> {
    checkOptions(options, ABORTABLE, request, arguments[2])
    return await ask(this.#driver, request, options.signal)
  }

  // ------------------------------------------------------------------------------------ quotas

  /** Returns the limits and the current usage of a subtree, or undefined if it has no quota. */
  async getQuota(path: string): Promise<Quota | undefined> {
    checkNoMore(arguments[1], { operation: 'getQuota', path })
    return await getQuota(this.withChroot(''), this.#chroot.full('getQuota', path))
  }

  /**
   * Replaces the quota of a subtree. Servers enforce only hard limits, and only with
   * `enforceQuota=true`.
   */
  async setQuota(path: string, limits: QuotaLimits): Promise<void> {
    checkNoMore(arguments[2], { operation: 'setQuota', path })
    await setQuota(this.withChroot(''), this.#chroot.full('setQuota', path), limits)
  }

  async deleteQuota(path: string): Promise<void> {
    checkNoMore(arguments[1], { operation: 'deleteQuota', path })
    await deleteQuota(this.withChroot(''), this.#chroot.full('deleteQuota', path))
  }

  // ----------------------------------------------------------------------------------- watching

  /**
   * Watches all events at a path until the watch is closed. Read the events with `for await`, or
   * pass a callback as the option `watch`.
   */
  async addWatch(path: string, options: WatchOptions = NO_OPTIONS): Promise<Watch> {
    checkOptions(options, RULES.watch, { operation: 'addWatch', path }, arguments[2])
    return await this.#watching.open(path, options)
  }

  /**
   * Removes all watches of this type that this client has at a path. Any `for await` loop over such
   * a watch ends. Returns the kinds of the removed watches.
   */
  async removeWatches(
    path: string,
    type: WatchType,
    options: RemovalOptions = NO_OPTIONS,
  ): Promise<readonly WatchKind[]> {
    checkOptions(options, RULES.removal, { operation: 'removeWatches', path }, arguments[3])
    return await this.#watching.remove(path, type, options)
  }

  /**
   * Yields the content of a znode now and after each change. Yields undefined while the znode does
   * not exist. A slow loop misses intermediate values, but never the latest.
   */
  follow(
    path: string,
    options: Abortable = NO_OPTIONS,
  ): AsyncGenerator<znodes.ZnodeData | undefined, void, undefined> {
    checkOptions(options, ABORTABLE, { operation: 'follow', path }, arguments[2])
    return follow(this, path, () => this.#watching.once(path), options.signal)
  }

  #ask<N extends OperationName>(
    operation: N,
    path: string | undefined,
    fields: FieldsOf<N>,
    { signal }: Abortable,
  ): Promise<ResultOf<N>> {
    return askFor(this.#driver, operation, path, fields, signal)
  }
}
