/**
 * Random faults for a while; then the smallest majority works again, and the other voters stay dead
 * or frozen. The majority must soon serve without them.
 */

import type { Ensemble } from '../ensemble.ts'
import { DISK_FAULTS } from '../faults/disks.ts'
import { LINK_FAULTS } from '../faults/links.ts'
import { PROCESS_FAULTS } from '../faults/processes.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import { members, scene, within } from './shared-steps.ts'

const ROUNDS = 3
const FAULTY_MS = 2500
/** A frozen leader costs initLimit, and the next elected leader may be frozen too. */
const LIMIT_MS = 10_000
const WRITES = 5
/** A pause would end by itself, and the frozen members with it. */
const FAULTS = [...PROCESS_FAULTS, ...LINK_FAULTS, ...DISK_FAULTS].filter(
  ({ name }) => name !== 'pause',
)

async function coreQuorum(ensemble: Ensemble): Promise<void> {
  const { workload, world } = ensemble
  const { random } = world
  for (let round = 0; round < ROUNDS; round++) {
    workload.isOn = true
    for (const endMs = world.nowMs + FAULTY_MS; world.nowMs < endMs; ) {
      random.pick(FAULTS).strike(ensemble, random)
      await ensemble.run(1 + random.int(300))
    }
    ensemble.heal()
    const core = stopOthers(ensemble)
    const { writes } = ensemble
    const what = `${core.map(({ id }) => id).join(' ')} write`
    await within(ensemble, LIMIT_MS, what, () => ensemble.writes >= writes + WRITES)
    await ensemble.rest()
  }
}

/** Picks a random smallest majority of the voters, and stops or freezes all other members. */
function stopOthers({ machines, world }: Ensemble): readonly Machine[] {
  const left = [...machines]
  const core: Machine[] = []
  while (core.length * 2 <= machines.length) {
    core.push(...left.splice(world.random.int(left.length), 1))
  }
  for (const machine of left) {
    if (world.random.chance(50)) machine.keepOff(false)
    else machine.process?.pause()
  }
  return core
}

export const CORE_QUORUM: readonly Scene[] = [
  scene('any two of three voters continue', coreQuorum),
  scene('any three of five voters continue', coreQuorum, { size: members(5, 0) }),
]
