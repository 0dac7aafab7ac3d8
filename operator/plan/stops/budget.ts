/** Decides whether the voters' PodDisruptionBudget holds drains. */
import type { HeldDrains } from '../../desired/settings.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { voterPods } from '../context.ts'
import type { Step } from '../steps.ts'
import { hasLostStorage, holdsLastCopy } from '../storage/last-copy.ts'
import { looksHealthy } from './evidence.ts'
import { areFaultsIgnored, lastingSince, sickFirst, unprovenVoters } from './hidden-faults.ts'
import { refusalOfDrain } from './refusals.ts'

/**
 * Returns undefined if the usual budget is enough. A budget can't tell its pods apart, so the one
 * that holds drains allows no eviction, and leaves out a voter that may stop. It leaves out only
 * one, because each verdict is about stopping that voter alone.
 */
export function heldDrains(observed: ObservedState): HeldDrains | undefined {
  if (!observed.cluster.spec.disruptionBudget) return undefined
  const pods = voterPods(observed)
  if (pods.some(pod => hasLostStorage(observed, pod) && holdsLastCopy(observed, pod))) {
    return { except: undefined }
  }
  if (lastingSince(observed) === undefined || areFaultsIgnored(observed)) return undefined
  const mayStop = (pod: ObservedPod): boolean => refusalOfDrain(observed, pod) === undefined
  const unproven = unprovenVoters(observed)
  if (unproven.length > 0) {
    const away = pods.filter(pod => !looksHealthy(pod))
    const [pod] = away.length > 0 ? away : pods.filter(({ id }) => unproven.includes(id))
    return { except: pod !== undefined && mayStop(pod) ? pod.name : undefined }
  }
  const free = sickFirst(observed, pods.filter(mayStop))
  if (free.length === pods.length) return undefined
  return { except: (free.find(pod => pod.isNodeClosed === true) ?? free[0])?.name }
}

/** Lets a restart that is safe get past the budget, if that leaves out another voter. */
export function pastHeldDrains(observed: ObservedState, step: Step): Step {
  if (step.step !== 'restartPod' && step.step !== 'passLead') return step
  const { uid } = step.step === 'restartPod' ? step.pod : step.from
  const [pod, held] = [voterPods(observed).find(each => each.uid === uid), heldDrains(observed)]
  const isInTheWay = pod !== undefined && held !== undefined && held.except !== pod.name
  return isInTheWay ? { ...step, skipsBudget: true } : step
}
