/** Scenes in which requests cost time, so that clients have to take turns. */
import type { Ensemble } from '../ensemble.ts'
import { FAULTS } from '../faults/table.ts'
import { WRONG_DISKS } from '../faults/wrong-disks.ts'
import type { Scene } from '../scenes/scene.ts'
import { Violation } from '../violation.ts'
import { HABITS, HeavyClient } from './heavy.ts'
import { TurnWatch } from './turns.ts'

/** The shortest that members grant. With slow requests, clients wait several times as long. */
const TIMEOUT_MS = 400
/** How long an overload lasts, in small requests. */
const OVERLOAD_REQUESTS = 6000

const size = { voters: 3, observers: 0, clients: 3 }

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
  machine.loop?.setCost(requestMs)
  const turns = new TurnWatch(machine, requestMs)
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
]
