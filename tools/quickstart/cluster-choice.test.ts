import { deepEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { type Choice, choose, type Situation } from './cluster-choice.ts'
import { kubectlFor } from './clusters.ts'

const LOCAL = { kind: ['dev'], k3d: ['dev'], minikube: ['kind-of-mine'] }

function chosen(given: Partial<Situation>): Choice {
  const nothing = { context: undefined, hasRegistry: false, wantsThrowAway: false, hasKind: true }
  return choose({ ...nothing, clustersOf: tool => LOCAL[tool], ...given })
}

test('without a context, a new cluster is created', () => {
  deepEqual(chosen({}), { way: 'new-kind' })
  deepEqual(chosen({ hasKind: false }), { way: 'throw-away' })
  deepEqual(chosen({ wantsThrowAway: true }), { way: 'throw-away' })
})

test('a local cluster gets the images from its tool, any other from a registry', () => {
  for (const [context, way, name] of [
    ['kind-dev', 'kind', 'dev'],
    ['k3d-dev', 'k3d', 'dev'],
    ['kind-of-mine', 'minikube', 'kind-of-mine'],
  ]) {
    deepEqual(chosen({ context }), { way, context, name })
  }
  deepEqual(chosen({ context: 'prod', hasRegistry: true }), { way: 'registry', context: 'prod' })
  throws(() => chosen({ context: 'prod' }), /--registry/)
})

test('options that name no cluster, or two, are refused', () => {
  throws(() => kubectlFor(''), /is empty/)
  throws(() => chosen({ hasRegistry: true }), /needs --context/)
  throws(() => chosen({ context: 'kind-dev', wantsThrowAway: true }), /exclude/)
})
