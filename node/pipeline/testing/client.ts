/**
 * A test client that talks to a member without a socket. It sends the requests that a test gives
 * it, and records what it receives.
 */

import { isSameBytes } from '../../../lib/base/bytes.ts'
import { failInvariant, invariant } from '../../../lib/base/invariant.ts'
import { AnswerFrames, RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { type SessionId, sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { sessionPassword } from '../../sessions/ids.ts'
import { Connection, type Listener, type Transport } from '../connections/connection.ts'
import type { TestMember } from './member.ts'

const LISTENER: Listener = { secure: false }
const TLS_LISTENER: Listener = { secure: true }

/** An event or reply that a client received. */
export type Received =
  | { readonly kind: 'event'; readonly type: number; readonly path: string; readonly zxid: bigint }
  | {
      readonly kind: 'reply'
      readonly xid: number
      readonly zxid: bigint
      readonly err: number
      readonly body: Uint8Array
    }

export type Reply = Extract<Received, { kind: 'reply' }>

/** A client with its socket and everything that it has received. */
export class TestClient implements Transport {
  readonly member: TestMember
  readonly connection: Connection
  readonly received: Received[] = []
  /** Text received before there is a session: the answer to a four-letter word. */
  text = ''
  session: SessionId | undefined = undefined
  timeoutMs = 0
  isEnded = false
  isPaused = false
  /** If false, output stays in the member's queue until `drain` is called. */
  isReading = true
  receivedBytes = 0
  /** Extra bytes that this client pretends are waiting in the member's output queue. */
  otherQueuedBytes = 0
  #isConnecting = false
  /**
   * The output that this client hasn't read yet. `held` is the member's own buffer, and `bytes` is
   * a copy from the time of sending. Comparing them shows whether the member has changed the buffer
   * too early.
   */
  #queued: { readonly held: Uint8Array; readonly bytes: Uint8Array }[] = []
  #takenOfFirst = 0
  #queuedBytes = 0
  #nextXid = 1
  readonly #answers = new AnswerFrames({
    greeted: answer => this.#greeted(answer),
    answered: (xid, id, err, reader) => this.#answered(xid, id, err, reader),
  })

  constructor(member: TestMember, address: string, port: number, isSecure: boolean) {
    this.member = member
    const listener = isSecure ? TLS_LISTENER : LISTENER
    this.connection = member.pipeline.accept(this, { address, port }, listener)
  }

  get isOpen(): boolean {
    return !this.isEnded
  }

  get replies(): Reply[] {
    return this.received.filter(item => item.kind === 'reply')
  }

  get events(): string[] {
    return this.received
      .filter(item => item.kind === 'event')
      .map(({ type, path, zxid }) => `${type} ${path} ${zxid}`)
  }

  /** The newest reply. */
  get last(): Reply {
    const last = this.replies.at(-1)
    if (last === undefined) return failInvariant('no reply has come')
    return last
  }

  /** Delivers bytes to the member, as a socket would. */
  push(bytes: Uint8Array): void {
    if (!this.isEnded) this.member.pipeline.receive(this.connection, bytes)
  }

  /** Returns a length-prefixed frame with the content that `write` produces. */
  frameOf(write: (writer: Writer) => unknown): Uint8Array {
    const writer = new Writer()
    const mark = writer.beginFrame()
    write(writer)
    writer.endFrame(mark)
    return writer.copy()
  }

  /** Sends a ConnectRequest. */
  attach(fields: Partial<proto.ConnectRequest> = {}): void {
    this.expectSession()
    this.push(this.connectFrame(fields))
  }

  /** Makes this client read the next frame that it receives as a ConnectResponse. */
  expectSession(): void {
    this.#isConnecting = true
  }

  connectFrame(fields: Partial<proto.ConnectRequest> = {}): Uint8Array {
    return new RequestFrames().connect(fields).take()
  }

  /** Connects with the session of another client. */
  reattach(session: SessionId, fields: Partial<proto.ConnectRequest> = {}): void {
    this.attach({ sessionId: session, passwd: sessionPassword(session), ...fields })
  }

  requestFrame(xid: number, type: number, write: (writer: Writer) => unknown): Uint8Array {
    return new RequestFrames().request(xid, type, write).take()
  }

  takeXid(): number {
    return this.#nextXid++
  }

  /** Sends a request; returns its xid. */
  ask(type: number, write: (writer: Writer) => unknown = () => {}): number {
    const xid = this.takeXid()
    this.push(this.requestFrame(xid, type, write))
    return xid
  }

  create(path: string, data: Uint8Array | null = new Uint8Array(0), flags: number = 0): number {
    const acl = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))
    return this.ask(OpCode.create, writer =>
      proto.createRequest.write(writer, { path, data, acl, flags }),
    )
  }

  delete(path: string, version: number = -1): number {
    return this.ask(OpCode.delete, writer => proto.pathVersion.write(writer, { path, version }))
  }

  setData(path: string, data: Uint8Array | null, version: number = -1): number {
    return this.ask(OpCode.setData, writer =>
      proto.setDataRequest.write(writer, { path, data, version }),
    )
  }

  /** Sends an exists, getData, getChildren or getChildren2 request, and returns its xid. */
  read(type: number, path: string, watch: boolean = false): number {
    return this.ask(type, writer => proto.pathWatch.write(writer, { path, watch }))
  }

  ping(): void {
    this.push(this.requestFrame(Xid.ping, OpCode.ping, () => {}))
  }

  /** Simulates a failure of the client's machine. */
  cut(): void {
    this.isEnded = true
    this.member.pipeline.cycle(() => this.connection.close('the connection broke'))
  }

  /** Reads `bytes` bytes of the output that the member has queued, or all of it by default. */
  drain(bytes: number = this.#queuedBytes): void {
    for (let left = bytes; left > 0 && this.#queued.length > 0; ) {
      const first = this.#queued[0]!
      const taken = Math.min(left, first.bytes.length - this.#takenOfFirst)
      take(this.#answers, first.bytes.slice(this.#takenOfFirst, this.#takenOfFirst + taken))
      this.#takenOfFirst += taken
      this.#queuedBytes -= taken
      left -= taken
      if (this.#takenOfFirst < first.bytes.length) continue
      invariant(
        isSameBytes(first.held.subarray(0, first.bytes.length), first.bytes),
        'bytes that a socket holds are not used again',
      )
      this.#queued.shift()
      this.#takenOfFirst = 0
    }
    if (this.#queuedBytes === 0) this.member.pipeline.drained(this.connection)
  }

  // ----------------------------------------------------------------------------------- Transport

  send(bytes: Uint8Array, length: number): boolean {
    invariant(!this.isEnded, 'nothing is sent on a connection that has ended')
    this.receivedBytes += length
    if (!this.isReading || this.#queued.length > 0) {
      this.#queued.push({ held: bytes.subarray(0, length), bytes: bytes.slice(0, length) })
      this.#queuedBytes += length
      return false
    }
    if (this.session === undefined && !this.#isConnecting) {
      this.text += latin1(bytes.subarray(0, length))
      return true
    }
    take(this.#answers, bytes.slice(0, length))
    bytes.fill(0xdd, 0, length)
    return true
  }

  queuedBytes(): number {
    return this.#queuedBytes + this.otherQueuedBytes
  }

  pause(): void {
    invariant(!this.isPaused, 'a socket is paused once')
    this.isPaused = true
  }

  resume(): void {
    invariant(this.isPaused, 'only a paused socket is resumed')
    this.isPaused = false
  }

  end(): void {
    this.isEnded = true
  }

  destroy(): void {
    this.isEnded = true
  }

  #greeted({ sessionId: id, timeOut }: proto.ConnectResponse): void {
    this.#isConnecting = false
    this.session = sessionId(id)
    this.timeoutMs = timeOut
    const { database, pipeline } = this.member
    // If local sessions are possible, this member's database may not contain the session yet. While
    // a local session is becoming global, its client may reconnect to this member before this
    // member has applied the createSession transaction.
    const mayBeLocal = pipeline.config.sessions.localEnabled || pipeline.config.client.tlsRequired
    const isKnown = id === 0n || mayBeLocal || database.sessions.has(this.session)
    invariant(isKnown, 'a session is told of when its transaction is applied')
  }

  #answered(xid: number, id: bigint, err: number, reader: Reader): void {
    invariant(id <= this.member.durableZxid, 'nothing leaves that is not durable', () => ({
      xid,
      zxid: id,
      durable: this.member.durableZxid,
    }))
    if (xid === Xid.notification) {
      const { type, path } = proto.watcherEvent.read(reader)
      this.received.push({ kind: 'event', type, path: path ?? '', zxid: zxid(id) })
    } else {
      const body = reader.bytes.slice(reader.position, reader.end)
      this.received.push({ kind: 'reply', xid, zxid: id, err, body })
    }
  }
}

/**
 * Handles bytes from a member. If they are invalid, this fails an invariant instead of letting the
 * JuteError propagate. The member would catch a JuteError and blame the client for it.
 */
export function take(answers: AnswerFrames, bytes: Uint8Array): void {
  try {
    answers.received(bytes)
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    failInvariant('a member sends valid frames', { error: error.message })
  }
}

/**
 * Decodes bytes as Latin-1, 4096 at a time. If characters were appended one by one, the string
 * would keep a separate object for each character.
 */
function latin1(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += 4096) {
    text += String.fromCharCode(...bytes.subarray(at, at + 4096))
  }
  return text
}
