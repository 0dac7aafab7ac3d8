/**
 * The production client and its recipes, with production members under random faults.
 * `ZKCLUSTER_SEEDS=500` plays more seeds.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers'
import { ZkError } from '../../../client/errors.ts'
import { Counter } from '../../../client/recipes/counter.ts'
import { Election } from '../../../client/recipes/election.ts'
import type { Hold } from '../../../client/recipes/hold.ts'
import { type Acquirable, Lock, ReadWriteLock } from '../../../client/recipes/lock.ts'
import { Queue } from '../../../client/recipes/queue.ts'
import { Semaphore } from '../../../client/recipes/semaphore.ts'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import type { Ensemble } from '../ensemble.ts'
import { LINK_FAULTS } from '../faults/links.ts'
import { PROCESS_FAULTS } from '../faults/processes.ts'
import { runSeed, usualPlanOf } from '../run.ts'
import { Holders } from './holders.ts'
import { Program, programFaults } from './program.ts'

const PROGRAMS = 3
const LEASES = 2
/** The shortest is two ticks, and shorter than `syncLimit`. */
const TIMEOUTS_MS = [400, 1000, 2000]

class Users {
  readonly programs: Program[] = []
  readonly holders = {
    lock: new Holders(1),
    election: new Holders(1),
    readWrite: new Holders(PROGRAMS),
    semaphore: new Holders(LEASES),
  }
  /** Writes that were acknowledged, and those that may have happened. */
  readonly added = { sure: 0, unsure: 0 }
  readonly offered = new Set<string>()
  readonly taken: string[] = []
  unsureTakes = 0
  running = 0
  isOn = true
  #failure: { readonly error: unknown } | undefined = undefined

  start(ensemble: Ensemble): void {
    const { world } = ensemble
    for (let i = 0; i < PROGRAMS; i++) {
      this.#use(new Program(ensemble, world.random.pick(TIMEOUTS_MS)), ensemble, `user-${i}`)
    }
    const check = (): void => {
      if (this.#failure !== undefined) throw this.#failure.error
      for (const holders of Object.values(this.holders)) holders.check(ensemble.machines)
      world.after(10, check)
    }
    check()
  }

  /** Runs in the background. An error ends the simulation. */
  spawn(work: () => Promise<unknown>): void {
    this.running++
    void work()
      .catch((error: unknown) => {
        this.#failure ??= { error }
      })
      .finally(() => this.running--)
  }

  #use(program: Program, { world }: Ensemble, id: string): void {
    this.programs.push(program)
    const { zk } = program
    const repeat = (work: () => Promise<unknown>): void => {
      this.spawn(async () => {
        while (this.isOn) await work().then(() => program.pause(world.random.int(300)))
      })
    }
    const keep = async (hold: Hold, holders: Holders, places: number): Promise<void> => {
      holders.add(hold, program, places)
      await Promise.race([hold.ended, program.pause(world.random.pick([10, 300, 3000]))])
      // A lost hold must remove its znode by itself.
      if (!hold.signal.aborted) await hold.release()
    }
    const take = async (what: Acquirable, holders: Holders, places = 1): Promise<void> => {
      const hold = await (world.random.chance(20) ? what.tryAcquire() : what.acquire())
      if (hold !== undefined) await keep(hold, holders, places)
    }
    const { lock, election, readWrite, semaphore } = this.holders
    repeat(() => take(new Lock(zk, '/recipes/lock'), lock))
    repeat(() => take(new Semaphore(zk, '/recipes/semaphore', LEASES), semaphore))
    const { read, write } = new ReadWriteLock(zk, '/recipes/read-write')
    repeat(() =>
      world.random.chance(60) ? take(read, readWrite) : take(write, readWrite, PROGRAMS),
    )
    this.spawn(async () => {
      for await (const hold of new Election(zk, '/recipes/election').stand(id)) {
        if (!this.isOn) break
        await keep(hold, election, 1)
      }
    })
    const counter = new Counter(zk, '/recipes/counter')
    repeat(async () => this.added[(await isSure(counter.add())) ? 'sure' : 'unsure']++)
    const queue = new Queue(zk, '/recipes/queue')
    let items = 0
    repeat(async () => {
      const item = `${id}-${items++}`
      if (await isSure(queue.offer(item))) this.offered.add(item)
      const polled = queue.poll().then(found => found !== undefined && this.taken.push(found.text))
      if (!(await isSure(polled))) this.unsureTakes++
    })
  }

  /** After all faults and all users. */
  async check(): Promise<void> {
    const { zk } = this.programs[0]!
    const queue = new Queue(zk, '/recipes/queue')
    await queue.offer('last')
    for (let item = await queue.take(); item.text !== 'last'; item = await queue.take()) {
      this.taken.push(item.text)
    }
    assert.equal(new Set(this.taken).size, this.taken.length, 'no item is taken twice')
    const lost = [...this.offered].filter(item => !this.taken.includes(item))
    assert.ok(lost.length <= this.unsureTakes, `lost items: ${lost.join()}`)
    const value = await new Counter(zk, '/recipes/counter').get()
    const { sure, unsure } = this.added
    assert.ok(sure <= value && value <= sure + unsure, `${value} after ${sure} + ${unsure} adds`)
    // No znode of a lost hold or of a waiter blocks the next client.
    await (await new Lock(zk, '/recipes/lock').acquire()).release()
    await (await new Election(zk, '/recipes/election').win('last')).release()
    await (await new ReadWriteLock(zk, '/recipes/read-write').write.acquire()).release()
    await (await new Semaphore(zk, '/recipes/semaphore', 1).acquire()).release()
  }
}

/** False if the write may or may not have happened. */
async function isSure(write: Promise<unknown>): Promise<boolean> {
  try {
    await write
    return true
  } catch (error) {
    if (error instanceof ZkError && error.mayHaveHappened) return false
    throw error
  }
}

async function play(seed: number): Promise<void> {
  const users = new Users()
  const targets = (): readonly Program[] => {
    const { programs } = users.holders.lock
    return programs.length > 0 ? programs : users.programs
  }
  const plan = usualPlanOf(seed, false)
  // The promises of recipes need members that keep their data.
  const names = [...PROCESS_FAULTS, ...LINK_FAULTS].map(({ name }) => name)
  const faults = [
    ...plan.faults.filter(({ name }) => names.includes(name)),
    ...programFaults(targets),
  ]
  const quiet = { faults, clients: 2, askEveryMs: 200, isCalmAtEnd: false }
  const ensemble = await runSeed({ ...plan, ...quiet }, setImmediate, each => users.start(each))
  users.isOn = false
  await ensemble.until('all users end', () => users.running === 0)
  users.spawn(() => users.check())
  await ensemble.until('all recipes are free', () => users.running === 0)
  // The next check throws the failure.
  await ensemble.run(20)
  for (const [name, { count }] of Object.entries(users.holders)) assert.ok(count > 0, name)
}

for (const seed of seeds(6)) {
  test(`recipes keep their promises under random faults (seed ${seed})`, () => play(seed))
}
