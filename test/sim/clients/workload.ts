/**
 * What clients do: they write and read a few shared znodes, alone and in multis, create and delete
 * numbered ones, create ephemeral ones, watch, synchronise, end their sessions, and try what they
 * may not do.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Perms } from '../../../lib/wire/opcodes.ts'
import type { World } from '../event-scheduler.ts'
import type { Client } from './client.ts'
import type { Answer } from './history.ts'

/** Znodes that all clients write. */
export const REGISTERS: readonly string[] = ['/r0', '/r1', '/r2', '/r3']
/** Parents of numbered and of ephemeral znodes. */
export const QUEUE = '/q'
export const EPHEMERALS = '/e'
/** Always written together. */
export const PAIR: readonly string[] = ['/p0', '/p1']
/** Only an administrator may write the one and read the other. */
export const SEALED = '/sealed'
export const SECRET = '/secret'
/** Never change. */
const PARENT = '/parent'
const CHILD = '/parent/child'
const WAITING_MAX = 4
/** Why a multi fails, if it does. */
const FAILURES = [
  undefined,
  undefined,
  undefined,
  undefined,
  'the znode is missing',
  'no znode has this version',
] as const
const NEEDED: readonly string[] = [
  ...REGISTERS,
  QUEUE,
  EPHEMERALS,
  ...PAIR,
  SEALED,
  SECRET,
  PARENT,
  CHILD,
]
const PERMS: ReadonlyMap<string, number> = new Map([
  [SEALED, Perms.read],
  [SECRET, Perms.write],
])

export class Workload {
  /** Average time between two requests of a client. */
  everyMs = 60
  isOn = false
  readonly #world: World
  /** Znodes that all others need, until their existence is known. */
  readonly #missing: Set<string> = new Set(NEEDED)
  /** Versions of the registers that some client has seen. */
  readonly #versions = new Map<string, number>()
  /** Numbered znodes that no client has tried to delete. */
  #numbered: string[] = []
  /** Clients keep their sessions. */
  isCalm = false
  /** Clients do nothing else. `split`: one of them writes, the others sync and read. */
  only: 'read' | 'set' | 'split' | undefined = undefined
  #values = 0

  constructor(world: World, clients: readonly Client[]) {
    this.#world = world
    for (const client of clients) this.#next(client)
  }

  get isReady(): boolean {
    return this.#missing.size === 0
  }

  /** The data may be lost: everything that is needed is created again. */
  restart(): void {
    for (const path of NEEDED) this.#missing.add(path)
    this.#versions.clear()
    this.#numbered = []
  }

  onAnswer({ kind, path, error, madePath = '', stat }: Answer): void {
    if (stat !== undefined && kind !== 'children') this.#versions.set(path, stat.version)
    if (kind !== 'create') return
    if (path.startsWith(`${QUEUE}/`) && error === ErrorCode.ok) this.#numbered.push(madePath)
    if (error === ErrorCode.ok || error === ErrorCode.nodeExists) this.#missing.delete(path)
  }

  /** The client writes now, whatever it waits for: a shared znode and a numbered one in turn. */
  write(client: Client): void {
    const value = this.#value()
    if (this.#values % 2 === 0) {
      client.ask({ kind: 'set', path: this.#world.random.pick(REGISTERS), value })
    } else client.ask({ kind: 'create', path: `${QUEUE}/n-`, value, isSequential: true })
  }

  #next(client: Client): void {
    this.#world.after(1 + this.#world.random.int(2 * this.everyMs), () => {
      if (this.isOn && client.isConnected && client.waiting < WAITING_MAX) this.#ask(client)
      this.#next(client)
    })
  }

  #ask(client: Client): void {
    const { random } = this.#world
    const [missing] = this.#missing
    if (missing !== undefined) {
      const perms = PERMS.get(missing)
      const value = PAIR.includes(missing) ? '' : this.#value()
      client.ask({
        kind: 'create',
        path: missing,
        value,
        ...(perms === undefined ? {} : { perms }),
      })
      return
    }
    const path = random.pick(REGISTERS)
    const choice = random.int(100)
    const isWriter = this.only === 'set' || (this.only === 'split' && client.id === 0)
    if (this.only === 'read') client.ask({ kind: 'read', path })
    else if (this.only === 'split' && !isWriter) this.#syncAndRead(client, path)
    else if (choice < 30 || isWriter) client.ask({ kind: 'set', path, value: this.#value() })
    else if (choice < 36) this.#setNext(client, path)
    else if (choice < 50) client.ask({ kind: 'read', path, isWatched: random.chance(50) })
    else if (choice < 60) this.#syncAndRead(client, path)
    else if (choice < 70) {
      client.ask({ kind: 'create', path: `${QUEUE}/n-`, value: this.#value(), isSequential: true })
    } else if (choice < 78) {
      client.ask({ kind: 'createEphemeral', path: `${EPHEMERALS}/${this.#value()}`, value: '' })
    } else this.#askMore(client, choice)
  }

  #askMore(client: Client, choice: number): void {
    const { random } = this.#world
    const [path = '', ...also] = PAIR
    if (choice < 82) {
      client.ask({
        kind: 'multi',
        path,
        also,
        value: this.#value(),
        mustFail: random.pick(FAILURES),
      })
    } else if (choice < 85) client.ask({ kind: 'read', path: random.pick(PAIR) })
    else if (choice < 90) client.ask({ kind: 'children', path: QUEUE, isWatched: true })
    else if (choice < 94) this.#delete(client)
    else if (choice < 96) client.ask({ kind: 'set', path: SEALED, value: this.#value() })
    else if (choice < 98) client.ask({ kind: 'read', path: SECRET })
    else if (!this.isCalm) client.closeSession()
  }

  #syncAndRead(client: Client, path: string): void {
    client.ask({ kind: 'sync', path })
    client.ask({ kind: 'read', path, isSynced: true })
  }

  /** Another client may be faster. */
  #setNext(client: Client, path: string): void {
    const expected = this.#versions.get(path) ?? 0
    client.ask({ kind: 'set', path, value: this.#value(), expected })
  }

  #delete(client: Client): void {
    const choice = this.#world.random.int(10)
    if (choice < 1) {
      client.ask({ kind: 'delete', path: PARENT, mustFail: 'the znode has children' })
    } else if (choice < 2) {
      const value = this.#value()
      client.ask({ kind: 'create', path: PARENT, value, mustFail: 'the znode exists' })
    } else if (choice < 4) {
      client.ask({ kind: 'delete', path: CHILD, mustFail: 'no znode has this version' })
    } else {
      const path = this.#numbered.shift()
      if (path !== undefined) client.ask({ kind: 'delete', path })
    }
  }

  #value(): string {
    return `v${++this.#values}`
  }
}
