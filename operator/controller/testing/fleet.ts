/**
 * Several ensembles under one operator that limits their upgrades. A TestWorld has room for one
 * ensemble, so each gets its own, and a further API server holds what they share.
 */
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import type { OperatorSettings } from '../../desired/settings.ts'
import { StoredQueue, type Writer } from '../../upgrades/stored-queue.ts'
import { TestKube } from './kube.ts'
import { TestWorld, WORLD_SETTINGS } from './simulated-cluster.ts'

export const OLD_IMAGE = 'node:1.0.0'
const PASS_MS = 5000
const PASSES_MAX = 300

export class TestFleet {
  /** Has the queue's Lease, and a ZkCluster for each world. */
  readonly shared: TestKube
  readonly worlds: Map<string, TestWorld> = new Map()
  readonly #seed: number

  constructor(seed: number) {
    this.#seed = seed
    this.shared = new TestKube(new TestRandom(seed))
  }

  /** Creates an ensemble with an operator that has the old image, and knows of no limit. */
  async add(name: string, spec: JsonObject = {}): Promise<TestWorld> {
    const world = new TestWorld(this.#seed + this.worlds.size, spec)
    world.operator = { settings: { ...WORLD_SETTINGS, image: OLD_IMAGE } }
    if (!(await world.settle())) throw new Error(`seed ${this.#seed}: ${name} does not settle`)
    Object.assign(world.watch(), { lagMs: 10_000, failureOdds: 50 })
    this.shared.create({ ...KINDS.cluster, metadata: { namespace: 'apps', name } })
    this.worlds.set(name, world)
    return world
  }

  /** Starts an operator with a limit of one, which remembers nothing. */
  startOperator(image: string, more: Partial<OperatorSettings> = {}): void {
    const { shared } = this
    const queue = queueIn(shared, 1)
    for (const [name, world] of this.worlds) {
      const { metadata } = shared.find('ZkCluster', name)!
      world.operator = {
        settings: { ...WORLD_SETTINGS, image, ...more },
        upgrades: {
          request: (_cluster, request) =>
            queue.request(metadata, {
              ...request,
              writer: this.#sharedWriter(world, request.writer),
            }),
        },
      }
    }
  }

  /** Writes to the shared API server, if the world's own client lets an empty patch through. */
  #sharedWriter(world: TestWorld, own: Writer | undefined): Writer {
    return {
      patch: async (key, patch, only) => {
        const { namespace, name, uid } = world.kube.find('ServiceAccount', 'zk')!.metadata
        await own?.patch({ ...KINDS.account, namespace, name }, {}, { uid })
        await this.shared.patch(key, patch, only)
      },
    }
  }

  /** Reconciles all ensembles at the same time, as the workers do. */
  async run(forMs: number): Promise<void> {
    const worlds = [...this.worlds.values()]
    for (let ms = 0; ms < forMs; ms += PASS_MS) {
      this.shared.nowMs += PASS_MS
      for (const [name, world] of this.worlds) {
        world.tick(PASS_MS)
        const { spec, status } = world.kube.find('ZkCluster', 'zk') ?? {}
        Object.assign(this.shared.find('ZkCluster', name) ?? {}, { spec, status })
      }
      await Promise.all(worlds.map(world => world.reconcile()))
    }
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let i = 0; i < PASSES_MAX; i++) {
      await this.run(PASS_MS)
      if (isSo()) return
    }
    const states = [...this.worlds.values()].map(({ cluster: { status } }) =>
      JSON.stringify([status?.['summary'], status?.['upgrade']]),
    )
    throw new Error([`seed ${this.#seed}: never ${String(isSo)}`, ...states].join('\n'))
  }
}

export function queueIn(kube: TestKube, limit: number, namespace: string = ''): StoredQueue {
  return new StoredQueue({
    kube,
    clock: { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs },
    limit,
    lease: { namespace: 'zk-system', name: 'upgrades', labels: {} },
    namespaces: [namespace],
  })
}
