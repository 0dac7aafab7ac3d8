/** A session for tests, with scripted time, connections and servers. */
import type { Hash } from '../../lib/base/ports.ts'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { OpCode, Xid } from '../../lib/wire/opcodes.ts'
import { intAt, Reader } from '../../lib/wire/reader.ts'
import {
  type ConnectRequest,
  connectRequest,
  connectResponse,
} from '../../lib/wire/records/proto.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { Call } from '../calls.ts'
import type { ZkError } from '../errors.ts'
import type { TicketSource } from '../login.ts'
import { type Credentials, Session, type SessionOptions, type SessionOutputs } from '../session.ts'
import { Watches } from '../watches.ts'

export const TIMEOUT_MS = 9000
export const SESSION: Credentials = { id: 0x100000000000001n, password: Uint8Array.of(1, 2, 3) }

const DEFAULTS: SessionOptions = {
  timeoutMs: TIMEOUT_MS,
  readOnly: false,
  renew: false,
  requestMaxBytes: 1000,
  sasl: undefined,
  auth: [],
}

/** A request as the server receives it. */
export interface Sent {
  readonly xid: number
  readonly type: number
  readonly body: Reader
}

/** The outcome of a request. Undefined while it is pending. */
export interface Outcome {
  readonly err?: number
  readonly error?: ZkError
  readonly atMs: number
}

const NO_HASH: Hash = { digest: () => new Uint8Array(16) }

export class Script implements SessionOutputs {
  readonly session: Session
  readonly watches: Watches = new Watches()
  /** Records, in order, the session's calls of `dial` and `hangUp` and its state changes. */
  readonly told: string[] = []
  /** Called with each new state. */
  onChange: (state: string) => void = () => {}
  /** How many times the session has called `confirmed` to report that it certainly still exists. */
  confirmations = 0
  nowMs = 1000
  isDialing = false
  isOpen = false
  /** Frames that were sent and not read yet. */
  #frames: Reader[] = []

  constructor(
    options: Partial<SessionOptions> = {},
    hash: Hash = NO_HASH,
    seed: number = 1,
    tickets?: TicketSource,
  ) {
    const ports = { hash, random: new TestRandom(seed), tickets }
    this.session = new Session({ ...DEFAULTS, ...options }, ports, this.watches, this)
  }

  /** Returns a script with a connected session. */
  static connected(options: Partial<SessionOptions> = {}): Script {
    const script = new Script(options)
    script.session.start(script.nowMs)
    script.open()
    script.accept()
    script.told.length = 0
    return script
  }

  // --------------------------------------------------------------------------------- the server

  /** Opens the requested connection. Returns the client's first message. */
  open(): ConnectRequest {
    this.isDialing = false
    this.isOpen = true
    this.#frames = []
    this.session.opened(this.nowMs)
    return connectRequest.read(this.#frames.shift()!)
  }

  accept(answer: { timeOut?: number; id?: bigint; readOnly?: boolean } = {}): void {
    const { timeOut = TIMEOUT_MS, id = SESSION.id, readOnly = false } = answer
    const fields = {
      protocolVersion: 0,
      timeOut,
      sessionId: id,
      passwd: SESSION.password,
      readOnly,
    }
    this.push(writer => connectResponse.write(writer, fields))
  }

  /** Answers that the session has expired. */
  refuse(): void {
    this.accept({ timeOut: 0, id: 0n })
  }

  reply(xid: number, err: number = 0, zxid: bigint = 0n, body: Body = () => {}): void {
    this.push(writer => {
      writer.int(xid).long(zxid).int(err)
      body(writer)
    })
  }

  event(type: number, path: string, zxid: bigint = -1n): void {
    this.reply(Xid.notification, 0, zxid, writer => writer.int(type).int(3).string(path))
  }

  push(write: Body): void {
    const writer = new Writer()
    const mark = writer.beginFrame()
    write(writer)
    writer.endFrame(mark)
    this.session.received(writer.copy(), this.nowMs)
  }

  lose(): void {
    this.isDialing = false
    this.isOpen = false
    this.session.lost('the cable is cut', this.nowMs)
  }

  /** The requests since the last call. */
  sent(): Sent[] {
    return this.#frames.splice(0).map(body => ({ xid: body.int(), type: body.int(), body }))
  }

  /** The opcodes of the requests since the last call. */
  types(): number[] {
    return this.sent().map(({ type }) => type)
  }

  // --------------------------------------------------------------------------------- the client

  /** Advances the time, and calls `tick` at each time at which the session wants to be woken. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms
    while (this.session.wakeAtMs <= endMs) {
      this.nowMs = Math.max(this.nowMs, this.session.wakeAtMs)
      this.session.tick(this.nowMs)
    }
    this.nowMs = endMs
  }

  ask(isWrite: boolean = false, bytes: number = 0): { outcome: Outcome | undefined } {
    const asked: { outcome: Outcome | undefined } = { outcome: undefined }
    const call: Call = {
      operation: isWrite ? 'setData' : 'getData',
      path: '/a',
      type: isWrite ? OpCode.setData : OpCode.getData,
      isWrite,
      write: writer => writer.raw(new Uint8Array(bytes)),
      answered: err => {
        asked.outcome = { err, atMs: this.nowMs }
      },
      failed: error => {
        asked.outcome = { error, atMs: this.nowMs }
      },
    }
    this.session.submit(call, this.nowMs)
    this.session.flush(this.nowMs)
    return asked
  }

  // ----------------------------------------------------------------------------- SessionOutputs

  dial(): void {
    this.told.push('dial')
    this.isDialing = true
  }

  askForTicket(): void {
    this.told.push('ticket')
  }

  hangUp(): void {
    this.told.push('hangUp')
    this.isDialing = false
    this.isOpen = false
  }

  send(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      const end = at + 4 + intAt(bytes, at)
      this.#frames.push(new Reader(bytes.slice(at + 4, end)))
      at = end
    }
  }

  changed(state: string, error: ZkError | undefined): void {
    this.told.push(error === undefined ? state : `${state}: ${error.code}`)
    this.onChange(state)
  }

  doubted(): void {
    this.told.push('in doubt')
  }

  confirmed(): void {
    this.confirmations++
  }
}

type Body = (writer: Writer) => unknown
