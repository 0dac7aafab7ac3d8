/** What the simulated administrator can do and see. */
import { invariant } from '../../../lib/base/invariant.ts'
import { Field } from '../../../node/tree/memory/columns.ts'
import { QUEUE, REGISTERS } from '../clients/workload.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import type { SeededRandom } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import { asks } from '../scenes/shared-steps.ts'
import { Violation } from '../violation.ts'

/** Members that start within this time hear each other (`startWaitMs`). */
const TOGETHER_MS = 1200

export class Administrator {
  readonly ensemble: Ensemble
  readonly random: SeededRandom
  /** Those of the first zoo.cfg. */
  readonly voters: readonly Machine[]
  readonly #settings: readonly string[]

  constructor(ensemble: Ensemble, settings: readonly string[], voters: number) {
    this.ensemble = ensemble
    this.random = ensemble.world.random
    this.voters = ensemble.machines.slice(0, voters)
    this.#settings = settings
  }

  /** Writes zoo.cfg of `machines`: `voters` vote, `observers` observe. */
  edit(
    machines: readonly Machine[],
    voters: readonly Machine[],
    observers: readonly Machine[] = [],
    lines: readonly string[] = [],
  ): void {
    const servers = [
      ...voters.map(({ id }) => serverLine(id, 'participant')),
      ...observers.map(({ id }) => serverLine(id, 'observer')),
    ]
    for (const { config } of machines) config.replace([...this.#settings, ...lines, ...servers])
  }

  restoreConfig(lines: readonly string[] = []): void {
    const { machines } = this.ensemble
    this.edit(machines, this.voters, machines.slice(this.voters.length), lines)
  }

  kill(machines: readonly Machine[] = this.ensemble.machines): void {
    for (const machine of machines) machine.keepOff(false)
  }

  async startTogether(machines: readonly Machine[] = this.ensemble.machines): Promise<void> {
    const { world } = this.ensemble
    for (const machine of machines) world.after(this.random.int(TOGETHER_MS), () => machine.start())
    await this.ensemble.run(TOGETHER_MS)
  }

  /** Clients change the tree that `at` serves, and stop. */
  async work(at: Machine): Promise<string> {
    const { clients, workload } = this.ensemble
    const before = pictureOf(at)
    const target = this.ensemble.writes + this.random.between(2, 30)
    workload.isOn = true
    await this.ensemble.until('the clients work', () => {
      return this.ensemble.writes >= target && workload.isReady && pictureOf(at) !== before
    })
    workload.isOn = false
    await this.ensemble.until('they have their answers', () =>
      clients.every(({ waiting }) => !waiting),
    )
    await this.ensemble.run(this.random.pick([300, 1500]))
    return pictureOf(at)
  }

  /** From now on the members may hold another history than the clients know. */
  forget(): void {
    for (const machine of this.ensemble.machines) {
      machine.isHarmed = true
      machine.isEmptied = false
    }
    this.ensemble.forget()
  }

  /** Waits until all members serve or one asks. */
  async isAsked(): Promise<boolean> {
    const { machines } = this.ensemble
    const isAsking = (): boolean => machines.some(({ peer }) => peer?.question !== undefined)
    await this.ensemble.until(
      'they serve or ask',
      () => isAsking() || machines.every(({ serving }) => serving),
    )
    return isAsking()
  }

  /** These members ask, and go on asking without serving. */
  async expectQuestion(machines: readonly Machine[]): Promise<void> {
    await asks(this.ensemble, ...machines)
    const isServing = (): boolean => machines.some(({ serving }) => serving !== undefined)
    if (!(await this.ensemble.run(this.random.int(4000), isServing))) return
    throw new Violation('a person decides', 'a member that had asked serves')
  }

  /**
   * `zk recover`. A machine may lose power meanwhile: then the administrator repeats the command.
   */
  async recover(chosen: Machine, voters?: readonly Machine[]): Promise<void> {
    const { machines, world } = this.ensemble
    if (this.random.chance(30)) {
      const victim = this.random.pick([chosen, ...machines])
      world.after(this.random.int(60), () => victim.end(true))
    }
    for (;;) {
      await this.ensemble.until('it runs', () => (chosen.peer?.phase ?? 'stopped') !== 'stopped')
      const { process } = chosen
      const answers: (string | undefined)[] = []
      void chosen.server?.ensemble?.admin
        .recover(voters?.map(({ id }) => id))
        .then(reason => answers.push(reason))
      await this.ensemble.until(
        'it answers',
        () => answers.length > 0 || chosen.process !== process,
      )
      if (answers.length === 0) continue
      invariant(answers[0] === undefined, 'the member takes the decision', () => ({ answers }))
      return
    }
  }

  /** All these members serve the tree that `picture` shows. */
  async expectTree(
    picture: string,
    machines: readonly Machine[] = this.ensemble.machines,
  ): Promise<void> {
    await this.ensemble.until('the members serve', () => machines.every(({ serving }) => serving))
    const other = machines.find(machine => pictureOf(machine) !== picture)
    if (other === undefined) return
    throw new Violation('the right history is served', `member ${other.id} serves another`)
  }
}

/** The persistent znodes that clients change. */
export function pictureOf({ server }: Machine): string {
  const tree = server?.pipeline.database.tree
  if (tree === undefined) return ''
  return [...REGISTERS, QUEUE]
    .map(path => tree.find(path))
    .filter(id => id >= 0)
    .map(id => [Field.mzxid, Field.mtime, Field.pzxid].map(field => tree.long(id, field)))
    .join()
}
