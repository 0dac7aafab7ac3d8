/** The operations of ZooKeeper 3.9 as promises. */
/// <reference lib="esnext.disposable" preserve="true" />
import { CONFIG_PATH } from '../lib/wire/paths.ts'
import { readStat, type Stat } from '../lib/wire/records/data.ts'
import type { FieldsOf, OperationName, ResultOf } from '../lib/wire/records/operations.ts'
import {
  ABORTABLE_RULES,
  COUNT_RULE,
  checkArgument,
  checkNoMoreArguments,
  checkOptions,
  FUNCTION_RULE,
  NO_OPTIONS,
} from './arguments.ts'
import { Chroot } from './chroot.ts'
import {
  type Compound,
  createOrSet,
  createWithOptions,
  deleteTree,
  updateData,
} from './compound.ts'
import type { SessionDriver } from './driver.ts'
import type { ClientEvent, ErrorListener, Listener, StateListener } from './events.ts'
import { followZnodeData } from './follow.ts'
import { authInfoOf } from './login.ts'
import * as multi from './multi.ts'
import {
  type Abortable,
  type DeleteOptions,
  OPTION_RULES,
  type Reconfiguration,
  type RemovalOptions,
  type UpsertOptions,
  type Versioned,
  type Watched,
  type WatchOptions,
} from './options.ts'
import { deleteQuota, getQuota, type Quota, type QuotaLimits, setQuota } from './quota.ts'
import { type Children, EXISTS, GET_CHILDREN, GET_DATA, sendRead } from './reads.ts'
import { type Request, sendOperation, sendRequest } from './send-request.ts'
import type { WatchType } from './server-watches.ts'
import type { Credentials, SessionState } from './session.ts'
import type { Watch } from './watch.ts'
import { WatchRegistrar } from './watch-registrar.ts'
import type { WatchKind } from './watches.ts'
import * as znodes from './znodes.ts'

export interface Identity {
  readonly scheme: string
  readonly user: string
}

/** Gives `read-each.ts` the session of a client. It isn't part of the package's API. */
export let driverOf: (zk: ZkClient) => SessionDriver

/**
 * A client with one session on a ZooKeeper ensemble. Create it with `connect`. You can send many
 * requests without waiting for their answers, and the server executes them in the order of the
 * calls. A request that fails rejects with ZkError, and no request waits longer than the session
 * timeout.
 */
export class ZkClient {
  readonly #driver: SessionDriver
  readonly #chroot: Chroot
  readonly #watching: WatchRegistrar

  static {
    driverOf = zk => zk.#driver
  }

  constructor(driver: SessionDriver, chroot: string = '') {
    this.#driver = driver
    this.#chroot = new Chroot(chroot)
    this.#watching = new WatchRegistrar(driver, this.#chroot)
  }

  get state(): SessionState {
    return this.#driver.session.state
  }

  /**
   * True once the client can't be used any more: it was closed, or its session has expired and the
   * option `renew` is off.
   */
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

  /**
   * The highest zxid (transaction id) in any answer so far. It identifies the latest state of the
   * data that this client has seen.
   */
  get lastZxid(): bigint {
    return this.#driver.session.lastZxid
  }

  /**
   * True if the session may have expired, because the client can't be sure that the leader has
   * heard from it within the session timeout. The session's ephemeral znodes and locks may then be
   * gone.
   */
  get isInDoubt(): boolean {
    return this.#driver.isInDoubt
  }

  /**
   * Keeps `isInDoubt` accurate even if the connected server has lost contact with the leader but
   * still answers requests. While the guard is active, the client sends a sync ten times per
   * session timeout. Only answers that involve the leader then count as proof that the session is
   * alive.
   *
   * If you rely on an ephemeral znode, call this method before you create that znode, as the lock
   * recipe does. Returns a function that ends the guard.
   */
  guardSession(): () => void {
    return this.#driver.guard()
  }

  /**
   * Calls `listener` if an error ends the client for good: its session has expired, or the servers
   * have rejected its credentials. You don't have to listen for this event.
   */
  on(event: 'error', listener: ErrorListener): () => void
  /** Calls `listener` each time the event occurs. Returns a function that removes the listener. */
  on(event: ClientEvent, listener: StateListener): () => void
  on(event: ClientEvent | 'error', listener: Listener): () => void {
    return this.#driver.events.add(event, listener)
  }

  /** Like `on`, but only for the next event. */
  once(event: 'error', listener: ErrorListener): () => void
  /** Like `on`, but only for the next event. */
  once(event: ClientEvent, listener: StateListener): () => void
  once(event: ClientEvent | 'error', listener: Listener): () => void {
    return this.#driver.events.add(event, listener, true)
  }

  /** Removes a listener that was added with `on` or `once`. */
  off(event: ClientEvent | 'error', listener: StateListener | ErrorListener): void {
    this.#driver.events.remove(event, listener)
  }

  /** The same as `off`. The functions `once` and `on` of `node:events` need this name. */
  removeListener(event: ClientEvent | 'error', listener: StateListener | ErrorListener): void {
    this.off(event, listener)
  }

  /**
   * Pauses before you retry a request that the server has refused. `failures` is the number of
   * failed attempts so far. The pause lasts up to 0.1 s after the first failure, doubles with each
   * further failure, and is at most 2 s. It ends early when the state of the client changes.
   */
  async backOff(failures: number, options: Abortable = NO_OPTIONS): Promise<void> {
    const asked = { operation: 'backOff', path: undefined }
    checkArgument('failures', failures, COUNT_RULE, asked)
    checkOptions(options, ABORTABLE_RULES, asked, arguments[2])
    await this.#driver.backOff(failures, options.signal)
  }

  /** Returns a random UUID, which is useful for unique znode names. */
  uuid(): string {
    return this.#driver.uuid()
  }

  /**
   * Returns a client that shares this session and uses `path` as its root. `path` is a full path on
   * the server, even if this client already has a chroot. Closing either client ends the shared
   * session, and with it the locks and ephemeral znodes of both.
   */
  withChroot(path: string): ZkClient {
    if (path !== '') this.#chroot.full('withChroot', path)
    return new ZkClient(this.#driver, path)
  }

  /**
   * Aborts the signals of all holds, waits for all pending requests, and then closes the session.
   * The server deletes the session's ephemeral znodes at once. If no server answers, the client
   * stops waiting after three seconds. This also closes all clients that share the session through
   * `withChroot`.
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

  /**
   * Creates a znode, and returns its path and its stat. Rejects with `nodeExists` if the znode
   * exists, and with `noNode` if its parent is missing and the option `parents` is off.
   */
  async create(
    path: string,
    data: znodes.Data = null,
    options: znodes.CreateOptions & Compound & Abortable = NO_OPTIONS,
  ): Promise<znodes.Created> {
    const asked = { operation: 'create', path }
    checkOptions(options, OPTION_RULES.create, asked, arguments[3])
    const { type, write } = znodes.buildCreateRequest(data, options, asked)
    // The path of a sequential znode may end in a slash, because the server appends a number. So
    // validate the path with '0' appended.
    const full = this.#chroot.full('create', path, options.sequential ? '0' : '')
    if (options.parents || options.protected)
      return await createWithOptions(this, path, data, options)
    return await sendRequest(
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
    checkOptions(options, OPTION_RULES.upsert, { operation: 'createOrSet', path }, arguments[3])
    return await createOrSet(this, path, data, options)
  }

  /**
   * Deletes a znode. Rejects with `noNode` if it is missing, and with `notEmpty` if it has children
   * and the option `recursive` is off.
   */
  async delete(path: string, options: DeleteOptions = NO_OPTIONS): Promise<void> {
    const asked = { operation: 'delete', path }
    checkOptions(options, OPTION_RULES.delete, asked, arguments[2])
    const version = znodes.checkedVersion(options.version, asked)
    const fields = { path: this.#chroot.full('delete', path), version }
    if (options.recursive) await deleteTree(this, path, { version, signal: options.signal })
    else await this.#ask('delete', path, fields, options)
  }

  /**
   * Replaces the data of a znode, and returns its new stat. Rejects with `noNode` if it is missing.
   */
  async setData(path: string, data: znodes.Data, options: Versioned = NO_OPTIONS): Promise<Stat> {
    const asked = { operation: 'setData', path }
    checkOptions(options, OPTION_RULES.versioned, asked, arguments[3])
    const fields = {
      path: this.#chroot.full('setData', path),
      data: znodes.encodeZnodeData(data, asked),
      version: znodes.checkedVersion(options.version, asked),
    }
    return await this.#ask('setData', path, fields, options)
  }

  /** Like `setData`, but stores the value as JSON. */
  async setJson(path: string, value: unknown, options: Versioned = NO_OPTIONS): Promise<Stat> {
    const asked = { operation: 'setJson', path }
    checkNoMoreArguments(arguments[3], asked)
    return await this.setData(path, znodes.serializeJson(value, asked), options)
  }

  /**
   * Reads a znode, passes its content to `change`, and writes the result. If another client has
   * written to the znode in the meantime, reads it again and calls `change` again. If the znode is
   * missing, `change` gets undefined and the znode is created. Returns the new content.
   */
  async update(
    path: string,
    change: (current: znodes.ZnodeData | undefined) => znodes.Data | Promise<znodes.Data>,
    options: UpsertOptions = NO_OPTIONS,
  ): Promise<znodes.ZnodeData> {
    const asked = { operation: 'update', path }
    checkArgument('change', change, FUNCTION_RULE, asked)
    checkOptions(options, OPTION_RULES.upsert, asked, arguments[3])
    const { data, stat } = await updateData(this, path, change, options)
    return new znodes.ZnodeData(znodes.encodeZnodeData(data, asked), stat)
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
    checkArgument('change', change, FUNCTION_RULE, asked)
    checkNoMoreArguments(arguments[3], asked)
    const changeJson = async (current: znodes.ZnodeData | undefined): Promise<string> => {
      const value = current === undefined ? undefined : znodes.parseZnodeJson(current, asked)
      return znodes.serializeJson(await change(value as T | undefined), asked)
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
    checkOptions(options, OPTION_RULES.versioned, asked, arguments[3])
    const fields = {
      path: this.#chroot.full('setAcl', path),
      acl: znodes.checkedAcl(acl, asked),
      version: znodes.checkedVersion(options.version, asked),
    }
    return await this.#ask('setAcl', path, fields, options)
  }

  /**
   * Executes the operations as one transaction, so that either all of them are applied or none is.
   * Build the operations with `op`. Rejects with MultiError if one of them fails.
   */
  async multi<const T extends readonly multi.WriteOp<unknown>[]>(
    ops: T,
    options: Abortable = NO_OPTIONS,
  ): Promise<multi.Results<T>> {
    checkOptions(options, ABORTABLE_RULES, { operation: 'multi', path: undefined }, arguments[2])
    const records = multi.multiRecordsOf(ops, 'write', this.#chroot)
    const read = multi.answerReaderFor(ops)
    const answer = await sendOperation(
      this.#driver,
      'multi',
      undefined,
      { ops: records },
      options.signal,
      read,
    )
    const results = await multi.fillInMissingStats(answer, full =>
      this.exists(this.#chroot.strip(full)),
    )
    return multi.multiResultsOf(ops, results, this.#chroot)
  }

  /** Changes the members of the ensemble. Returns the new configuration. */
  async reconfig(change: Reconfiguration): Promise<znodes.ZnodeData> {
    checkOptions(
      change,
      OPTION_RULES.reconfig,
      { operation: 'reconfig', path: undefined },
      arguments[1],
    )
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
   * Returns the stat of a znode, or undefined if the znode does not exist. If you set a watch on a
   * missing znode, the watch fires when the znode is created.
   */
  async exists(path: string, options: Watched = NO_OPTIONS): Promise<Stat | undefined> {
    checkOptions(options, OPTION_RULES.watched, { operation: 'exists', path }, arguments[2])
    const { stat } = await sendRead(this.#driver, this.#chroot, EXISTS, path, options)
    return stat
  }

  /** Returns the data and the stat of a znode. Rejects with `noNode` if it is missing. */
  async getData(path: string, options: Watched = NO_OPTIONS): Promise<znodes.ZnodeData> {
    checkOptions(options, OPTION_RULES.watched, { operation: 'getData', path }, arguments[2])
    return await sendRead(this.#driver, this.#chroot, GET_DATA, path, options)
  }

  /**
   * Returns the data of a znode parsed as JSON, or undefined if the data is empty. The result is
   * not checked against `T`.
   */
  async getJson<T = unknown>(path: string, options: Watched = NO_OPTIONS): Promise<T | undefined> {
    const asked = { operation: 'getJson', path }
    checkNoMoreArguments(arguments[2], asked)
    return znodes.parseZnodeJson(await this.getData(path, options), asked) as T | undefined
  }

  /** Lists the children of a znode. Rejects with `noNode` if it is missing. */
  async getChildren(path: string, options: Watched = NO_OPTIONS): Promise<Children> {
    checkOptions(options, OPTION_RULES.watched, { operation: 'getChildren', path }, arguments[2])
    return await sendRead(this.#driver, this.#chroot, GET_CHILDREN, path, options)
  }

  async getAcl(
    path: string,
    options: Abortable = NO_OPTIONS,
  ): Promise<{ readonly acl: readonly znodes.AclEntry[]; readonly stat: Stat }> {
    checkOptions(options, ABORTABLE_RULES, { operation: 'getAcl', path }, arguments[2])
    const fields = { path: this.#chroot.full('getAcl', path) }
    const { acl, stat } = await this.#ask('getAcl', path, fields, options)
    const entries = (acl ?? []).map(({ perms, scheme, id }) => {
      return { perms, scheme: scheme ?? '', id: id ?? '' }
    })
    return { acl: entries, stat }
  }

  /** Returns the number of znodes below this one, at any depth. */
  async getAllChildrenNumber(path: string, options: Abortable = NO_OPTIONS): Promise<number> {
    checkOptions(
      options,
      ABORTABLE_RULES,
      { operation: 'getAllChildrenNumber', path },
      arguments[2],
    )
    const fields = { path: this.#chroot.full('getAllChildrenNumber', path) }
    return await this.#ask('getAllChildrenNumber', path, fields, options)
  }

  /** Returns the paths of this session's ephemeral znodes that start with this prefix. */
  async getEphemerals(
    prefix: string = '/',
    options: Abortable = NO_OPTIONS,
  ): Promise<readonly string[]> {
    checkOptions(
      options,
      ABORTABLE_RULES,
      { operation: 'getEphemerals', path: prefix },
      arguments[2],
    )
    // A prefix such as `/app/` isn't a valid path by itself, so '0' is appended for the validation.
    // An empty prefix matches all paths.
    const fields = { path: this.#chroot.full('getEphemerals', prefix || '/', '0') }
    const paths = await this.#ask('getEphemerals', prefix, fields, options)
    return (paths ?? []).map(path => this.#chroot.strip(path))
  }

  /**
   * Runs several getData and getChildren operations on one consistent state. If one of the reads
   * fails, the result has a ZkError at its position.
   */
  async multiRead<const T extends readonly multi.ReadOp<unknown>[]>(
    ops: T,
    options: Abortable = NO_OPTIONS,
  ): Promise<multi.ReadResults<T>> {
    checkOptions(
      options,
      ABORTABLE_RULES,
      { operation: 'multiRead', path: undefined },
      arguments[2],
    )
    const records = multi.multiRecordsOf(ops, 'read', this.#chroot)
    const results = await this.#ask('multiRead', undefined, { ops: records }, options)
    return multi.readResultsOf(ops, results, this.#chroot)
  }

  /**
   * Waits until the server has caught up with the leader. Later reads then see every write that was
   * acknowledged to any client before this call.
   */
  async sync(path: string = '/', options: Abortable = NO_OPTIONS): Promise<void> {
    checkOptions(options, ABORTABLE_RULES, { operation: 'sync', path }, arguments[2])
    await this.#ask('sync', path, { path: this.#chroot.full('sync', path) }, options)
  }

  /**
   * Returns the `server.N=` lines and the `version=` of the ensemble's configuration. On a
   * standalone server, the data is empty.
   */
  async getConfig(options: Watched = NO_OPTIONS): Promise<znodes.ZnodeData> {
    checkNoMoreArguments(arguments[1], { operation: 'getConfig', path: undefined })
    return await this.withChroot('').getData(CONFIG_PATH, options)
  }

  /** Returns the identities that the server has accepted for this connection. */
  async whoAmI(options: Abortable = NO_OPTIONS): Promise<readonly Identity[]> {
    checkOptions(options, ABORTABLE_RULES, { operation: 'whoAmI', path: undefined }, arguments[1])
    const infos = await this.#ask('whoAmI', undefined, {}, options)
    return infos.map(({ authScheme, user }) => ({ scheme: authScheme ?? '', user: user ?? '' }))
  }

  /**
   * Adds credentials to the session, and sends them again on every later connection. For the scheme
   * `digest`, `auth` is `user:password`.
   */
  async addAuth(scheme: string, auth: string | Uint8Array): Promise<void> {
    const asked = { operation: 'addAuth', path: undefined }
    checkNoMoreArguments(arguments[2], asked)
    const info = authInfoOf(scheme, auth, asked)
    return new Promise((resolve, reject) => {
      this.#driver.addAuth(info, error => {
        if (error === undefined) resolve()
        else reject(error)
      })
    })
  }

  /**
   * Sends a raw request, for operations that this class has no method for. `write` adds the fields
   * after the header, and `read` parses the answer. The chroot is not applied, so use full paths.
   */
  async request<T>(request: Request<T>, options: Abortable = NO_OPTIONS): Promise<T> {
    checkOptions(options, ABORTABLE_RULES, request, arguments[2])
    return await sendRequest(this.#driver, request, options.signal)
  }

  // ------------------------------------------------------------------------------------ quotas

  /** Returns the limits and the current usage of a subtree, or undefined if it has no quota. */
  async getQuota(path: string): Promise<Quota | undefined> {
    checkNoMoreArguments(arguments[1], { operation: 'getQuota', path })
    return await getQuota(this.withChroot(''), this.#chroot.full('getQuota', path))
  }

  /**
   * Replaces the quota of a subtree. Servers enforce only the hard limits, and only if they are
   * configured with `enforceQuota=true`.
   */
  async setQuota(path: string, limits: QuotaLimits): Promise<void> {
    checkNoMoreArguments(arguments[2], { operation: 'setQuota', path })
    await setQuota(this.withChroot(''), this.#chroot.full('setQuota', path), limits)
  }

  async deleteQuota(path: string): Promise<void> {
    checkNoMoreArguments(arguments[1], { operation: 'deleteQuota', path })
    await deleteQuota(this.withChroot(''), this.#chroot.full('deleteQuota', path))
  }

  // ----------------------------------------------------------------------------------- watching

  /**
   * Sets a persistent watch, which reports every event at a path until you close the watch. Read
   * the events with `for await`, or pass a callback as the option `watch`.
   */
  async addWatch(path: string, options: WatchOptions = NO_OPTIONS): Promise<Watch> {
    checkOptions(options, OPTION_RULES.watch, { operation: 'addWatch', path }, arguments[2])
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
    checkOptions(options, OPTION_RULES.removal, { operation: 'removeWatches', path }, arguments[3])
    return await this.#watching.remove(path, type, options)
  }

  /**
   * Yields the current content of a znode, and then the new content after each change. Yields
   * undefined while the znode does not exist. If your loop is slower than the changes, it skips
   * intermediate values, but it always gets the latest one.
   */
  follow(
    path: string,
    options: Abortable = NO_OPTIONS,
  ): AsyncGenerator<znodes.ZnodeData | undefined, void, undefined> {
    checkOptions(options, ABORTABLE_RULES, { operation: 'follow', path }, arguments[2])
    return followZnodeData(this, path, () => this.#watching.once(path), options.signal)
  }

  #ask<N extends OperationName>(
    operation: N,
    path: string | undefined,
    fields: FieldsOf<N>,
    { signal }: Abortable,
  ): Promise<ResultOf<N>> {
    return sendOperation(this.#driver, operation, path, fields, signal)
  }
}
