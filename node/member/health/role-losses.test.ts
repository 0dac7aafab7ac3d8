import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { readRoleLoss, roleLossFields } from '../../../lib/wire/status/setbacks.ts'
import { RoleLosses } from './role-losses.ts'

test('the epoch in which a follower joins again shows whether its leader had ended', () => {
  const losses = new RoleLosses({ monotonicMs: () => 0 }, false)
  for (const epoch of [1, 1, 2]) {
    losses.became('following', '', false)
    losses.served()
    losses.joined(epoch)
    losses.became('looking', 'the link broke', false)
  }
  deepEqual(
    losses.recent().map(loss => readRoleLoss(roleLossFields(loss))?.cause),
    ['unknown', 'leader', undefined],
  )
})
