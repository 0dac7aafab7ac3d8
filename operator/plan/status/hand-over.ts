/** Tells a planned change of the leader from a lost quorum. */
import type { ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import { knownVoters, voterPods } from '../context.ts'
import { quorumSize } from '../gate.ts'

export const HANDING_OVER = 'HandingOver'

/** A hand-over takes less than a second. After this time it has failed. */
const HAND_OVER_MS = 10_000

/**
 * Whether the ensemble has no leader only because the last one is handing over, either at the
 * operator's request or because its pod is stopping.
 */
export function isHandingOver(observed: ObservedState): boolean {
  const pods = voterPods(observed)
  const staying = pods.filter(pod => pod.answer !== undefined && !pod.isTerminating)
  if (staying.length < quorumSize(knownVoters(observed).length)) return false
  const before = lastCondition(observed, 'QuorumAvailable')
  if (before?.reason === HANDING_OVER) return ageMs(observed, before) < HAND_OVER_MS
  if (before?.status !== 'True') return false
  const leader = pods.find(pod => pod.name === observed.cluster.status.leader)
  return lastCondition(observed, 'Ready')?.reason === 'PassLead' || leader?.isTerminating === true
}
