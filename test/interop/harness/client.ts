/**
 * One session. No method throws for an error code: tests check the code with `ok` and `fails`.
 */
import assert from 'node:assert/strict'
import type { ConnectionOptions } from 'node:tls'
import { errorName } from '../../../lib/wire/errors.ts'
import { CreateMode, Xid } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import type { RawAcl, Stat } from '../../../lib/wire/records/data.ts'
import {
  type FieldsOf,
  OPERATIONS,
  type OperationName,
  type ResultOf,
  requestOf,
} from '../../../lib/wire/records/operations.ts'
import type {
  AclResponse,
  DataResponse,
  MultiOp,
  MultiResult,
} from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import {
  type ConnectKnobs,
  type Handshake,
  type Notification,
  RawClient,
  type Reply,
} from './raw-client.ts'

/** A reply with its decoded body, undefined when there is an error. */
export interface Answer<T> extends Reply {
  readonly value: T | undefined
}

type Path = string | null
type Data = Uint8Array | string | null

/** The fields that a test sets. Bytes may be given as text. */
export type RequestFields<N extends OperationName> = {
  readonly [F in keyof FieldsOf<N>]?:
    | FieldsOf<N>[F]
    | (Uint8Array extends FieldsOf<N>[F] ? string : never)
}

export type CreateOptions = Omit<RequestFields<'createTtl'>, 'path'>

export const OPEN: readonly RawAcl[] = [acl(31, 'world', 'anyone')]

/** The values of the other fields. */
const CREATED = { data: null, acl: OPEN, flags: CreateMode.persistent }
const LISTS = { data: [], exist: [], child: [] }
const USUAL: { readonly [N in OperationName]?: Partial<FieldsOf<N>> } = {
  create: CREATED,
  create2: CREATED,
  createContainer: { ...CREATED, flags: CreateMode.container },
  createTtl: { ...CREATED, flags: CreateMode.persistentWithTtl, ttl: 100_000n },
  delete: { version: -1 },
  check: { version: -1 },
  setData: { version: -1 },
  setAcl: { version: -1 },
  exists: { watch: false },
  getData: { watch: false },
  getChildren: { watch: false },
  getChildren2: { watch: false },
  reconfig: { joiningServers: null, leavingServers: null, newMembers: null, curConfigId: -1n },
  setWatches: LISTS,
  setWatches2: { ...LISTS, persistent: [], persistentRecursive: [] },
  auth: { type: 0 },
}
const XIDS: { readonly [N in OperationName]?: number } = {
  ping: Xid.ping,
  auth: Xid.auth,
  setWatches: Xid.setWatches,
  setWatches2: Xid.setWatches,
}
const BYTES: readonly string[] = ['data', 'auth', 'token']

/** A request without its header; also one operation of a multi or multiRead. */
export function request<N extends OperationName>(operation: N, given: RequestFields<N>): MultiOp {
  const fields = Object.entries({ ...USUAL[operation], ...given }).map(([name, value]) => {
    return [name, BYTES.includes(name) && typeof value === 'string' ? utf8Bytes(value) : value]
  })
  return requestOf(operation, Object.fromEntries(fields) as FieldsOf<N>)
}

export function acl(perms: number, scheme: string | null, id: string | null): RawAcl {
  return { perms, scheme, id }
}

/** The decoded body of an answer without error. */
export function ok<T>(answer: Answer<T>): T {
  assert.equal(errorName(answer.err), 'ok', `error of the reply to ${answer.xid}`)
  return answer.value as T
}

/** Asserts the error code and that nothing but the header came. */
export function fails(answer: Answer<unknown>, err: number): void {
  assert.equal(errorName(answer.err), errorName(err), `error of the reply to ${answer.xid}`)
  assert.equal(answer.frame.length, 16, 'an error has no body')
}

export class Client {
  readonly raw: RawClient
  readonly session: Handshake

  private constructor(raw: RawClient, session: Handshake) {
    this.raw = raw
    this.session = session
  }

  /** Connects and attaches, with a new session unless `knobs` says otherwise. */
  static async connect(
    port: number,
    knobs: ConnectKnobs = {},
    host: string = '127.0.0.1',
    tls?: ConnectionOptions,
  ): Promise<Client> {
    const raw = await RawClient.open(port, host, tls)
    try {
      return new Client(raw, await raw.handshake(knobs))
    } catch (error) {
      raw.destroy()
      throw error
    }
  }

  /** Knobs that re-attach this session. */
  get credentials(): ConnectKnobs {
    return { sessionId: this.session.sessionId, passwd: this.session.passwd }
  }

  /** Any operation, for those without a method below. */
  async ask<N extends OperationName>(
    operation: N,
    given: RequestFields<N> = {},
    xid: number | undefined = XIDS[operation],
  ): Promise<Answer<ResultOf<N>>> {
    const { type, write } = request(operation, given)
    return this.send(type, write, OPERATIONS[operation].read, xid)
  }

  /** Sends any body, and reads the body of an answer without error. */
  async send<A>(
    type: number,
    body: (writer: Writer) => unknown,
    answer: (reader: Reader) => A,
    xid?: number,
  ): Promise<Answer<A>> {
    const reply = await this.raw.call(type, body, xid)
    if (reply.err !== 0) return { ...reply, value: undefined }
    const reader = new Reader(reply.body, reply.body.length)
    const value = answer(reader)
    assert.equal(reader.remaining, 0, `bytes after the body of the reply to ${reply.xid}`)
    return { ...reply, value }
  }

  async create(path: Path, options: CreateOptions = {}): Promise<Answer<Path>> {
    return this.ask('create', { path, ...options })
  }

  async delete(path: Path, version: number = -1): Promise<Answer<void>> {
    return this.ask('delete', { path, version })
  }

  async exists(path: Path, watch: boolean = false): Promise<Answer<Stat>> {
    return this.ask('exists', { path, watch })
  }

  async getData(path: Path, watch: boolean = false): Promise<Answer<DataResponse>> {
    return this.ask('getData', { path, watch })
  }

  async setData(path: Path, data: Data, version: number = -1): Promise<Answer<Stat>> {
    return this.ask('setData', { path, data, version })
  }

  async getAcl(path: Path): Promise<Answer<AclResponse>> {
    return this.ask('getAcl', { path })
  }

  async setAcl(
    path: Path,
    acl: readonly RawAcl[] | null,
    version: number = -1,
  ): Promise<Answer<Stat>> {
    return this.ask('setAcl', { path, acl, version })
  }

  async getChildren(path: Path, watch: boolean = false): Promise<Answer<string[]>> {
    return sorted(await this.ask('getChildren', { path, watch }))
  }

  async getEphemerals(prefix: Path): Promise<Answer<string[]>> {
    return sorted(await this.ask('getEphemerals', { path: prefix }))
  }

  async sync(path: Path): Promise<Answer<Path>> {
    return this.ask('sync', { path })
  }

  async auth(scheme: string | null, auth: Data, xid?: number): Promise<Answer<void>> {
    return this.ask('auth', { scheme, auth }, xid)
  }

  async addWatch(path: Path, mode: number): Promise<Answer<number>> {
    return this.ask('addWatch', { path, type: mode })
  }

  async multi(ops: readonly MultiOp[]): Promise<Answer<readonly MultiResult[]>> {
    return this.ask('multi', { ops })
  }

  async reconfig(change: RequestFields<'reconfig'>): Promise<Answer<DataResponse>> {
    return this.ask('reconfig', change)
  }

  /** closeSession, and waits for the end of the connection. */
  async close(): Promise<Answer<void>> {
    const answer = await this.ask('closeSession')
    await this.raw.closed
    return answer
  }

  /**
   * Returns the notifications since the last call. A ping goes first: notifications are queued
   * while a transaction is applied, so those caused by an answered write come before the ping's
   * reply.
   */
  async events(): Promise<readonly Notification[]> {
    await this.ask('ping')
    return this.raw.notifications.splice(0)
  }

  /** `events` as `type path`, with the types' names. */
  async eventTexts(): Promise<readonly string[]> {
    return (await this.events()).map(eventText)
  }

  /** Waits for `count` notifications that no answered request has caused. */
  async awaitEvents(count: number, timeoutMs?: number): Promise<readonly Notification[]> {
    // As real clients do. A lost connection fails the wait.
    const ping = (): void => void this.ask('ping').catch(() => undefined)
    const pings = setInterval(ping, this.session.timeOut / 3)
    await this.raw.waitEvents(count, timeoutMs).finally(() => clearInterval(pings))
    return this.raw.notifications.splice(0)
  }

  destroy(): void {
    this.raw.destroy()
  }
}

const EVENT_NAMES = ['None', 'Created', 'Deleted', 'DataChanged', 'ChildrenChanged']

export function eventText(event: Notification): string {
  return `${EVENT_NAMES[event.type] ?? event.type} ${event.path}`
}

/** Operations of a multi or multiRead. */
export const op = {
  create: (path: string, options: CreateOptions = {}): MultiOp =>
    request('create', { path, ...options }),
  delete: (path: string, version: number = -1): MultiOp => request('delete', { path, version }),
  setData: (path: string, data: Data, version: number = -1): MultiOp =>
    request('setData', { path, data, version }),
  check: (path: string, version: number = -1): MultiOp => request('check', { path, version }),
  getData: (path: string, watch: boolean = false): MultiOp => request('getData', { path, watch }),
  getChildren: (path: string, watch: boolean = false): MultiOp =>
    request('getChildren', { path, watch }),
}

/** The order of names means nothing. */
function sorted(answer: Answer<readonly string[] | null>): Answer<string[]> {
  assert.notEqual(answer.value, null, 'an empty vector, not a null one')
  return { ...answer, value: answer.value?.toSorted() }
}
