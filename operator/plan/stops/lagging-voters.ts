/** Restarts a voter that stays behind, because more CPU or memory may be what it lacks. */
import type { PlanRule } from '../context.ts'
import { checkChangeGate } from '../gate.ts'
import { hiddenFaults, lastingSince } from './hidden-faults.ts'
import { voterStoppedBy } from './refusals.ts'

/**
 * Runs the rule for rolling restarts although sick voters keep the ensemble from settling. Only
 * they and the observers, which come before them, may restart then.
 */
export function despiteSickVoters(roll: PlanRule): PlanRule {
  return world => {
    const { observed } = world
    if (world.gate.isSettled || lastingSince(observed) === undefined) return undefined
    const faults = hiddenFaults(observed).filter(({ kind }) => kind === 'behind' || kind === 'disk')
    const sick = new Set(faults.map(({ member }) => member))
    const step = roll({ ...world, gate: checkChangeGate(observed, new Set(), sick) })
    const pod = step && voterStoppedBy(observed, step)
    return pod === undefined || sick.has(pod.id) ? step : undefined
  }
}
