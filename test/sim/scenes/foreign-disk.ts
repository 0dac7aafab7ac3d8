/**
 * A member gets the disk of another ensemble. It stays out and changes no file, however long it
 * runs. Once its disk is empty, it joins.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { insertForeignDisk } from '../faults/wrong-disks.ts'
import type { Scene } from './scene-definition.ts'

export const foreignDisk: Scene = {
  name: 'foreign disk',
  hasForeign: true,
  size: { voters: 3, observers: 0, clients: 2 },
  play: async ensemble => {
    const { foreign, machines, workload, world } = ensemble
    invariant(foreign !== undefined, 'there is another ensemble')
    await ensemble.settle(machines)
    insertForeignDisk(world.random.pick(machines), foreign, world.random)
    workload.isOn = true
    await ensemble.run(5000)
    await ensemble.rest()
  },
}
