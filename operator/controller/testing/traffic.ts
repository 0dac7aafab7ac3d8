/** Simulated clients that put load on the members, for tests of autoscaling. */
import type { JsonObject } from '../../api/manifest.ts'
import type { ZkObservers } from '../../api/objects.ts'
import { readPool } from '../../observe/resources.ts'
import type { MemberAnswer, MemberLoad } from '../../ports/ensemble-api.ts'
import type { Process } from './ensemble.ts'
import { SEED } from './scenario-helpers.ts'
import { TestWorld } from './simulated-cluster.ts'

export class Traffic {
  readonly world: TestWorld
  /** The reads of all clients together, in percent of what one member can serve. */
  reads = 0
  /** The load that writes put on every member, in the same unit as `reads`. */
  writes = 2
  readLatencyMs: number | undefined = undefined
  /** Overrides parts of the load that a member reports. */
  unusual: (member: Process) => Partial<MemberLoad> = () => ({})
  /** The successive sizes of the observer pool `zk`. */
  readonly sizes: number[] = []
  readonly #clients: number

  /**
   * Creates a cluster, waits until it has settled, and spreads the clients evenly over its members.
   */
  static async begin(
    spec: JsonObject,
    clients: number = 300,
    seed: number = SEED,
    prepare: (world: TestWorld) => void = () => {},
  ): Promise<Traffic> {
    const world = new TestWorld(seed, spec)
    prepare(world)
    const traffic = new Traffic(world, clients)
    if (!(await world.settle())) throw new Error(`not settled: ${world.log.join('\n')}`)
    traffic.sizes.push(traffic.pool().spec.replicas)
    const { members } = traffic
    for (let i = 0; i < clients; i++) members[i % members.length]!.connections++
    return traffic
  }

  private constructor(world: TestWorld, clients: number) {
    this.world = world
    this.#clients = clients
    world.ensemble.figures = member => this.#figures(member)
  }

  /** The members, voters first. */
  get members(): readonly Process[] {
    return [...this.world.ensemble.processes.values()].sort((a, b) => a.id - b.id)
  }

  get reason(): string | undefined {
    return this.pool().status.autoscaling?.reason
  }

  pool(name: string = 'zk'): ZkObservers {
    return readPool(this.world.kube.find('ZkObservers', name)!)
  }

  /** The load on a member, in percent. Above 100, the member is saturated. */
  demandOn({ connections }: Process): number {
    return this.writes + (this.reads * connections) / this.#clients
  }

  /**
   * Runs the operator for `seconds` of simulated time, with the pauses that it requests. Calls
   * `beforePass` before each reconciliation.
   */
  async run(seconds: number, beforePass: () => void = () => {}): Promise<void> {
    const { world, sizes } = this
    for (const endMs = world.kube.nowMs + seconds * 1000; world.kube.nowMs < endMs; ) {
      beforePass()
      world.tick((await world.reconcile())?.againMs)
      // Keep only the last plan, because the plans of a whole simulated day would fill the memory.
      world.plans.splice(0, world.plans.length - 1)
      const { replicas } = this.pool().spec
      if (replicas !== sizes.at(-1)) sizes.push(replicas)
    }
  }

  /** The load that a member reports, with a random error of up to 10 %. */
  #figures(member: Process): Partial<MemberAnswer> {
    const noise = 0.9 + this.world.random.int(201) / 1000
    const utilizationPercent = Math.min(100, Math.round(this.demandOn(member) * noise))
    const load = {
      utilizationPercent,
      writePercent: Math.min(this.writes, utilizationPercent),
      readsPerSecond: 500 * Math.max(0, utilizationPercent - this.writes),
      busiestClientPercent: Math.round(100 / Math.max(1, member.connections)),
      ephemeralOwners: member.owners ?? 0,
      flushMs: 2,
      treeBytes: 2 ** 20,
      ...this.unusual(member),
    }
    return { load, readLatencyMs: this.readLatencyMs }
  }
}
