/** What users and alerts read in the status of a cluster and of its pools. */

import { deepEqual, equal, match, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { type Zxid } from '../../../lib/wire/ids.ts'
import { type ZkClusterStatus } from '../../api/types.ts'
import { Annotation } from '../../desired/labels.ts'
import { type ObservedState } from '../../ports/observed.ts'
import { backupStatus } from '../recovery/backups.ts'
import { setAsideData } from '../recovery/set-aside.ts'
import {
  APPLIED,
  ago,
  all,
  answer,
  archiverWith,
  assertCases,
  BRAND_NEW,
  claim,
  config,
  down,
  type Edit,
  HEALTHY,
  LEADERLESS,
  load,
  msAgo,
  NO_CPU,
  NOTHING,
  noPod,
  ON_DELETE,
  PAUSED,
  planOf,
  pod,
  pool,
  STOPPED,
  secret,
  seen,
  set,
  since,
  spec,
  status,
} from '../testing/cases.ts'
import { conditionFindings, toConditions } from './conditions.ts'
import {
  type ConditionFinding,
  conditionFalse,
  conditionTrue,
  type StepFailure,
} from './finding.ts'
import { clusterStatus, poolStatus } from './status.ts'

const DEADLINE = spec({ update: { progressDeadlineSeconds: 700 } })
const SILENT = all(pod('all', { answer: undefined }), seen({ committed: undefined }))
const OLD = { revision: 'old' }
const STUCK = claim(1, { capacityBytes: 1, growthError: 'the pool is full' })
const empty = (place: number) => claim(place, { initialized: undefined })
const REPORT = { reason: 'Archiving', message: 'text', waitingBytes: 0, requests: {} } as const

const finding = (type: string, failure?: StepFailure) => (observed: ObservedState) => {
  const found = conditionFindings(observed, planOf(observed), failure).get(type)
  return found && `${found.status} ${found.reason}`
}

const CONDITIONS: Record<string, Parameters<typeof assertCases>[2]> = {
  Ready: {
    paused: ['True Paused', PAUSED],
    'paused without a voter': ['False NotSettled', PAUSED, down(1)],
    'paused and stopped': ['True Stopped', STOPPED, PAUSED],
    'a restart': ['False RestartPod', pod(1, OLD)],
  },
  QuorumAvailable: {
    'one voter is down': ['True LeaderServes', down(1)],
    'a new ensemble': ['Unknown Creating', BRAND_NEW],
    'no member answers': ['Unknown MembersUnheard', SILENT],
    'a silent quorum is ready': [
      'Unknown MembersUnheard',
      SILENT,
      answer(2, { role: 'looking', zxid: 0n as Zxid, setAside: [] }),
      pod(2, { isReady: false }),
    ],
    'the leader has just gone': [
      'False Electing',
      LEADERLESS,
      since(900, 'QuorumAvailable', 'True'),
    ],
    'a short election': ['False Electing', LEADERLESS, since(29, 'QuorumAvailable', 'False')],
    'a long one': ['False NoLeader', LEADERLESS, since(30, 'QuorumAvailable', 'False')],
    'one lost disk': ['False Electing', LEADERLESS, empty(1)],
    'one lost and one outdated': [
      'False QuorumLost',
      LEADERLESS,
      empty(1),
      claim(2, { leftAt: '0x1' }),
    ],
    'no claims': ['False QuorumLost', LEADERLESS, seen({ claims: [] })],
  },
  MembersAligned: {
    'observers do not count': ['True Aligned', config([1, 2, 3], [20])],
    'too few': ['False Growing', spec({ voters: 5 })],
    'too many': ['False Shrinking', spec({ voters: 1 })],
  },
  ScaleAllowed: {
    settled: ['True Settled'],
    'a voter is down': ['False NotSettled', down(2)],
    stopped: ['False Stopped', STOPPED],
  },
  UpgradeInProgress: {
    none: ['False UpToDate'],
    'an old observer': ['True Restarting', pool(1), pod(3, OLD)],
    'an old template': ['Unknown TemplateOld', spec({ image: 'other' })],
    'an unseen template': ['Unknown TemplateNotSeen', set({ revision: undefined }, 'p-observers')],
  },
  ConfigurationApplied: {
    'a silent member': ['True Applied', down(1)],
    'an unseen template': ['Unknown TemplateNotSeen', set({ revision: undefined })],
    'a mistyped key': ['True KeyNotRead', spec({ config: { snapCont: '9' } }), APPLIED],
  },
  StorageHealthy: {
    ephemeral: ['False Ephemeral', spec({ storage: { ephemeral: true } })],
    stuck: ['False VolumeNotGrown', STUCK],
    moving: ['False Moving', claim(2, { annotations: { [Annotation.movesTo]: 'data=a data=' } })],
    "a removed voter's mark": [
      'True Healthy',
      claim(2, { ordinal: 3, annotations: { [Annotation.movesTo]: 'data=' } }),
    ],
    "no room for another voter's snapshots": [
      'False LittleRoom',
      answer(0, { space: { freeBytes: 9e9, snapshotBytes: 1e9 } }),
      answer(1, { space: { freeBytes: 1e9, snapshotBytes: 0 } }),
    ],
  },
  DataAtRisk: {
    'a lost disk': ['True DiskLost', down(2), empty(2)],
    'a lost log': ['True DiskLost', down(2), empty(1), claim(1, { ordinal: 2, volume: 'log' })],
    'an unmarked disk that serves': ['False NoDiskLost', empty(2)],
    'a new voter': ['False NoDiskLost', config([1, 2]), down(2), empty(2)],
    'a voter that has left': ['False NoDiskLost', down(2), empty(2), claim(2, { leftAt: '0x1' })],
    'logs lost during a stop': ['True DiskLost', STOPPED, spec({ storage: { log: {} } })],
  },
  Degraded: {
    healthy: ['False AllWell'],
    paused: ['False AllWell', PAUSED],
    'a refusal': ['True PasswordUnknown', pod(0, { credentialsUid: 'earlier' })],
    'a missing Secret during a restart': [
      'True SecretMissing',
      down(1),
      spec({ tls: { clients: { secretName: 'gone' } } }),
    ],
    'a stuck volume during a restart': ['True VolumeNotGrown', down(2), STUCK],
    'a short silence': ['False NotSettled', SILENT, since(700, 'Ready', 'False')],
    'a long silence': ['True MembersUnheard', SILENT, since(701, 'Ready', 'False')],
    'a first silence': ['False NotSettled', SILENT, since(701, 'Ready', 'True')],
    'a starting voter': ['False MemberStarting', down(1, 700)],
    'a late voter behind it': ['True MemberNotReady', down(1), down(2, 701)],
    'a crashing observer': [
      'True MemberNotReady',
      pool(1),
      down(3),
      pod(3, { crashedMs: msAgo(599) }),
    ],
    'an old crash': ['False MemberStarting', down(1), pod(1, { crashedMs: msAgo(600) })],
    'a member that has recovered': ['False AllWell', pod(1, { crashedMs: msAgo(1) })],
    'a missing pod': ['False MemberMissing', noPod(2), PAUSED],
  },
  BackupHealthy: {
    starting: ['Unknown Starting', archiverWith({ answer: { ...REPORT, reason: 'Starting' } })],
    behind: ['False Behind', archiverWith({ answer: { ...REPORT, reason: 'Behind' } })],
    down: ['False ArchiverDown', archiverWith({ problem: 'ErrImagePull' })],
    stopped: ['Unknown Stopped', archiverWith({ problem: 'gone' }), STOPPED],
  },
}

for (const [type, rows] of Object.entries(CONDITIONS)) {
  test(`the condition ${type} tells its causes apart`, () =>
    assertCases(finding(type), [DEADLINE], rows))
}

test('a skipped step hides no other problem', () => {
  const failure = { reason: 'Refused', message: '' }
  assertCases(finding('Degraded', { ...failure, isSkipped: true }), [], {
    alone: ['True Refused'],
    second: ['True VolumeNotGrown', STUCK],
  })
  equal(finding('Degraded', failure)(STUCK(HEALTHY)), 'True Refused')
  equal(finding('Ready', failure)(HEALTHY), 'False Refused')
})

test('an outage comes first, and a skipped step neither hides nor renames it', () => {
  const failure = { reason: 'Refused', message: 'a Service is refused', isSkipped: true }
  const observed = all(LEADERLESS, since(60, 'QuorumAvailable', 'False'))(HEALTHY)
  const degraded = (state: ObservedState) =>
    conditionFindings(state, planOf(state), failure).get('Degraded')
  equal(degraded(observed)?.reason, 'NoQuorum')
  equal(degraded(STUCK(observed))?.reason, 'VolumeNotGrown')
  match(degraded(STUCK(observed))?.message ?? '', /^the ensemble is down.*pool is full.*a Service/)
})

test('a condition keeps its time until its status changes, and its message is bounded', () => {
  const before = since(90, 'Ready', 'True')(HEALTHY).cluster.status.conditions!
  const next = (found: ConditionFinding) =>
    toConditions(new Map([['Ready', found]]), before, 7, HEALTHY.nowMs)[0]
  partialDeepStrictEqual(next(conditionTrue('Other', '')), {
    lastTransitionTime: ago(90),
    observedGeneration: 7,
  })
  equal(next(conditionFalse('', ''))?.lastTransitionTime, ago(0))
  equal(next(conditionFalse('', 'x'.repeat(5000)))?.message.length, 4096)
})

function statusWith(...edits: readonly Edit[]): ZkClusterStatus {
  const observed = all(...edits)(HEALTHY)
  return clusterStatus(observed, planOf(observed), undefined)
}

test('the status counts ready members by their role, and remembers the last configuration', () => {
  partialDeepStrictEqual(
    statusWith(
      pool(4),
      config([1, 2], [3]),
      down(1),
      down(3),
      claim(1, { capacityBytes: 2 ** 30 }),
    ),
    {
      voters: 2,
      readyVoters: 1,
      observers: 3,
      leader: 'zk-0',
      configVersion: '0xff00000001',
      dataSize: '1Gi',
    },
  )
  const last = { voters: 5, configVersion: '0x7', restore: { zxid: '0x9' } }
  partialDeepStrictEqual(statusWith(SILENT, status(last)), { ...last, readyVoters: 3 })
  equal(statusWith(answer('all', { version: 'a' }), down(1)).version, 'a')
  equal(statusWith(answer(2, { version: 'b' })).version, undefined)
})

test('the lag of a member counts only within the epoch of its leader', () => {
  const at = (place: number, zxid: bigint) => answer(place, { zxid: zxid as Zxid })
  const { members } = statusWith(
    pool(2),
    at(0, 0x200000009n),
    at(1, 0x200000002n),
    at(2, 0x20000000an),
    at(3, 0x100000001n),
    answer(3, { isServing: false }),
    down(4),
  )
  deepEqual(
    members?.map(each => each.lag),
    [0, 7, 0, undefined, undefined],
  )
  deepEqual(
    members.map(each => each.synced),
    [true, true, true, false, false],
  )
  deepEqual(
    members.map(each => each.voter),
    [true, true, true, false, false],
  )
})

test('endpoints appear when they serve', () => {
  const clientTls = { secretName: 'server', clientAuth: 'none', plaintext: true } as const
  const wanted = all(spec({ tls: { clients: clientTls } }), secret('server', 'tls.key', 'tls.crt'))
  equal(statusWith(BRAND_NEW).clientEndpoint, undefined)
  assertCases(
    observed => statusWith(seen(observed)).secureClientEndpoint?.split(':')[1],
    [pod(1, { clientTls })],
    {
      'one member has TLS': ['2281', wanted],
      'it is starting': [NOTHING, wanted, down(1)],
      'TLS is being removed': [NOTHING],
    },
  )
})

test("the archiver's last report stays while it has no other", () => {
  const fields = [
    'timeline',
    'restorableFrom',
    'restorableUntil',
    'lastZxid',
    'lastTransactionTime',
    'lastCopyTime',
    'nextCopyTime',
    'lastVerificationTime',
    'gapFrom',
    'gapUntil',
  ]
  const report = Object.fromEntries(fields.map(field => [field, field]))
  assertCases(backupStatus, [status({ backup: { lastZxid: '0x1' } })], {
    'a new report': [report, archiverWith({ answer: { ...REPORT, ...report } })],
    'an empty one': [{ lastZxid: '0x1' }, archiverWith({ answer: REPORT })],
    'no backups': [NOTHING],
  })
})

test('set-aside data of a silent voter is reported while its disk exists', () => {
  const setAside = [{ pod: 'zk-1', folders: ['a'] }]
  assertCases(setAsideData, [status({ setAside })], {
    silent: [setAside, down(1)],
    'cleaned up': [[]],
    'a new disk': [[], down(1), empty(1)],
  })
})

function poolReason(observed: ObservedState): string | undefined {
  const decided = planOf(observed)
  return poolStatus(observed, decided, decided.desired.pools[0]!.pool).conditions?.[0]?.reason
}

test('a pool is Ready when its observers run the spec', () => {
  const pending = all(down(4), pod(4, { problem: NO_CPU }))
  const atLeast = (minReplicas: number) => pool(2, { autoscaling: { minReplicas, maxReplicas: 4 } })
  assertCases(poolReason, [seen(all(pool(2), APPLIED)(HEALTHY))], {
    all: ['Ready'],
    'one is down': ['ObserversNotReady', down(4)],
    'one too many': ['ObserversNotReady', pool(2, { replicas: 1 })],
    'no room for a fixed one': ['ObserversNotReady', atLeast(2), pending],
    'no room for an added one': ['Ready', atLeast(1), pending],
    'an old pod': ['Restarting', pod(4, OLD)],
    'an old template': ['Restarting', spec({ image: 'other' })],
    'an unseen template': ['Restarting', set({ revision: undefined }, 'p-observers')],
    paused: ['Ready', pod(4, OLD), PAUSED],
    OnDelete: ['Ready', pod(4, OLD), ON_DELETE],
    stopped: ['Stopped', STOPPED],
  })
})

test('the load shows each figure beside its target', () => {
  const autoscaling = {
    maxReplicas: 9,
    targetUtilizationPercent: 60,
    connectionsPerMember: 70,
    connectionsPerObserver: 80,
    readLatencyMs: 9,
  }
  const found = statusWith(
    pool(2, { autoscaling }),
    load('all', { utilizationPercent: 40 }),
    answer('all', { connections: 10, readLatencyMs: 1 }),
    answer(4, { connections: 30, readLatencyMs: 5 }),
  )
  equal(found.load, '40%/60%, 14/70 per member, 20/80 per observer, 5/9 ms')
  equal(found.autoscaling?.[0]?.pool, 'p')
})
