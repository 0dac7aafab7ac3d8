/**
 * Stops a rollout that gives the voters too little memory for their data. Such a voter starts and
 * becomes ready, but the leader then refuses every write that adds data.
 */
import { inBinaryUnits } from '../../api/quantity.ts'
import { memberMemoryLimit, memoryNeededFor } from '../../desired/memory-limits.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { isPodOutdated, refusedStep, voterPods, voterSetOf } from '../context.ts'
import type { Step } from '../steps.ts'

function limitOf({ answer }: ObservedPod): number {
  return answer?.memoryLimitBytes ?? Number.POSITIVE_INFINITY
}

/** Without a limit, a member takes its node's memory, so its next pod may well have as much. */
function hasChosenLimit({ cluster }: ObservedState, { footprint }: ObservedPod): boolean {
  return (
    footprint?.amounts.has('limits.memory') === true || 'memoryLimitInMb' in cluster.spec.config
  )
}

type Spared = { readonly due: readonly ObservedPod[]; readonly held?: Step }

/** Returns the voters that may restart, or the step that holds the rollout. */
export function sparingMemory(observed: ObservedState, due: readonly ObservedPod[]): Spared {
  return beforeRollout(observed, due) ?? duringRollout(observed, due)
}

/** If the template's limit is known to be too low, no voter that has more memory restarts. */
function beforeRollout(observed: ObservedState, due: readonly ObservedPod[]): Spared | undefined {
  const limit = memberMemoryLimit(voterSetOf(observed)?.template, observed.cluster.spec)
  const treeBytes = Math.max(...voterPods(observed).map(pod => pod.answer?.load?.treeBytes ?? 0))
  const needed = memoryNeededFor(treeBytes)
  if (limit >= needed) return undefined
  const unharmed = due.filter(pod => (pod.answer?.memoryLimitBytes ?? 0) <= limit)
  if (unharmed.length === due.length) return undefined
  if (unharmed.length > 0) return { due: unharmed }
  const message = `the rollout is on hold, because the new memory limit of ${inBinaryUnits(limit)} is too low for the data, which needs more than ${Math.floor(needed / 2 ** 20)}Mi. Raise the limit, or delete znodes`
  return { due: [], held: refusedStep('MemoryLimitTooLow', message) }
}

/**
 * While the tree is full, this keeps only the voters with the least memory, because their restart
 * can't make things worse, and shows what the new template is worth. If the template is already
 * known to give them less, it returns the step that holds the rollout.
 */
function duringRollout(observed: ObservedState, due: readonly ObservedPod[]): Spared {
  const voters = voterPods(observed)
  if (!voters.some(({ answer }) => answer?.isTreeFull === true)) return { due }
  const least = Math.min(...due.map(limitOf))
  const limited = voters.filter(pod => hasChosenLimit(observed, pod))
  if (limited.length === 0) return { due }
  // Restarts for larger volumes don't change the template.
  const unchanged = due.filter(pod => !isPodOutdated(observed, pod))
  if (unchanged.length > 0) return { due: unchanged }
  const lowered = limited.find(
    pod => !isPodOutdated(observed, pod) && pod.answer?.isTreeFull === true && limitOf(pod) < least,
  )
  if (lowered === undefined || !Number.isFinite(least)) {
    return { due: due.filter(pod => limitOf(pod) === least) }
  }
  const [now, before] = [limitOf(lowered), least].map(inBinaryUnits)
  const message = `the rollout has stopped, because the new memory limit of ${now} is too low for the data of ${lowered.name}, so writes that add data fail. Restore the limit of ${before}, choose a sufficient one, or delete znodes`
  return { due: [], held: refusedStep('MemoryLimitTooLow', message) }
}
