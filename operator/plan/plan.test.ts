/** The order of the rules, their guards, and the conditions that follow from them. */

import { test } from 'node:test'
import type { Observed, ObservedService } from '../ports/observed.ts'
import { findings } from './conditions.ts'
import { extraServices } from './extra-services.ts'
import { externalEndpoint, memberServices } from './member-services.ts'
import { prune } from './prune.ts'
import {
  APPLIED,
  all,
  answer,
  assertCases,
  brief,
  claim,
  down,
  HEALTHY,
  meta,
  msAgo,
  NOTHING,
  noPod,
  ON_DELETE,
  object,
  PAUSED,
  planOf,
  pod,
  pool,
  seen,
  set,
  spec,
  stepOf,
} from './testing/cases.ts'

const stale = (place: number) => pod(place, { revision: 'old' })
const LOST_DISK = all(down(2), claim(2, { initialized: undefined }))
const NEW_PASSWORD = pod(0, { credentialsUid: 'earlier' })
const CLIENT_TLS = { secretName: 'server', clientAuth: 'need', plaintext: true } as const
const SECRET_GONE = all(spec({ tls: { clients: CLIENT_TLS } }), set({ clientTls: CLIENT_TLS }))
const FOREIGN = { controllerUid: undefined, isManaged: false }
const DEADLINE = spec({ update: { progressDeadlineSeconds: 700 } })
const version = (text: string, hasClientBudget: boolean) =>
  all(
    spec({ rebalanceClients: true }),
    answer(1, { version: `3.9.4-zkcluster-${text}`, hasClientBudget }),
  )

test('the most urgent rule decides', () => {
  assertCases(observed => brief(planOf(APPLIED(observed)).step), [DEADLINE], {
    'a healthy cluster': ['settled'],
    'an outdated pod': ['restart zk-1', stale(1)],
    'a pause': ['refused Paused', LOST_DISK, PAUSED],
    'a deletion': ['wait Deleting', LOST_DISK, meta({ isDeleting: true })],
    'a lost disk before a restart': ['3 leaves', stale(1), LOST_DISK],
    'a lost disk while another voter is down': ['wait DiskLost', LOST_DISK, down(1)],
    'two lost disks': [
      'refused DiskLost',
      LOST_DISK,
      down(1),
      claim(1, { initialized: undefined }),
    ],
    'an unmarked disk that serves': [
      'markInitialized data-zk-2',
      claim(2, { initialized: undefined }),
    ],
    'a repair without the password': ['refused PasswordUnknown', LOST_DISK, NEW_PASSWORD],
    'a removal without the password': [
      'refused PasswordUnknown',
      spec({ voters: 1 }),
      NEW_PASSWORD,
    ],
    'a restart that teaches the password': ['hand over to 2 and restart', stale(0), NEW_PASSWORD],
    'a dead voter that is not wanted': ['3 leaves', spec({ voters: 1 }), down(2)],
    'a restart without a Secret': ['refused SecretMissing', stale(1), SECRET_GONE],
    'growth without a Secret': ['refused SecretMissing', spec({ voters: 5 }), SECRET_GONE],
    'a broken outdated pod': ['restart zk-1', stale(1), down(1)],
    'the same without a Secret': ['wait MemberStarting', stale(1), down(1), SECRET_GONE],
    'the same with OnDelete': ['wait MemberStarting', stale(1), down(1), ON_DELETE],
    'the same with a broken new pod': ['wait MemberStarting', stale(1), down(1), down(2)],
    'the same beside a stopping pod': [
      'wait MemberStopping',
      stale(1),
      down(1),
      pod(2, { isTerminating: true }),
    ],
    'the same beside a missing pod': ['wait MemberMissing', stale(1), down(1), noPod(2)],
    'a voter that Velero fills': [
      'wait VolumeRestoring',
      stale(1),
      down(1),
      pod(1, { isBeingRestored: true }),
    ],
    'an observer that Velero fills': [
      'wait VolumeRestoring',
      pool(1),
      stale(3),
      pod(3, { isBeingRestored: true }),
    ],
    'a template that a user wrote': ['settled', stale(1), set({ isEdited: true })],
    'an unseen template': ['wait TemplateNotSeen', set({ revision: undefined })],
    'a set that a user scaled down': ['run 3 of zk', set({ replicas: 1 })],
    'a set that is being deleted': ['wait SetDeleting', set({ isDeleting: true })],
    'a set without its mark': ['markInitialized', set({ isMarkedInitialized: false })],
    'a voter at the deadline': ['wait MemberStarting', down(1, 700)],
    'a voter past the deadline': ['refused MemberNotReady', down(1, 701)],
    'an observer at the deadline': ['wait ObserversStarting', pool(1), down(3, 700)],
    'an observer past the deadline': ['refused ObserverNotReady', pool(1), down(3, 701)],
    'a pod within minReadySeconds': [
      'wait NotSettled',
      spec({ update: { minReadySeconds: 40 } }),
      pod(1, { changedMs: msAgo(39) }),
    ],
    'a node whose clock is far ahead': ['settled', pod(1, { changedMs: msAgo(-61) })],
    'a downgrade': [
      'refused DowngradeRefused',
      spec({ image: 'zk:1.0.0' }),
      pod('all', { image: 'zk:2.0.0' }),
    ],
    'an invalid setting': ['refused ConfigInvalid', spec({ config: { snapCount: 'many' } })],
    'a field that a member ignores': ['refused MemberTooOld', version('0.2.0', false)],
    'a field that all members know': ['settled', version('0.2.0', true)],
    'an unwanted budget': ['remove zk', spec({ disruptionBudget: false })],
    'a pool above maxReplicas': ['scale p to 2', pool(3, { autoscaling: { maxReplicas: 2 } })],
    'a stop': ['run 0 of zk', spec({ stopped: true })],
    'a stop that would lose a deleted claim': [
      'refused ClaimDeleting',
      spec({ stopped: true }),
      claim(1, { isDeleting: true }),
    ],
  })
})

test('objects of others are never taken over', () => {
  assertCases(observed => brief(planOf(observed).step), [], {
    'a foreign Service': ['refused NameTaken', object('Service/zk', { ...FOREIGN, applied: 'x' })],
    'it delays no repair': ['3 leaves', object('Service/zk', FOREIGN), LOST_DISK],
    'a foreign object that voters need': [
      'refused NameTaken',
      object('Service/zk-headless', FOREIGN),
      LOST_DISK,
    ],
    'another controller': [
      'refused NameTaken',
      object('Service/zk', { controllerUid: 'x', controller: 'Other/zk' }),
    ],
    'an earlier cluster': ['wait ObjectDeleting', object('Service/zk', { controllerUid: 'x' })],
    'an orphan of ours': [
      'apply zk',
      object('Service/zk', { controllerUid: undefined, applied: 'x' }),
    ],
    'an edited object': ['apply zk', object('Service/zk', { isEdited: true })],
    'a foreign budget': [
      'settled',
      spec({ disruptionBudget: false }),
      object('PodDisruptionBudget/zk', FOREIGN),
    ],
  })
})

const OLD_MAP = 'zk-config-old'
test('only unused configurations are removed', () => {
  assertCases(stepOf(prune), [object(`ConfigMap/${OLD_MAP}`)], {
    unused: [`remove ${OLD_MAP}`],
    'a pod mounts it': [NOTHING, pod(2, { configMaps: [OLD_MAP] })],
    'a template mounts it': [NOTHING, set({ configMaps: [OLD_MAP] })],
    'a rollback needs it': [NOTHING, seen({ keptConfigMaps: new Set([OLD_MAP]) })],
    'unknown rollbacks': [NOTHING, seen({ keptConfigMaps: undefined })],
    foreign: [NOTHING, object(`ConfigMap/${OLD_MAP}`, FOREIGN)],
  })
})

const service = (name: string, change: Partial<ObservedService>) =>
  seen({ services: new Map([[name, { ...HEALTHY.services.get('zk')!, ...change }]]) })
const UNWANTED = all(spec({ extraServices: [] }), service('old', { isExtra: true }))
test('a labelled Service is taken over once members serve', () => {
  assertCases(
    stepOf(extraServices),
    [
      spec({ extraServices: [{ name: 'old' }] }),
      object('Service/old', FOREIGN),
      service('old', {}),
    ],
    {
      'ready members': ['apply old'],
      'no ready member': [NOTHING, down('all')],
      'a headless Service': [NOTHING, service('old', { isHeadless: true })],
      'unwanted and foreign': [NOTHING, UNWANTED],
      'unwanted and ours': ['remove old', UNWANTED, object('Service/old')],
    },
  )
})

test('each member keeps its own Service', () => {
  assertCases(stepOf(memberServices), [spec({ memberServices: {} }), APPLIED], {
    'a new voter': ['apply zk-3-external', set({ replicas: 4 })],
    'a removed voter': ['remove zk-2-external', set({ replicas: 2 })],
    'a stop': [NOTHING, set({ replicas: 0 })],
    'a foreign Service': [NOTHING, object('Service/zk-7-external', { controllerUid: 'x' })],
  })
})

test('the external address fits the type of Service', () => {
  assertCases(
    observed => externalEndpoint(observed, observed.pods),
    [
      service('zk-1-external', { port: 2181, nodePort: 31001, address: 'lb' }),
      pod(1, { nodeAddress: 'fd00::1' }),
    ],
    {
      'a load balancer': ['lb:2181', spec({ memberServices: {} })],
      'a node port': ['[fd00::1]:31001', spec({ memberServices: { type: 'NodePort' } })],
      'a given host': [
        'zk-1.2.example:2181',
        spec({ memberServices: { host: '$(POD).$(ID).example' } }),
      ],
    },
  )
})

const condition = (type: string) => (observed: Observed) => {
  const found = findings(observed, planOf(observed), undefined).get(type)
  return `${found?.status} ${found?.reason}`
}
test('FaultTolerant counts synced voters', () => {
  assertCases(condition('FaultTolerant'), [], {
    three: ['True MarginLeft'],
    two: [
      'False NoMargin',
      answer(0, { leader: { ...HEALTHY.pods[0]!.answer!.leader!, syncedFollowers: 1 } }),
    ],
  })
})
test('ConfigurationApplied waits for every member', () => {
  assertCases(condition('ConfigurationApplied'), [], {
    'an old template': ['False TemplateOld', spec({ image: 'other' })],
    'an old pod': ['False RestartNeeded', stale(2)],
    'old settings': ['False SettingsOnTheirWay', answer(2, { settings: 'old' })],
  })
})
test('StorageHealthy reports what the disks lack', () => {
  assertCases(condition('StorageHealthy'), [], {
    nothing: ['True Healthy'],
    'a small claim': ['False TooSmall', claim(1, { requested: '1Mi' })],
    'a small volume': ['False Growing', claim(1, { capacityBytes: 1 })],
    'room for two snapshots': [
      'True Healthy',
      answer(1, { space: { freeBytes: 2e9, snapshotBytes: 1e9 } }),
      down(0),
      down(2),
    ],
    'less room': [
      'False LittleRoom',
      answer(1, { space: { freeBytes: 2e9 - 1, snapshotBytes: 1e9 } }),
      down(0),
      down(2),
    ],
    'no room for two logs': [
      'False LittleRoom',
      answer(1, { space: { freeBytes: 2e9, snapshotBytes: 1, logFreeBytes: 2 ** 27 - 1 } }),
    ],
  })
})
test('MemoryShort repeats what a member reports', () => {
  assertCases(condition('MemoryShort'), [], {
    nothing: ['False EnoughMemory'],
    'a follower at its limit': ['True AtLimit', answer(2, { memoryProblem: 'full' })],
  })
})
