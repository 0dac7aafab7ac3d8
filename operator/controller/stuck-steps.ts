/**
 * Notices optional steps that come up again and again. The planner takes one step per pass, so such
 * a step would keep every later rule from running, including the repair of a voter. The cause may
 * be a webhook that is down, another controller that undoes our change, or a mistake of our own.
 */
import type { Plan } from '../plan/plan.ts'
import type { StepFailure } from '../plan/status/finding.ts'
import { isChangingStep } from '../plan/steps.ts'

/** A few repetitions are normal, after a conflict or while an object is being deleted. */
const ATTEMPTS_MAX = 5

interface Attempts {
  readonly count: number
  readonly failure: StepFailure | undefined
}

/** The recent attempts at the optional steps of one cluster. */
export class StuckSteps {
  readonly #attempts = new Map<string, Attempts>()

  has(plan: Plan): boolean {
    return (this.#attempts.get(nameOf(plan))?.count ?? 0) >= ATTEMPTS_MAX
  }

  /** Counts an attempt at a step, and returns false if the step isn't an optional change. */
  count(plan: Plan, failure: StepFailure | undefined): boolean {
    if (!plan.isSkippable || !isChangingStep(plan.step)) return false
    const before = this.#attempts.get(nameOf(plan))
    // A step that no longer fails gets a fresh start.
    const isCured = before?.failure !== undefined && failure === undefined
    this.#attempts.set(nameOf(plan), { count: isCured ? 0 : (before?.count ?? 0) + 1, failure })
    return true
  }

  /** Forgets the steps that haven't come up in a pass that reached the later rules. */
  keepOnly(plans: readonly Plan[]): void {
    const kept = new Set(plans.map(nameOf))
    for (const name of this.#attempts.keys()) if (!kept.has(name)) this.#attempts.delete(name)
  }

  /** What the status says about a step, or undefined if it is no longer stuck. */
  failureOf(plan: Plan): StepFailure | undefined {
    if (!this.has(plan)) return undefined
    const failure = this.#attempts.get(nameOf(plan))?.failure ?? {
      reason: 'ChangeUndone',
      message: `${plan.step.message} has no lasting effect: check for a finalizer, a webhook or another controller that changes the same object`,
      // A cloud may take minutes to delete a load balancer.
      isTransient: true,
    }
    return { ...failure, isSkipped: true }
  }
}

function nameOf({ rule, step }: Plan): string {
  return `${rule}: ${step.message}`
}
