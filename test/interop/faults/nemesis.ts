/** Random faults for the members. The seed decides all choices. */
import type { TestRandom } from '../../../lib/base/testing/random.ts'
import type { Ensemble, Member } from '../ensemble/ensemble.ts'
import { pause } from '../harness/wait.ts'
import type { Paths } from './relay-network.ts'

/** Longer than syncLimit, so that a frozen leader is replaced before it resumes. */
const FREEZE_MAX_MS = 5000
const SPLIT_MAX_MS = 7000
const REST_MAX_MS = 1500
const DOWN_MAX_MS = 2500

/** A kind of fault that is injected repeatedly while clients work. */
export interface FaultInjector {
  /** Descriptions of the faults so far. */
  readonly done: readonly string[]
  /** Injects faults until `isOver`. At the end all members run, or have been started. */
  run(isOver: () => boolean): Promise<void>
  /** Throws if a member ended by itself. */
  assertAlive(): void
}

export class Nemesis implements FaultInjector {
  readonly #ensemble: Ensemble
  readonly #random: TestRandom
  /** Undefined if the network stays intact. */
  readonly #paths: Paths | undefined
  readonly done: string[] = []

  constructor(ensemble: Ensemble, random: TestRandom, paths: Paths | undefined) {
    this.#ensemble = ensemble
    this.#random = random
    this.#paths = paths
  }

  /** Injects one fault after the other until `isOver`. All members run again afterwards. */
  async run(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      this.assertAlive()
      await this.#strike()
      await pause(this.#random.between(100, REST_MAX_MS))
    }
  }

  /** Called before each kill and start, because these hide that a member has ended by itself. */
  assertAlive(): void {
    for (const { id, server } of this.#ensemble.members) {
      if (!server.isRunning) throw new Error(`member ${id} ended by itself\n${server.logTail()}`)
      const error = server.log.match(/^.*"level":"error".*$/m)
      if (error !== null) throw new Error(`member ${id} reports an error\n${error[0]}`)
    }
  }

  async #strike(): Promise<void> {
    const random = this.#random
    if (this.#paths !== undefined && random.oneIn(2)) {
      await this.#disconnect(this.#paths)
      return
    }
    const kind = random.int(100)
    if (kind < 30) await this.#kill([await this.#victim()])
    else if (kind < 55) await this.#freeze([await this.#victim()])
    else if (kind < 65) await this.#terminate(await this.#victim())
    else if (kind < 80) await this.#kill(this.#several())
    else if (kind < 92) await this.#freeze(this.#several())
    else await this.#kill(this.#ensemble.members)
  }

  /** Picks the leader half of the time, if there is one. */
  async #victim(): Promise<Member> {
    const { members } = this.#ensemble
    if (this.#random.oneIn(2)) {
      for (const member of members) if ((await member.srvr())?.mode === 'leader') return member
    }
    return this.#random.pick(members)
  }

  /** Picks two or more members, but not all. */
  #several(): readonly Member[] {
    const { members } = this.#ensemble
    const chosen = members.filter(() => this.#random.int(10) < 6)
    return chosen.length === members.length ? chosen.slice(1) : chosen
  }

  async #kill(victims: readonly Member[]): Promise<void> {
    this.#note('kill', victims)
    await Promise.all(victims.map(async ({ server }) => server.kill()))
    await pause(this.#random.int(DOWN_MAX_MS))
    for (const { server } of victims) await server.launch()
  }

  async #terminate(victim: Member): Promise<void> {
    this.#note('terminate', [victim])
    await victim.server.terminate()
    await pause(this.#random.int(DOWN_MAX_MS))
    await victim.server.launch()
  }

  async #freeze(victims: readonly Member[]): Promise<void> {
    this.#note('freeze', victims)
    for (const { server } of victims) await server.suspend()
    await pause(this.#random.int(FREEZE_MAX_MS))
    // Resumes them one by one, so that the first finds the others still frozen.
    for (const { server } of victims) {
      server.resume()
      await pause(this.#random.int(300))
    }
  }

  /**
   * Cuts the network in two, cuts one direction or a few random ones, or resets all connections.
   */
  async #disconnect(paths: Paths): Promise<void> {
    const random = this.#random
    const ids = this.#ensemble.members.map(({ id }) => id)
    const kind = random.int(4)
    if (kind === 0) {
      const left = ids.filter(() => random.oneIn(2))
      const right = ids.filter(id => !left.includes(id))
      this.done.push(`split ${left.join(', ')} from ${right.join(', ')}`)
      paths.split(left, right)
    } else if (kind === 3) {
      this.done.push('reset')
      paths.heal(true)
      return
    } else {
      const victim = await this.#victim()
      const others = ids.filter(id => id !== victim.id && (kind === 1 || random.oneIn(2)))
      const isDeaf = random.oneIn(2)
      this.done.push(
        `${victim.id} ${isDeaf ? 'receives nothing from' : 'sends nothing to'} ${others.join(', ')}`,
      )
      for (const id of others) {
        if (isDeaf) paths.hold(id, victim.id)
        else paths.hold(victim.id, id)
      }
    }
    await pause(random.int(SPLIT_MAX_MS))
    paths.heal(random.oneIn(2))
  }

  #note(what: string, victims: readonly Member[]): void {
    this.done.push(`${what} ${victims.map(({ id }) => id).join(', ')}`)
  }
}
