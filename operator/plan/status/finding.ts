/** The status, reason and message of a condition, and the problems that decide them. */
import type { Condition } from '../../api/types.ts'
import { joinWithAnd } from '../context.ts'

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

export type Explanation = Pick<Condition, 'reason' | 'message'>

/** Anything that sets an ensemble apart from a healthy one that matches its spec. */
export interface Problem extends Explanation {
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
  /** True if the operator can't tell, so that the conditions are Unknown. */
  readonly isUnknown?: boolean
}

/** Returns a problem if there is a message. */
export function problem(
  reason: string,
  message: string | false | undefined,
  conditions: readonly string[] = ['Degraded'],
): Problem | undefined {
  return message ? { reason, message, conditions } : undefined
}

/** Like `problem`, for something that the operator can't tell at the moment. */
export function uncertainty(
  reason: string,
  message: string | false | undefined,
  conditions: readonly string[],
): Problem | undefined {
  return message ? { reason, message, conditions, isUnknown: true } : undefined
}

/** Returns `what: a and b`, or undefined if there are no objects. */
export function listed(
  what: string,
  objects: readonly { readonly name: string }[],
): string | undefined {
  return objects.length === 0
    ? undefined
    : `${what}: ${joinWithAnd(objects.map(each => each.name))}`
}

/** The error of a step that has failed. */
export interface StepFailure extends Explanation {
  /** True if the step was skipped, and the plan continued with another one. */
  readonly isSkipped?: boolean
  /** True if the error normally goes away, so that it only counts after the progress deadline. */
  readonly isTransient?: boolean
}
