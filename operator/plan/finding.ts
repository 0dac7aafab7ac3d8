/** The status, reason and message of a condition. */
import type { Condition } from '../api/types.ts'

export type Finding = Pick<Condition, 'status' | 'reason' | 'message'>

export function yes(reason: string, message: string): Finding {
  return { status: 'True', reason, message }
}

export function no(reason: string, message: string): Finding {
  return { status: 'False', reason, message }
}

export function unknown(reason: string, message: string): Finding {
  return { status: 'Unknown', reason, message }
}
