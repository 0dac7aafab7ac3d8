/** The order of the rules, their guards, and the conditions that follow from them. */

import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { type Zxid } from '../../lib/wire/ids.ts'
import { Annotation } from '../desired/labels.ts'
import type { ObservedService, ObservedState } from '../ports/observed.ts'
import { type ObservedLogins } from '../ports/observed.ts'
import { extraServices } from './clients/extra-services.ts'
import { externalEndpoint, memberServices } from './clients/member-services.ts'
import { applyVoterStatefulSet, awaitFirstQuorum } from './lifecycle/create.ts'
import { pruneConfigMaps } from './lifecycle/prune.ts'
import { stopCluster } from './lifecycle/stop.ts'
import { applyRequestedRecovery, recoveryStatus } from './recovery/recover.ts'
import { conditionFindings } from './status/conditions.ts'
import {
  APPLIED,
  all,
  answer,
  assertCases,
  BRAND_NEW,
  brief,
  claim,
  config,
  down,
  HEALTHY,
  LEADERLESS,
  load,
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
  STOPPED,
  seen,
  set,
  since,
  spec,
  status,
  stepOf,
} from './testing/cases.ts'
import { worldOf } from './testing/observed.ts'
import { rollingRestart } from './updates/rolling-restart.ts'
import { restartUnreadyFirst } from './voters/repair.ts'

const stale = (place: number) => pod(place, { revision: 'old' })
const LOST_DISK = all(down(2), claim(2, { initialized: undefined }))
const NEW_PASSWORD = pod(0, { credentialsUid: 'earlier' })
const CLIENT_TLS = { secretName: 'server', clientAuth: 'need', plaintext: true } as const
const SECRET_GONE = all(spec({ tls: { clients: CLIENT_TLS } }), set({ clientTls: CLIENT_TLS }))
const FOREIGN = { controllerUid: undefined, isManaged: false }
const DEADLINE = spec({ update: { progressDeadlineSeconds: 700 } })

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
  assertCases(stepOf(pruneConfigMaps), [object(`ConfigMap/${OLD_MAP}`)], {
    unused: [`remove ${OLD_MAP}`],
    'a pod mounts it': [NOTHING, pod(2, { configMaps: [OLD_MAP] })],
    'a template mounts it': [NOTHING, set({ configMaps: [OLD_MAP] })],
    'a rollback needs it': [NOTHING, seen({ keptConfigMaps: new Set([OLD_MAP]) })],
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

const condition = (type: string) => (observed: ObservedState) => {
  const found = conditionFindings(observed, planOf(observed), undefined).get(type)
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
    'a follower at its limit': ['True AtLimit', answer(2, { memoryTrouble: 'full' })],
  })
})

const FAST = all(
  spec({ storage: { data: { storageClassName: 'fast' } } }),
  claim('all', { annotations: { [Annotation.movesTo]: 'data=fast' } }),
)
const MOVING = all(
  FAST,
  set({ claimSettings: new Map([['data', { storageClassName: 'fast', annotations: undefined }]]) }),
)
const JOINING = all(
  config([1, 2]),
  answer(2, { role: 'observer' }),
  answer(0, {
    leader: {
      ...HEALTHY.pods[0]!.answer!.leader!,
      syncedObservers: 1,
      syncedNonVotingFollowers: 0,
    },
  }),
)
const DRAINING = all(pod('all', { isNodeClosed: false }), pod(0, { isNodeClosed: true }))
const RESIZING = all(down(1, 200), claim(1, { capacityBytes: 1, resizePendingSinceMs: msAgo(200) }))
const NO_PASSWORD = 'refused PasswordUnknown'
const refusal = (name: string, text: string = 'forbidden') =>
  seen({ refusedPods: new Map([[name, text]]) })
const logins = (change: Partial<ObservedLogins>) =>
  all(
    spec({ auth: {} }),
    seen({
      logins: {
        isForeign: false,
        applied: undefined,
        problem: undefined,
        userNames: [],
        ...change,
      },
    }),
  )
const decision = (observed: ObservedState) => brief(planOf(APPLIED(observed)).step)

test('a change waits for the password and the Secrets that it needs', () => {
  assertCases(decision, [DEADLINE], {
    'a join': ['3 becomes participant', JOINING],
    'a join without the password': [NO_PASSWORD, JOINING, NEW_PASSWORD],
    'a drain before a restart': ['hand over to 3', DRAINING, stale(1)],
    'a drain without the password': [NO_PASSWORD, DRAINING, NEW_PASSWORD],
    'an observer without the password': [
      NO_PASSWORD,
      pool(1, { membership: 'Dynamic' }),
      NEW_PASSWORD,
    ],
    'a demoted voter without the password': [NO_PASSWORD, config([1, 2, 3], [4]), NEW_PASSWORD],
    'a dead voter without the password': [
      NO_PASSWORD,
      spec({ voters: 1 }),
      down(2, 701),
      NEW_PASSWORD,
    ],
    'it may still come back': ['wait MemberStarting', spec({ voters: 1 }), down(2), NEW_PASSWORD],
    'a move': ['2 leaves', MOVING],
    'a move without the password': [NO_PASSWORD, MOVING, NEW_PASSWORD],
    'a move without a Secret': ['refused SecretMissing', MOVING, SECRET_GONE],
    'its second step': ['markLeft data-zk-2', MOVING, JOINING, down(2)],
    'its second step without a Secret': [
      'wait MemberStarting',
      MOVING,
      JOINING,
      down(2),
      SECRET_GONE,
    ],
    'a resize': ['restart zk-1', RESIZING],
    'a resize without a Secret': ['wait MemberStarting', RESIZING, SECRET_GONE],
    'a leader that leaves without a Secret': [
      'hand over to 2',
      spec({ voters: 1 }),
      pod(0, { id: 3 }),
      pod(2, { id: 1 }),
      SECRET_GONE,
    ],
  })
})

test('a change that cannot proceed says why', () => {
  assertCases(decision, [], {
    'a joiner with a full disk': [
      'refused LittleRoom',
      JOINING,
      answer(2, { space: { freeBytes: 1, snapshotBytes: 9 } }),
    ],
    'a joiner that has just synced': [
      'wait MemberSyncing',
      JOINING,
      pod(2, { changedMs: msAgo(0) }),
    ],
    'a joiner that is counted in another role': [
      'wait MemberSyncing',
      JOINING,
      answer(2, { role: 'follower' }),
    ],
    'growth behind a joiner': [
      'refused LittleRoom',
      JOINING,
      spec({ voters: 5 }),
      answer(2, { space: { freeBytes: 1, snapshotBytes: 9 } }),
    ],
    'growth onto a deleted claim': [
      'wait ClaimDeleting',
      spec({ voters: 5 }),
      claim(2, { ordinal: 3, isDeleting: true }),
    ],
    'a missing class': ['refused MoveRefused', FAST, seen({ missingClass: 'fast' })],
    'a move with OnDelete': ['refused MoveRefused', MOVING, ON_DELETE],
    'a move of two voters': [
      'refused MoveRefused',
      MOVING,
      spec({ voters: 2 }),
      set({ replicas: 2 }),
      config([1, 2]),
      noPod(2),
    ],
    'a refused voter': ['refused MemberRefused', noPod(2), refusal('zk-2')],
    'a refusal of a pod that exists': ['wait MemberMissing', noPod(2), refusal('zk-1')],
    'a refusal for a claim that is gone': [
      'wait MemberMissing',
      noPod(2),
      refusal('zk-2', 'pvc is being deleted'),
    ],
    'a refused observer': ['refused ObserverRefused', pool(2), noPod(4), refusal('p-observers-1')],
    'an observer with clients': [
      'wait ObserversDraining',
      pool(2, { replicas: 1 }),
      load(4, {}),
      answer(4, { connections: 1 }),
    ],
    'a stopping observer': ['wait ObserversStarting', pool(1), pod(3, { isTerminating: true })],
    'fixed observers in the way': [
      'refused ObserversInTheWay',
      pool(1),
      noPod(2),
      refusal('zk-2', 'pods "zk-2" is forbidden: exceeded quota'),
    ],
    'a slow tick': [
      'wait NotSettled',
      spec({ config: { tickTime: '9000' } }),
      answer(0, { leader: { ...HEALTHY.pods[0]!.answer!.leader!, leadingForMs: 26_999 } }),
    ],
    'passwords on their way': ['wait AuthPending', logins({ applied: 'earlier' })],
    'passwords that fail': ['refused AuthFailed', logins({ problem: 'no such key' })],
    'foreign passwords': ['refused NameTaken', logins({ isForeign: true })],
    'a new ensemble without passwords': ['wait AuthPending', BRAND_NEW, spec({ auth: {} })],
  })
})

test('a refusal may be skipped only for steps that repairs do not need', () => {
  const changed = (key: string) => object(key, { applied: 'other' })
  const skippable = (observed: ObservedState) => {
    const { rule, isSkippable } = planOf(observed)
    return isSkippable ? rule : NOTHING
  }
  assertCases(skippable, [], {
    'the headless Service': [NOTHING, changed('Service/zk-headless')],
    'the first StatefulSet': [NOTHING, BRAND_NEW, APPLIED, changed('StatefulSet/zk')],
    'a template': ['voterSet', changed('StatefulSet/zk')],
    'the policy': ['extras', changed('NetworkPolicy/zk')],
    'the Service': ['admitClients', changed('Service/zk')],
    "members' Services": [
      'memberServices',
      spec({ memberServices: {} }),
      APPLIED,
      changed('Service/zk-1-external'),
    ],
    'another Service': ['extraServices', spec({ extraServices: [{ name: 'old' }] })],
    'the size of a pool': ['autoscale', pool(3, { autoscaling: { maxReplicas: 2 } })],
    'the archiver': ['archiver', object('Deployment/zk-archiver')],
    'a larger claim': ['growClaims', claim(1, { requested: '1Mi' })],
    annotations: ['annotateClaims', spec({ storage: { annotations: { a: 'b' } } })],
    'marks for a move': ['markMoves', FAST, claim(1, { annotations: undefined })],
    'claim templates': ['renewClaimTemplates', FAST],
    'their sizes': ['recreateSet', spec({ storage: { data: { size: '1Gi' } } })],
  })
})

test('a step carries the versions that it was decided on', () => {
  partialDeepStrictEqual(planOf(APPLIED(JOINING(HEALTHY))).step, { ifVersion: 0xff00000001n })
  const observed = all(set({ generation: 9 }), spec({ image: 'other' }))(HEALTHY)
  partialDeepStrictEqual(planOf(observed).step, { generations: new Map([['zk', 9]]) })
})

test('the ensemble exists once all wanted voters serve', () => {
  assertCases(
    stepOf(awaitFirstQuorum),
    [
      status({ initialized: false }),
      set({ isMarkedInitialized: false }),
      claim('all', { initialized: undefined }),
    ],
    {
      'an interrupted marking': [
        'markInitialized data-zk-0 data-zk-1 data-zk-2',
        claim(0, { initialized: HEALTHY.cluster.meta.uid }),
      ],
      'only a quorum': ['wait Creating', down(2)],
      'the absent voter is not wanted': [
        'markInitialized data-zk-0 data-zk-1',
        down(2),
        spec({ voters: 2 }),
      ],
      'a disk of an earlier attempt': ['markLeft data-zk-2', set({ replicas: 2 })],
      'a refused pod': ['refused MemberRefused', noPod(2), refusal('zk-2')],
      'a corrected template': ['restart zk-2', stale(1), down(2), stale(2)],
      'its old pod is stopping': [
        'wait Creating',
        down(2),
        stale(2),
        pod(2, { isTerminating: true }),
      ],
      'Velero fills it': ['wait Creating', down(2), stale(2), pod(2, { isBeingRestored: true })],
    },
  )
})

test('the set has a pod for each voter that can start', () => {
  assertCases(stepOf(applyVoterStatefulSet), [set({ replicas: 1 })], {
    'a voter without a disk': ['run 3 of zk', seen({ claims: [] })],
    'no leader, and one has left': ['run 2 of zk', LEADERLESS, claim(2, { leftAt: '0x1' })],
    'a voter from elsewhere': ['run 3 of zk', config([1, 2, 3, 19])],
    'no set, and the last voter is gone': [
      'run 3 of zk',
      seen({ sets: new Map(), objects: new Map(), claims: [] }),
      noPod(2),
    ],
  })
})

test('an outdated voter that answers gets time to find a leader', () => {
  const looking = (seconds: number) =>
    all(pod(1, { isReady: false, changedMs: msAgo(seconds) }), answer(1, { isServing: false }))
  assertCases(stepOf(restartUnreadyFirst), [DEADLINE, stale(1)], {
    'it serves': [NOTHING, pod(1, { isReady: false })],
    'a minute': [NOTHING, looking(60)],
    longer: ['restart zk-1', looking(61)],
    'no leader': [NOTHING, LEADERLESS, looking(700)],
    'no leader past the deadline': ['restart zk-1', LEADERLESS, looking(701)],
    'a lost disk says nothing about the template': ['restart zk-1', looking(61), LOST_DISK],
  })
})

test('a canary on a node with a fast clock is timed by the start of the upgrade', () => {
  assertCases(
    stepOf(rollingRestart),
    [
      spec({ update: { canarySeconds: 90 } }),
      stale(0),
      stale(2),
      pod(1, { changedMs: msAgo(-999) }),
    ],
    {
      early: ['wait Canary', since(89, 'UpgradeInProgress', 'True')],
      over: ['restart zk-2', since(90, 'UpgradeInProgress', 'True')],
      'not recorded yet': ['wait Canary', since(90, 'UpgradeInProgress', 'False')],
    },
  )
})

test('observers keep their own Services while their pool asks for them', () => {
  const exposed = (replicas: number) => pool(replicas, { memberServices: {} })
  assertCases(stepOf(memberServices), [exposed(2), APPLIED], {
    'a new one': ['apply p-observers-2-external', exposed(3)],
    'a stopped pool': [NOTHING, set({ replicas: 0 }, 'p-observers')],
    'a removed one': [
      'remove p-observers-1-external',
      exposed(1),
      object('Service/p-observers-1-external', { controllerUid: 'p-uid' }),
    ],
    'a similar name': [NOTHING, object('Service/other-0-external')],
  })
  const observed = all(exposed(1), service('p-observers-0-external', { address: 'lb' }))(HEALTHY)
  equal(externalEndpoint(observed, observed.pods), 'lb:2181')
})

test('a changed selector is restored only on a Service that the cluster owns', () => {
  assertCases(
    stepOf(extraServices),
    [spec({ extraServices: [{ name: 'old' }] }), service('old', { selector: {} })],
    {
      ours: ['apply old', object('Service/old')],
      "another controller's": [NOTHING, object('Service/old', { controllerUid: 'x' })],
    },
  )
})

test('a stop follows whenDeleted, and covers pods without a set', () => {
  assertCases(
    observed => stepOf(stopCluster)(APPLIED(observed)),
    [STOPPED, claim(1, { ownerUid: 'set' })],
    {
      Retain: ['keepClaim data-zk-1'],
      Delete: ['settled', spec({ storage: { whenDeleted: 'Delete' } })],
      'a deleted claim': ['settled', claim(1, { isDeleting: true })],
      'no set': ['run 0 of zk', seen({ sets: new Map(), pods: HEALTHY.pods })],
    },
  )
})

test("a recovery carries the member's own token, and keeps only voters that its disk lists", () => {
  const disks = [1, 2, 3].map(id =>
    pod(id - 1, {
      disk: {
        id,
        znodes: 1,
        zxid: 5n as Zxid,
        lastWrite: undefined,
        ensembleId: 'e',
        epochRecovered: 0,
        voters: [1, 2, 4],
        isConflict: false,
        token: `of ${id}`,
      },
    }),
  )
  const lost = all(LEADERLESS, ...disks)(HEALTHY)
  const decided = spec({ recover: { member: 'zk-1', token: recoveryStatus(lost)!.token } })(lost)
  const step = applyRequestedRecovery(worldOf(decided))
  deepEqual(step?.step === 'recover' && [step.token, step.voters], ['of 2', [1, 2]])
})
