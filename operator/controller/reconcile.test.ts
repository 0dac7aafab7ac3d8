/** What a single pass does around its step, and what steps do to the objects. */

import { deepEqual, equal, ok, partialDeepStrictEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { act } from '../act/act.ts'
import { applyAll } from '../act/apply.ts'
import { writeCertificates } from '../act/certificates.ts'
import { shedClients } from '../act/shed.ts'
import { missingGuardLabels } from '../api/guard-labels.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { secretData } from '../applications/passwords.ts'
import { desire } from '../desired/desired.ts'
import { Annotation, voterSelector } from '../desired/labels.ts'
import { testCluster, testInput } from '../desired/testing/input.ts'
import { askMember } from '../observe/members.ts'
import { readPod } from '../observe/pods.ts'
import { readClaim } from '../observe/stateful-sets.ts'
import type { Step } from '../plan/steps.ts'
import { HEALTHY } from '../plan/testing/cases.ts'
import type { ObservedClaim } from '../ports/observed.ts'
import { SEED, settled } from './testing/story.ts'
import { TestWorld } from './testing/world.ts'

const CLUSTER = testCluster().meta

function bare() {
  const { kube, ensemble, old, random, pki } = new TestWorld(SEED)
  const ports = { kube, ensemble, old, random, pki, hash: { digest: () => new Uint8Array(20) } }
  const add = (kind: Kind, name: string, metadata: object = {}, body: object = {}) =>
    kube.create({ ...kind, metadata: { name, namespace: 'apps', ...metadata }, ...body })
  return { ports, kube, add }
}

test('passes over a settled cluster', async t => {
  const world = await settled()
  const { kube, ensemble } = world

  await t.test('fields that a user adds to the NetworkPolicy are removed', async () => {
    const policy = kube.find('NetworkPolicy', 'zk')!
    const before = structuredClone(policy.spec)
    kube.editSpec(policy, { egress: [{}] })
    await world.reconcile()
    deepEqual(policy.spec, before)
    ok(kube.events.some(each => each.reason === 'EditUndone'))
  })

  await t.test('an edited Service is restored after ten minutes, but not in a pause', async () => {
    const service = kube.find('Service', 'zk')!
    kube.editSpec(service, { type: 'NodePort' })
    world.tick(600_000)
    for (const isPaused of [true, false]) {
      world.edit({ paused: isPaused })
      await world.reconcile()
      equal(service.spec?.['type'], isPaused ? 'NodePort' : 'ClusterIP')
    }
  })

  await t.test('missing permissions show in the status', async ({ mock }) => {
    mock.method(kube, 'list', () => Promise.reject(new KubeError('Forbidden', 'no')))
    await rejects(world.reconcile())
    partialDeepStrictEqual(world.condition('Ready'), {
      status: 'Unknown',
      reason: 'KubernetesForbidden',
    })
  })

  await t.test('no member restarts on an old observation', async ({ mock }) => {
    world.edit({ image: 'node:next' })
    const describe = ensemble.describe.bind(ensemble)
    mock.method(ensemble, 'describe', (host: string) => {
      kube.nowMs += 4000
      return describe(host)
    })
    await world.settle(6)
    ok(world.log.some(line => /restartPod .* FAILED .* to observe the cluster/.test(line)))
    ok(!kube.events.some(each => each.reason.startsWith('MemberRestarted')))
  })
})

test('steps on a claim leave the marks that the next pass reads, and spare its successor', async () => {
  const { ports, kube, add } = bare()
  const found = add(KINDS.claim, 'data-zk-1', { labels: voterSelector('zk') })
  const ref = { name: 'data-zk-1', uid: found.metadata.uid, id: 2, requested: '9Gi' }
  const leaves = async (step: Step, expected: Partial<ObservedClaim>) => {
    await act(ports, step, CLUSTER)
    partialDeepStrictEqual(readClaim(found, 'zk'), expected)
  }
  const marking = { claims: [ref], set: undefined, message: '' }
  for (let round = 0; round < 2; round++) {
    await leaves(
      { step: 'markInitialized', ...marking },
      { initialized: CLUSTER.uid, leftAt: undefined },
    )
    await leaves(
      { step: 'markLeft', ...marking, version: 26n },
      { initialized: undefined, leftAt: '0x1a' },
    )
  }
  await leaves(
    {
      step: 'restartPod',
      pod: { name: 'zk-1', uid: 'p', isReady: false },
      growing: [ref],
      reason: 'VolumeGrown',
      message: '',
    },
    { restartedFor: { size: '9Gi', podUid: 'p' } },
  )
  await rejects(
    act(ports, { step: 'deleteClaim', claim: { ...ref, uid: 'earlier' }, message: '' }, CLUSTER),
  )
  ok(kube.find('PersistentVolumeClaim', ref.name))
})

test('a set is not applied over a later change or with too little memory, and goes without its pods', async t => {
  const { ports, kube } = bare()
  const setWith = (memory: string) =>
    desire(testInput(testCluster({ resources: { limits: { memory } } }))).voterSet(3)
  const present = setWith('512M')
  const { metadata } = kube.create(present)
  await rejects(applyAll(kube, { objects: [setWith('512m')] }), /memory limit of 512m/)
  await rejects(applyAll(kube, { objects: [present], generations: new Map([['zk', 0]]) }), {
    reason: 'Conflict',
  })
  const removal = t.mock.method(kube, 'remove')
  await act(ports, { step: 'releasePods', set: metadata, present, message: '' }, CLUSTER)
  deepEqual(removal.mock.calls[0]?.arguments[2], { orphan: true })
})

test('the autoscaler does not overwrite a later change of its pool', async () => {
  const { ports, add } = bare()
  const found = add(KINDS.pool, 'p')
  const step = { step: 'scalePool', ...found.metadata, pool: 'p', message: '' } as const
  await act(ports, { ...step, replicas: 4 }, CLUSTER)
  await rejects(act(ports, { ...step, replicas: 5 }, CLUSTER), { reason: 'Conflict' })
  equal(found.spec?.['replicas'], 4)
})

test('a member gets the whole request to shed clients, and its refusal becomes an event', async t => {
  const { ports, kube, add } = bare()
  add(KINDS.secret, 'zk-operator', {}, { data: secretData({ digest: 'super:x' }) })
  const shed = t.mock.method(ports.ensemble, 'shed', async () => 'no')
  const request = { percentage: 5, exemptsOwners: true, unreadySeconds: 7 }
  await shedClients(ports, [{ pod: 'zk-1', address: 'there', ...request }], CLUSTER)
  deepEqual(shed.mock.calls[0]?.arguments, ['there', { digest: 'super:x' }, request])
  equal(kube.events[0]?.reason, 'ShedFailed')
})

test('no pod may mount the Secret of the CA, and a stale step does not replace it', async () => {
  const { ports, kube } = bare()
  const change = { secret: { name: 'zk-managed-ca' }, create: { fromMs: 0, untilMs: 1 } }
  await writeCertificates(ports, change, CLUSTER)
  ok(missingGuardLabels(kube.find('Secret', 'zk-managed-ca')!.metadata, CLUSTER))
  await rejects(writeCertificates(ports, change, CLUSTER), { reason: 'Conflict' })
})

test('a claim from elsewhere counts as data as soon as it names a source', () => {
  const { add } = bare()
  const origin = (metadata: object, body: object) =>
    readClaim(add(KINDS.claim, 'data-zk-0', metadata, body), 'zk')?.initialized
  const bound = { status: { capacity: { storage: '1Gi' } } }
  equal(origin({}, {}), undefined)
  equal(origin({}, bound), 'adopted')
  for (const field of ['volumeName', 'dataSource', 'dataSourceRef'])
    equal(origin({}, { spec: { [field]: 'x' } }), 'adopted')
  equal(origin({ labels: voterSelector('zk') }, bound), undefined)
  equal(origin({ annotations: { [Annotation.leftAt]: '0x1' } }, bound), undefined)
})

test("a pod is being restored until Velero's container has succeeded", () => {
  const { add } = bare()
  const isFilled = (name: string, state: object) =>
    readPod(
      add(
        KINDS.pod,
        'zk-0',
        {},
        {
          spec: { initContainers: [{ name }] },
          status: { initContainerStatuses: [{ name, state }] },
        },
      ),
      new Map([['zk', 1]]),
    )?.isBeingRestored
  equal(isFilled('restore-wait', { running: {} }), true)
  equal(isFilled('restic-wait', { terminated: { exitCode: 1 } }), true)
  equal(isFilled('restore-wait', { terminated: { exitCode: 0 } }), false)
  equal(isFilled('other', { running: {} }), false)
})

test('a member that has taken over the address of another pod is not heard', async t => {
  const { ports, add } = bare()
  const found = add(KINDS.pod, 'zk-0', {}, { status: { phase: 'Running', podIP: 'there' } })
  t.mock.method(ports.ensemble, 'describe', async () => HEALTHY.pods[1]!.answer)
  equal(await askMember(ports, found, 1), undefined)
  ok(await askMember(ports, found, 2))
})
