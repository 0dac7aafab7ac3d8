/**
 * An Apache member leads for a while, and sends snapshots to both other voters. The ensemble must
 * keep its identity, which an observer that was away meanwhile still has.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { isConfirmedId } from '../../../node/zab/disks/ensemble-id.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import { members, scene, serve, start, stopAll, write } from './shared-steps.ts'

async function play(ensemble: Ensemble): Promise<void> {
  const [apache, one, two, observer] = ensemble.machines as [Machine, Machine, Machine, Machine]
  // Only a quorum without the Apache member chooses an identity.
  stopAll(ensemble, false)
  start(one, two, observer)
  await ensemble.until('there is an identity', () => isConfirmedId(observer.peer?.ensembleId ?? 0n))
  const identity = observer.peer?.ensembleId
  apache.start()
  await write(ensemble, 5)
  await serve(ensemble, apache)
  for (const machine of [observer, one]) machine.keepOff(false)
  await write(ensemble, 5)
  two.keepOff(false)
  one.start()
  await ensemble.until('the Apache member leads', () => apache.isLeading)
  two.start()
  await serve(ensemble, one, two)
  apache.keepOff(false)
  await ensemble.until('another member leads', () => one.isLeading || two.isLeading)
  observer.start()
  await serve(ensemble, observer)
  const isKept = [one, observer].every(({ peer }) => peer?.ensembleId === identity)
  invariant(isKept, 'the ensemble keeps its identity')
  await ensemble.rest()
}

export const apacheLeads: Scene = scene('an Apache member leads while an observer is away', play, {
  size: { ...members(3, 1), hasApache: true },
  settings: ['forceSnapshotSync=true'],
})
