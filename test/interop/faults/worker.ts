/**
 * Clients that keep working under all faults and record what they see. They avoid our client
 * library, so that the history shows what the members did and not what a library made of it.
 */
import type { TestRandom } from '../../../lib/base/testing/random.ts'
import { AddWatchMode, CreateMode } from '../../../lib/wire/opcodes.ts'
import { type Answer, Client, op } from '../harness/client.ts'
import { RoamingSession } from '../harness/roaming-session.ts'
import { pause, until, within } from '../harness/wait.ts'
import { type EphemeralEvent, type Operation, unanswered } from './history.ts'

export const REGISTERS: readonly string[] = ['/r/0', '/r/1', '/r/2', '/r/3']
/** Every multi writes both, so they always have the same version. */
export const PAIR: readonly [string, string] = ['/pair/a', '/pair/b']
export const EPHEMERALS = '/e'

/** A worker leaves a member that does not answer within this time. */
const ANSWER_MS = 2500
const RETRY_MS = 50
const PROGRESS_MS = 10_000
const SESSION_MS = 6000
const BAD_VERSION = -103
const EVENT_CREATED = 1
const EVENT_DELETED = 2

/** Errors after which a worker needs a new connection or session. */
const LOST: readonly number[] = [-4, -112, -118]

/** The record shared by all workers. */
export class Record {
  readonly operations: Operation[] = []
  readonly events: EphemeralEvent[] = []
  /** Errors that the injected faults cannot explain. */
  readonly surprises: string[] = []
  isStopped = false
  expiredSessions = 0
  /** Acknowledged writes of all workers. */
  acknowledged = 0
  #place = 0
  #connections = 0

  /** The next position in the recorded order. */
  place(): number {
    return ++this.#place
  }

  connection(): number {
    return ++this.#connections
  }
}

/** Waits until `count` more writes are acknowledged by the remaining members. */
export async function awaitProgress(
  { record }: { readonly record: Record },
  writes: number,
): Promise<void> {
  const before = record.acknowledged
  await until(`${writes} further writes`, () => record.acknowledged - before >= writes, PROGRESS_MS)
}

class LostConnection extends Error {}

/** One client with one session at a time, moving between members. */
export class Worker {
  readonly #id: number
  readonly #random: TestRandom
  readonly #record: Record
  readonly #session: RoamingSession
  #values = 0
  /** Acknowledged ephemerals of the current session that the worker has not deleted. */
  readonly #ephemerals = new Set<string>()
  /** Writes that were acknowledged so far. */
  acknowledged = 0

  constructor(id: number, ports: readonly number[], random: TestRandom, record: Record) {
    this.#id = id
    this.#session = new RoamingSession(knobs => {
      const connecting = Client.connect(random.pick(ports), { timeOut: SESSION_MS, ...knobs })
      return within(connecting, 'a connection', ANSWER_MS)
    })
    this.#random = random
    this.#record = record
  }

  async run(): Promise<void> {
    while (!this.#record.isStopped) {
      try {
        const client = await this.#connected()
        if (client !== undefined) await this.#step(client)
      } catch (error) {
        this.#lose(error)
      }
      await pause(this.#random.int(4))
    }
  }

  /** Checks that the ephemerals still exist, then ends the session. */
  async finish(): Promise<void> {
    for (;;) {
      try {
        const client = await this.#connected()
        if (client === undefined) continue
        await this.#answer(client.sync('/'))
        for (const path of this.#ephemerals) {
          const { err } = await this.#answer(client.exists(path))
          if (err !== 0)
            this.#record.surprises.push(`${path} is gone although its session is alive: ${err}`)
        }
        await within(client.close(), 'closeSession', ANSWER_MS)
        return
      } catch (error) {
        this.#lose(error)
      }
    }
  }

  async #connected(): Promise<Client | undefined> {
    let client: Client
    try {
      client = await this.#session.connected()
    } catch {
      await pause(RETRY_MS)
      return undefined
    }
    if (client.session.timeOut === 0) {
      this.#record.expiredSessions++
      this.#forgetSession()
      this.#session.disconnect()
      return undefined
    }
    return client
  }

  #lose(error: unknown): void {
    const { name, message } = error instanceof Error ? error : new Error(String(error))
    const isExpected =
      name === 'ClosedError' || error instanceof LostConnection || message.includes('not within')
    if (!isExpected) this.#record.surprises.push(`worker ${this.#id}: ${name} ${message}`)
    this.#session.disconnect()
  }

  #forgetSession(): void {
    this.#session.forget()
    this.#ephemerals.clear()
  }

  async #step(client: Client): Promise<void> {
    const random = this.#random
    const kind = random.int(100)
    if (kind < 25) await this.#set(client, random.pick(REGISTERS), -1)
    else if (kind < 40) await this.#compareAndSet(client)
    else if (kind < 55) await this.#read(client, random.pick(REGISTERS))
    else if (kind < 68) await this.#syncedRead(client)
    else if (kind < 78) await this.#burst(client)
    else if (kind < 84) await this.#setPair(client)
    else if (kind < 90) await this.#readPair(client)
    else if (kind < 98) await this.#ephemeral(client)
    else await this.#endSession(client)
  }

  async #answer<T>(sent: Promise<Answer<T>>): Promise<Answer<T>> {
    const answer = await within(sent, 'answer', ANSWER_MS)
    if (LOST.includes(answer.err)) throw new LostConnection(`error ${answer.err}`)
    this.#session.saw(answer.zxid)
    return answer
  }

  #begin(client: Client, fields: Pick<Operation, 'kind' | 'key'> & Partial<Operation>): Operation {
    const session = client.session.sessionId
    const began = this.#record.place()
    const operation = unanswered({ worker: this.#id, session, began, ...fields })
    this.#record.operations.push(operation)
    return operation
  }

  #newValue(): string {
    return `${this.#id}-${++this.#values}`
  }

  async #set(client: Client, key: string, expected: number): Promise<void> {
    const value = this.#newValue()
    const operation = this.#begin(client, { kind: 'write', key, value, expected })
    const answer = await this.#answer(client.setData(key, value, expected))
    operation.ended = this.#record.place()
    operation.zxid = answer.zxid
    if (answer.value === undefined) {
      if (answer.err !== BAD_VERSION) this.#record.surprises.push(`set ${key}: ${answer.err}`)
      operation.outcome = 'refused'
      return
    }
    operation.outcome = 'ok'
    operation.version = answer.value.version
    operation.mzxid = answer.value.mzxid
    this.acknowledged++
    this.#record.acknowledged++
  }

  async #compareAndSet(client: Client): Promise<void> {
    const key = this.#random.pick(REGISTERS)
    const version = await this.#read(client, key)
    await this.#set(client, key, version)
  }

  async #read(client: Client, key: string, syncBegan?: number): Promise<number> {
    const synced = syncBegan === undefined ? {} : { isSynced: true, began: syncBegan }
    const operation = this.#begin(client, { kind: 'read', key, ...synced })
    const answer = await this.#answer(client.getData(key))
    operation.ended = this.#record.place()
    operation.zxid = answer.zxid
    if (answer.value === undefined) {
      this.#record.surprises.push(`read ${key}: ${answer.err}`)
      return -1
    }
    const { data, stat } = answer.value
    operation.outcome = 'ok'
    operation.value = Buffer.from(data ?? []).toString()
    operation.version = stat.version
    operation.mzxid = stat.mzxid
    return stat.version
  }

  async #syncedRead(client: Client): Promise<void> {
    const key = this.#random.pick(REGISTERS)
    const began = this.#record.place()
    const synced = this.#answer(client.sync(key))
    const read = this.#read(client, key, began)
    await Promise.all([synced, read])
  }

  /** Several requests in flight at once: each read sees the writes before it. */
  async #burst(client: Client): Promise<void> {
    const key = this.#random.pick(REGISTERS)
    const sent: Promise<unknown>[] = []
    for (let i = 0; i < 5; i++) sent.push(this.#set(client, key, -1), this.#read(client, key))
    const results = await Promise.allSettled(sent)
    const failed = results.find(result => result.status === 'rejected')
    if (failed !== undefined) throw failed.reason
  }

  async #setPair(client: Client): Promise<void> {
    const value = this.#newValue()
    const { err } = await this.#answer(client.multi(PAIR.map(path => op.setData(path, value))))
    if (err !== 0) this.#record.surprises.push(`multi: ${err}`)
  }

  /** A multi writes both znodes in one transaction, so a multiRead finds equal versions. */
  async #readPair(client: Client): Promise<void> {
    const answer = await this.#answer(
      client.ask('multiRead', { ops: PAIR.map(path => op.getData(path)) }),
    )
    const stats = (answer.value ?? []).map(part => ('stat' in part ? part.stat : undefined))
    const versions = stats.map(stat => stat?.version)
    if (versions.length !== 2 || versions[0] === undefined || versions[0] !== versions[1]) {
      this.#record.surprises.push(`a multi was half applied: versions ${versions.join(' and ')}`)
    }
  }

  async #ephemeral(client: Client): Promise<void> {
    const [oldest] = this.#ephemerals
    if (oldest !== undefined && this.#random.oneIn(2)) {
      this.#ephemerals.delete(oldest)
      const { err } = await this.#answer(client.delete(oldest))
      if (err !== 0) this.#record.surprises.push(`delete ${oldest}: ${err}`)
      return
    }
    const path = `${EPHEMERALS}/${this.#newValue()}`
    const { err } = await this.#answer(client.create(path, { flags: CreateMode.ephemeral }))
    if (err === 0) this.#ephemerals.add(path)
    else this.#record.surprises.push(`create ${path}: ${err}`)
  }

  /**
   * Closes the session, or only disconnects. Then the ephemerals stay until the session expires.
   */
  async #endSession(client: Client): Promise<void> {
    const isProper = this.#random.oneIn(2)
    this.#forgetSession()
    if (isProper) await within(client.close(), 'closeSession', ANSWER_MS)
    this.#session.disconnect()
  }
}

/** Records every creation and deletion of an ephemeral that one member reports. */
export async function watchEphemerals(port: number, record: Record): Promise<void> {
  while (!record.isStopped) {
    let client: Client | undefined
    try {
      client = await within(Client.connect(port, { timeOut: SESSION_MS }), 'c', ANSWER_MS)
      await within(client.addWatch(EPHEMERALS, AddWatchMode.persistentRecursive), 'w', ANSWER_MS)
      const connection = record.connection()
      while (!record.isStopped) {
        await pause(300)
        // Pings keep the session alive. Notifications may come at any time.
        const events = await within(client.events(), 'events', ANSWER_MS)
        for (const { type, path, zxid } of events) {
          if (type !== EVENT_CREATED && type !== EVENT_DELETED) continue
          const isDeleted = type === EVENT_DELETED
          record.events.push({ connection, path: path ?? '', isDeleted, zxid })
        }
      }
    } catch {
      await pause(RETRY_MS)
    } finally {
      client?.destroy()
    }
  }
}
