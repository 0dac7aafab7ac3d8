import { equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { TestKube } from '../controller/testing/kube.ts'
import { applyAll } from './apply.ts'

const objects = ['first', 'second'].map(name => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'apps' },
}))

for (const [reason, goesOn] of [
  ['Forbidden', true],
  ['Invalid', true],
  ['Conflict', false],
  ['Unavailable', false],
] as const) {
  test(`after the error ${reason}, later objects ${goesOn ? 'are applied' : 'wait'}`, async t => {
    const kube = new TestKube(new TestRandom(1))
    const error = new KubeError(reason, 'the first object')
    t.mock.method(kube, 'apply', () => Promise.reject(error), { times: 1 })
    await rejects(applyAll(kube, { objects }), error)
    equal(kube.find('ConfigMap', 'second') !== undefined, goesOn)
  })
}
