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
