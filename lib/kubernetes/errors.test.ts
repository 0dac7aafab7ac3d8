import { equal, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { BudgetError, ignoreKubeError, KubeError, kubeErrorOf } from './errors.ts'

test('status and body tell whether a call is worth repeating', () => {
  for (const [reason, statuses, body] of [
    ['Invalid', [400, 422], '{}'],
    ['Forbidden', [401, 403], 'null'],
    ['NotFound', [404, 410], ''],
    ['Conflict', [409], ''],
    ['Unavailable', [429, 500, 502], '<html>'],
    ['Invalid', [500], '{"message":"failed to create typed patch object"}'],
    ['Invalid', [500], '{"message":"failed to convert new object"}'],
    ['Invalid', [500], '{"message":"This pod has more than one PodDisruptionBudget"}'],
    ['Conflict', [422], '{"details":{"causes":[{"field":"spec"},{"field":"metadata.uid"}]}}'],
  ] as const) {
    for (const status of statuses)
      equal(kubeErrorOf({ status, body }).reason, reason, `${status} ${body}`)
  }
  const body = '{"details":{"causes":[{},{"reason":"DisruptionBudget"}]}}'
  ok(kubeErrorOf({ status: 429, body }) instanceof BudgetError)
})

test('unless hides only the given reason', async () => {
  equal(await ignoreKubeError('NotFound', Promise.reject(new KubeError('NotFound', ''))), undefined)
  await rejects(ignoreKubeError('NotFound', Promise.reject(new KubeError('Forbidden', ''))))
})
