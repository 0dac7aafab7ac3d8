/**
 * A client of the ensemble. It speaks the protocol in frames, has one session at a time, moves it
 * from member to member, and reports every answer. It keeps time as the Java client does: it pings
 * a third of the timeout after its last request, and leaves two thirds after the last frame. The
 * other tests' client can't be used here, because it runs in real time.
 */

import type { Alarm } from '../../../lib/base/ports.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import {
  AnswerFrames,
  type FieldWriter,
  RequestFrames,
} from '../../../lib/wire/frames/client-frames.ts'
import { EventType, OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { World } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import { answerTo, type Question, type Witness } from './history.ts'
import { operationOf, type Request, readReply } from './requests.ts'
import { type ClientEnd, type Path, Socket } from './socket.ts'

export const TIMEOUT_MS = 2000
/** The Java client reports a lost connection a twentieth of the default tick later. */
const REPORT_MS = 10
const RETRY_MS_BELOW = 100
const NO_PASSWORD: Uint8Array = new Uint8Array(16)

interface Pending {
  readonly xid: number
  readonly question: Question
  readonly isWatched: boolean
}

/** Where a client is in the network. */
export interface ClientPlace {
  /** The member to which it connects first. */
  readonly home: Machine
  pathTo(machine: Machine): Path
}

export class Client implements ClientEnd {
  readonly id: number
  readonly timeoutMs: number
  /** False: only a closed connection tells it, like kazoo while it sends. */
  noticesSilence = true
  /** The part of its timeout after which it pings. */
  pingsAfter: number = 1 / 3
  /** How many notifications it has received. */
  notifications = 0
  /** False: it reaches no member with a new connection. */
  canConnect = true
  /** The longest pause before it tries to connect again. */
  retryMsBelow: number = RETRY_MS_BELOW
  /** 0: no session at present. */
  session = 0n
  /** The newest zxid that a member has shown. */
  seen = 0n
  /** Whether requests can be sent. */
  isConnected = false
  /** The sessions that it has asked to close. */
  readonly givenUp: Set<bigint> = new Set()
  readonly #world: World
  readonly #machines: readonly Machine[]
  readonly #place: ClientPlace | undefined
  readonly #witness: Witness
  /** The newest acknowledged write that any client knows of. */
  readonly #known: () => bigint
  /** Watches without an event, and the newest change that their client knew when it set them. */
  readonly #dataWatches = new Map<string, bigint>()
  readonly #childWatches = new Map<string, bigint>()
  readonly #requests = new RequestFrames()
  #password: Uint8Array = NO_PASSWORD
  #machine: Machine | undefined = undefined
  #socket: Socket | undefined = undefined
  #answers: AnswerFrames | undefined = undefined
  #pending: Pending[] = []
  #xid = 0
  #heardAtMs = 0
  #sentAtMs = 0
  #lostAtMs = Number.NEGATIVE_INFINITY
  #alarm: Alarm | undefined = undefined
  /** The last session in which it has created an ephemeral znode. */
  #lockedIn = -1n
  #isClosing = false
  /** Apache's leaders answer a sync without asking a quorum (ZOOKEEPER-1675). */
  #isSyncConfirmed = true
  /** This connection has the rights of an administrator. */
  #isSuper = false

  constructor(
    id: number,
    world: World,
    machines: readonly Machine[],
    witness: Witness,
    known: () => bigint,
    timeoutMs: number = TIMEOUT_MS,
    place?: ClientPlace,
  ) {
    this.#place = place
    this.timeoutMs = timeoutMs
    this.id = id
    this.#world = world
    this.#machines = machines
    this.#witness = witness
    this.#known = known
    this.#connect()
  }

  get socket(): Socket | undefined {
    return this.#socket
  }

  /** The member of its present or last connection. */
  get machine(): Machine | undefined {
    return this.#machine
  }

  get hasLock(): boolean {
    return this.session === this.#lockedIn
  }

  /** Whether its application has no reason to doubt that it holds its locks. */
  get reliesOnSession(): boolean {
    if (!this.hasLock || this.givenUp.has(this.session)) return false
    return this.isConnected || this.#world.nowMs < this.#lostAtMs + REPORT_MS
  }

  /** A client that is closing its session is still connected, but its requests are dropped. */
  get canAsk(): boolean {
    return this.isConnected && !this.#isClosing
  }

  /** Questions without an answer. */
  get waiting(): number {
    return this.#pending.length
  }

  ask(request: Request): void {
    const xid = ++this.#xid
    const question: Question = {
      kind: request.kind,
      path: request.path,
      value: request.value,
      expected: request.expected,
      mustFail: request.mustFail,
      client: this.id,
      session: this.session,
      order: xid,
      known: this.#known(),
      isSynced: request.isSynced === true && this.#isSyncConfirmed,
      isSuper: this.#isSuper,
      askedAtMs: this.#world.nowMs,
      leader: this.#machine?.isLeading === true ? this.#machine.id : undefined,
    }
    this.#pending.push({ xid, question, isWatched: request.isWatched === true })
    const { type, write } = operationOf(request)
    this.#send(xid, type, write)
  }

  /** Adds, changes or removes server lines, or replaces all lines with `newMembers`. */
  reconfigure(
    joining: string | null,
    leaving: string | null,
    newMembers: string | null = null,
  ): void {
    if (!this.isConnected) return
    this.#isSuper = true
    const auth = { type: 0, scheme: 'digest', auth: utf8Bytes('super:') }
    this.#send(Xid.auth, OpCode.auth, writer => proto.authRequest.write(writer, auth))
    const change = { joiningServers: joining, leavingServers: leaving }
    this.#send(++this.#xid, OpCode.reconfig, writer => {
      proto.reconfigRequest.write(writer, { ...change, newMembers, curConfigId: -1n })
    })
  }

  /** Ends the session. The next one begins at once. */
  closeSession(): void {
    if (!this.isConnected || this.#isClosing) return
    this.#isClosing = true
    this.givenUp.add(this.session)
    this.#world.trace(`client ${this.id} closes session ${this.session}`)
    this.#send(++this.#xid, OpCode.closeSession)
  }

  /** The client is a new process: it has seen nothing and has no session. */
  restart(): void {
    this.session = 0n
    this.seen = 0n
    this.#password = NO_PASSWORD
    this.#forgetWatches()
    const socket = this.#socket
    if (socket === undefined) return
    socket.close()
    this.#disconnected()
  }

  // --------------------------------------------------------------------------------- ClientEnd

  onBytes(bytes: Uint8Array): void {
    this.#heardAtMs = this.#world.nowMs
    this.#answers?.received(bytes)
  }

  onClosed(): void {
    this.#disconnected()
  }

  // -------------------------------------------------------------------------------------- parts

  #connect(): void {
    const others = this.#machines.filter(each => each !== this.#machine)
    const home = this.#machine === undefined ? this.#place?.home : undefined
    const machine = home ?? this.#world.random.pick(others.length > 0 ? others : this.#machines)
    this.#machine = machine
    this.#isSyncConfirmed = !machine.isApache
    this.#heardAtMs = this.#world.nowMs
    this.#answers = new AnswerFrames({
      greeted: answer => this.#attached(answer),
      answered: (xid, zxid, err, reader) => this.#answered(xid, zxid, err, reader),
    })
    this.#socket = new Socket(this.#world, machine, this, this.#place?.pathTo(machine))
    if (!this.canConnect) this.#socket.silence()
    this.#requests.connect({
      lastZxidSeen: this.seen,
      timeOut: this.timeoutMs,
      sessionId: this.session,
      passwd: this.#password,
    })
    this.#socket.write(this.#requests.take())
    this.#sentAtMs = this.#world.nowMs
    this.#keepTime()
  }

  #disconnected(): void {
    const pending = this.#pending
    this.#pending = []
    this.#alarm?.cancel()
    if (this.isConnected) this.#lostAtMs = this.#world.nowMs
    this.isConnected = false
    this.#isClosing = false
    this.#isSuper = false
    this.#socket = undefined
    for (const { question } of pending) {
      const reply = { error: undefined }
      this.#witness.onAnswer(answerTo(question, reply, 0n, question.isSuper, undefined))
    }
    this.#world.after(this.#world.random.int(this.retryMsBelow), () => this.#connect())
  }

  /** Pings the member, and leaves it when it is silent. */
  #keepTime(): void {
    const { nowMs } = this.#world
    const thirdMs = this.timeoutMs / 3
    const pingMs = this.timeoutMs * this.pingsAfter
    const waitsForEver = this.isConnected && !this.noticesSilence
    const leaveAtMs = waitsForEver ? Number.POSITIVE_INFINITY : this.#heardAtMs + 2 * thirdMs
    this.#alarm?.cancel()
    if (nowMs >= leaveAtMs) {
      this.#socket?.close()
      this.#disconnected()
      return
    }
    if (this.isConnected && nowMs >= this.#sentAtMs + pingMs) this.#send(Xid.ping, OpCode.ping)
    const nextMs = Math.min(leaveAtMs, this.isConnected ? this.#sentAtMs + pingMs : leaveAtMs)
    this.#alarm = this.#world.after(Math.ceil(nextMs - nowMs), () => this.#keepTime())
  }

  #send(xid: number, type: number, write?: FieldWriter): void {
    this.#sentAtMs = this.#world.nowMs
    this.#socket?.write(this.#requests.request(xid, type, write).take())
  }

  #answered(xid: number, zxid: bigint, err: number, reader: Reader): void {
    if (xid === Xid.notification) {
      this.#notified(proto.watcherEvent.read(reader))
      return
    }
    if (zxid > this.seen) this.seen = zxid
    const [next] = this.#pending
    if (next !== undefined && xid > next.xid) {
      throw new Violation('replies in order', `client ${this.id} got ${xid} before ${next.xid}`)
    }
    if (next !== undefined && next.xid === xid) {
      this.#pending.shift()
      this.#answer(next, zxid, err, reader)
    } else if (this.#isClosing && xid === this.#xid) {
      this.#witness.onSessionEnd(this.session, true)
      this.session = 0n
      this.#password = NO_PASSWORD
      this.#forgetWatches()
    }
  }

  #attached({ sessionId, passwd }: proto.ConnectResponse): void {
    this.isConnected = sessionId !== 0n
    if (!this.isConnected && this.session !== 0n) this.#witness.onSessionEnd(this.session, false)
    if (!this.isConnected) this.#forgetWatches()
    this.session = sessionId
    this.#password = passwd ?? NO_PASSWORD
    this.#keepTime()
    const data = [...this.#dataWatches.keys()]
    const child = [...this.#childWatches.keys()]
    if (data.length + child.length === 0) return
    // The member sends the events that the client has missed.
    this.#send(Xid.setWatches, OpCode.setWatches, writer => {
      proto.setWatchesRequest.write(writer, { relativeZxid: this.seen, data, exist: [], child })
    })
  }

  #notified({ type, path }: proto.WatcherEvent): void {
    this.notifications++
    const isOfChildren = type === EventType.nodeChildrenChanged
    const watches = isOfChildren ? this.#childWatches : this.#dataWatches
    if (watches.delete(path ?? '')) return
    throw new Violation('events are asked for', `client ${this.id} got ${type} of ${path}`)
  }

  #forgetWatches(): void {
    this.#dataWatches.clear()
    this.#childWatches.clear()
  }

  #answer({ question, isWatched }: Pending, zxid: bigint, error: number, reader: Reader): void {
    const { kind, path } = question
    const reply = readReply(kind, error, reader)
    if (kind === 'createEphemeral' && reply.error === ErrorCode.ok) this.#lockedIn = this.session
    const changesParent = kind === 'create' || kind === 'createEphemeral' || kind === 'delete'
    const isOfChildren = changesParent || kind === 'children'
    const watches = isOfChildren ? this.#childWatches : this.#dataWatches
    const place = changesParent ? parentOf(path) : path
    const watchedSince = watches.get(place)
    // A member may judge a question that waited by the rights that the client has gained since.
    this.#witness.onAnswer(answerTo(question, reply, zxid, this.#isSuper, watchedSince))
    if (isWatched && reply.error === ErrorCode.ok && watchedSince === undefined) {
      watches.set(place, zxid)
    }
  }
}
