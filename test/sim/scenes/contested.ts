/**
 * Two voters cannot reach each other, and each needs the third for a majority. The third has a slow
 * disk and loses power again and again. What it has promised or acknowledged to the one, it must
 * still know when it meets the other.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Scene } from './scene-definition.ts'

const TURNS = 2
const LOSSES = 6

export const contested: Scene = {
  name: 'contested voter',
  size: { voters: 3, observers: 0, clients: 3 },
  play: async ensemble => {
    ensemble.workload.everyMs = 20
    for (let turn = 0; turn < TURNS; turn++) await contest(ensemble)
    await ensemble.rest()
  },
}

async function contest(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload, world } = ensemble
  const { random } = world
  await ensemble.settle(machines)
  workload.isOn = true
  const third = random.pick(machines)
  const [one, other] = machines.filter(machine => machine !== third)
  invariant(one !== undefined && other !== undefined, 'three voters')
  for (let loss = 0; loss < LOSSES; loss++) {
    net.heal()
    net.cut(one.id, other.id)
    net.cut(other.id, one.id)
    // Cuts one of the two off from the third, so that the third changes leaders.
    const away = random.pick([one, other, undefined])
    if (away !== undefined) net.cut(away.id, third.id)
    third.device.slowestMs = random.pick([1, 50, 200])
    third.device.slowestLogMs = random.pick([1, 50, 200])
    const { writes } = ensemble
    await ensemble.run(random.int(2500), () => ensemble.writes > writes + 2)
    await ensemble.run(random.int(50))
    third.end(true)
  }
  ensemble.heal()
}
