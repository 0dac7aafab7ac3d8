/** The status, reason and message of a condition. */
import type { Condition } from '../../api/types.ts'

export type ConditionFinding = Pick<Condition, 'status' | 'reason' | 'message'>

export function conditionTrue(reason: string, message: string): ConditionFinding {
  return { status: 'True', reason, message }
}

export function conditionFalse(reason: string, message: string): ConditionFinding {
  return { status: 'False', reason, message }
}

export function conditionUnknown(reason: string, message: string): ConditionFinding {
  return { status: 'Unknown', reason, message }
}

export interface HealthFinding {
  /** The contribution to the condition Degraded, which is False if no action is needed. */
  readonly degraded: ConditionFinding
  /** A short clause for `kubectl get zk`. */
  readonly brief: string
  /** True if clients can't write at all. */
  readonly isOutage?: boolean
  /** True if the finding says why all unready voters are out, which isn't their own fault. */
  readonly explainsAbsence?: boolean
}
