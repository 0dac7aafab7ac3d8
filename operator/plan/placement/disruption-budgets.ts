import type { ObservedState } from '../../ports/observed.ts'
import { joinWithAnd } from '../context.ts'

/** Warns that a second PodDisruptionBudget selects a member's pod. */
export function budgetConflictText({ budgetConflict }: ObservedState): string | undefined {
  if (budgetConflict === undefined) return undefined
  const { pods, foreignBudgets } = budgetConflict
  const others = foreignBudgets.length === 0 ? 'the extra budget' : joinWithAnd(foreignBudgets)
  return `node drains will fail, because Kubernetes can't evict a pod that has more than one PodDisruptionBudget. This affects ${joinWithAnd(pods)}. Delete ${others}, or change the selector`
}
