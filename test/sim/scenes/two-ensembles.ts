/** The members part into two ensembles, each with a leader (consensus.md "Two ensembles"). */
import { invariant } from '../../../lib/base/invariant.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import type { Scene } from './scene.ts'
import { isolate, listen, members, others, scene, serve, start, write } from './stage.ts'

/** Long enough for every member to record what is committed. */
const RECORDED_MS = 3000

/**
 * An Apache member starts with the file of the time when it was the only voter. The others write
 * on, and some of them restart. Clients and properties see only the others.
 */
async function forgottenReconfigs(ensemble: Ensemble): Promise<void> {
  const { machines, net, seen, world } = ensemble
  const apache = machines[0]!
  const ours = others(ensemble, apache)
  const setAside = ours.map(machine => listen(machine, 'data is set aside'))
  apache.keepOff(false)
  seen.splice(seen.indexOf(apache), 1)
  await serve(ensemble, ...ours)
  await write(ensemble, 10)
  await ensemble.run(RECORDED_MS)
  const forgetful = apache.twin()
  forgetful.isApache = true
  const lines = ['reconfigEnabled=true', 'standaloneEnabled=false', 'initLimit=10', 'syncLimit=5']
  forgetful.config.replace(['tickTime=500', ...lines, serverLine(1, 'participant')])
  isolate(ensemble, apache)
  // Its epoch is below, at or above that of the others.
  for (let starts = world.random.between(1, 4); starts > 0; starts--) {
    forgetful.keepOff(false)
    forgetful.start()
    await serve(ensemble, forgetful)
  }
  net.heal()
  for (const restarted of [[world.random.pick(ours)], ours]) {
    for (const machine of restarted) machine.keepOff(false)
    start(...restarted)
    await ensemble.settle(ours)
    invariant(
      ours.every(({ peer }) => peer?.leader !== apache.id),
      'the voters keep their own leader',
    )
  }
  invariant(setAside.flat().length === 0, 'no member gives up its data')
}

export const TWO_ENSEMBLES: readonly Scene[] = [
  scene('an Apache member forgets the voters', forgottenReconfigs, {
    size: { ...members(3, 0), hasApache: true },
    settings: ['reconfigEnabled=true'],
  }),
]
