/**
 * Containers with a memory limit on a network of 1 Gbit/s with an MTU of 1500. On loopback, the
 * kernel's large buffers would hide how much output waits in a member.
 */
import type { Place } from '../ensemble/ensemble.ts'
import { Cables } from '../faults/cables.ts'
import { MemoryGroups } from '../memory/control-groups.ts'
import { run } from '../peers/command.ts'

const CLIENTS = 200
const SHAPE = 'tc qdisc add dev net1 root tbf rate 1gbit burst 1mb latency 50ms'.split(' ')

export class Machines extends Cables {
  readonly #groups: MemoryGroups

  constructor(limitsMb: readonly number[]) {
    super(1)
    this.#groups = new MemoryGroups(limitsMb)
  }

  override async prepare(places: readonly Place[]): Promise<void> {
    await this.#groups.prepare()
    await super.prepare(places)
    await this.attach(CLIENTS, places)
    for (const { id } of places) {
      const [program = '', ...args] = this.machine(id).prefix
      await run(program, [...args, ...SHAPE])
    }
  }

  override prefixOf(id: number): readonly string[] {
    return [...super.prefixOf(id), ...this.#groups.prefixOf(id)]
  }

  get clientPrefix(): readonly string[] {
    return this.machine(CLIENTS).prefix
  }

  override stop(): void {
    super.stop()
    this.#groups.stop()
  }
}
