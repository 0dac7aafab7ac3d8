/**
 * One voter of three is down, and the quorum port of another is closed. That voter can't lead, but
 * it can still follow, so the two must find the one arrangement that works.
 */
import type { Scene } from './scene-definition.ts'
import { leaderOf, others, scene, serve, within } from './shared-steps.ts'

/** Well below initLimit. */
const RESUME_MS = 10_000

export const closedPortOfLastTwo: Scene = scene(
  'one of the last two voters has a closed port',
  async ensemble => {
    const { net, world } = ensemble
    const leader = leaderOf(ensemble)
    const left = others(ensemble, leader)
    await ensemble.run(1000)
    const effect = world.random.pick(['reject', 'drop'] as const)
    const open = net.add({ to: world.random.pick(left).id, port: 'quorum', effect })
    leader.keepOff(false)
    await ensemble.until('both have left it', () => left.every(({ serving }) => !serving))
    await within(ensemble, RESUME_MS, 'both serve', () => left.every(({ serving }) => serving))
    open()
    leader.start()
    await serve(ensemble, leader)
  },
  { settings: ['tickTime=2000'] },
)
