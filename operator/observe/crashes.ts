/** Detects containers in a crash loop. */
import type { Json } from '../api/crd.ts'
import { listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'

/**
 * How many restarts make a crash loop. One isn't enough, because a power failure or a brief lack of
 * memory may have caused it.
 */
const RESTARTS_MIN = 2

/**
 * A container that ran longer than this didn't fail at startup. The kubelet resets its back-off
 * after the same time.
 */
const SHORT_MS = 600_000

/**
 * A container that fails this soon after its start will fail again, so a single failure counts as a
 * crash loop.
 */
const AT_START_MS = 30_000

export function containerStatuses(pod: unknown): readonly Json[] {
  return ['initContainerStatuses', 'containerStatuses'].flatMap(key => listAt(pod, 'status', key))
}

/**
 * Returns the time of the latest exit among the pod's containers that are in a crash loop. Returns
 * undefined if no container is in a crash loop.
 */
export function lastCrashTimeMs(pod: unknown): number | undefined {
  // When a pod is deleted, its containers may exit with any code, which isn't a crash.
  if (textAt(pod, 'metadata', 'deletionTimestamp') !== undefined) return undefined
  const ends = containerStatuses(pod)
    .filter(isCrashLooping)
    .map(status => parseTime(textAt(lastEnd(status), 'finishedAt')) ?? 0)
  return ends.length === 0 ? undefined : Math.max(...ends)
}

/**
 * Whether a container is in a crash loop. The kubelet's CrashLoopBackOff isn't enough to tell,
 * because it appears only from the second failure on, and disappears while the container runs
 * again.
 */
export function isCrashLooping(status: unknown): boolean {
  if (textAt(status, 'state', 'waiting', 'reason') === 'CrashLoopBackOff') return true
  const end = lastEnd(status)
  const beganMs = parseTime(textAt(end, 'startedAt')) ?? Number.NEGATIVE_INFINITY
  const ranMs = (parseTime(textAt(end, 'finishedAt')) ?? 0) - beganMs
  if (ranMs < AT_START_MS && isOwnFailure(end)) return true
  const isShort = ranMs < SHORT_MS && numberAt(status, 'state', 'terminated', 'exitCode') !== 0
  return isShort && (numberAt(status, 'restartCount') ?? 0) >= RESTARTS_MIN
}

function lastEnd(status: unknown): unknown {
  const isEnded = numberAt(status, 'state', 'terminated', 'exitCode') !== undefined
  return objectAt(status, isEnded ? 'state' : 'lastState', 'terminated')
}

/**
 * Whether a container failed by itself, rather than being stopped from outside. Exit codes above
 * 128 don't count: they mean that a signal ended the container, or (255) that its node restarted.
 * Running out of memory does count.
 */
function isOwnFailure(end: unknown): boolean {
  const code = numberAt(end, 'exitCode') ?? 0
  return (code > 0 && code <= 128) || textAt(end, 'reason') === 'OOMKilled'
}
