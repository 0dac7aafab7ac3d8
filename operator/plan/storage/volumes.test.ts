/** Decisions about claims: growth, moves to another class, and claims that exist already. */

import { partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { Annotation } from '../../desired/labels.ts'
import type { ObservedPredecessor } from '../../ports/observed.ts'
import { type ObservedState } from '../../ports/observed.ts'
import { checkAdoptedClaims } from '../lifecycle/adopt.ts'
import {
  applyVoterStatefulSet,
  awaitEarlierCluster,
  deleteUnboundClaims,
  refuseMovedLog,
} from '../lifecycle/create.ts'
import { restoreBackup } from '../recovery/backups.ts'
import { restoreFromVolumeSnapshot } from '../recovery/restore.ts'
import {
  all,
  archiverWith,
  assertCases,
  BRAND_NEW,
  claim,
  config,
  down,
  HEALTHY,
  msAgo,
  NO_MEMBERS,
  NOTHING,
  ON_DELETE,
  object,
  pod,
  pool,
  seen,
  set,
  since,
  spec,
  status,
  stepOf,
} from '../testing/cases.ts'
import { worldOf } from '../testing/observed.ts'
import { rollingRestart } from '../updates/rolling-restart.ts'
import { restartUnreadyFirst } from '../voters/repair.ts'
import { beginVolumeMove, finishVolumeMove } from './change-storage-class.ts'
import { annotateClaims, markMoves, renewClaimTemplates } from './claim-settings.ts'
import { growClaims, recreateStatefulSet, restartToGrow, volumesGrown } from './volumes.ts'

const GI = 2 ** 30
const size = (wanted: string) => spec({ storage: { data: { size: wanted } } })
const TO_20 = all(size('20Gi'), claim('all', { requested: '10Gi', capacityBytes: 10 * GI }))
const ASKED = { requested: '20Gi', askedFor: { size: '20Gi', atMs: msAgo(500) } }
const GROWN = { requested: '20Gi', capacityBytes: 20 * GI }
const FAILED = claim(0, { ...ASKED, growthError: 'the pool is full' })
const pending = (seconds: number) => claim(1, { ...ASKED, resizePendingSinceMs: msAgo(seconds) })

test('claims grow one at a time, except those of voters that are down', () => {
  assertCases(stepOf(growClaims), [TO_20], {
    'the first': ['grow data-zk-0 to 20Gi'],
    'while it grows': [NOTHING, claim(0, ASKED)],
    'after it has grown': ['grow data-zk-1 to 20Gi', claim(0, GROWN)],
    'a voter that is down': ['grow data-zk-2 to 20Gi', claim(0, ASKED), down(2)],
    'a restart after a failure': [NOTHING, FAILED, down(2, 59)],
    'an outage after a failure': ['grow data-zk-2 to 20Gi', FAILED, down(2, 60)],
    'a claim without a volume': ['grow data-zk-1 to 20Gi', claim(0, { capacityBytes: undefined })],
    'a deleted claim': ['grow data-zk-1 to 20Gi', claim(0, { isDeleting: true })],
    'the claim of a removed voter': ['grow data-zk-1 to 20Gi', claim(0, { ordinal: 3 })],
    'a smaller size': [NOTHING, size('5Gi')],
    'a lowered size': ['grow data-zk-0 to 15Gi', claim(0, ASKED), size('15Gi')],
    'a withdrawn size': ['grow data-zk-0 to 10241Mi', claim(0, ASKED), size('10Gi')],
    "a user's own request": [NOTHING, claim(0, { requested: '30Gi' }), size('10Gi')],
  })
})

test('a file system that does not grow online gets one restart', () => {
  assertCases(stepOf(rollingRestart), [TO_20, pending(120)], {
    'after two minutes': ['restart zk-1'],
    earlier: [NOTHING, pending(119)],
    'after the restart': [NOTHING, claim(1, { restartedFor: { size: '20Gi', podUid: 'gone' } })],
    'after one for another size': [
      'restart zk-1',
      claim(1, { restartedFor: { size: '10Gi', podUid: 'gone' } }),
    ],
    'the driver asks for it': [
      'restart zk-1',
      claim(1, { growthError: 'code = FailedPrecondition' }),
    ],
    'a new pod could not mount it': [
      'refused VolumeNotGrown',
      claim(1, { growthError: 'broken' }),
      pod(1, { revision: 'old' }),
    ],
  })
})

test('only a voter that is down restarts early for its volume', () => {
  assertCases(stepOf(restartToGrow), [TO_20, pending(120)], {
    serving: [NOTHING],
    'unready but serving': [NOTHING, pod(1, { isReady: false })],
    down: ['restart zk-1', down(1, 120)],
    starting: [NOTHING, down(1, 119)],
    OnDelete: [NOTHING, down(1, 120), ON_DELETE],
    'another one stops': [NOTHING, down(1, 120), pod(2, { isTerminating: true })],
  })
})

test('growth is reported as stuck after an error or the deadline', () => {
  assertCases(stepOf(volumesGrown), [TO_20, claim(0, ASKED)], {
    'in time': ['wait VolumeGrowing', spec({ update: { progressDeadlineSeconds: 501 } })],
    late: ['refused VolumeNotGrown', spec({ update: { progressDeadlineSeconds: 500 } })],
    failed: ['refused VolumeNotGrown', FAILED],
  })
})

test('the set is recreated when all claims have grown', () => {
  assertCases(stepOf(recreateStatefulSet), [TO_20, claim('all', GROWN)], {
    all: ['releasePods'],
    'one is growing': [NOTHING, claim(2, { capacityBytes: GI })],
    'a voter is down': [NOTHING, down(2)],
    'the template is not applied': [NOTHING, spec({ image: 'other' })],
  })
})

const FAST = spec({ storage: { data: { storageClassName: 'fast' } } })
const MARK = { annotations: { [Annotation.movesTo]: 'data=fast' } }
const RENEWED = set({
  claimSettings: new Map([['data', { storageClassName: 'fast', annotations: undefined }]]),
})
const MOVING = all(FAST, claim('all', MARK), RENEWED)
const NO_CLASS = seen({ missingClass: 'fast' })

test('only a change of the class marks claims for a move', () => {
  assertCases(stepOf(markMoves), [FAST], {
    changed: ['annotateClaim data-zk-0'],
    'a marked claim': ['annotateClaim data-zk-1', claim(0, MARK)],
    'a claim of that class': ['annotateClaim data-zk-1', claim(0, { storageClassName: 'fast' })],
    'kept claims of another class': [NOTHING, RENEWED],
  })
})

test('claim templates change after the claims are marked', () => {
  assertCases(stepOf(renewClaimTemplates), [FAST, claim('all', MARK)], {
    marked: ['releasePods'],
    unmarked: [NOTHING, claim(2, { annotations: undefined })],
    'no such class': [NOTHING, NO_CLASS],
    'a voter is down': [NOTHING, down(2)],
  })
})

test('a voter moves only while two others hold the data', () => {
  assertCases(stepOf(beginVolumeMove), [MOVING], {
    'a follower first': ['2 leaves'],
    'the leader last': ['hand over to 2', claim('all', { annotations: undefined }), claim(0, MARK)],
    'two voters': [NOTHING, spec({ voters: 2 }), config([1, 2])],
    'a voter is down': [NOTHING, down(2)],
    'no such class': [NOTHING, NO_CLASS],
    OnDelete: [NOTHING, ON_DELETE],
    'old claim templates': [NOTHING, seen({ sets: HEALTHY.sets })],
  })
})

const LEFT = all(config([1, 2]), claim(2, { leftAt: '0x1' }))
test('a claim is deleted only after its voter has left', () => {
  assertCases(stepOf(finishVolumeMove), [MOVING], {
    'it still votes': [NOTHING],
    'it has left': ['markLeft data-zk-2', config([1, 2])],
    'it is marked': ['deleteClaim data-zk-2', LEFT],
    'it has a log': [
      'deleteClaim log-zk-2',
      LEFT,
      claim(1, { ordinal: 2, id: 3, leftAt: '0x1' }),
      claim(2, { volume: 'log', name: 'log-zk-2' }),
    ],
    'another voter is down': [NOTHING, LEFT, down(1)],
    'no such class': [NOTHING, LEFT, NO_CLASS],
    'the claim is deleted': ['restart zk-2', LEFT, claim(2, { isDeleting: true })],
  })
})

test('claims follow storage.annotations', () => {
  assertCases(stepOf(annotateClaims), [], {
    added: ['annotateClaim data-zk-0', spec({ storage: { annotations: { a: 'b' } } })],
    removed: [
      'annotateClaim data-zk-1',
      claim(1, { annotations: { a: 'b', [Annotation.givenKeys]: 'a' } }),
    ],
    'from another tool': [NOTHING, claim(1, { annotations: { a: 'b' } })],
  })
})

test('a new cluster deletes only claims that cannot hold data', () => {
  assertCases(
    stepOf(deleteUnboundClaims),
    [NO_MEMBERS, claim(1, { capacityBytes: undefined, initialized: undefined })],
    {
      'no volume': ['deleteClaim data-zk-1'],
      'a volume': [NOTHING, claim(1, { capacityBytes: GI })],
      adopted: [NOTHING, claim(1, { initialized: 'adopted' })],
      'being restored': [NOTHING, claim(1, { restored: HEALTHY.cluster.meta.uid })],
      'members exist': [NOTHING, set({})],
    },
  )
})

const IN_THE_WAY = 'refused ClaimInTheWay'
const WITH_LOG = spec({ storage: { log: {} } })
test('kept disks neither gain nor lose a log volume', () => {
  assertCases(stepOf(refuseMovedLog), [NO_MEMBERS], {
    none: [NOTHING],
    kept: [NOTHING, WITH_LOG, claim(1, { volume: 'log' })],
    added: [IN_THE_WAY, WITH_LOG],
    dropped: [IN_THE_WAY, claim(1, { volume: 'log' })],
    'only logs': [IN_THE_WAY, WITH_LOG, claim('all', { volume: 'log' })],
  })
})

test('all kept disks start, regardless of the spec', () => {
  assertCases(stepOf(applyVoterStatefulSet), [NO_MEMBERS], {
    fewer: ['run 3 of zk', spec({ voters: 1 })],
    more: ['run 3 of zk', spec({ voters: 5 })],
  })
})

test('no member starts on a disk that is about to go', () => {
  assertCases(stepOf(awaitEarlierCluster), [NO_MEMBERS], {
    kept: [NOTHING],
    deleted: ['wait ClaimDeleting', claim('all', { isDeleting: true })],
    owned: ['wait ClaimDeleting', claim('all', { ownerUid: 'earlier' })],
  })
})

const before = (change: Partial<ObservedPredecessor>) =>
  seen({
    predecessor: {
      settings: { values: new Map(), secretKeys: [] },
      user: 1001,
      claimWithFixedOwner: undefined,
      ...change,
    },
  })
const having = (values: Record<string, string>) =>
  before({ settings: { values: new Map(Object.entries(values)), secretKeys: [] } })
const empty = (place: number) => claim(place, { initialized: undefined })
const DIFFER = 'refused SettingsDiffer'
const BUFFER = '-Djute.maxbuffer=4000000'
test('an adoption that could lose data or settings is refused', () => {
  assertCases(
    stepOf(checkAdoptedClaims),
    [
      NO_MEMBERS,
      spec({ adoptFrom: 'Pravega' }),
      claim('all', { initialized: 'adopted' }),
      before({}),
    ],
    {
      'all disks': [NOTHING],
      'a quorum of disks': [NOTHING, empty(2)],
      'one disk': [IN_THE_WAY, empty(1), empty(2)],
      'no disk': [IN_THE_WAY, BRAND_NEW],
      'more disks than voters': [IN_THE_WAY, spec({ voters: 2 })],
      'an unlabelled claim': [
        IN_THE_WAY,
        object('PersistentVolumeClaim/log-zk-0', {}, 'sameNamed'),
      ],
      'a claim with an owner': [IN_THE_WAY, claim(1, { ownerUid: 'old' })],
      "pravega's label": [IN_THE_WAY, claim(1, { hasUidLabel: true })],
      'whenDeleted: Delete': [IN_THE_WAY, spec({ storage: { whenDeleted: 'Delete' } })],
      'a new log volume': [IN_THE_WAY, WITH_LOG],
      'files of another user': [IN_THE_WAY, before({ claimWithFixedOwner: 'data-zk-0' })],
      'files of our user': [NOTHING, before({ claimWithFixedOwner: 'data-zk-0', user: 1000 })],
      'a lost key': [DIFFER, having({ snapCount: '7' })],
      'a kept key': [
        NOTHING,
        having({ snapCount: '7', 'admin.serverPort': '1' }),
        spec({ config: { snapCount: '7' } }),
      ],
      'a lost buffer size': [DIFFER, having({ 'jute.maxbuffer': '4000000' })],
      'a kept buffer size': [
        NOTHING,
        having({ 'jute.maxbuffer': '4000000' }),
        spec({ pod: { env: [{ name: 'JVMFLAGS', value: BUFFER }] } }),
      ],
      'a buffer size in the field': [
        NOTHING,
        having({ 'jute.maxbuffer': '4000000' }),
        spec({ maxBufferBytes: 4_000_000 }),
      ],
      'quotas that would begin to count': [DIFFER, spec({ auth: {} })],
    },
  )
})

test('logs grow to their own size, unless another claim has failed or they are moving', () => {
  assertCases(
    stepOf(growClaims),
    [
      TO_20,
      spec({ storage: { log: { size: '15Gi' } } }),
      claim(0, ASKED),
      claim(2, { volume: 'log', name: 'log-zk-2' }),
    ],
    {
      'beside the data': ['grow log-zk-2 to 15Gi'],
      'after a failure': [NOTHING, FAILED],
      moving: [NOTHING, claim(2, { annotations: { [Annotation.movesTo]: 'data=,log=' } })],
      'a lowered claim goes first': ['grow data-zk-1 to 20Gi', claim(1, { requested: '11Gi' })],
      "a user's request that fails": [
        'grow data-zk-1 to 20Gi',
        claim(1, { requested: '30Gi', growthError: 'full' }),
      ],
    },
  )
})

test('an error counts as stuck when no restart can help', () => {
  const offline = all(pending(1), claim(1, { growthError: 'code = FailedPrecondition' }))
  const [waits, stuck] = ['wait VolumeGrowing', 'refused VolumeNotGrown']
  assertCases(stepOf(volumesGrown), [TO_20, spec({ update: { progressDeadlineSeconds: 700 } })], {
    'a restart is to come': [waits, offline],
    OnDelete: [stuck, offline, ON_DELETE],
    'after the restart': [
      stuck,
      offline,
      claim(1, { restartedFor: { size: '20Gi', podUid: 'gone' } }),
    ],
    'a withdrawn size': [NOTHING, FAILED, size('10Gi')],
    'one that still blocks the mount': [
      stuck,
      pending(1),
      claim(1, { growthError: 'broken' }),
      size('10Gi'),
    ],
    "a user's old request": [
      stuck,
      claim(1, { requested: '20Gi' }),
      since(700, 'StorageHealthy', 'False', 'Growing'),
    ],
    "a user's new request": [
      waits,
      claim(1, { requested: '20Gi' }),
      since(700, 'StorageHealthy', 'True', 'Healthy'),
    ],
  })
})

test('every restart of a voter names the claims that grow with it', () => {
  const growing = (observed: ObservedState) => {
    const world = worldOf(observed)
    const step = restartToGrow(world) ?? restartUnreadyFirst(world) ?? rollingRestart(world)
    return step && 'growing' in step && step.growing?.map(each => each.name)
  }
  assertCases(growing, [TO_20, pending(120)], {
    'a follower': [['data-zk-1']],
    'the leader': [['data-zk-1'], claim(1, { ordinal: 0 })],
    'a voter that is down': [['data-zk-1'], down(1, 120)],
    'a broken one': [['data-zk-1'], down(1), pod(1, { revision: 'old' })],
    'retries reset the time': [
      ['data-zk-1'],
      pending(1),
      claim(1, { growthError: 'code = FailedPrecondition' }),
    ],
    'an observer with the same ordinal': [[], pool(2), pod(4, { revision: 'old' })],
  })
})

test('a mark for a move covers both claims of a voter, and keeps earlier marks', () => {
  const observed = all(
    FAST,
    WITH_LOG,
    claim(0, {
      volume: 'log',
      ordinal: 1,
      annotations: { [Annotation.movesTo]: 'data=slow,log=' },
    }),
  )(HEALTHY)
  partialDeepStrictEqual(markMoves(worldOf(observed)), {
    claim: { volume: 'log' },
    annotations: { [Annotation.movesTo]: 'data=slow,log= data=fast,log=' },
  })
})

test('moves do not overlap, and restart only their own pod', () => {
  assertCases(
    stepOf(world => finishVolumeMove(world) ?? beginVolumeMove(world)),
    [MOVING],
    {
      'another voter is joining': [
        NOTHING,
        spec({ voters: 5 }),
        pool(1),
        pod(3, { isVoter: true, ordinal: 3, id: 4 }),
      ],
      'the pod is stopping': [
        'wait Moving',
        LEFT,
        claim(2, { isDeleting: true }),
        pod(2, { isTerminating: true }),
      ],
      'a user has deleted the claim': [
        NOTHING,
        LEFT,
        claim(2, { isDeleting: true, annotations: undefined }),
      ],
      'the voter is being removed': [NOTHING, LEFT, spec({ voters: 2 })],
      'it is still an observer': [NOTHING, config([1, 2], [3])],
    },
  )
})

test('a cluster that has lost all disks is not restored without an administrator', () => {
  for (const [rule, wanted] of [
    [restoreFromVolumeSnapshot, spec({ storage: { data: { restoreFrom: 'snapshot' } } })],
    [restoreBackup, all(archiverWith({}), spec({ restore: {} }))],
  ] as const) {
    assertCases(stepOf(rule), [BRAND_NEW, wanted], {
      new: ['apply data-zk-0'],
      'it has existed': [NOTHING, status({ initialized: true })],
    })
  }
})

test('each remedy lets an adoption proceed', () => {
  const foreign = before({ claimWithFixedOwner: 'data-zk-0' })
  assertCases(
    stepOf(checkAdoptedClaims),
    [
      NO_MEMBERS,
      spec({ adoptFrom: 'Bitnami' }),
      claim('all', { initialized: 'adopted' }),
      before({}),
    ],
    {
      'an init container': [
        NOTHING,
        foreign,
        spec({ pod: { initContainers: [{ name: 'chown' }] } }),
      ],
      root: [NOTHING, foreign, spec({ pod: { securityContext: { runAsUser: 0 } } })],
      'a decision about quotas': [NOTHING, spec({ auth: {}, config: { enforceQuota: 'false' } })],
      "pravega's label on another chart": [NOTHING, claim(1, { hasUidLabel: true })],
      'a backup instead of disks': [NOTHING, BRAND_NEW, spec({ restore: {} })],
      'a snapshot instead of disks': [
        NOTHING,
        BRAND_NEW,
        spec({ storage: { data: { restoreFrom: 'a' } } }),
      ],
    },
  )
})
