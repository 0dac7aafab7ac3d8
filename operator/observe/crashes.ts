/** Detects containers in a crash loop. */
import type { Json } from '../api/crd.ts'
import { listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'

/** A single restart is no loop: a power failure or a short lack of memory may have caused it. */
const RESTARTS_MIN = 2

/** A container that ran longer did not fail at startup. Kubelets reset their back-off then, too. */
const SHORT_MS = 600_000

export function containerStatuses(pod: unknown): readonly Json[] {
  return ['initContainerStatuses', 'containerStatuses'].flatMap(key => listAt(pod, 'status', key))
}

/** When a container of this pod last ended; undefined: none is in a crash loop. */
export function crashedMs(pod: unknown): number | undefined {
  const ends = containerStatuses(pod)
    .filter(isLooping)
    .map(status => parseTime(textAt(status, 'lastState', 'terminated', 'finishedAt')) ?? 0)
  return ends.length === 0 ? undefined : Math.max(...ends)
}

/**
 * Kubelets report a back-off from the second failure on, but not while the container runs again.
 */
export function isLooping(status: unknown): boolean {
  if (textAt(status, 'state', 'waiting', 'reason') === 'CrashLoopBackOff') return true
  const before = objectAt(status, 'lastState', 'terminated')
  const beganMs = parseTime(textAt(before, 'startedAt')) ?? Number.NEGATIVE_INFINITY
  const endedMs = parseTime(textAt(before, 'finishedAt')) ?? 0
  const isShort = endedMs - beganMs < SHORT_MS
  return isShort && (numberAt(status, 'restartCount') ?? 0) >= RESTARTS_MIN
}
