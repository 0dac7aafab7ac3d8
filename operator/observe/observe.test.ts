import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { answerOf } from '../io/member-client.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { UserEdits } from '../ports/user-edits.ts'
import { isClosing } from './closing.ts'
import { crashedMs } from './crashes.ts'
import { readPod } from './pods.ts'
import { readClaim, readStatefulSet } from './stateful-sets.ts'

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
  const answer = answerOf(
    { id: 1, lastSeenConfig: '0x100000001', settings: 'abc', ...space },
    zab,
    monitor,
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

test('a member that looks for a leader differs from an unreachable member', () => {
  const error = 'This ZooKeeper instance is not currently serving requests'
  const pod = { id: 2, zxid: '0x500000003', settings: null }
  const looking = answerOf(pod, { error }, { error }, '')
  deepEqual([looking?.id, looking?.role, looking?.isServing], [2, 'looking', false])
  equal(looking?.zxid, 0x500000003n)
  equal(looking?.space, undefined)
  equal(answerOf({}, { error }, { error }, ''), undefined)
})

test('a changed status triggers no reconciliation, a changed spec does', () => {
  const edits = new UserEdits()
  const event = (type: string, more: object = {}): boolean => {
    const metadata = { name: 'zk', namespace: 'apps', uid: 'a', resourceVersion: '1', ...more }
    return edits.isEdit(type, { apiVersion: '', kind: 'ZkCluster', metadata })
  }
  ok(event('ADDED', { generation: 1 }))
  ok(!event('MODIFIED', { generation: 1, resourceVersion: '2' }))
  ok(event('MODIFIED', { generation: 2 }))
  ok(event('MODIFIED', { generation: 2, annotations: { a: 'restart' } }))
  ok(event('MODIFIED', { generation: 3, deletionTimestamp: 'now' }))
  ok(event('DELETED', { generation: 3, deletionTimestamp: 'now' }))
  ok(event('ADDED', { generation: 3 }), 'a restarted watch reports all objects again')
})

test('a node that an autoscaler will drain is closed, like a cordoned node', () => {
  const node = (spec: object): LiveObject => live('Node', 'a', { spec })
  const tainted = (key: string): LiveObject => node({ taints: [{ key, effect: 'NoSchedule' }] })
  ok(isClosing(node({ unschedulable: true })))
  for (const key of [
    'ToBeDeletedByClusterAutoscaler',
    'karpenter.sh/disrupted',
    'aws-node-termination-handler/spot-itn',
  ]) {
    ok(isClosing(tainted(key)), key)
  }
  for (const key of ['dedicated', 'DeletionCandidateOfClusterAutoscaler']) {
    equal(isClosing(tainted(key)), false, key)
  }
  equal(isClosing(node({})), false)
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
  equal(crashedMs(ended(1, 0, 1, running)), undefined)
  equal(crashedMs(ended(1, 0, 1, waiting)), Date.parse(at(1)))
  equal(crashedMs(ended(2, 0, 1, running)), Date.parse(at(1)))
  equal(crashedMs(ended(9, 0, 30, running)), undefined, 'it ran for half an hour')
  equal(readPod(ended(2, 0, 1, running), FIRST)?.problem, 'ended 2 times, exit code 2: no')
})
