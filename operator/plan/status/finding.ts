/** The status, reason and message of a condition, and the problems that decide them. */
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

export interface Problem extends Pick<Condition, 'reason' | 'message'> {
  /** The conditions that report it. The default is Degraded. */
  readonly conditions?: readonly string[]
  /**
   * A short clause for `kubectl get zk`. Degraded mentions every problem that has one, but only the
   * first of the others.
   */
  readonly brief?: string
  /** True if clients can't write at all. */
  readonly isOutage?: boolean
  /** True if the problem says why all unready voters are out, which isn't their own fault. */
  readonly explainsAbsence?: boolean
  /** True if no action is needed, so that Degraded stays False. */
  readonly isHarmless?: boolean
}

/** Returns a problem if there is a message. */
export function problem(
  reason: string,
  message: string | false | undefined,
  conditions: readonly string[] = ['Degraded'],
): Problem | undefined {
  return message ? { reason, message, conditions } : undefined
}

/** The error of a step that has failed. */
export interface StepFailure extends Pick<Condition, 'reason' | 'message'> {
  /** True if the step was skipped, and the plan continued with another one. */
  readonly isSkipped?: boolean
  /** True if the error normally goes away, so that it only counts after the progress deadline. */
  readonly isTransient?: boolean
}
