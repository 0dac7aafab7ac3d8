/** Nodes that accept no new pods, because they have failed or will soon be drained. */
import { booleanAt, conditionOf, listAt, textAt } from '../api/read.ts'

/**
 * Taints that programs put on a node before they drain it. Autoscalers use these instead of
 * cordoning the node. DeletionCandidateOfClusterAutoscaler isn't listed, because it only marks a
 * candidate and is often removed again.
 */
const TAINTS: readonly string[] = [
  'ToBeDeletedByClusterAutoscaler',
  'karpenter.sh/disrupted',
  'karpenter.sh/disruption',
  'cloud.google.com/impending-node-termination',
]

/**
 * The prefix of the taints of AWS's termination handler, which has a separate taint for each cause.
 */
const TAINT_FAMILY = 'aws-node-termination-handler/'

export function isNodeClosing(node: unknown): boolean {
  if (booleanAt(node, 'spec', 'unschedulable')) return true
  return listAt(node, 'spec', 'taints').some(taint => {
    const key = textAt(taint, 'key') ?? ''
    return TAINTS.includes(key) || key.startsWith(TAINT_FAMILY)
  })
}

/** Whether the node is not ready, or doesn't report to the API server. */
export function isNodeDown(node: unknown): boolean {
  return (conditionOf(node, 'Ready')?.['status'] ?? 'True') !== 'True'
}
