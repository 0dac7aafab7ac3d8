/** Errors that become the condition Ready of one ZkUser or ZkNode. */

import { KubeError } from '../../lib/kubernetes/errors.ts'
import type { Finding } from '../plan/finding.ts'
import { no } from '../plan/finding.ts'

/** Thrown with the reason why an object isn't ready. It ends the work on that object only. */
export class NotReadyError extends Error {
  readonly finding: Finding

  constructor(finding: Finding) {
    super(finding.message)
    this.finding = finding
  }
}

/**
 * Converts an error to a condition, so that a namespace that is terminating or over its quota
 * doesn't hold up the objects of other namespaces. Unexpected errors are rethrown.
 */
export function findingOf(error: unknown): Finding {
  if (error instanceof NotReadyError) return error.finding
  if (error instanceof KubeError) return no(`Kubernetes${error.reason}`, error.message)
  throw error
}
