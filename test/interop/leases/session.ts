/** One session in a client's program: its traffic, and what the application was told and when. */
import assert from 'node:assert/strict'
import type { Random } from '../../../lib/base/ports.ts'
import { pause, within } from '../harness/wait.ts'
import type { Library } from './libraries.ts'
import type { Operation } from './porcupine.ts'
import { type Answer, nowMs, type Program, type Verb } from './program.ts'

export type Traffic =
  | 'idle'
  /** About two writes a second, some with a sync and a read. Each request waits for its answer. */
  | 'writes'
  /** One read a second that does not wait for the previous answer. */
  | 'reads'
  /** Sends no requests, and gets the notifications of `Stage.notify`. */
  | 'listens'

export interface SessionPlan {
  readonly library: Library
  readonly timeoutMs: number
  /** The member on which the session starts. */
  readonly home: number
  readonly traffic: Traffic
}

export interface Span {
  readonly fromMs: number
  /** Infinity while it lasts. */
  toMs: number
}

export class Session {
  readonly plan: SessionPlan
  readonly name: string
  /** The times in which the application believed that this session was connected. */
  readonly connections: Span[] = []
  /** When it got each lock. */
  readonly locks: Map<string, number> = new Map()
  readonly operations: Operation[] = []
  notifications = 0
  /** When the client reported the expiry. A session that the library opens later is ignored. */
  expiredMs: number | undefined
  readonly #program: Program
  #isStopped = false

  constructor(plan: SessionPlan, program: Program, hosts: readonly string[], role = '') {
    this.plan = plan
    this.name = `${plan.library}-${plan.timeoutMs}-${role || plan.traffic}-on-${plan.home}`
    this.#program = program
    program.open(this.name, plan.timeoutMs, hosts, (event, atMs) => this.#heard(event, atMs))
  }

  get lockPath(): string {
    return `/locks/${this.name}`
  }

  get isConnected(): boolean {
    return this.connections.at(-1)?.toMs === Number.POSITIVE_INFINITY
  }

  ask(verb: Verb, path: string): Promise<Answer> {
    return this.#program.ask(this.name, verb, path)
  }

  /** A request outside a fault, which must succeed. */
  async demand(verb: Verb, path: string): Promise<void> {
    const what = `${this.name}: ${verb} ${path}`
    assert.ok((await within(this.ask(verb, path), what)).version >= 0, what)
  }

  async lock(path: string): Promise<void> {
    const { atMs, version } = await this.ask('lock', path)
    if (version >= 0) this.locks.set(path, atMs)
  }

  /** A holder stops at a disconnection, and goes on when the same session is connected again. */
  holds(path: string): readonly Span[] {
    const lockedMs = this.locks.get(path) ?? Number.POSITIVE_INFINITY
    return this.connections
      .filter(({ toMs }) => toMs > lockedMs)
      .map(({ fromMs, toMs }) => ({ fromMs: Math.max(fromMs, lockedMs), toMs }))
  }

  /** Sends the plan's requests until the session stops. */
  async work(path: string, random: Random): Promise<void> {
    const { traffic } = this.plan
    if (traffic === 'idle' || traffic === 'listens') return
    while (!this.#isStopped) {
      await pause(traffic === 'reads' ? 1000 : 300 + random.int(400))
      if (!this.isConnected) continue
      if (traffic === 'reads') void this.ask('read', path)
      else {
        await this.#write(path)
        if (random.int(3) === 0) await this.#read(path)
      }
    }
  }

  /** The application stops its work and no longer relies on its locks. */
  stop(): void {
    this.#heard('disconnected', nowMs())
    this.#isStopped = true
  }

  async #write(path: string): Promise<void> {
    const open = { path, kind: 'write', callMs: nowMs(), returnMs: 0, version: -1 } as const
    const index = this.operations.push(open) - 1
    const { atMs, version } = await this.ask('write', path)
    this.operations[index] = { ...open, returnMs: atMs, version }
  }

  async #read(path: string): Promise<void> {
    const connection = this.connections.at(-1)
    const callMs = nowMs()
    if (!this.isConnected || (await this.ask('sync', path)).version < 0) return
    const { atMs: returnMs, version } = await this.ask('read', path)
    // A sync says nothing about another member.
    if (version < 0 || returnMs > (connection?.toMs ?? 0)) return
    this.operations.push({ path, kind: 'read', callMs, returnMs, version })
  }

  #heard(event: string, atMs: number): void {
    if (this.#isStopped) return
    if (event === 'notified') this.notifications++
    else if (event === 'connected') {
      if (!this.isConnected) this.connections.push({ fromMs: atMs, toMs: Number.POSITIVE_INFINITY })
    } else if (this.isConnected) this.connections.at(-1)!.toMs = atMs
    if (event !== 'expired') return
    this.expiredMs = atMs
    this.#isStopped = true
  }
}
