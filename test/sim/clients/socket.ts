/**
 * A connection from a client to a member's client port. Bytes keep their order and take time. The
 * connection can break in the middle of a frame, or fall silent without either end noticing.
 */
import type { Connection, Transport } from '../../../node/pipeline/connections/connection.ts'
import type { Server } from '../../../node/server.ts'
import type { World } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import type { Process } from '../machine/process.ts'
import { Violation } from '../violation.ts'
import type { SimulatedLoop } from './loop.ts'

export interface ClientEnd {
  onBytes(bytes: Uint8Array): void
  /** The connection is refused, closed or broken. Called once. */
  onClosed(): void
}

/** Draws the time that bytes take to one end of a connection. */
export type Path = (end: 'server' | 'client') => number

const DELAY_MS_BELOW = 3
const CUT_PERCENT = 5

export class Socket implements Transport {
  /** How fast the client reads. 0: not at all. */
  bytesPerMs: number = Number.POSITIVE_INFINITY
  /** The member may disconnect this client to free memory. */
  isGreedy = false
  /** Output that the client is too slow for. The buffers still belong to the member. */
  readonly #queued: Uint8Array[] = []
  readonly #world: World
  readonly #machine: Machine
  readonly #client: ClientEnd
  readonly #path: Path | undefined
  readonly #toServer: Uint8Array[] = []
  readonly #toClient: Uint8Array[] = []
  readonly #refused: Uint8Array[] = []
  #process: Process | undefined = undefined
  #loop: SimulatedLoop | undefined = undefined
  #server: Server | undefined = undefined
  #connection: Connection | undefined = undefined
  #isPaused = false
  #isSilent = false
  #isClosed = false
  #isCloseLost = false
  /** When the newest bytes of each direction arrive. */
  #serverAtMs = 0
  #clientAtMs = 0

  constructor(world: World, machine: Machine, client: ClientEnd, path?: Path) {
    this.#path = path
    this.#world = world
    this.#machine = machine
    this.#client = client
    this.#after('server', () => this.#connect(machine))
  }

  /** From the client. */
  write(bytes: Uint8Array): void {
    const { random } = this.#world
    const cut = random.chance(CUT_PERCENT) ? random.int(bytes.length) : 0
    if (cut > 0) this.#carry(bytes.subarray(0, cut))
    this.#carry(bytes.subarray(cut))
  }

  /** The client closes the connection, or its process has ended. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (!this.#isSilent) this.#after('server', () => this.#hangUp())
  }

  /** Both ends see a reset. What was on its way is lost, perhaps except for a part of a frame. */
  break(): void {
    const part = this.#toServer.shift()
    this.#toServer.length = 0
    if (part !== undefined) this.#give(part.subarray(0, this.#world.random.int(part.length)))
    this.#toClient.length = 0
    this.#hangUp()
    this.#closed()
  }

  /** From now on nothing arrives, and neither end is told. */
  silence(): void {
    this.#isSilent = true
  }

  /** What the client sends from now on arrives after this time at the earliest. Replies pass. */
  stallRequests(ms: number): void {
    this.#serverAtMs = Math.max(this.#serverAtMs, this.#world.nowMs + ms)
  }

  /** Bytes pass, but the client does not learn that the member has closed the connection. */
  loseClose(): void {
    this.#isCloseLost = true
  }

  // --------------------------------------------------------------------------------- Transport

  send(bytes: Uint8Array, length: number): boolean {
    this.#loop?.sent(length)
    if (!this.#isClosed && this.#connection !== undefined) this.#machine.onFrame(this.#connection)
    if (this.bytesPerMs === Number.POSITIVE_INFINITY) {
      this.#deliver(bytes.slice(0, length))
      return true
    }
    if (this.#queued.push(bytes.subarray(0, length)) === 1) this.#sendQueued()
    return false
  }

  sendParts(parts: readonly Uint8Array[]): boolean {
    for (const part of parts) this.send(part, part.length)
    return this.#queued.length === 0
  }

  queuedBytes(): number {
    return this.#queued.reduce((sum, { length }) => sum + length, 0)
  }

  unreadBytes(): number {
    return this.#refused.reduce((sum, { length }) => sum + length, 0)
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    if (this.#refused.length === 0) return
    // As in Node.js, the bytes come in a turn of their own.
    this.#process?.after(0, () => {
      for (const bytes of this.#refused.splice(0)) this.#give(bytes)
    })
  }

  end(): void {
    this.#queued.length = 0
    if (!this.#isCloseLost) this.#after('client', () => this.#closed())
  }

  destroy(): void {
    if (this.#connection?.isDropped === true && !this.isGreedy) {
      const reason = this.#server?.pipeline.memory.offenders.latest ?? ''
      throw new Violation('a client that reads is not dropped', reason)
    }
    this.end()
  }

  // -------------------------------------------------------------------------------------- parts

  #connect(machine: Machine): void {
    const { process, server } = machine
    if (process === undefined || server === undefined) {
      this.end()
      return
    }
    this.#process = process
    this.#server = server
    this.#loop = machine.loop
    process.endings.add(isPowerLost => {
      if (isPowerLost) this.silence()
      else this.end()
    })
    process.enter(() => {
      this.#loop?.accepted()
      const remote = { address: '127.0.0.1', port: 1 }
      this.#connection = server.accept(this, remote, { secure: false })
      if (this.#connection === undefined) this.end()
    })
  }

  #sendQueued(): void {
    const [first] = this.#queued
    if (first === undefined || this.bytesPerMs === 0) return
    this.#process?.after(first.length / this.bytesPerMs, () => {
      if (this.#queued.shift() === undefined) return
      this.#deliver(first.slice())
      this.#sendQueued()
      this.#server?.pipeline.drained(this.#connection!)
    })
  }

  #deliver(bytes: Uint8Array): void {
    this.#toClient.push(bytes)
    this.#after('client', () => {
      const next = this.#toClient.shift()
      if (next !== undefined && !this.#isClosed) this.#client.onBytes(next)
    })
  }

  #carry(bytes: Uint8Array): void {
    this.#toServer.push(bytes)
    this.#after('server', () => {
      const next = this.#toServer.shift()
      if (next !== undefined) this.#give(next)
    })
  }

  #give(bytes: Uint8Array): void {
    this.#process?.enter(() => {
      if (this.#isPaused || this.#refused.length > 0) this.#refused.push(bytes)
      else if (this.#connection?.isOpen) this.#server?.pipeline.receive(this.#connection, bytes)
    })
  }

  #hangUp(): void {
    this.#process?.enter(() => {
      if (this.#connection === undefined) return
      this.#server?.pipeline.broke(this.#connection, 'the connection broke')
    })
  }

  #closed(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#client.onClosed()
  }

  /** Calls back when bytes that leave now arrive, after all earlier ones. */
  #after(end: 'server' | 'client', callback: () => void): void {
    const { nowMs, random } = this.#world
    const soonestMs = nowMs + (this.#path?.(end) ?? (random.int(1000) / 1000) * DELAY_MS_BELOW)
    const earlierMs = end === 'server' ? this.#serverAtMs : this.#clientAtMs
    const atMs = Math.max(soonestMs, earlierMs)
    if (end === 'server') this.#serverAtMs = atMs
    else this.#clientAtMs = atMs
    this.#world.after(atMs - nowMs, () => {
      if (!this.#isSilent) callback()
    })
  }
}
