/** Compares timestamps from clocks of different machines. */
import { parseTime } from '../api/time.ts'
import type { Condition } from '../api/types.ts'
import type { ObservedPod, ObservedState } from '../ports/observed.ts'

/**
 * If a timestamp is at least this far in the future, we assume that the clock which produced it
 * disagrees with the operator's clock.
 */
const CLOCKS_DIFFER_MS = 60_000

/**
 * Whether a pod changed its state less than `update.minReadySeconds` ago. Returns false if the
 * clock of the pod's node is far ahead of the operator's clock. Otherwise the pod would count as
 * fresh until the operator's clock had caught up, which might take forever.
 */
export function isFresh({ cluster, nowMs }: ObservedState, { changedMs }: ObservedPod): boolean {
  const forMs = nowMs - changedMs
  return forMs >= -CLOCKS_DIFFER_MS && forMs < cluster.spec.update.minReadySeconds * 1000
}

/**
 * Returns how long the canary has been ready. The canary is the first pod that gets a new template.
 * The pod's timestamps are useless if the clock of its node is too far ahead. In that case, this
 * function returns the time since the rolling update began, which is slightly too long.
 */
export function canaryReadyForMs(observed: ObservedState, { changedMs }: ObservedPod): number {
  const { nowMs } = observed
  const forMs = nowMs - changedMs
  if (forMs >= -CLOCKS_DIFFER_MS) return forMs
  const upgrade = lastCondition(observed, 'UpgradeInProgress')
  return upgrade?.status === 'True' ? ageMs(observed, upgrade) : 0
}

/** The condition as the last reconciliation wrote it. */
export function lastCondition({ cluster }: ObservedState, type: string): Condition | undefined {
  return cluster.status.conditions?.find(each => each.type === type)
}

/** How long a condition has had its status, or 0 if the condition is missing. */
export function ageMs({ nowMs }: ObservedState, condition: Condition | undefined): number {
  return nowMs - (parseTime(condition?.lastTransitionTime) ?? nowMs)
}

/**
 * Returns how much time has passed since `time`, a timestamp from a resource's status. The
 * timestamp may be far in the future if an operator with a different clock wrote it. In that case,
 * this function returns the time until `time`, so the result is never negative.
 */
export function elapsedMs({ nowMs }: ObservedState, time: string): number {
  return Math.abs(nowMs - (parseTime(time) ?? 0))
}

/**
 * Returns the latest of the operator's current time and the timestamps of all pods. This estimates
 * the time on the node whose clock is furthest ahead.
 */
export function latestMs({ nowMs, pods }: ObservedState): number {
  return Math.max(nowMs, ...pods.map(pod => pod.changedMs))
}
