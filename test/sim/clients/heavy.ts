/** Clients that keep a member busy. They ping in time and wait for ever, so none may be lost. */
import {
  AnswerFrames,
  type FieldWriter,
  RequestFrames,
} from '../../../lib/wire/frames/client-frames.ts'
import { CreateMode, OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { createRequest, writeMulti } from '../../../lib/wire/records/proto.ts'
import type { World } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import { type ClientEnd, Socket } from './socket.ts'

const LARGE = '/heavy'
const VALUE: Uint8Array = new Uint8Array(20_000)
const ACL = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))

type Request = readonly [type: number, write: FieldWriter]

const SMALL_READ: Request = [OpCode.exists, out => out.string('/').boolean(false)]
const LARGE_READ: Request = [OpCode.getData, out => out.string(LARGE).boolean(false)]
const WATCH: Request = [OpCode.exists, out => out.string(LARGE).boolean(true)]
const WRITE: Request = [OpCode.setData, out => out.string(LARGE).buffer(VALUE).int(-1)]
const PARTS = [0, 1, 2].map(() => requestOf('getData', { path: LARGE, watch: false }))
const MULTI_READ: Request = [OpCode.multiRead, out => writeMulti(out, PARTS)]

function create(path: string, data: Uint8Array, flags: number): Request {
  return [OpCode.create, out => createRequest.write(out, { path, data, acl: ACL, flags })]
}

/** What a client sends without waiting. It does so again when all of it is answered. */
export const HABITS: Readonly<Record<string, readonly Request[]>> = {
  loop: [SMALL_READ],
  watcher: [WATCH],
  cache: Array.from({ length: 100 }, () => SMALL_READ),
  scanner: [MULTI_READ, MULTI_READ, MULTI_READ, MULTI_READ],
  threads: [WRITE, LARGE_READ, MULTI_READ, SMALL_READ],
  writer: [WRITE, SMALL_READ, WRITE],
  mixer: [WRITE, MULTI_READ, WRITE, MULTI_READ, WRITE],
  idle: [],
}

export class HeavyClient implements ClientEnd {
  /** False: it only pings and waits for its remaining replies. */
  isOn = true
  readonly #name: string
  readonly #habit: readonly Request[]
  readonly #socket: Socket
  readonly #world: World
  #sentXid = 0
  #answeredXid = -1
  #hasLeft = false
  readonly #requests = new RequestFrames()
  readonly #answers = new AnswerFrames({
    greeted: ({ timeOut }) => this.#begin(timeOut),
    answered: xid => this.#answered(xid),
  })

  constructor(world: World, machine: Machine, habit: string, timeoutMs: number) {
    this.#name = `${habit} at member ${machine.id}`
    this.#habit = HABITS[habit]!
    this.#world = world
    this.#socket = new Socket(world, machine, this)
    this.#socket.write(this.#requests.connect({ timeOut: timeoutMs }).take())
  }

  get isAnswered(): boolean {
    return this.#answeredXid === this.#sentXid
  }

  leave(): void {
    this.#hasLeft = true
    this.#socket.close()
  }

  onBytes(bytes: Uint8Array): void {
    this.#answers.received(bytes)
  }

  onClosed(): void {
    throw new Violation('a session never expires because its member made it wait', this.#name)
  }

  #begin(timeoutMs: number): void {
    const ping = (): void => {
      if (this.#hasLeft) return
      this.#socket.write(this.#requests.request(Xid.ping, OpCode.ping, () => {}).take())
      this.#world.after(timeoutMs / 3, ping)
    }
    ping()
    this.#answeredXid = 0
    // Output for the owner of an ephemeral znode has to pass the send gate.
    const lock = create('/lock-', VALUE.subarray(0, 1), CreateMode.ephemeralSequential)
    const large = create(LARGE, VALUE, CreateMode.persistent)
    this.#send(this.#world.random.chance(50) ? [large, lock] : [large])
  }

  #answered(xid: number): void {
    if (xid < 0) return
    if (xid !== ++this.#answeredXid) {
      throw new Violation('replies come in order', `${this.#name} got ${xid} too early`)
    }
    if (this.isAnswered && this.isOn) this.#send(this.#habit)
  }

  #send(requests: readonly Request[]): void {
    for (const [type, write] of requests) this.#requests.request(++this.#sentXid, type, write)
    if (requests.length > 0) this.#socket.write(this.#requests.take())
  }
}
