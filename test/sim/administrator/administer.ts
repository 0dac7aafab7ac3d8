import type { Ensemble, EnsembleOptions } from '../ensemble.ts'
import { Administrator } from './administrator.ts'
import type { Procedure } from './procedures.ts'

/** Plays a procedure on an ensemble that has its first configuration, with or without reconfig. */
export async function administer(
  ensemble: Ensemble,
  { settings, voters }: Pick<EnsembleOptions, 'settings' | 'voters'>,
  { name, play }: Procedure,
): Promise<void> {
  const { machines, struck, world } = ensemble
  world.trace(`procedure: ${name}`)
  struck.set(name, (struck.get(name) ?? 0) + 1)
  await ensemble.rest()
  const isStatic = world.random.chance(50)

  const admin = new Administrator(ensemble, [...settings, `reconfigEnabled=${!isStatic}`], voters)
  if (isStatic) {
    admin.kill()
    admin.restoreConfig()
    await ensemble.rest()
  }
  await play(admin)
  await ensemble.rest()
  for (const machine of machines) machine.isHarmed = false
}
