/** The clients of a scene: holders of locks, and rivals on other members that wait for them. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import type { Ensemble } from '../ensemble/ensemble.ts'
import { until, within } from '../harness/wait.ts'
import { CONTENDERS, commandOf, type Library } from './libraries.ts'
import { addressOf, type Network } from './network.ts'
import { Program } from './program.ts'
import { Session, type SessionPlan } from './session.ts'

/** The znodes that the sessions write. */
export const REGISTERS: readonly string[] = Array.from({ length: 11 }, (_, i) => `/registers/${i}`)

const START_MS = 90_000

export class Clients {
  readonly holders: Session[] = []
  readonly rivals: Session[] = []
  readonly #programs = new Map<Library, Program>()
  readonly #ensemble: Ensemble
  readonly #random: TestRandom

  constructor(ensemble: Ensemble, random: TestRandom) {
    this.#ensemble = ensemble
    this.#random = random
  }

  /** Returns when all sessions are connected. The programs log beside the members' data. */
  async open(plans: readonly SessionPlan[], network: Network): Promise<void> {
    for (const [library, own] of Map.groupBy(plans, plan => plan.library)) {
      const command = [...network.clientPrefix, ...(await commandOf(library))]
      const log = join(this.#ensemble.member(1).dataDir, '..', `${library}.log`)
      const program = new Program(command, log)
      this.#programs.set(library, program)
      // The rivals come first: a cold program may be too slow for a short timeout.
      for (const home of CONTENDERS.includes(library) ? [1, 2] : []) {
        const plan = { library, home, timeoutMs: 40_000, traffic: 'idle' } as const
        this.rivals.push(new Session(plan, program, this.#hostsOf(home), 'rival'))
      }
      await awaitConnected(this.rivals)
      this.holders.push(...own.map(plan => new Session(plan, program, this.#hostsOf(plan.home))))
    }
    await awaitConnected(this.holders)
  }

  async lock(): Promise<void> {
    const locking = this.holders.map(holder => holder.lock(holder.lockPath))
    await within(Promise.all(locking), 'the locks are taken', START_MS)
    for (const { name, locks } of this.holders) assert.equal(locks.size, 1, `${name} has its lock`)
  }

  rivalOf({ plan: { library, home } }: Session): Session | undefined {
    return this.rivals.find(({ plan }) => plan.library === library && plan.home !== home)
  }

  startTraffic(traffic: 'reads' | 'writes'): void {
    const busy = this.holders.filter(({ plan }) => plan.traffic === traffic)
    for (const [i, holder] of busy.entries()) {
      void holder.work(REGISTERS[i % REGISTERS.length]!, new TestRandom(this.#random.int(2 ** 30)))
    }
  }

  /** Each holder sends a request, so that its timeout begins now. */
  async touch(): Promise<void> {
    await Promise.all(this.holders.map(holder => holder.demand('read', '/')))
  }

  signal(signal: NodeJS.Signals): void {
    for (const program of this.#programs.values()) program.signal(signal)
  }

  assertNoCrash(): void {
    for (const [library, program] of this.#programs) {
      assert.ok(!program.hasCrashed, `the program of ${library} has crashed`)
    }
  }

  kill(): void {
    for (const session of [...this.holders, ...this.rivals]) session.stop()
    this.signal('SIGKILL')
  }

  /** The home, then the other members in an order that depends only on the seed. */
  #hostsOf(home: number): readonly string[] {
    return this.#ensemble.members
      .map(({ id, port }) => ({ id, port, rank: id === home ? -1 : this.#random.int(1000) }))
      .sort((one, other) => one.rank - other.rank)
      .map(({ id, port }) => `${addressOf(id, home)}:${port}`)
  }
}

async function awaitConnected(sessions: readonly Session[]): Promise<void> {
  for (const session of sessions) {
    await until(`${session.name} connects`, () => session.isConnected, START_MS)
  }
}
