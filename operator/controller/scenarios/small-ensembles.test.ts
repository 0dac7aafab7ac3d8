/**
 * Random histories of small ensembles, whose administrator pastes every command of the status.
 * PVCs are deleted by mistake, ensembles stop, images are broken, and the operator is rolled back
 * at any moment. No step and no command may destroy the last copy of the data (administrator.ts),
 * and rolling back to an image that works must bring the ensemble back.
 */
import { ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { booleanAt, numberAt, textAt } from '../../api/read.ts'
import { Administrator, HABITS } from '../testing/administrator.ts'
import { settled } from '../testing/scenario-helpers.ts'
import { type TestWorld, WORLD_SETTINGS } from '../testing/simulated-cluster.ts'

const EVENTS = 8
const FIRST_IMAGE = 'node:1.0.0'

class History {
  readonly told: string[] = []
  readonly #world: TestWorld
  /** The images of the operator's Helm revisions, oldest first. */
  readonly #releases = [FIRST_IMAGE]
  #version = 1

  constructor(world: TestWorld) {
    this.#world = world
  }

  readonly events: Readonly<Record<string, () => void>> = {
    upgrade: () => this.#release(''),
    brokenUpgrade: () => this.#release('-bad'),
    rollback: () => this.rollBack(),
    deleteClaim: () => this.#deleteClaim(),
    stopOrStart: () => {
      const { spec } = this.#world.cluster
      if (!this.isEphemeral) this.#world.edit({ stopped: spec?.['stopped'] !== true })
    },
    // Going down to one voter with ephemeral storage would mean asking for the loss of the data.
    scale: () =>
      this.#world.edit({ voters: this.#world.random.between(this.isEphemeral ? 2 : 1, 3) }),
    configure: () => this.#world.edit({ config: { snapCount: String(1000 + this.told.length) } }),
    crash: () => {
      this.#world.crashIn = this.#world.random.int(6)
    },
  }

  get isEphemeral(): boolean {
    return booleanAt(this.#world.cluster, 'spec', 'storage', 'ephemeral')
  }

  get isBroken(): boolean {
    return this.#releases.at(-1)!.endsWith('-bad')
  }

  rollBack(): void {
    if (this.#releases.length > 1) this.#releases.pop()
    this.install()
  }

  install(): void {
    this.#world.operator = { settings: { ...WORLD_SETTINGS, image: this.#releases.at(-1)! } }
  }

  #release(suffix: string): void {
    this.#releases.push(`node:${++this.#version}.0.0${suffix}`)
    this.install()
  }

  /** The operator can only save a PVC that a running pod still holds on to. */
  #deleteClaim(): void {
    const { kube, random } = this.#world
    const replicas = numberAt(kube.find('StatefulSet', 'zk'), 'spec', 'replicas') ?? 0
    const ordinal = random.int(Math.max(1, replicas))
    const pod = kube.find('Pod', `zk-${ordinal}`)
    const isRunning = textAt(pod, 'status', 'phase') === 'Running'
    if (replicas > 0 && isRunning && pod?.metadata.deletionTimestamp === undefined) {
      this.#world.deleteClaim(ordinal)
    }
  }
}

/** Whether the ensemble serves, and needs nothing but perhaps the permission for a downgrade. */
function isBack(world: TestWorld): boolean {
  const reason = textAt(world.condition('Ready'), 'reason')
  return world.plan.gate.isSettled && (reason === 'Settled' || reason === 'DowngradeRefused')
}

/** Whether only a restart could cure a member, and that restart would destroy its data. */
function isCornered(world: TestWorld): boolean {
  const message = textAt(world.condition('DataAtRisk'), 'message') ?? ''
  return !world.plan.gate.isSettled && message.includes('keep the volumes')
}

async function run(seed: number): Promise<'back' | 'cornered'> {
  const [voters, ephemeral] = [1 + (seed % 3), seed % 4 === 0]
  const storage = { ephemeral, whenScaled: 'Delete' }
  const world = await settled({ voters, allowEvenVoters: true, storage, image: FIRST_IMAGE }, seed)
  const history = new History(world)
  history.install()
  world.edit({ image: null })
  const mayLoseData = ephemeral && voters === 1
  if (mayLoseData) Object.assign(world.ensemble, { acknowledged: 0n, isServed: () => false })
  const administrator = new Administrator(world, world.random.pick(HABITS))
  administrator.acceptsOutages = true
  try {
    await administrator.workFor(9)
    for (let i = 0; i < EVENTS; i++) {
      const [name, happen] = world.random.pick(Object.entries(history.events))
      if (name === 'scale' && mayLoseData) continue
      history.told.push(name)
      happen()
      await administrator.workFor(3 * world.random.between(1, 15))
    }
    while (history.isBroken) history.rollBack()
    world.crashIn = undefined
    world.edit({ stopped: false })
    await administrator.workFor(60)
    await administrator.workUntil(() => isBack(world) || isCornered(world))
    return isBack(world) ? 'back' : 'cornered'
  } catch (cause) {
    const story = [history.told.join(', '), ...world.log.slice(-25)].join('\n')
    throw new Error(`ZKCLUSTER_SEED=${seed} ZKCLUSTER_SEEDS=1\n${story}`, { cause })
  }
}

test('small ensembles keep their data, and come back after a rollback', async () => {
  const ends = []
  for (const seed of seeds(24)) ends.push(await run(seed))
  const cornered = ends.filter(end => end === 'cornered').length
  ok(cornered <= Math.ceil(ends.length / 4), `${cornered} of ${ends.length} histories prove little`)
})
