/**
 * A leader that is cut off logs proposals that no other member has. With one follower it leads
 * again, so these are committed, and clients read them. Both lose power at once. The follower must
 * have what was read, because the third member does not.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Scene } from './scene-definition.ts'
import { leaderOf, others } from './shared-steps.ts'

const TURNS = 4

export const unprovenTail: Scene = {
  name: 'unproven tail',
  size: { voters: 3, observers: 0, clients: 4 },
  play: async ensemble => {
    ensemble.workload.everyMs = 8
    for (let turn = 0; turn < TURNS; turn++) await prove(ensemble)
    await ensemble.rest()
  },
}

async function prove(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload, world } = ensemble
  const { random } = world
  await ensemble.settle(machines)
  const leader = leaderOf(ensemble)
  const followers = others(ensemble, leader)
  const [follower, third] = random.chance(50) ? followers : followers.toReversed()
  invariant(follower !== undefined && third !== undefined, 'three voters')
  for (const { id } of [follower, third]) net.cut(leader.id, id)
  workload.only = 'set'
  workload.isOn = true
  await ensemble.run(30 + random.int(100))
  workload.only = undefined
  follower.keepOff(false)
  third.keepOff(false)
  net.heal()
  await ensemble.until('the leader gives up', () => leader.serving === undefined)
  follower.device.slowestMs = random.pick([1, 20, 100])
  follower.device.slowestLogMs = random.pick([100, 400])
  follower.start()
  await ensemble.run(5000, () => leader.serving !== undefined)
  // The risk is highest right after the first clients have read.
  const { reads } = ensemble
  await ensemble.run(500, () => ensemble.reads > reads + random.int(3))
  await ensemble.run(random.int(10))
  leader.keepOff(true)
  follower.keepOff(true)
  follower.device.heal()
  follower.start()
  third.start()
  await ensemble.settle([follower, third])
  leader.start()
}
