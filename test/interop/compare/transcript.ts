/**
 * Runs a script and records every reply and event, without the parts that must differ between two
 * servers: times, session ids and passwords. Zxids are counted from the start of the script.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Client, eventText } from '../harness/client.ts'
import { ClosedError, type Notification } from '../harness/raw-client.ts'
import { within } from '../harness/wait.ts'
import { perform, type RequestStep, type Step } from './steps.ts'

/** One entry for each step: the request, the reply, and the events in each session. */
export interface Entry {
  readonly step: string
  readonly outcome: readonly string[]
}

export interface Script {
  readonly name: string
  readonly steps: readonly Step[]
}

/** Sessions 0 to 2 exist from the start. */
export const SESSIONS = 3

/** Long enough that no session expires during a script: expired sessions would take zxids. */
export const TIMEOUT_MS = 600_000

/**
 * Session n starts on the member at `ports[n]` and moves to the next member each time it
 * re-attaches.
 */
export async function play(script: Script, ports: readonly number[]): Promise<readonly Entry[]> {
  const player = new Player(ports)
  try {
    return await player.run(script)
  } finally {
    player.end()
  }
}

class Player {
  readonly #ports: readonly number[]
  /** Re-attachments so far. */
  #moves = 0
  readonly #clients: (Client | undefined)[] = []
  /** All session ids that this script has received, in order. */
  readonly #sessionIds: bigint[] = []
  /** Number of frames that each session's connection had received before this step. */
  #framesBefore: readonly number[] = []
  #firstZxid = 0n
  #lastZxid = 0n

  constructor(ports: readonly number[]) {
    this.#ports = ports
  }

  async run(script: Script): Promise<readonly Entry[]> {
    for (let i = 0; i < SESSIONS; i++) await this.#connect(i, {})
    await this.#settle()
    this.#firstZxid = (await this.#client(0).ask('ping')).zxid
    this.#lastZxid = this.#firstZxid
    const entries: Entry[] = []
    for (const step of script.steps) {
      this.#framesBefore = this.#clients.map(client => client?.raw.frames ?? 0)
      const outcome = [...(await this.#step(step)), ...(await this.#events(step))]
      entries.push({ step: text(step), outcome })
    }
    return entries
  }

  end(): void {
    for (const client of this.#clients) client?.destroy()
  }

  /**
   * Waits until all members have applied the same transactions and the resulting events have
   * arrived.
   */
  async #settle(): Promise<void> {
    if (this.#ports.length === 1) return
    for (const client of this.#clients) {
      await client?.sync('/').catch((error: unknown) => {
        if (!(error instanceof ClosedError)) throw error
      })
    }
  }

  #port(session: number): number {
    return this.#ports[(session + this.#moves) % this.#ports.length] ?? 0
  }

  #client(session: number): Client {
    const client = this.#clients[session]
    if (client === undefined) throw new Error(`session ${session} has no connection`)
    return client
  }

  async #step(step: Step): Promise<readonly string[]> {
    if (step.do === 'connect') return [await this.#connect(step.session, step)]
    if (step.do === 'close') return [await this.#close(step.session)]
    if (step.do === 'reattach') {
      return [await this.#reattach(step.session, step.wrongPassword ?? false)]
    }
    if (step.do === 'burst') {
      return Promise.all(step.requests.map(async request => this.#ask(step.session, request)))
    }
    return [await this.#ask(step.session, step)]
  }

  async #connect(
    session: number,
    knobs: { timeOut?: number; withoutReadOnly?: boolean },
  ): Promise<string> {
    this.#clients[session]?.destroy()
    const { timeOut = TIMEOUT_MS, withoutReadOnly = false } = knobs
    const client = await Client.connect(this.#port(session), { timeOut, withoutReadOnly })
    this.#clients[session] = client
    this.#sessionIds.push(client.session.sessionId)
    return this.#handshake(client)
  }

  async #reattach(session: number, wrongPassword: boolean): Promise<string> {
    const before = this.#client(session)
    const passwd = wrongPassword ? new Uint8Array(16) : before.session.passwd
    this.#moves++
    // The former member learns of the move only with the next write.
    if (this.#ports.length > 1) before.destroy()
    const client = await Client.connect(this.#port(session), {
      sessionId: before.session.sessionId,
      passwd,
      timeOut: TIMEOUT_MS,
    })
    // After a wrong password, a server may or may not close the owner's connection.
    if (wrongPassword) before.destroy()
    await before.raw.closed
    this.#clients[session] = client
    const outcome = this.#handshake(client)
    if (client.session.sessionId !== 0n) return outcome
    await client.raw.closed
    return `${outcome}; ${await this.#connect(session, {})}`
  }

  #handshake(client: Client): string {
    const { bodyBytes, passwd, protocolVersion, readOnly, sessionId, timeOut } = client.session
    const secret = passwd?.every(byte => byte === 0) === true ? 'zeros' : 'password'
    return (
      `connected ${this.#session(sessionId)} version ${protocolVersion} timeOut ${timeOut}` +
      ` ${secret} of ${passwd?.length} readOnly ${readOnly} in ${bodyBytes} bytes`
    )
  }

  async #close(session: number): Promise<string> {
    const answer = await this.#client(session).close()
    this.#lastZxid = answer.zxid
    const outcome = `${answer.xid} ${this.#zxid(answer.zxid)} ${answer.err}`
    return `${outcome}; ${await this.#connect(session, {})}`
  }

  /** Returns one reply. A closed connection is an outcome too, and a new session follows. */
  async #ask(session: number, request: RequestStep): Promise<string> {
    const client = this.#client(session)
    try {
      const answer = await perform(client, request, this.#lastZxid)
      if (answer.zxid > this.#lastZxid) this.#lastZxid = answer.zxid
      await this.#maybeClosing(client, answer)
      const value = answer.err === 0 ? this.#value(answer.value) : hex(answer.body)
      return `${answer.xid} ${this.#zxid(answer.zxid)} ${answer.err} ${value}`
    } catch (error) {
      if (!(error instanceof ClosedError)) throw error
      return 'closed'
    }
  }

  /**
   * After these errors the server closes the connection, sometimes late enough for another ping to
   * succeed.
   */
  async #maybeClosing(client: Client, { err, zxid }: { err: number; zxid: bigint }): Promise<void> {
    const unknown = err === ErrorCode.unimplemented && zxid === -1n
    if (!unknown && err !== ErrorCode.authFailed) return
    await within(client.raw.closed, `closed after error ${err}`)
  }

  /** The events of every session. Sessions whose connection was closed are replaced. */
  async #events(step: Step): Promise<readonly string[]> {
    const texts: string[] = []
    await this.#settle()
    for (let i = 0; i < SESSIONS; i++) {
      const client = this.#client(i)
      const events = await eventsOf(client)
      const own = events.map(event => `${eventText(event)} ${this.#zxid(event.zxid)}`)
      // The ephemerals of a session are deleted in no particular order.
      if (step.do === 'close') own.sort(byText)
      else if (i === step.session) {
        // The position of an event between the replies is part of the protocol's guarantees. Other
        // sessions only get the reply to `sync`, which Apache can send before the event.
        own.forEach((event, n) => (own[n] = `${event} as frame ${this.#frame(i, events[n])}`))
      }
      texts.push(...own.map(event => `event in ${i}: ${event}`))
      if (!client.raw.isClosed) continue
      texts.push(`closed ${i}; ${await this.#connect(i, {})}`)
      await this.#settle()
    }
    return texts
  }

  #frame(session: number, event: Notification | undefined): number {
    return (event?.order ?? 0) - (this.#framesBefore[session] ?? 0)
  }

  #session(id: bigint): string {
    const position = this.#sessionIds.indexOf(id)
    return position < 0 ? `${id}` : `session ${position}`
  }

  #zxid(zxid: bigint): string {
    return zxid > 0n && zxid >= this.#firstZxid ? `+${zxid - this.#firstZxid}` : `${zxid}`
  }

  #value(value: unknown): string {
    return JSON.stringify(value, (key, field: unknown) => {
      if (typeof field === 'bigint') {
        return key === 'ephemeralOwner' ? this.#session(field) : this.#zxid(field)
      }
      if ((key === 'ctime' || key === 'mtime') && field !== 0) return 'time'
      if (field instanceof Uint8Array) return hex(field)
      // The order of names and of a connection's ids is unspecified.
      if (Array.isArray(field) && (typeof field[0] === 'string' || isInfo(field[0]))) {
        return field.map(element => JSON.stringify(element)).sort(byText)
      }
      return field
    })
  }
}

async function eventsOf(client: Client): Promise<readonly Notification[]> {
  try {
    return await client.events()
  } catch (error) {
    if (!(error instanceof ClosedError)) throw error
    return client.raw.notifications.splice(0)
  }
}

function isInfo(element: unknown): boolean {
  return typeof element === 'object' && element !== null && 'authScheme' in element
}

function text(step: Step): string {
  return JSON.stringify(step, (_key, field: unknown) =>
    typeof field === 'bigint' ? field.toString() : field,
  )
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}

function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
