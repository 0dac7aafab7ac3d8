/**
 * Notices a voter whose pod isn't created again. Whatever the cause is, and whatever step the
 * operator is waiting for, the ensemble is then Degraded.
 */
import { formatTime } from '../../api/time.ts'
import { podName } from '../../desired/names.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { elapsedMs } from '../clocks.ts'
import { joinWithAnd, refusedPod, voterSetOf } from '../context.ts'
import { type Problem, problem } from '../status/finding.ts'

/** Kubernetes normally creates a StatefulSet's missing pod within a second. */
const CREATION_MS = 60_000

function missingPods(observed: ObservedState): readonly string[] {
  const set = voterSetOf(observed)
  if (set === undefined) return []
  const all = Array.from({ length: set.replicas }, (_, ordinal) => podName(set.name, ordinal))
  return all.filter(name => !observed.pods.some(pod => pod.name === name))
}

/** Computes `status.voterMissingSince`. A pod that doesn't exist has no timestamps of its own. */
export function voterMissingSince(observed: ObservedState): string | undefined {
  if (missingPods(observed).length === 0) return undefined
  return observed.cluster.status.voterMissingSince ?? formatTime(observed.nowMs)
}

/** Reports voters that have had no pod for too long. */
export function unreplacedVoters(observed: ObservedState): Problem | undefined {
  const [set, since] = [voterSetOf(observed), voterMissingSince(observed)]
  if (set === undefined || since === undefined) return undefined
  if (elapsedMs(observed, since) < CREATION_MS) return undefined
  const refusal = refusedPod(observed, set)
  if (refusal !== undefined) return problem('MemberRefused', refusal)
  const text = `Kubernetes has not created ${joinWithAnd(missingPods(observed))} since ${since}`
  return problem('MemberMissing', `${text}: see the events of StatefulSet ${set.name}`)
}
