import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../api/kinds.ts'
import { describeQuotaExcess } from './quotas.ts'

const container = { resources: { requests: { cpu: '100m' }, limits: { memory: '1Gi' } } }
const TEMPLATE = { spec: { initContainers: [container], containers: [container] } }

function excess(key: string, used: string, hard: string, spec = {}) {
  const metadata = { name: 'team', namespace: 'default', uid: '1', resourceVersion: '1' }
  const status = { used: { [key]: used }, hard: { [key]: hard } }
  return describeQuotaExcess({ ...KINDS.quota, metadata, spec, status }, TEMPLATE)
}

test('a pod may fill a quota, but not exceed it', () => {
  for (const [key, hard, fitting, exceeding] of [
    ['requests.cpu', '300m', '200m', '201m'],
    ['cpu', '1', '900m', '901m'],
    ['memory', '3Gi', '2Gi', '2049Mi'],
    ['limits.memory', '3Gi', '2Gi', '2049Mi'],
    ['pods', '5', '4', '5'],
    ['count/pods', '5', '4', '5'],
  ] as const) {
    deepEqual(excess(key, fitting, hard), [])
    deepEqual(excess(key, exceeding, hard), [
      `team, used: ${key}=${exceeding}, limited: ${key}=${hard}`,
    ])
  }
})

test('quotas for other resources, or perhaps for other pods, are no obstacle', () => {
  deepEqual(excess('services', '6', '5'), [])
  deepEqual(excess('pods', '5', '5', { scopes: ['Terminating'] }), [])
  const matchExpressions = [{ scopeName: 'PriorityClass', operator: 'In', values: ['high'] }]
  deepEqual(excess('pods', '5', '5', { scopeSelector: { matchExpressions } }), [])
  equal(excess('pods', '5', '5', { scopes: ['NotTerminating'] }).length, 1)
})
