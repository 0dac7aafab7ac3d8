/**
 * Puts a member under memory pressure. Many clients read a large value and a long list over slow
 * links, while both keep changing. One client stops reading, one leaks watches, and one never
 * completes its large request.
 */
import { isSameBytes } from '../../../lib/base/bytes.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import {
  AnswerFrames,
  type FieldWriter,
  RequestFrames,
} from '../../../lib/wire/frames/client-frames.ts'
import { OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import { OPEN_ACL, readStat } from '../../../lib/wire/records/data.ts'
import { createRequest, writeMulti } from '../../../lib/wire/records/proto.ts'
import type { World } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import { TIMEOUT_MS } from './client.ts'
import { checkRegistry, REGISTRY, Registrar } from './registry.ts'
import { type ClientEnd, Socket } from './socket.ts'

/**
 * With such a process, clients have 4 MiB. With an odd seed it is almost at its limit, so that
 * replies have only 1 MiB, and are streamed from the tree instead of being shared.
 */
export function smallMemory(seed: number): Machine['memory'] {
  return { limitBytes: 64 << 20, usedBytes: (seed % 2 === 0 ? 52 : 60) << 20 }
}

const PATH = '/large'
const READERS = 24
/** A large value then takes a whole slice, so that replies are sent in turns. */
const REQUEST_MS = 0.2
const VALUE_BYTES = 60_000
const PERIOD = 251
const PATTERN = Uint8Array.from({ length: VALUE_BYTES + PERIOD }, (_, i) => i % PERIOD)
const READ_XID = 1
const OTHER_XID = 2
const LIST_XID = 3
const REGISTER_XID = 4

/** The version determines all bytes, so a reply that is stale or mixes two versions shows. */
const valueFrom = (version: number): Uint8Array =>
  PATTERN.subarray(version % PERIOD).subarray(0, VALUE_BYTES)

type Manner = 'reads' | 'writes' | 'stalls' | 'leaks' | 'hangs'

export class Crowd {
  readonly #visitors: readonly Visitor[]

  constructor(world: World, machine: Machine) {
    machine.loop?.setCost(REQUEST_MS)
    const readers = Array.from({ length: READERS }, (): Manner => 'reads')
    const manners: Manner[] = ['writes', 'stalls', 'leaks', 'hangs', ...readers]
    this.#visitors = manners.map(manner => new Visitor(world, machine, manner))
  }

  /** Every reader has got the value, or has lost its connection. */
  get isServed(): boolean {
    return this.#visitors.every(each => each.manner !== 'reads' || each.values > 0 || each.isGone)
  }

  get hasLostReaders(): boolean {
    return this.#visitors.some(each => each.manner === 'reads' && each.isGone)
  }

  leave(): void {
    for (const visitor of this.#visitors) visitor.leave()
  }
}

/** It has one connection, and sends its next request when the last one is answered. */
class Visitor implements ClientEnd {
  readonly manner: Manner
  values = 0
  isGone = false
  readonly #world: World
  readonly #socket: Socket
  readonly #registrar = new Registrar()
  /** The number of writes of the value that have succeeded, including its creation. */
  #writes = 0
  readonly #requests = new RequestFrames()
  readonly #answers = new AnswerFrames({
    greeted: () => this.#begin(),
    answered: (xid, _zxid, err, reader) => this.#answered(xid, err, reader),
  })

  constructor(world: World, machine: Machine, manner: Manner) {
    this.manner = manner
    this.#world = world
    this.#socket = new Socket(world, machine, this)
    this.#socket.write(this.#requests.connect({ timeOut: TIMEOUT_MS }).take())
  }

  leave(): void {
    this.isGone = true
    this.#socket.close()
  }

  onBytes(bytes: Uint8Array): void {
    this.#answers.received(bytes)
  }

  onClosed(): void {
    this.isGone = true
  }

  #begin(): void {
    const socket = this.#socket
    socket.isGreedy = this.manner !== 'reads' && this.manner !== 'writes'
    if (!socket.isGreedy) this.#keepPinging()
    // The slowest readers need two session timeouts for one reply.
    if (this.manner === 'reads') socket.bytesPerMs = this.#world.random.pick([15, 30, 100])
    if (this.manner === 'writes') {
      const acl = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))
      const request = { path: PATH, data: valueFrom(0), acl, flags: 0 }
      this.#send(OTHER_XID, OpCode.create, out => createRequest.write(out, request))
    } else if (this.manner === 'hangs') {
      const request = new Uint8Array(900_000)
      new DataView(request.buffer).setInt32(0, request.length)
      socket.write(request)
    } else this.#ask()
  }

  #keepPinging(): void {
    if (this.isGone) return
    this.#send(Xid.ping, OpCode.ping, () => {})
    this.#world.after(TIMEOUT_MS / 3, () => this.#keepPinging())
  }

  #ask(): void {
    const { nowMs, random } = this.#world
    if (this.manner === 'writes') {
      const value = valueFrom(this.#writes)
      this.#send(REGISTER_XID, OpCode.multi, out => writeMulti(out, this.#registrar.nextChange()))
      this.#send(OTHER_XID, OpCode.setData, out => out.string(PATH).buffer(value).int(-1))
    } else if (this.manner === 'leaks') {
      const path = `/${nowMs}`.padEnd(200_000, 'w')
      this.#send(OTHER_XID, OpCode.exists, out => out.string(path).boolean(true))
    } else {
      if (random.chance(20)) this.#send(0, OpCode.sync, out => out.string(PATH))
      if (random.chance(50)) {
        this.#send(LIST_XID, OpCode.getChildren2, out => out.string(REGISTRY).boolean(true))
      }
      this.#send(READ_XID, OpCode.getData, out => out.string(PATH).boolean(true))
    }
  }

  #answered(xid: number, err: number, reader: Reader): void {
    if (err === ErrorCode.ok) {
      if (xid === LIST_XID) checkRegistry(reader)
      if (xid === REGISTER_XID) this.#registrar.answered(reader)
      if (xid === OTHER_XID) this.#writes++
    }
    if (xid !== READ_XID && xid !== OTHER_XID) return
    if (xid === READ_XID && err === ErrorCode.ok) {
      const value = reader.buffer() ?? new Uint8Array(1)
      if (!isSameBytes(value, valueFrom(readStat(reader).version))) {
        throw new Violation(
          'a reply shows one moment',
          `the value of ${PATH} doesn't match its Stat`,
        )
      }
      this.values++
      if (this.manner === 'stalls') this.#socket.bytesPerMs = 0
    }
    if (err === ErrorCode.quotaExceeded) return
    const pauseMs = this.#world.random.int(this.manner === 'writes' ? 2000 : 200)
    this.#world.after(pauseMs, () => this.#ask())
  }

  #send(xid: number, type: number, write: FieldWriter): void {
    if (!this.isGone) this.#socket.write(this.#requests.request(xid, type, write).take())
  }
}
