/** An ensemble starts with the users of an example, and accepts a new user without a restart. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, kubectl } from '../harness/kube.ts'
import { installOperator, READY_MS } from '../harness/scenario-setup.ts'

const EXAMPLE = ['-f', 'manifests/examples/sasl-users.yaml'] as const
/** Kubelets update a changed Secret in pods within about 90 seconds. */
const SECRET_MS = 150_000

void describe('SASL users', () => {
  before(async () => {
    await installOperator()
  })

  after(async () => {
    await kubectl('delete', ...EXAMPLE)
  })

  void test('members start with the Secret, and reload it when it changes', async () => {
    await kubectl('apply', ...EXAMPLE)
    await awaitSettled('zk', 3, READY_MS)
    const text = await kubectl('get', 'secret', 'zk-sasl', '-o', 'jsonpath={.data.jaas\\.conf}')
    const jaas = Buffer.from(text, 'base64')
      .toString()
      .replace('user_bob', 'user_ann="new" user_bob')
    assert.ok(jaas.includes('user_ann'))
    const metadata = { name: 'zk-sasl', namespace: 'default' }
    await apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { 'jaas.conf': jaas } })
    await poll(
      'a member has three users',
      async () => {
        const log = await kubectl('logs', 'zk-0')
        return /SASL users changed.*"users":3/.test(log) ? true : undefined
      },
      SECRET_MS,
      1000,
    )
  })
})
