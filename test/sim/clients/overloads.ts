/** Scenes in which requests cost time, so that clients have to take turns. */
import type { Ensemble } from '../ensemble.ts'
import { FAULTS } from '../faults/table.ts'
import { WRONG_DISKS } from '../faults/wrong-disks.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from '../scenes/scene-definition.ts'
import { leaderOf, others } from '../scenes/shared-steps.ts'
import { Violation } from '../violation.ts'
import { BurstClient, type Part } from './burst.ts'
import { HABITS, HeavyClient } from './heavy.ts'
import { TurnMonitor } from './turns.ts'

/** The shortest that members grant. With slow requests, clients wait several times as long. */
const TIMEOUT_MS = 400
/** How long an overload lasts, in small requests. */
const OVERLOAD_REQUESTS = 6000

const BURST_WRITES = 600
/** A fraction of the time that the burst's commits take, or its notifications. */
const BYSTANDER_WAIT_MAX_MS = 100

const size = { voters: 3, observers: 1, clients: 3 }

async function overload(ensemble: Ensemble): Promise<void> {
  const { machines, workload, world } = ensemble
  const { random } = world
  await ensemble.rest()
  const machine = random.pick(machines)
  const requestMs = random.pick([0.2, 1, 3])
  const habits = [random.pick(['cache', 'scanner']), ...random.subset(Object.keys(HABITS))]
  const clients = Array.from({ length: random.between(20, 50) }, (_, i) => {
    return new HeavyClient(world, machine, habits[i % habits.length]!, TIMEOUT_MS)
  })
  // This writer doesn't wait for the saturated member. In a long overload, its writes would take
  // most of the simulator's time.
  if (requestMs < 3) {
    const elsewhere = random.pick(others(ensemble, machine))
    clients.push(new HeavyClient(world, elsewhere, 'writer', TIMEOUT_MS))
  }
  machine.loop?.setCost(requestMs)
  const turns = new TurnMonitor(machine, requestMs)
  workload.isOn = true
  await ensemble.run(OVERLOAD_REQUESTS * requestMs, () => {
    turns.check(world.nowMs)
    return false
  })
  if (turns.longestQueue < 3) throw new Violation('the scene', 'the member was not saturated')
  for (const client of clients) client.isOn = false
  await ensemble.until('all requests are answered', () => clients.every(each => each.isAnswered))
  for (const client of clients) client.leave()
  await ensemble.rest()
}

/** All other promises hold as well when requests and notifications have to wait for turns. */
async function slowUnderFaults(ensemble: Ensemble): Promise<void> {
  const { machines, workload, world } = ensemble
  const { random } = world
  const faults = FAULTS.filter(fault => !WRONG_DISKS.includes(fault))
  workload.everyMs = 20
  for (let i = 0; i < 20; i++) {
    for (const machine of machines) machine.loop?.setCost(random.pick([3, 6]))
    workload.isOn = true
    await ensemble.run(random.int(600))
    random.pick(faults).strike(ensemble, random)
  }
  await ensemble.rest()
}

function connect({ world }: Ensemble, machine: Machine, part: Part, count: number): BurstClient[] {
  return Array.from({ length: count }, () => new BurstClient(world, machine, part))
}

/** Each member in turn has the watchers, and the writer is on another one. */
async function burst(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  await ensemble.rest()
  const roles = () => machines.map(({ server }) => server?.ensemble?.roleSinceMs).join()
  const rolesBefore = roles()
  for (const machine of machines) {
    const leader = leaderOf(ensemble)
    const elsewhere = machine === leader ? others(ensemble, leader)[0] : leader
    const writer = new BurstClient(world, elsewhere, 'writer')
    const watchers = connect(ensemble, machine, 'watcher', 40)
    const bystanders = connect(ensemble, machine, 'bystander', 10)
    const all = [writer, ...watchers, ...bystanders]
    await ensemble.until('all are connected', () => all.every(({ isReady }) => isReady))
    machine.commitMs = 1
    machine.loop?.setCost(0.2)
    const version = writer.version + BURST_WRITES
    writer.write(BURST_WRITES)
    await ensemble.until('all events arrive', () => {
      if (all.some(({ isGone }) => isGone)) {
        throw new Violation('a burst disconnects nobody', `at member ${machine.id}`)
      }
      return watchers.every(watcher => watcher.version === version)
    })
    const waitMs = Math.max(...bystanders.map(({ longestWaitMs }) => longestWaitMs))
    if (waitMs > BYSTANDER_WAIT_MAX_MS) {
      throw new Violation('a burst delays no bystander', `${waitMs} ms at member ${machine.id}`)
    }
    machine.commitMs = 0
    for (const client of all) client.leave()
  }
  if (roles() !== rolesBefore) throw new Violation('a burst ends no role', ensemble.summary())
  await ensemble.rest()
}

/** A watcher that stays connected misses no event, even if its member changes its role. */
async function burstsUnderFaults(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  const { random } = world
  const faults = FAULTS.filter(fault => !WRONG_DISKS.includes(fault))
  for (const machine of machines) {
    machine.commitMs = 1
    machine.loop?.setCost(0)
  }
  for (let i = 0; i < 5; i++) {
    await ensemble.rest()
    const machine = random.pick(machines)
    for (const each of machines) each.loop?.setCost(each === machine ? 0.2 : 0)
    const writer = new BurstClient(world, random.pick(others(ensemble, machine)), 'writer')
    const all = [writer, ...connect(ensemble, machine, 'watcher', 24)]
    await ensemble.run(1000, () => all.every(({ isReady }) => isReady))
    writer.write(BURST_WRITES / 3)
    await ensemble.run(random.int(BURST_WRITES / 3))
    random.pick(faults).strike(ensemble, random)
    await ensemble.run(1500)
    for (const client of all) client.leave()
  }
  await ensemble.rest()
}

export const OVERLOADS: readonly Scene[] = [
  { name: 'heavy clients saturate a member', size, seeds: 6, play: overload },
  {
    name: 'heavy clients saturate a member that throttles',
    size,
    settings: ['globalOutstandingLimit=8', 'request_throttle_max_requests=12'],
    seeds: 4,
    play: overload,
  },
  {
    name: 'slow members meet faults',
    size: { ...size, clients: 5 },
    seeds: 4,
    play: slowUnderFaults,
  },
  { name: 'a burst of writes meets many watchers', size, seeds: 2, play: burst },
  { name: 'bursts of writes meet faults', size, seeds: 2, play: burstsUnderFaults },
]
