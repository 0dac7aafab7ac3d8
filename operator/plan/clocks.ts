/** Compares timestamps from clocks of different machines. */
import { parseTime } from '../api/time.ts'
import type { Condition } from '../api/types.ts'
import type { Observed, ObservedPod } from '../ports/observed.ts'

/** A timestamp this far in the future comes from a clock that differs from the operator's. */
const CLOCKS_DIFFER_MS = 60_000

/**
 * Whether a pod changed its state less than `update.minReadySeconds` ago. If the clocks of
 * its node and of the operator differ too much, the answer is no: waiting for them to agree
 * might take for ever.
 */
export function isFresh({ cluster, nowMs }: Observed, { changedMs }: ObservedPod): boolean {
  const forMs = nowMs - changedMs
  return forMs >= -CLOCKS_DIFFER_MS && forMs < cluster.spec.update.minReadySeconds * 1000
}

/**
 * How long the first pod with a new template has been ready. If the clock of its node is too far
 * ahead, the time since the operator saw outdated pods counts, which is slightly longer.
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
 * The age of a time in a status. A time far in the future comes from an operator with another
 * clock.
 */
export function elapsedMs({ nowMs }: Observed, time: string): number {
  return Math.abs(nowMs - (parseTime(time) ?? 0))
}

/** The latest time that any clock is known to show, so that no node's clock is far ahead of it. */
export function latestMs({ nowMs, pods }: Observed): number {
  return Math.max(nowMs, ...pods.map(pod => pod.changedMs))
}
