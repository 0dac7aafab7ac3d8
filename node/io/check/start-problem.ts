import type { Failure } from '../../../lib/wire/status/failure-kinds.ts'
import type { StartFailure } from '../../../lib/wire/status/self-check-codes.ts'
import type { ConfigFindings } from '../../config/problems.ts'

/** A finding of the checks that `zkcluster --check` and the self-check share. */
export interface StartProblem extends Failure<StartFailure> {
  /** True if the member would start nevertheless. */
  readonly isWarning?: boolean
}

export function noteProblems(problems: readonly StartProblem[], findings: ConfigFindings): void {
  for (const { text, isWarning } of problems) {
    if (isWarning === true) findings.warn(text)
    else findings.problem(text)
  }
}
