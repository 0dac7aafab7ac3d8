/** The Secret with the operator's password is deleted. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../../api/read.ts'
import { assertHealthy, settled, steps, voters } from '../testing/scenario-helpers.ts'

test('a deleted Secret is created again, and members restart for it', async () => {
  const world = await settled()
  const leader = world.ensemble.leader?.pod
  world.revoke('zk-operator')
  world.log.length = 0
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  equal(steps(world).filter(step => step === 'roll: restartPod').length, 2)
  const last = world.log.find(line => line.startsWith('roll: passLead')) ?? ''
  ok(
    last.includes(`before restarting ${leader}`),
    'the leader rejects the operator, and is restarted nevertheless',
  )
})

test('the Secret is deleted while voters are added and removed: members restart first', async () => {
  for (const [before, after] of [
    [3, 5],
    [5, 3],
  ] as const) {
    const world = await settled({ voters: before })
    world.edit({ voters: after })
    await world.reconcile()
    world.revoke('zk-operator')
    ok(await world.settle(), world.log.join('\n'))
    assertHealthy(world)
    equal(voters(world).length, after)
  }
})

test('the Secret is deleted with update strategy OnDelete: a condition asks for a restart', async () => {
  const world = await settled({ update: { strategy: 'OnDelete' } })
  world.revoke('zk-operator')
  world.edit({ voters: 5 })
  ok(!(await world.settle(50)))
  equal(world.condition('Degraded')['reason'], 'PasswordUnknown')
  for (const pod of ['zk-0', 'zk-1', 'zk-2']) {
    world.deletePod(pod)
    await world.settle(20)
  }
  ok(await world.settle(), world.log.join('\n'))
  equal(voters(world).length, 5)
})

test('the Secret and a disk are lost: a condition asks for a restart of the leader', async () => {
  const world = await settled()
  const leader = world.ensemble.leader?.pod ?? ''
  world.revoke('zk-operator')
  world.loseDisk(leader === 'zk-0' ? 1 : 0)
  ok(!(await world.settle(50)))
  equal(world.condition('Degraded')['reason'], 'PasswordUnknown')
  match(
    textAt(world.condition('Degraded'), 'message') ?? '',
    new RegExp(`^zk-\\d lost its disk; ${leader} does not know the new password`),
  )
  for (let i = 0; i < 2 && world.condition('Degraded')['reason'] === 'PasswordUnknown'; i++) {
    world.deletePod(world.ensemble.leader?.pod ?? '')
    await world.settle(100)
  }
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
})
