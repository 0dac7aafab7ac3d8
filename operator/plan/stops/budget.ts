/**
 * Decides what the voters' PodDisruptionBudget allows. A budget can't tell its pods apart, and must
 * stay safe if any voter fails while the operator is away. So it holds the drains of all voters or
 * of none, and the status has a command for a voter that may move (ways-out.ts).
 */
import { KINDS } from '../../api/kinds.ts'
import type { DrainPolicy } from '../../desired/settings.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import {
  applyOutdated,
  isInitialized,
  isRestoring,
  joinWithAnd,
  type PlanRule,
  voterPods,
} from '../context.ts'
import type { Step } from '../steps.ts'
import { hasLostStorage, holdsLastCopy } from '../storage/last-copy.ts'
import { briefFaultText } from './fault-text.ts'
import { areFaultsIgnored, lastingSince, refusedVoters, unprovenVoters } from './hidden-faults.ts'

export interface DrainHold {
  /** `recheck` is the time in which a voter that has restarted may find its fault again. */
  readonly kind: 'lastCopy' | 'fault' | 'recheck'
  /** A short clause without figures, because each change of it rewrites the budget. */
  readonly cause: string
}

/** Returns why drains should be held, or undefined if the usual budget is enough. */
export function drainHold(observed: ObservedState): DrainHold | undefined {
  if (!observed.cluster.spec.disruptionBudget) return undefined
  const last = voterPods(observed).filter(
    pod => hasLostStorage(observed, pod) && holdsLastCopy(observed, pod),
  )
  if (last.length > 0) {
    const cause = `${joinWithAnd(last.map(pod => pod.name))} may have the last copy of the data`
    return { kind: 'lastCopy', cause }
  }
  if (lastingSince(observed) === undefined || areFaultsIgnored(observed)) return undefined
  const reasons = refusedVoters(observed).flatMap(verdict => verdict.reasons)
  if (reasons.length > 0) return { kind: 'fault', cause: briefFaultText(observed, reasons) }
  if (unprovenVoters(observed).length === 0) return undefined
  return { kind: 'recheck', cause: 'the operator is making sure that an earlier fault is over' }
}

export function drainPolicy(observed: ObservedState): DrainPolicy | undefined {
  const hold = drainHold(observed)
  if (hold !== undefined) return { allows: 'nothing', cause: hold.cause }
  return hasNeverStarted(observed) ? { allows: 'unreadyPods' } : undefined
}

/**
 * Holds or releases drains. The budget is also among the `extras`, but this rule comes before all
 * that may wait or fail, so that nothing delays it.
 */
export const switchDrains: PlanRule = ({ observed, desired }) => {
  const isHoldWanted = desired.input.facts.drainPolicy?.allows === 'nothing'
  if (isHoldWanted === (observed.areDrainsHeld === true)) return undefined
  return applyOutdated(
    observed,
    desired.extras.filter(({ kind }) => kind === KINDS.budget.kind),
  )
}

/** A healthy new ensemble elects its leader much sooner. */
const FIRST_START_MS = 60_000

/**
 * Whether a new ensemble fails to start, and provably has no data. Its volumes were neither adopted
 * nor restored, and clients get no Service until the operator has restored the usual budget.
 */
function hasNeverStarted(observed: ObservedState): boolean {
  const { cluster, migration, claims, nowMs } = observed
  const { adoptFrom, restore } = cluster.spec
  if (isInitialized(observed) || isRestoring(observed)) return false
  if ((migration ?? adoptFrom ?? restore) !== undefined) return false
  if (claims.some(claim => (claim.initialized ?? claim.leftAt) !== undefined)) return false
  const pods = voterPods(observed)
  const isFailing = ({ crashedMs, changedMs }: ObservedPod): boolean =>
    crashedMs !== undefined || nowMs - changedMs >= FIRST_START_MS
  return pods.some(isFailing) && pods.every(pod => !pod.isReady && pod.answer?.isServing !== true)
}

/** Lets a restart that is safe get past the budget while that holds drains. */
export function pastHeldDrains(observed: ObservedState, step: Step): Step {
  if (step.step !== 'restartPod' && step.step !== 'passLead') return step
  const { uid } = step.step === 'restartPod' ? step.pod : step.from
  const isInTheWay =
    observed.areDrainsHeld === true &&
    voterPods(observed).some(pod => pod.uid === uid) &&
    drainHold(observed) !== undefined
  return isInTheWay ? { ...step, skipsBudget: true } : step
}
