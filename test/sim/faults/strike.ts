import type { Ensemble } from '../ensemble.ts'
import type { Fault } from './fault.ts'

/** Runs the ensemble for `ms`, while each of the faults strikes again and again. */
export async function strikeFor(
  ensemble: Ensemble,
  faults: readonly Fault[],
  ms: number,
): Promise<void> {
  const { struck, world } = ensemble
  let isFaulty = true
  for (const fault of faults) {
    const next = (): void => {
      world.after(1 + world.random.int(2 * fault.everyMs), () => {
        if (!isFaulty) return
        world.trace(`fault: ${fault.name}`)
        struck.set(fault.name, (struck.get(fault.name) ?? 0) + 1)
        fault.strike(ensemble, world.random)
        next()
      })
    }
    next()
  }
  await ensemble.run(ms)
  isFaulty = false
}
