/** Errors that are reported in the Ready condition of a single ZkUser or ZkNode. */

import { KubeError } from '../../lib/kubernetes/errors.ts'
import type { ConditionFinding } from '../plan/status/finding.ts'
import { conditionFalse } from '../plan/status/finding.ts'

/**
 * Thrown when a ZkUser or ZkNode isn't ready, with the reason. It stops the work on that one
 * object, and the other objects are still processed.
 */
export class NotReadyError extends Error {
  readonly finding: ConditionFinding

  constructor(finding: ConditionFinding) {
    super(finding.message)
    this.finding = finding
  }
}

/**
 * Converts an expected error into the Ready condition of one ZkUser or ZkNode, and rethrows any
 * other error. An expected error then affects only that object. For example, a namespace that is
 * terminating or over its quota doesn't hold up the objects in other namespaces.
 */
export function findingFromError(error: unknown): ConditionFinding {
  if (error instanceof NotReadyError) return error.finding
  if (error instanceof KubeError) return conditionFalse(`Kubernetes${error.reason}`, error.message)
  throw error
}
