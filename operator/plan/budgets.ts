/**
 * Computes the condition BudgetConflict. It warns that a second PodDisruptionBudget selects a
 * member's pod, which makes every drain of the pod's node fail.
 */
import type { Observed } from '../ports/observed.ts'
import { type Finding, no, yes } from './finding.ts'
import { listed } from './world.ts'

export function budgetFinding({ budgetConflict }: Observed): Finding {
  if (budgetConflict === undefined) {
    return no('NoConflict', 'no pod has more than one PodDisruptionBudget')
  }
  const { pods, foreignBudgets } = budgetConflict
  const others = foreignBudgets.length === 0 ? 'the extra budget' : listed(foreignBudgets)
  return yes(
    'SecondBudget',
    `node drains will fail, because Kubernetes can't evict a pod that has more than one PodDisruptionBudget. This affects ${listed(pods)}. Delete ${others}, or change the selector`,
  )
}
