/**
 * A new leader loses its only follower before its epoch begins. Its predecessor returns in that
 * moment, with proposals that no other member has, and is the only voter that could complete the
 * quorum. Its promise must not count (step 3 of safety.md), so the new leader has to step down.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import {
  ask,
  breakLinks,
  isolate,
  leaderOf,
  listen,
  others,
  scene,
  serve,
  write,
} from './shared-steps.ts'

async function predecessorIsAhead(ensemble: Ensemble): Promise<void> {
  await write(ensemble, 3)
  await ensemble.rest()
  const old = leaderOf(ensemble)
  isolate(ensemble, old)
  ask(ensemble, old, 4)
  await ensemble.run(100)
  old.keepOff(false)
  breakLinks(ensemble, old)
  ensemble.net.heal()

  const elected = (): Machine | undefined =>
    others(ensemble, old).find(({ peer }) => peer?.role === 'leading')
  await ensemble.until('another member is elected', () => elected() !== undefined)
  const successor = elected()!
  const [follower] = others(ensemble, old, successor)
  follower.keepOff(false)
  const roles = listen(successor, 'role')
  old.start()
  await serve(ensemble, old, successor)
  invariant(
    roles.some(({ reason }) => reason === `${old.id} is ahead`),
    'the successor steps down',
    () => ({ roles }),
  )
  await write(ensemble, 3)
  follower.start()
  await ensemble.rest()
}

export const aheadOfLeader: Scene = scene('a voter is ahead of a new leader', predecessorIsAhead, {
  settings: ['tickTime=2000'],
})
