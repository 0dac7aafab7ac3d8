/**
 * All members stop, and two of three disks are lost or wrong. The old data cannot be promised then.
 * But members that serve agree, and what the ensemble acknowledges from now on stays.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import { MARKER_PATH, type Machine } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import { recover } from './shared-steps.ts'

const TURNS = 4
/** After this time, an administrator reads the log of a member that stays out. */
const STAYS_OUT_MS = 20_000

export const lostMajority: Scene = {
  name: 'lost majority',
  seeds: 6,
  size: { voters: 3, observers: 0, clients: 2 },
  play: async ensemble => {
    for (let turn = 0; turn < TURNS; turn++) {
      await ensemble.settle(ensemble.machines)
      const backups = ensemble.machines.map(({ volume }) => volume.copy())
      ensemble.workload.isOn = true
      await ensemble.run(ensemble.world.random.int(2000))
      await lose(ensemble, backups)
    }
    await ensemble.rest()
  },
}

async function lose(ensemble: Ensemble, backups: readonly Volume[]): Promise<void> {
  const { machines, world } = ensemble
  const { random } = world
  for (const machine of machines) machine.keepOff(true)
  const spared = random.pick(machines)
  for (const machine of machines) {
    if (machine === spared) continue
    machine.isHarmed = true
    machine.volume.become(random.chance(50) ? new Volume() : random.pick(backups))
    if (random.chance(30)) machine.volume.create(MARKER_PATH).sync()
  }
  ensemble.forget()
  for (const machine of machines) {
    machine.start()
    await ensemble.run(random.pick([0, 100, 15_000]))
  }
  const serves = (machine: Machine): boolean => machine.serving !== undefined
  if (await ensemble.run(STAYS_OUT_MS, () => machines.every(serves))) return
  const asking = machines.filter(({ peer }) => peer?.question !== undefined)
  invariant(asking.length > 0, 'a member that stays out says why')
  // Clients have seen the history that is served.
  await recover(ensemble, machines.find(serves) ?? random.pick(machines))
}
