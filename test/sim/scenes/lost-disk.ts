/**
 * The disk of a voter is lost while another one is behind and the third, which has everything, is
 * away. The two that run are a majority, but they must not go on without it.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'

const TURNS = 3
const RESTARTS = 8

export const lostDisk: Scene = {
  name: 'lost disk',
  size: { voters: 3, observers: 0, clients: 2 },
  play: async ensemble => {
    ensemble.workload.everyMs = 30
    for (let turn = 0; turn < TURNS; turn++) await lose(ensemble)
    await ensemble.rest()
  },
}

/** The third voter is heard, but fails to lead. The others must not pass it over. */
export const lostDiskAndFailedLeader: Scene = {
  name: 'lost disk, and the best history fails to lead',
  size: { voters: 3, observers: 0, clients: 2 },
  play: async ensemble => {
    const { net, workload, world } = ensemble
    workload.everyMs = 30
    const { behind, holder, unlucky } = await leaveOneBehind(ensemble)
    // The newest writes aren't in the holder's note of what was committed, so no report shows them.
    holder.keepOff(true)
    unlucky.keepOff(false)
    unlucky.isHarmed = true
    unlucky.volume.become(new Volume())
    const effect = world.random.pick(['reject', 'drop'] as const)
    const open = net.add({ to: holder.id, port: 'quorum', effect })
    for (const machine of [holder, unlucky, behind]) machine.start()
    // After a restart the holder has forgotten its failure, and stands for election again.
    for (let turn = 0; turn < RESTARTS; turn++) {
      await ensemble.run(200 + world.random.int(2000))
      holder.keepOff(false)
      holder.start()
    }
    open()
    await ensemble.rest()
  },
}

interface Parts {
  readonly behind: Machine
  readonly unlucky: Machine
  readonly holder: Machine
}

/** Stops one voter, and lets the other two acknowledge some writes. */
async function leaveOneBehind(ensemble: Ensemble): Promise<Parts> {
  const { machines, workload, world } = ensemble
  const { random } = world
  await ensemble.settle(machines)
  const behind = random.pick(machines)
  const unlucky = random.pick(machines.filter(machine => machine !== behind))
  const holder = machines.find(machine => machine !== behind && machine !== unlucky)
  invariant(holder !== undefined, 'three voters')
  behind.keepOff(random.chance(50))
  workload.isOn = true
  const { writes } = ensemble
  await ensemble.until('two members answer writes', () => ensemble.writes > writes + 5)
  return { behind, unlucky, holder }
}

async function lose(ensemble: Ensemble): Promise<void> {
  const { workload, world } = ensemble
  const { random } = world
  const { behind, holder, unlucky } = await leaveOneBehind(ensemble)
  // Members note about once a second what was committed. Without the newest note, as after a power
  // loss, nothing shows that a log is missing.
  workload.isOn = false
  await ensemble.run(1500)
  workload.isOn = true
  holder.keepOff(true)
  unlucky.keepOff(false)
  unlucky.isHarmed = true
  if (random.chance(50)) unlucky.volume.become(new Volume())
  else {
    for (const path of unlucky.volume.files.keys()) {
      if (path.includes('/log.')) unlucky.volume.remove(path)
    }
  }
  unlucky.start()
  behind.start()
  await ensemble.run(random.pick([1000, 4000, 12_000]))
  holder.start()
}
