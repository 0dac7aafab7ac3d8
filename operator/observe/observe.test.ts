import { deepEqual, equal, ok, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { readMemberReport } from '../../lib/wire/status/member-report.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { type ObjectRef } from '../api/manifest.ts'
import { formatTime } from '../api/time.ts'
import { SEED } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { buildDesiredState } from '../desired/desired.ts'
import { backupSelector, clusterSelector, voterSelector } from '../desired/labels.ts'
import { testCluster, testInput } from '../desired/testing/input.ts'
import { combineMemberAnswers } from '../io/member-client.ts'
import {
  answer,
  assertCases,
  claim,
  config,
  down,
  type Edit,
  HEALTHY,
  NOTHING,
  pod,
  seen,
  set,
  spec,
} from '../plan/testing/cases.ts'
import { observedIn } from '../plan/testing/observed.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { type ObservedState } from '../ports/observed.ts'
import { observeCertificates } from './certificates.ts'
import { observeClaims, observeStorageClasses } from './claims.ts'
import { isNodeClosing } from './closing-nodes.ts'
import { lastCrashTimeMs } from './crashes.ts'
import { readFootprint } from './footprint.ts'
import { isAgreedConfig } from './leaders.ts'
import { readPod } from './pods.ts'
import { withExistingVolumeSizes } from './sizes.ts'
import { readClaim, readService, readStatefulSet } from './stateful-sets.ts'
import { observeSecrets, withMissingSecretProblem } from './tls.ts'

function live(kind: string, name: string, rest: object): LiveObject {
  return {
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'apps', uid: 'u', resourceVersion: '1', generation: 2 },
    ...rest,
  }
}

const FIRST = new Map([
  ['zk', 1],
  ['zk-observers', 20],
])

function problem(status: object): string | undefined {
  return readPod(live('Pod', 'zk-0', { status }), FIRST)?.problem
}

test('the problem of a pod quotes the scheduler, the kubelet or the container', () => {
  const unschedulable = {
    conditions: [
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: '0/3 nodes' },
    ],
  }
  equal(problem(unschedulable), 'Unschedulable: 0/3 nodes')
  const container = (state: object, lastState: object = {}): object => ({
    containerStatuses: [{ name: 'zookeeper', state, lastState }],
  })
  const waiting = { reason: 'CrashLoopBackOff', message: 'back-off 10s' }
  const terminated = { reason: 'Error', exitCode: 2, message: 'snapCount=x: expected a number\n' }
  equal(
    problem(container({ waiting }, { terminated })),
    'CrashLoopBackOff, exit code 2: snapCount=x: expected a number',
  )
  const killed = { reason: 'OOMKilled', exitCode: 137, message: 'loading a snapshot' }
  equal(
    problem(container({ waiting }, { terminated: killed })),
    'CrashLoopBackOff, OOMKilled, exit code 137: loading a snapshot',
  )
  equal(
    problem(container({ waiting: { reason: 'ErrImagePull', message: 'not found' } })),
    'ErrImagePull: not found',
  )
  equal(problem(container({ waiting: { reason: 'ContainerCreating' } })), undefined)
  equal(problem(container({ running: {} })), undefined)
})

test("errors of sidecars are named, and do not hide the member's message", () => {
  const done = { name: 'istio-init', state: { terminated: { reason: 'Completed', exitCode: 0 } } }
  const waiting = { reason: 'ErrImagePull', message: 'not found' }
  const pulling = (name: string): object => ({
    initContainerStatuses: [done],
    containerStatuses: [{ name, state: { waiting } }],
  })
  equal(problem({ initContainerStatuses: [done] }), undefined)
  equal(problem(pulling('zookeeper')), 'ErrImagePull: not found')
  equal(problem(pulling('istio-proxy')), 'container istio-proxy: ErrImagePull: not found')
})

test('pods without an owner belong to sets by name', () => {
  equal(readPod(live('Pod', 'zk-2', {}), FIRST)?.id, 3)
  equal(readPod(live('Pod', 'zk-observers-1', {}), FIRST)?.id, 21)
  equal(readPod(live('Pod', 'zk-test', {}), FIRST), undefined)
})

test('a StatefulSet whose last change is not processed has no revision yet', () => {
  const set = (observedGeneration: number): LiveObject =>
    live('StatefulSet', 'zk', {
      spec: {
        replicas: 3,
        volumeClaimTemplates: [
          { metadata: { name: 'data' }, spec: { resources: { requests: { storage: '8Gi' } } } },
        ],
      },
      status: { observedGeneration, updateRevision: 'zk-1' },
    })
  equal(readStatefulSet(set(2)).revision, 'zk-1')
  equal(readStatefulSet(set(1)).revision, undefined)
  deepEqual([...readStatefulSet(set(2)).claimSizes], [['data', '8Gi']])
})

test('claims of voters are distinguished from other claims', () => {
  const claim = (name: string): LiveObject =>
    live('PersistentVolumeClaim', name, { status: { capacity: { storage: '8Gi' } } })
  equal(readClaim(claim('data-zk-1'), 'zk')?.id, 2)
  equal(readClaim(claim('log-zk-1'), 'zk')?.volume, 'log')
  equal(readClaim(claim('data-zk-observers-1'), 'zk'), undefined)
  equal(readClaim(claim('other'), 'zk'), undefined)
})

test('answers of a member are parsed, with both metrics providers', () => {
  const conf =
    'clientPort=2181\nmembership: \nserver.1=a:1:2:participant;0.0.0.0:3\nversion=100000000'
  const zab = {
    myid: 1,
    voting: true,
    last_zxid: '0x100000002',
    zabstate: 'broadcast',
    error: null,
  }
  const monitor = {
    version: '3.9.6-x, built on 2026',
    server_state: 'leader',
    synced_followers: '2',
    leader_uptime: 5000,
    num_alive_connections: 7,
    'readlatency{quantile="0.99"}': 'NaN',
    p99_readlatency: '12.5',
  }
  const space = { freeBytes: 5000, snapshotBytes: 7, logFreeBytes: 9 }
  const answer = combineMemberAnswers(
    { id: 1, lastSeenConfig: '0x100000001', settings: 'abc', ...space },
    readMemberReport(zab, monitor),
    conf,
  )
  deepEqual(
    [answer?.id, answer?.role, answer?.isServing, answer?.isVoting, answer?.zxid],
    [1, 'leader', true, true, 0x100000002n],
  )
  equal(answer?.version, '3.9.6-x')
  equal(answer?.membership, 'server.1=a:1:2:participant;0.0.0.0:3\nversion=100000000')
  equal(answer?.lastSeenConfig, 0x100000001n)
  equal(answer?.leader?.syncedFollowers, 2)
  equal(answer?.leader?.leadingForMs, 5000)
  equal(answer?.readLatencyMs, 12.5)
  equal(answer?.settings, 'abc')
  deepEqual(answer?.space, space)
})

test('a full tree is recognised by its code or its figures', () => {
  const figures = (used: number) => ({ memory_used_bytes: used, memory_refusal_bytes: 100 })
  for (const [what, zab, used, isFull] of [
    ['its code', { memory_trouble: 'x', memory_trouble_kinds: ['tree'] }, 97, true],
    ['its figures, before the member has reported it', {}, 100, true],
    [
      'a greedy client',
      { memory_trouble: 'the tree needs', memory_trouble_kinds: ['watches'] },
      50,
      false,
    ],
    ['a tree that is nearly full', {}, 99, false],
  ] as const) {
    const answer = combineMemberAnswers({ id: 1 }, readMemberReport(zab, figures(used)), '')
    equal(answer?.isTreeFull === true, isFull, what)
  }
})

test('a member that looks for a leader differs from an unreachable member', () => {
  const error = 'This ZooKeeper instance is not currently serving requests'
  const pod = { id: 2, zxid: '0x500000003', settings: null }
  const looking = combineMemberAnswers(pod, readMemberReport({ error }, { error }), '')
  deepEqual([looking?.id, looking?.role, looking?.isServing], [2, 'looking', false])
  equal(looking?.zxid, 0x500000003n)
  equal(looking?.space, undefined)
  equal(combineMemberAnswers({}, readMemberReport({ error }, { error }), ''), undefined)
})

test('a node that an autoscaler will drain is closed, like a cordoned node', () => {
  const node = (spec: object): LiveObject => live('Node', 'a', { spec })
  const tainted = (key: string): LiveObject => node({ taints: [{ key, effect: 'NoSchedule' }] })
  ok(isNodeClosing(node({ unschedulable: true })))
  for (const key of [
    'ToBeDeletedByClusterAutoscaler',
    'karpenter.sh/disrupted',
    'aws-node-termination-handler/spot-itn',
  ]) {
    ok(isNodeClosing(tainted(key)), key)
  }
  for (const key of ['dedicated', 'DeletionCandidateOfClusterAutoscaler']) {
    equal(isNodeClosing(tainted(key)), false, key)
  }
  equal(isNodeClosing(node({})), false)
})

test('a container in a crash loop is distinguished from one that restarted once', () => {
  const at = (minute: number): string => `2026-12-01T10:${String(minute).padStart(2, '0')}:00Z`
  const ended = (restartCount: number, began: number, end: number, state: object): LiveObject => {
    const times = { startedAt: at(began), finishedAt: at(end) }
    const terminated = { reason: 'Error', exitCode: 2, message: 'no', ...times }
    const status = { name: 'zookeeper', restartCount, state, lastState: { terminated } }
    return live('Pod', 'zk-0', { status: { containerStatuses: [status] } })
  }
  const running = { running: {} }
  const waiting = { waiting: { reason: 'CrashLoopBackOff' } }
  equal(lastCrashTimeMs(ended(1, 0, 1, running)), undefined)
  equal(lastCrashTimeMs(ended(1, 0, 1, waiting)), Date.parse(at(1)))
  equal(lastCrashTimeMs(ended(2, 0, 1, running)), Date.parse(at(1)))
  equal(lastCrashTimeMs(ended(9, 0, 30, running)), undefined, 'it ran for half an hour')
  equal(readPod(ended(2, 0, 1, running), FIRST)?.problem, 'ended 2 times, exit code 2: no')
})

test('a first end counts as a crash only if the container failed by itself', () => {
  for (const [exitCode, reason, restartCount, expected] of [
    [1, 'Error', 0, true],
    [137, 'OOMKilled', 0, true],
    [137, 'Error', 0, false],
    [0, 'Completed', 5, false],
  ] as const) {
    const terminated = {
      exitCode,
      reason,
      startedAt: formatTime(1000),
      finishedAt: formatTime(30_000),
    }
    const state = { initContainerStatuses: [{ restartCount, state: { terminated } }] }
    equal(lastCrashTimeMs({ status: state }), expected ? 30_000 : undefined)
    equal(lastCrashTimeMs({ status: state, metadata: { deletionTimestamp: 'now' } }), undefined)
  }
})

test('the footprint of a pod sums its containers, and takes missing requests from limits', () => {
  const found = readFootprint({
    spec: {
      initContainers: [{ resources: { limits: { cpu: 2 } } }],
      containers: [{ resources: { requests: { cpu: '500m' }, limits: { cpu: '1' } } }],
    },
  })
  deepEqual(Object.fromEntries(found.amounts), { 'requests.cpu': 2.5, 'limits.cpu': 3 })
  for (const key of ['nodeSelector', 'affinity'])
    ok(readFootprint({ spec: { [key]: { a: 'b' } } }).nodeChoice !== found.nodeChoice)
})

test('a claim tells why it does not grow', () => {
  const errorOf = (state: object) =>
    readClaim(live('PersistentVolumeClaim', 'data-zk-0', { status: state }), 'zk')?.growthError
  for (const type of ['ControllerResizeError', 'NodeResizeError']) {
    equal(errorOf({ conditions: [{ type, status: 'True', message: 'full' }] }), 'full')
    equal(errorOf({ conditions: [{ type, status: 'False', message: 'full' }] }), undefined)
  }
  equal(
    errorOf({ allocatedResourceStatuses: { storage: 'NodeResizeInfeasible' } }),
    'NodeResizeInfeasible',
  )
  equal(errorOf({ allocatedResourceStatuses: { storage: 'NodeResizePending' } }), undefined)
})

test('a Service is reached by its first port, and by its host name before its address', () => {
  const read = (ingress: object) =>
    readService(
      live('Service', 'zk', {
        spec: { clusterIP: 'None', ports: [{ port: 1, nodePort: 2 }, { port: 3 }] },
        status: { loadBalancer: { ingress: [ingress] } },
      }),
    )
  partialDeepStrictEqual(read({ ip: 'ip', hostname: 'lb' }), {
    address: 'lb',
    port: 1,
    nodePort: 2,
    isHeadless: true,
  })
  equal(read({ ip: 'ip' }).address, 'ip')
})

test('a volume without a size in the spec keeps that of its template, or of its smallest claim', () => {
  const sizes = ({ cluster, sets, claims }: ObservedState) => {
    const { data, log } = withExistingVolumeSizes(cluster, sets.get('zk'), claims).spec.storage
    return [data.size, log?.size]
  }
  assertCases(
    sizes,
    [
      seen({ cluster: testCluster({ storage: { log: {} } }) }),
      set({ claimSizes: new Map([['data', '5Gi']]) }),
      claim(0, { requested: '10Gi' }),
      claim(1, { requested: '9Gi' }),
      claim(2, { volume: 'log', requested: '1Gi' }),
    ],
    {
      'a template': [['5Gi', '1Gi']],
      'only claims': [['9Gi', '1Gi'], seen({ sets: new Map() })],
      given: [['7Gi', '2Gi'], spec({ storage: { data: { size: '7Gi' }, log: { size: '2Gi' } } })],
    },
  )
})

function emptyKube() {
  const world = new TestWorld(SEED)
  const add = (kind: Kind, name: string, body: object = {}, more: object = {}) =>
    world.kube.create({ ...kind, metadata: { name, namespace: 'apps', ...more }, ...body })
  return { world, kube: world.kube, add }
}

test("an event explains a claim's growth only if it is about the present attempt", async t => {
  const { kube } = emptyKube()
  const errorAfter = async (eventMs: number, storage: string) => {
    const event = live('Event', 'e', {
      reason: 'VolumeResizeFailed',
      message: 'full',
      lastTimestamp: formatTime(0),
      series: { lastObservedTime: formatTime(eventMs) },
    })
    t.mock.method(kube, 'eventsAbout', async ({ name }: ObjectRef) =>
      name === 'zk-1' ? [event] : [],
    )
    const growing = live('PersistentVolumeClaim', 'data-zk-1', {
      spec: { resources: { requests: { storage: '2Gi' } } },
      status: {
        capacity: { storage },
        conditions: [{ type: 'Resizing', lastTransitionTime: formatTime(5000) }],
      },
    })
    const [found] = await observeClaims(
      kube,
      testCluster(),
      [growing],
      [live('Pod', 'zk-0', {}), live('Pod', 'zk-1', {})],
    )
    return found?.growthError
  }
  deepEqual(
    [await errorAfter(5000, '1Gi'), await errorAfter(4000, '1Gi'), await errorAfter(5000, '2Gi')],
    ['full', undefined, undefined],
  )
})

test('a class is missing only if a claim needs it, and the operator may look', async () => {
  const { kube } = emptyKube()
  const cluster = testCluster({ storage: { log: { storageClassName: 'fast' } } })
  const missingFor = (storageClassName: string) =>
    observeStorageClasses(
      kube,
      cluster,
      claim(1, { volume: 'log', storageClassName })(HEALTHY).claims,
    )
  deepEqual([await missingFor('slow'), await missingFor('fast')], ['fast', undefined])
  kube.get = () => Promise.reject(new KubeError('Forbidden', 'no'))
  equal(await missingFor('slow'), undefined)
})

test('Secrets are read as long as pods mount them, without their empty keys', async () => {
  const { world, kube, add } = emptyKube()
  const memberTls = { stage: 'spoken', secretName: 'zk-managed-tls' } as const
  const input = testInput(testCluster())
  const facts = {
    ...input.facts,
    memberTls,
    kerberos: { secretName: 'keytab', krb5Conf: '', members: undefined },
  }
  const running = kube.create(buildDesiredState({ ...input, facts }).voterSet(3))
  for (const name of ['zk-managed-tls', 'keytab'])
    add(KINDS.secret, name, { data: { a: 'YQ==', b: '' } })
  deepEqual(Object.fromEntries(await observeSecrets(kube, input.cluster, [running], [])), {
    'zk-managed-tls': new Set('a'),
    keytab: new Set('a'),
  })
  const setups = [readStatefulSet(running)]
  ok((await observeCertificates(world, input.cluster, setups))?.members)
  equal(
    await observeCertificates(
      world,
      testCluster({ tls: { members: { secretName: memberTls.secretName } } }),
      setups,
    ),
    undefined,
  )
  assertCases(
    ({ pods }) => withMissingSecretProblem(pods[0]!, new Map()).problem,
    [pod(0, { memberTls })],
    {
      running: [NOTHING],
      down: ['Secret zk-managed-tls does not exist', down(0)],
    },
  )
})

test('a pod gets the state and the outer address of its node', async () => {
  const { world, add } = emptyKube()
  const addresses = ['Hostname', 'InternalIP', 'ExternalIP'].map(type => ({ type, address: type }))
  add(
    KINDS.node,
    'n',
    {
      spec: { unschedulable: true },
      status: { addresses, conditions: [{ type: 'Ready', status: 'Unknown' }] },
    },
    { namespace: '' },
  )
  add(KINDS.pod, 'zk-0', { spec: { nodeName: 'n' } }, { labels: voterSelector('zk') })
  add(KINDS.pool, 'p', { spec: { cluster: 'other' } })
  const { pods, pools } = await observedIn(world)
  partialDeepStrictEqual(pods, [
    { isNodeClosed: true, nodeAddress: 'ExternalIP', problem: 'its node n is not ready' },
  ])
  deepEqual(pools, [])
})

test('neither a stopping archiver nor the pod of an earlier restore counts', async () => {
  const { world, add } = emptyKube()
  add(KINDS.account, 'zk-backup', {}, { labels: clusterSelector('zk') })
  add(KINDS.job, 'zk-restore', {}, { labels: clusterSelector('zk') })
  add(
    KINDS.pod,
    'earlier',
    { status: { phase: 'Succeeded' } },
    { labels: backupSelector('zk', 'restore') },
  )
  world.kube.terminate(
    add(
      KINDS.pod,
      'stopping',
      { status: { phase: 'Running', podIP: 'there' } },
      { labels: backupSelector('zk', 'archiver') },
    ),
  )
  add(KINDS.backup, 'b', { spec: { cluster: 'other' } })
  const { backups } = await observedIn(world)
  partialDeepStrictEqual(backups, {
    restore: { hasPod: true, result: undefined },
    archiver: { address: undefined, pods: [{ name: 'stopping' }] },
  })
  deepEqual(backups.requests, [])
})

test('other voters count after one reconfiguration, or if most recorded voters follow them', () => {
  const silent = (place: number) => answer(place, { membership: undefined })
  const fromFile: Edit = observed => ({
    ...observed,
    committed: { ...observed.committed!, version: 1n << 32n },
  })
  assertCases(
    ({ cluster, committed, pods }) => isAgreedConfig(cluster, committed!, pods, HEALTHY.committed),
    [],
    {
      'two follow': [true, config([1]), silent(2)],
      'one follows': [false, config([1]), silent(1), silent(2)],
      'one vote has moved': [true, config([1, 2]), down('all')],
      'the same from a file': [false, config([1, 2]), down('all'), fromFile],
      'the same voters from a file': [true, down('all'), fromFile],
    },
  )
})
