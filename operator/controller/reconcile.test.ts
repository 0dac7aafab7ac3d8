/** What a single pass does around its step, and what steps do to the objects. */

import { deepEqual, equal, ok, partialDeepStrictEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { executeStep } from '../act/act.ts'
import { applyAll } from '../act/apply.ts'
import { writeCertificates } from '../act/certificates.ts'
import { shedClients } from '../act/shed.ts'
import { missingGuardLabels } from '../api/guard-labels.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { secretData } from '../applications/passwords.ts'
import { buildDesiredState } from '../desired/desired.ts'
import { Annotation, voterSelector } from '../desired/labels.ts'
import { testCluster, testInput } from '../desired/testing/input.ts'
import { askMember } from '../observe/members.ts'
import { readPod } from '../observe/pods.ts'
import { readClaim } from '../observe/stateful-sets.ts'
import type { Step } from '../plan/steps.ts'
import {
  all,
  answer,
  archiverWith,
  down,
  type Edit,
  HEALTHY,
  meta,
  msAgo,
  noPod,
  PAUSED,
  planOf,
  pod,
  pool,
  seen,
  set,
} from '../plan/testing/cases.ts'
import { type KubeApi } from '../ports/kube-api.ts'
import type { ObservedClaim } from '../ports/observed.ts'
import { type ObservedState } from '../ports/observed.ts'
import { deliverCertificates } from './deliver-certificates.ts'
import { markEvictable } from './evictable.ts'
import { stopOrphans } from './orphans.ts'
import { retryRefusedPods } from './retry-pods.ts'
import { SEED, settled } from './testing/scenario-helpers.ts'
import { TestWorld } from './testing/simulated-cluster.ts'
import { writeStatuses } from './write-status.ts'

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
    await executeStep(ports, step, CLUSTER)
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
    executeStep(
      ports,
      { step: 'deleteClaim', claim: { ...ref, uid: 'earlier' }, message: '' },
      CLUSTER,
    ),
  )
  ok(kube.find('PersistentVolumeClaim', ref.name))
})

test('a set is not applied over a later change or with too little memory, and goes without its pods', async t => {
  const { ports, kube } = bare()
  const setWith = (memory: string) =>
    buildDesiredState(testInput(testCluster({ resources: { limits: { memory } } }))).voterSet(3)
  const present = setWith('512M')
  const { metadata } = kube.create(present)
  await rejects(applyAll(kube, { objects: [setWith('512m')] }), /memory limit of 512m/)
  await rejects(applyAll(kube, { objects: [present], generations: new Map([['zk', 0]]) }), {
    reason: 'Conflict',
  })
  const removal = t.mock.method(kube, 'remove')
  await executeStep(ports, { step: 'releasePods', set: metadata, present, message: '' }, CLUSTER)
  deepEqual(removal.mock.calls[0]?.arguments[2], { orphan: true })
})

test('the autoscaler does not overwrite a later change of its pool', async () => {
  const { ports, add } = bare()
  const found = add(KINDS.pool, 'p')
  const step = { step: 'scalePool', ...found.metadata, pool: 'p', message: '' } as const
  await executeStep(ports, { ...step, replicas: 4 }, CLUSTER)
  await rejects(executeStep(ports, { ...step, replicas: 5 }, CLUSTER), { reason: 'Conflict' })
  equal(found.spec?.['replicas'], 4)
})

test('a member gets the whole request to shed clients, and its refusal becomes an event', async t => {
  const { ports, kube, add } = bare()
  add(KINDS.secret, 'zk-operator', {}, { data: secretData({ digest: 'super:x' }) })
  add(KINDS.pod, 'zk-1', {}, {})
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

/** The objects that `work` patches in a healthy cluster with these edits. */
async function patchedBy(
  work: (kube: KubeApi, observed: ObservedState) => Promise<unknown>,
  ...edits: readonly Edit[]
): Promise<string> {
  const { kube } = bare()
  const patched: string[] = []
  kube.patch = async ({ name }) => {
    patched.push(name)
  }
  await work(kube, all(...edits)(HEALTHY))
  return patched.join()
}

test('a set with a refused pod is touched every five seconds', async () => {
  const stuck = all(pool(1), noPod(3), seen({ refusedPods: new Map([['p-observers-0', 'quota']]) }))
  for (const [seconds, expected] of [
    [4, ''],
    [5, 'p-observers'],
    [-900, 'p-observers'],
  ] as const) {
    equal(
      await patchedBy(retryRefusedPods, stuck, set({ retriedAtMs: msAgo(seconds) }, 'p-observers')),
      expected,
    )
  }
  equal(await patchedBy(retryRefusedPods, stuck, PAUSED), '')
  equal(await patchedBy(retryRefusedPods, stuck, meta({ isDeleting: true })), '')
})

test('each observer is marked as evictable once', async () => {
  equal(
    await patchedBy(markEvictable, pool(3), pod(3, { namesDisposableVolumes: true })),
    'p-observers-1,p-observers-2',
  )
  equal(await patchedBy(markEvictable, pool(1), PAUSED), '')
})

test('pods with old certificates are touched for five minutes, and the archiver with them', async () => {
  const changed = (seconds: number) => {
    const members = {
      ...HEALTHY.objects.get('Service/zk')!,
      name: 'tls',
      resourceVersion: '1',
      certificate: undefined,
      issuer: undefined,
      domain: undefined,
      rotatedAt: undefined,
      trusted: [],
      changedMs: msAgo(seconds),
    }
    return all(
      archiverWith({}),
      seen({ certificates: { authority: undefined, members } }),
      pod(1, { memberTls: { stage: 'required', secretName: 'tls' } }),
      answer(1, { certificates: ['old'] }),
    )
  }
  equal(await patchedBy(deliverCertificates, changed(300)), 'zk-1,archiver')
  equal(await patchedBy(deliverCertificates, changed(301)), '')
  equal(await patchedBy(deliverCertificates, changed(1), PAUSED), '')
  equal(await patchedBy(deliverCertificates, changed(1), down(1)), '')
})

test('figures alone are written once a minute, and only to the observed version', async t => {
  const { ports, kube } = bare()
  const { mock } = t.mock.method(kube, 'applyStatus', async () => {})
  const [figures, decided] = [new Map<string, number>(), planOf(HEALTHY)]
  for (const [nowMs, change, writes] of [
    [0, {}, 0],
    [59_999, { load: '1%' }, 0],
    [59_999, { leader: 'other' }, 1],
    [60_000, { load: '1%' }, 2],
    [60_001, { load: '2%' }, 2],
  ] as const) {
    const clock = { wallMs: () => 0, monotonicMs: () => nowMs }
    await writeStatuses({ ports, clock, figures }, HEALTHY, decided, {
      ...HEALTHY.cluster.status,
      ...change,
    })
    equal(mock.callCount(), writes)
  }
  partialDeepStrictEqual(mock.calls[0]?.arguments, [
    { metadata: { resourceVersion: HEALTHY.cluster.meta.resourceVersion } },
  ])
})

const failing = (reason: KubeError['reason']) => () => Promise.reject(new KubeError(reason, 'no'))

test('the outcome of a pass decides when the next one runs', async t => {
  const world = await settled()
  const { kube, ensemble } = world
  deepEqual(await world.reconcile(), {
    againMs: 20_000,
    failed: false,
    isSettled: true,
    hasMore: false,
  })

  await t.test('clients move only in a round that the status has recorded', async ({ mock }) => {
    const shed = mock.method(ensemble, 'shed', async () => 1)
    for (const member of ensemble.processes.values()) member.connections = member.id === 1 ? 300 : 0
    world.edit({ rebalanceClients: true })
    deepEqual(await world.reconcile(), {
      againMs: 2000,
      failed: false,
      isSettled: false,
      hasMore: false,
    })
    kube.nowMs += 5000
    const writing = mock.method(kube, 'applyStatus').mock
    writing.mockImplementationOnce(failing('Conflict'))
    equal((await world.reconcile())?.againMs, 100)
    writing.mockImplementationOnce(failing('Invalid'))
    await world.reconcile()
    equal(world.condition('Degraded')['reason'], 'KubernetesInvalid')
    equal(shed.mock.callCount(), 0)
    await world.reconcile()
    equal(shed.mock.callCount(), 1)
    ok(kube.events.some(each => each.reason === 'Rebalancing'))
    world.edit({ rebalanceClients: false })
  })

  await t.test('a refused refresh is reported until it succeeds', async ({ mock }) => {
    kube.nowMs += 600_000
    mock.method(kube, 'apply', failing('Forbidden'))
    for (let pass = 0; pass < 2; pass++) {
      await world.reconcile()
      equal(world.condition('Degraded')['reason'], 'KubernetesForbidden')
    }
  })

  await t.test('only a failure that blocks the plan causes a back-off', async ({ mock }) => {
    const applying = mock.method(kube, 'apply', failing('Conflict')).mock
    world.edit({ image: 'node:next' })
    deepEqual(await world.reconcile(), {
      againMs: 100,
      failed: false,
      isSettled: false,
      hasMore: true,
    })
    applying.mockImplementation(failing('Invalid'))
    equal((await world.reconcile())?.failed, false)
    equal(world.condition('Ready')['reason'], 'KubernetesInvalid')
    kube.delete(kube.find('Service', 'zk-headless')!)
    equal((await world.reconcile())?.failed, true)
  })
})

test('a deleted cluster stops only the sets of its own pools, once its voters are gone', async () => {
  const { kube, add } = bare()
  const sets = [
    ['a', 'other', true],
    ['b', 'zk', false],
    ['c', 'zk', true],
  ] as const
  const running = sets.map(([name, cluster, controller]) => {
    const { uid } = add(KINDS.pool, name, {}, { spec: { cluster } }).metadata
    return add(
      KINDS.statefulSet,
      `${name}-observers`,
      { ownerReferences: [{ uid, controller }] },
      { spec: { replicas: 2 } },
    )
  })
  const outcome = async () => [
    await stopOrphans(kube, 'apps', 'zk', 0),
    ...running.map(each => each.spec?.['replicas']),
  ]
  const remaining = add(KINDS.statefulSet, 'zk')
  deepEqual(await outcome(), [false, 2, 2, 2])
  kube.delete(remaining)
  deepEqual(await outcome(), [true, 2, 2, 0])
})

test('a claim records when it was asked to grow', async () => {
  const { ports, kube, add } = bare()
  const found = add(KINDS.claim, 'data-zk-0')
  kube.patch = async (_key, patch) => {
    Object.assign(found.metadata, patch['metadata'])
  }
  const askedFor = { size: '9Gi', atMs: 5000 }
  await executeStep(
    ports,
    { step: 'growClaim', claim: { ...found.metadata, id: 1 }, ...askedFor, message: '' },
    CLUSTER,
  )
  deepEqual(readClaim(found, 'zk')?.askedFor, askedFor)
})

test('a change of the trusted CAs keeps the key and the annotations of the Secret', async t => {
  const { ports, kube, add } = bare()
  const [data, annotations] = [secretData({ 'tls.key': 'key' }), { a: 'b' }]
  const { metadata } = add(KINDS.secret, 'zk-managed-tls', { annotations }, { data })
  const { mock } = t.mock.method(kube, 'apply', async () => {})
  const trusted = ['old', 'new'].map(pem => ({ pem, fingerprint: pem, fromMs: 0, untilMs: 1 }))
  await writeCertificates(ports, { secret: metadata, trusted }, CLUSTER)
  partialDeepStrictEqual(mock.calls[0]?.arguments, [
    {
      metadata: { annotations, resourceVersion: metadata.resourceVersion },
      data: { ...data, ...secretData({ 'ca.crt': 'oldnew' }) },
    },
  ])
  const create = { fromMs: 0, untilMs: 1, member: { host: '', issuer: trusted[0]! } }
  await rejects(writeCertificates(ports, { secret: metadata, create }, CLUSTER), {
    reason: 'Conflict',
  })
})

test('a recovery reaches its member with the voters and the token, and a refusal is an error', async t => {
  const { ports, add } = bare()
  add(KINDS.secret, 'zk-operator', {}, { data: secretData({ digest: 'super:x' }) })
  add(KINDS.pod, 'zk-1', {}, {})
  const { mock } = t.mock.method(ports.ensemble, 'recover', async () => 'no')
  const member = { name: 'zk-1', uid: 'u', address: 'there', isReady: false }
  await rejects(
    executeStep(ports, { step: 'recover', member, voters: [2], token: 't', message: '' }, CLUSTER),
    { reason: 'RecoverRefused' },
  )
  deepEqual(mock.calls[0]?.arguments, ['there', { digest: 'super:x' }, [2], 't'])
})
