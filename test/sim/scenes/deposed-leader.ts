/**
 * A leader that is cut off logs proposals that no other member has. The others elect a new leader,
 * and the old one returns before that has proposed anything. Its proposals must be gone, also from
 * its disk.
 */
import type { Ensemble } from '../ensemble.ts'
import type { Scene } from './scene-definition.ts'
import { breakLinks, leaderOf, others } from './shared-steps.ts'

const TURNS = 4

export const deposedLeader: Scene = {
  name: 'deposed leader',
  size: { voters: 3, observers: 0, clients: 4 },
  play: async ensemble => {
    ensemble.workload.everyMs = 8
    for (let turn = 0; turn < TURNS; turn++) await depose(ensemble)
    await ensemble.rest()
  },
}

async function depose(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload, world } = ensemble
  const { random } = world
  await ensemble.settle(machines)
  const leader = leaderOf(ensemble)
  const followers = others(ensemble, leader)
  for (const { id } of followers) net.cut(leader.id, id)
  workload.only = 'set'
  workload.isOn = true
  await ensemble.run(30 + random.int(100))
  workload.isOn = false
  // Packets in flight would otherwise arrive once the cut is healed.
  breakLinks(ensemble, leader)
  leader.keepOff(random.chance(50))
  // Without a restart, the followers send the open writes of their clients to the new leader.
  if (random.chance(80)) for (const follower of followers) follower.end(false)
  net.heal()
  await ensemble.until('the others have a leader', () => {
    const roles = followers.map(({ serving }) => serving?.ensemble?.describe().role)
    return roles.includes('leading') && !roles.includes(undefined)
  })
  leader.start()
  if (random.chance(50)) {
    // It loses power while its history is replaced.
    leader.device.slowestMs = 10
    await ensemble.run(5000, () => leader.isLogging)
    await ensemble.run(random.int(100))
    leader.end(true)
    leader.device.heal()
  }
  await ensemble.until('the old leader follows', () => leader.serving !== undefined)
  // Clients only read at first: a write would make the member notice a wrong tree by its digest.
  workload.only = 'read'
  workload.isOn = true
  await ensemble.run(300)
  workload.only = undefined
  await ensemble.run(random.int(300))
  // What is left on its disk comes back with a restart.
  if (random.chance(70)) leader.end(random.chance(50))
}
