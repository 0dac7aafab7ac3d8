/** A client that sends bursts of writes, and clients that follow them with persistent watches. */

import { ErrorCode } from '../../../lib/wire/errors.ts'
import {
  AnswerFrames,
  type FieldWriter,
  RequestFrames,
} from '../../../lib/wire/frames/client-frames.ts'
import { AddWatchMode, CreateMode, OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import { OPEN_ACL, readStat } from '../../../lib/wire/records/data.ts'
import { createRequest } from '../../../lib/wire/records/proto.ts'
import type { World } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import { TIMEOUT_MS } from './client.ts'
import { type ClientEnd, Socket } from './socket.ts'

const ROOT = '/burst'
/** So long that a few hundred events don't fit into one write to a socket. */
const PATH = `${ROOT}/`.padEnd(400, 'x')
const ACL = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))
const READ_XID = 1
const OTHER_XID = 2

/** A bystander only holds a lock and reads. */
export type Part = 'writer' | 'watcher' | 'bystander'

/** It has one connection, and doesn't reconnect. */
export class BurstClient implements ClientEnd {
  /** True once its first read is answered. */
  isReady = false
  isGone = false
  /** The version of the znode, according to the events or to the last read. */
  version = 0
  longestWaitMs = 0
  readonly #part: Part
  readonly #world: World
  readonly #socket: Socket
  readonly #requests = new RequestFrames()
  readonly #answers = new AnswerFrames({
    greeted: () => this.#begin(),
    answered: (xid, zxid, err, reader) => this.#answered(xid, zxid, err, reader),
  })
  #askedAtMs = 0
  #eventZxid = 0n

  constructor(world: World, machine: Machine, part: Part) {
    this.#part = part
    this.#world = world
    this.#socket = new Socket(world, machine, this)
    if (part === 'watcher' && world.random.chance(20)) this.#socket.bytesPerMs = 500
    this.#socket.write(this.#requests.connect({ timeOut: TIMEOUT_MS }).take())
  }

  write(count: number): void {
    for (let i = 0; i < count; i++) {
      this.#requests.request(OTHER_XID, OpCode.setData, out => out.string(PATH).int(0).int(-1))
    }
    this.#socket.write(this.#requests.take())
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
    const { random } = this.#world
    for (const path of [ROOT, PATH]) this.#create(path, CreateMode.persistent)
    // Output for the owner of an ephemeral znode has to pass the send gate.
    if (this.#part === 'bystander' || random.chance(50)) {
      this.#create('/lock-', CreateMode.ephemeralSequential)
    }
    if (this.#part === 'watcher') {
      this.#watch(ROOT, AddWatchMode.persistentRecursive)
      if (random.chance(40)) this.#watch(PATH, AddWatchMode.persistent)
    }
    this.#read()
  }

  #create(path: string, flags: number): void {
    const request = { path, data: null, acl: ACL, flags }
    this.#send(OTHER_XID, OpCode.create, out => createRequest.write(out, request))
  }

  #watch(path: string, mode: number): void {
    this.#send(OTHER_XID, OpCode.addWatch, out => out.string(path).int(mode))
  }

  #read(): void {
    // A one-shot watch on top of a persistent one must not cause a second event.
    const setsWatch = this.#part === 'watcher' && this.#world.random.chance(20)
    this.#askedAtMs = this.#world.nowMs
    this.#send(READ_XID, OpCode.exists, out => out.string(PATH).boolean(setsWatch))
  }

  #answered(xid: number, zxid: bigint, err: number, reader: Reader): void {
    if (xid === Xid.notification) {
      if (zxid <= this.#eventZxid) throw new Violation('events come in order', `zxid ${zxid}`)
      this.#eventZxid = zxid
      this.version++
    }
    if (xid !== READ_XID || err !== ErrorCode.ok) return
    const { version } = readStat(reader)
    const { nowMs, random } = this.#world
    if (this.isReady && this.#part === 'watcher' && version !== this.version) {
      const facts = `a read shows version ${version} after the event of version ${this.version}`
      throw new Violation('a reply follows exactly the events of the changes that it shows', facts)
    }
    if (this.isReady) this.longestWaitMs = Math.max(this.longestWaitMs, nowMs - this.#askedAtMs)
    this.isReady = true
    this.version = version
    this.#world.after(random.int(TIMEOUT_MS / 4), () => this.#read())
  }

  #send(xid: number, type: number, write: FieldWriter): void {
    if (!this.isGone) this.#socket.write(this.#requests.request(xid, type, write).take())
  }
}
