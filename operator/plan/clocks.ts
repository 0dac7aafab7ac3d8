/** Compares timestamps from clocks of different machines. */
import { parseTime } from '../api/time.ts'
import type { Condition } from '../api/types.ts'
import type { Observed, ObservedPod } from '../ports/observed.ts'

/** A timestamp this far in the future comes from a clock that differs from the operator's. */
const CLOCKS_DIFFER_MS = 60_000

/**
 * Whether a pod changed its state less than `update.minReadySeconds` ago. The result is false if
 * its node's clock is far ahead of the operator's, because waiting for the operator's clock to
 * catch up might take forever.
 */
export function isFresh({ cluster, nowMs }: Observed, { changedMs }: ObservedPod): boolean {
  const forMs = nowMs - changedMs
  return forMs >= -CLOCKS_DIFFER_MS && forMs < cluster.spec.update.minReadySeconds * 1000
}

/**
 * How long the first pod with a new template has been ready. If the clock of the pod's node is too
 * far ahead, this uses the time since the operator first saw outdated pods instead, which is
 * slightly longer.
 */
export function canaryMs(observed: Observed, { changedMs }: ObservedPod): number {
  const { nowMs } = observed
  const forMs = nowMs - changedMs
  if (forMs >= -CLOCKS_DIFFER_MS) return forMs
  const upgrade = lastCondition(observed, 'UpgradeInProgress')
  return upgrade?.status === 'True' ? ageMs(observed, upgrade) : 0
}

/** The condition as the last reconciliation wrote it. */
export function lastCondition({ cluster }: Observed, type: string): Condition | undefined {
  return cluster.status.conditions?.find(each => each.type === type)
}

/** How long a condition has had its status, or 0 if the condition is missing. */
export function ageMs({ nowMs }: Observed, condition: Condition | undefined): number {
  return nowMs - (parseTime(condition?.lastTransitionTime) ?? nowMs)
}

/**
 * How long ago a time in a status was. It returns the absolute difference, because an operator with
 * a different clock may have written a time that is far in the future.
 */
export function elapsedMs({ nowMs }: Observed, time: string): number {
  return Math.abs(nowMs - (parseTime(time) ?? 0))
}

/**
 * The latest time that the operator's clock or any pod's timestamps show. No node's clock should be
 * far ahead of it.
 */
export function latestMs({ nowMs, pods }: Observed): number {
  return Math.max(nowMs, ...pods.map(pod => pod.changedMs))
}
