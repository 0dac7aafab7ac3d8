/**
 * A copy of a disk runs on a second machine, with the id of the first. The two replace each other
 * at the leader. The others continue, and no acknowledged write is lost. There is no partition: two
 * members with one id could then belong to two majorities, and no rule could detect it.
 */
import type { Ensemble } from '../ensemble.ts'
import type { Scene } from './scene-definition.ts'

const TURNS = 3

export const clone: Scene = {
  name: 'copy that runs twice',
  size: { voters: 3, observers: 0, clients: 3 },
  play: async ensemble => {
    for (let turn = 0; turn < TURNS; turn++) await copyAndRun(ensemble)
    await ensemble.rest()
  },
}

async function copyAndRun(ensemble: Ensemble): Promise<void> {
  const { machines, seen, workload, world } = ensemble
  const { random } = world
  await ensemble.settle(machines)
  workload.isOn = true
  const copied = random.pick(machines)
  const copy = copied.clone()
  // The copy may be old before it runs.
  await ensemble.run(random.pick([0, 500, 2000]))
  seen.push(copy)
  copy.start()
  await ensemble.run(random.int(3000))
  const { writes } = ensemble
  await ensemble.until('the others answer writes', () => ensemble.writes > writes + 3)
  copy.keepOff(random.chance(50))
  seen.pop()
}
