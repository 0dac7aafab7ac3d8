/**
 * The followers of a leader restart behind a partition and elect another one. For a moment the old
 * leader still believes that it leads. It must not confirm a sync, because it lacks what the new
 * leader commits meanwhile (ZOOKEEPER-1675).
 */
import type { Ensemble } from '../ensemble.ts'
import type { Scene } from './scene-definition.ts'

const TURNS = 4
/** The restarted followers first wait two seconds for the leader. It gives up after four. */
const ELECTED_MS = 2400

export const unawareLeader: Scene = {
  name: 'unaware leader',
  size: { voters: 3, observers: 0, clients: 5 },
  settings: ['syncLimit=20'],
  play: async ensemble => {
    ensemble.workload.everyMs = 10
    for (let turn = 0; turn < TURNS; turn++) await replace(ensemble)
    await ensemble.rest()
  },
}

async function replace(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload } = ensemble
  await ensemble.settle(machines)
  // An open proposal of the old leader would hold its syncs back.
  workload.isOn = false
  await ensemble.run(50)
  const leader = machines.find(({ peer }) => peer?.role === 'leading')
  for (const other of machines) {
    if (leader === undefined || other === leader) continue
    net.cut(leader.id, other.id)
    net.cut(other.id, leader.id)
    other.keepOff(false)
    other.start()
  }
  await ensemble.run(ELECTED_MS)
  // Meanwhile all clients have moved to the old leader. The one that writes connects again.
  ensemble.clients[0]?.socket?.break()
  await ensemble.run(300)
  workload.isOn = true
  workload.only = 'split'
  await ensemble.run(500)
  workload.only = undefined
  ensemble.heal()
}
