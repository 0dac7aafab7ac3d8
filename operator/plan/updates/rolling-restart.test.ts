import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { testCluster } from '../../desired/testing/input.ts'
import type { ObservedPod } from '../../ports/observed.ts'
import type { PlanRule } from '../context.ts'
import { observedWhenSettled, worldOf } from '../testing/observed.ts'
import { handOverOnNodeDrain, rollingRestart } from './rolling-restart.ts'

const healthy = await observedWhenSettled()
const leader = healthy.pods.find(pod => pod.answer?.role === 'leader')!
/** Changes and decisions refer to pods by their place in this list. */
const PODS = [leader, ...healthy.pods.filter(pod => pod !== leader)]

type Changes = readonly Partial<ObservedPod>[]

function decision(rule: PlanRule, changes: Changes, update: JsonObject = {}): string | undefined {
  const pods = PODS.map((pod, i) => ({ ...pod, isNodeClosed: false, ...changes[i] }))
  const step = rule(worldOf({ ...healthy, pods, cluster: testCluster({ update }) }))
  const place = (key: unknown) => PODS.findIndex(({ id, name }) => key === id || key === name)
  if (step?.step === 'restartPod') return `restart ${place(step.pod.name)}`
  if (step?.step !== 'passLead') return step?.step
  return `hand over to ${place(step.to)}${step.thenRestart ? ' and restart' : ''}`
}

const OLD = { revision: 'old' }
const CLOSED = { isNodeClosed: true }
const readyFor = (seconds: number) => ({ changedMs: healthy.nowMs - seconds * 1000 })

test('followers restart first, and the leader hands over before it restarts', () => {
  equal(decision(rollingRestart, [OLD, OLD, OLD]), 'restart 1')
  equal(decision(rollingRestart, [OLD, readyFor(3600), OLD]), 'restart 2')
  equal(decision(rollingRestart, [OLD]), 'hand over to 1 and restart')
  equal(decision(rollingRestart, [OLD, CLOSED]), 'hand over to 2 and restart')
  equal(decision(rollingRestart, []), undefined)
})

test('nothing restarts while a voter is down, or with the strategy OnDelete', () => {
  equal(decision(rollingRestart, [OLD, OLD, { isReady: false }]), undefined)
  equal(decision(rollingRestart, [OLD, OLD, OLD], { strategy: 'OnDelete' }), undefined)
})

test('only the first new pod holds up the others, for canarySeconds', () => {
  const withCanary = (...changes: Changes) =>
    decision(rollingRestart, changes, { canarySeconds: 600 })
  equal(withCanary(OLD, OLD, OLD), 'restart 1')
  equal(withCanary(OLD, readyFor(599), OLD), 'wait')
  equal(withCanary(OLD, readyFor(600), OLD), 'restart 2')
  equal(withCanary(OLD, readyFor(599), readyFor(599)), 'hand over to 1 and restart')
})

test('before a drain, the leader hands over only to a node that is known to stay', () => {
  equal(decision(handOverOnNodeDrain, [{}, CLOSED]), undefined)
  equal(decision(handOverOnNodeDrain, [CLOSED, CLOSED]), 'hand over to 2')
  equal(decision(handOverOnNodeDrain, [CLOSED, CLOSED, CLOSED]), undefined)
  equal(decision(handOverOnNodeDrain, [CLOSED, CLOSED, { isNodeClosed: undefined }]), undefined)
  equal(decision(handOverOnNodeDrain, [CLOSED, { isReady: false }]), undefined)
})
