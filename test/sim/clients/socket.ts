/**
 * A connection from a client to a member's client port. Bytes keep their order and take time. The
 * connection can break in the middle of a frame, or fall silent without either end noticing.
 */
import type { Connection, Transport } from '../../../node/pipeline/connection.ts'
import type { Server } from '../../../node/server.ts'
import type { Machine } from '../machine/machine.ts'
import type { Process } from '../machine/process.ts'
import type { World } from '../world.ts'

export interface ClientEnd {
  onBytes(bytes: Uint8Array): void
  /** The connection is refused, closed or broken. Called once. */
  onClosed(): void
}

const DELAY_MS_BELOW = 3
const CUT_PERCENT = 5

export class Socket implements Transport {
  readonly #world: World
  readonly #client: ClientEnd
  readonly #toServer: Uint8Array[] = []
  readonly #toClient: Uint8Array[] = []
  readonly #refused: Uint8Array[] = []
  #process: Process | undefined = undefined
  #server: Server | undefined = undefined
  #connection: Connection | undefined = undefined
  #isPaused = false
  #isSilent = false
  #isClosed = false
  #isCloseLost = false
  /** When the newest bytes of each direction arrive. */
  #serverAtMs = 0
  #clientAtMs = 0

  constructor(world: World, machine: Machine, client: ClientEnd) {
    this.#world = world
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
    this.#toClient.push(bytes.slice(0, length))
    this.#after('client', () => {
      const next = this.#toClient.shift()
      if (next !== undefined && !this.#isClosed) this.#client.onBytes(next)
    })
    return true
  }

  queuedBytes(): number {
    return 0
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    for (const bytes of this.#refused.splice(0)) this.#give(bytes)
  }

  end(): void {
    if (!this.#isCloseLost) this.#after('client', () => this.#closed())
  }

  destroy(): void {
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
    process.endings.add(isPowerLost => {
      if (isPowerLost) this.silence()
      else this.end()
    })
    process.enter(() => {
      const remote = { address: '127.0.0.1', port: 1 }
      this.#connection = server.accept(this, remote, { secure: false })
      if (this.#connection === undefined) this.end()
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
      if (this.#isPaused) this.#refused.push(bytes)
      else if (this.#connection?.isOpen) this.#server?.pipeline.receive(this.#connection, bytes)
    })
  }

  #hangUp(): void {
    this.#process?.enter(() => {
      this.#server?.pipeline.turn(() => this.#connection?.close('the connection broke'))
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
    const soonestMs = nowMs + (random.int(1000) / 1000) * DELAY_MS_BELOW
    const earlierMs = end === 'server' ? this.#serverAtMs : this.#clientAtMs
    const atMs = Math.max(soonestMs, earlierMs)
    if (end === 'server') this.#serverAtMs = atMs
    else this.#clientAtMs = atMs
    this.#world.after(atMs - nowMs, () => {
      if (!this.#isSilent) callback()
    })
  }
}
