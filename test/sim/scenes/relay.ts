/**
 * The history of an ensemble moves from disk to disk. A member that was down synchronises with the
 * only other running member, the two answer clients, and both lose power at a random moment. The
 * first member must then have everything, because the third does not (ZOOKEEPER-3911, 4643, 4646,
 * 2872).
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Scene } from './scene-definition.ts'

const TURNS = 6

export const relay: Scene = {
  name: 'relay',
  seeds: 6,
  size: { voters: 3, observers: 0, clients: 3 },
  play: async ensemble => {
    ensemble.workload.everyMs = 10
    for (let turn = 0; turn < TURNS; turn++) await passOn(ensemble)
    await ensemble.rest()
  },
}

async function passOn(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload, world } = ensemble
  const { random } = world
  await ensemble.settle(machines)
  const joiner = random.pick(machines)
  const [holder, third] = machines.filter(machine => machine !== joiner)
  invariant(holder !== undefined && third !== undefined, 'three voters')
  workload.isOn = true
  // An isolated leader keeps writing to its log. Its extra writes must be truncated, even if the
  // others have nothing newer.
  if (random.chance(70)) for (const { id } of [holder, third]) net.cut(joiner.id, id)
  await ensemble.run(random.int(60))
  joiner.keepOff(random.chance(70))
  workload.isOn = random.chance(50)
  net.heal()
  await ensemble.run(random.int(300))
  third.keepOff(random.chance(70))
  // What it acknowledges too early is still on the way to a slow disk when the power is lost.
  joiner.device.slowestMs = random.pick([1, 30, 100])
  joiner.device.slowestLogMs = random.pick([1, 30, 100])
  joiner.start()
  workload.isOn = true
  const { writes } = ensemble
  // The risk of a loss is highest while the joiner writes what it was sent, and right after the
  // first clients have been answered.
  const moment = random.int(3)
  if (moment === 0) await ensemble.run(5000, () => ensemble.writes > writes)
  else if (moment === 1) await ensemble.run(5000, () => joiner.isLogging)
  else await ensemble.run(random.int(500))
  await ensemble.run(random.int(moment === 1 ? 100 : 20))
  holder.keepOff(random.chance(70))
  joiner.keepOff(true)
  joiner.device.heal()
  joiner.start()
  third.start()
  await ensemble.settle([joiner, third])
  holder.start()
}
