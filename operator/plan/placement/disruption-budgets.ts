/**
 * Computes the condition BudgetConflict. It warns that a second PodDisruptionBudget selects a
 * member's pod, which makes every drain of the pod's node fail.
 */
import type { ObservedState } from '../../ports/observed.ts'
import { joinWithAnd } from '../context.ts'
import { type ConditionFinding, conditionFalse, conditionTrue } from '../status/finding.ts'

export function budgetFinding({ budgetConflict }: ObservedState): ConditionFinding {
  if (budgetConflict === undefined) {
    return conditionFalse('NoConflict', 'no pod has more than one PodDisruptionBudget')
  }
  const { pods, foreignBudgets } = budgetConflict
  const others = foreignBudgets.length === 0 ? 'the extra budget' : joinWithAnd(foreignBudgets)
  return conditionTrue(
    'SecondBudget',
    `node drains will fail, because Kubernetes can't evict a pod that has more than one PodDisruptionBudget. This affects ${joinWithAnd(pods)}. Delete ${others}, or change the selector`,
  )
}
