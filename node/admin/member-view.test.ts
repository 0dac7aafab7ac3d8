import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { type Keys, TestMember } from '../pipeline/testing/member.ts'
import { dataDirs } from '../storage/file-names.ts'
import { runCommand } from './commands.ts'
import { upToInitialSize } from './lazy-collections.ts'
import { MemberView } from './member-view.ts'
import { RiskMonitor } from './risk-monitor.ts'
import { fakeView } from './testing/view.ts'
import { TREND_SAMPLE_MS } from './trend.ts'

/** A view of a real pipeline. `ensemble` needs only what the test makes the view ask for. */
function setUp(config: Keys = {}, ensemble?: object) {
  const member = new TestMember({ config })
  const ports = {
    clock: member.clock,
    system: { directoryBytes: (dir: string) => (dir.startsWith('/log') ? 2 : 1) },
  }
  const parts: unknown[] = [member.pipeline, ports, {}, {}, dataDirs('/data', '/log'), ensemble]
  return { member, view: new MemberView(...(parts as ConstructorParameters<typeof MemberView>)) }
}

test('the mode follows the role, and a member without a lease does not serve', () => {
  for (const [role, mode] of [
    ['leading', 'leader'],
    ['following', 'follower'],
    ['observing', 'observer'],
  ]) {
    const { member, view } = setUp({}, { describe: () => ({ role }), isWithoutLease: true })
    deepEqual([view.mode(), view.isServing(), view.sessions().kind], [mode, false, 'expiring'])
    member.pipeline.role = 'readOnly'
    deepEqual([view.mode(), view.sessions().kind], ['read-only', 'learner'])
  }
})

test('ruok fails only if it is configured to, and a decision is needed', () => {
  for (const [isOn, isServing, kind, fails] of [
    [true, false, 'stays out', true],
    [true, false, 'histories conflict', true],
    [true, false, 'id is in use', false],
    [true, true, 'stays out', false],
    [false, false, 'stays out', false],
  ] as const) {
    const { member, view } = setUp(
      { 'ruok.failsInConflict': isOn },
      { describe: () => ({ question: { kind } }) },
    )
    member.pipeline.isServing = isServing
    equal(view.ruokFailure() !== undefined, fails, kind)
  }
})

test('snapshot and restore have separate switches, and both directories have their size', () => {
  const { view } = setUp({ 'admin.restore.enabled': false })
  partialDeepStrictEqual(view.snapshots, {
    isSnapshotEnabled: true,
    isRestoreEnabled: false,
    isRestorable: true,
  })
  deepEqual(view.directorySizes(), { dataDirBytes: 1, logDirBytes: 2 })
})

test('quotas are summed by namespace after each change, and hard limits come first', () => {
  const { member, view } = setUp()
  const client = member.connect()
  for (const path of ['/a', '/zookeeper/quota/a']) client.create(path)
  for (const [path, limits, sums] of [
    ['/a/x', 'count=5,bytes=70', [5, 70, 1, 3]],
    ['/a/y', 'count=1,bytes=1=;byteHardLimit=900;countHardLimit=20', [25, 970, 2, 6]],
  ] as const) {
    client.create(path, new Uint8Array(3))
    client.create(`/zookeeper/quota${path}`)
    client.create(`/zookeeper/quota${path}/zookeeper_limits`, utf8Bytes(limits))
    client.create(`/zookeeper/quota${path}/zookeeper_stats`, utf8Bytes('count=0,bytes=0'))
    member.settle()
    const { metrics } = fakeView({ quotas: () => view.quotas() })
    const names = ['count_limit', 'bytes_limit', 'count_usage', 'bytes_usage'] as const
    deepEqual(
      names.map(name => new Map(metrics[`quota_${name}_per_namespace`].read?.()).get('a')),
      sums,
    )
  }
})

test('connections are listed by their port, with their own counters', () => {
  const { member, view } = setUp()
  const client = member.connect(8000)
  client.read(OpCode.exists, '/', true)
  client.create('/a')
  member.open('10.0.0.2', true)
  deepEqual(
    [true, false, undefined].map(kind => [...view.connections(kind)].map(each => each.secure)),
    [[true], [false], [false, true]],
  )
  partialDeepStrictEqual(
    [...view.connections(false)],
    [
      {
        packetsReceived: 3,
        packetsSent: 2,
        outstandingRequests: 1,
        sessionTimeoutMs: 8000,
        expiresAtMs: member.clock.wallMs() + 8000,
      },
    ],
  )
  deepEqual(
    [...view.watchesByPath()].map(([path, ids]) => [path, ...ids]),
    [['/', client.session]],
  )
  view.resetConnectionStats()
  partialDeepStrictEqual([...view.connections(false)], [{ packetsReceived: 0 }])
})

test('a list ends even if clients keep adding to it', () => {
  const items = new Set([1, 2])
  for (const item of upToInitialSize(items)) if (item < 99) items.add(item + 2)
  equal(items.size, 4)
})

test('with purging, the disk is expected to grow by other files and by three times the tree', () => {
  const base = fakeView()
  for (const [hours, dataLogDir, diskGrowth] of [
    [0, '/log', 1000],
    [1, '/log', 1000 - 500 + 30],
    [1, '/data/version-2', 1000 - 200 + 30],
  ] as const) {
    const { pipeline, clock } = new TestMember({ config: { 'autopurge.purgeInterval': hours } })
    const grown = (perSecond: number) => (perSecond * clock.nowMs) / 1000
    const monitor = new RiskMonitor(pipeline, {
      memory: () => ({ ...base.memory(), treeBytes: grown(10), watchesBytes: grown(7) }),
      volume: () => ({ sizeBytes: 16e6, freeBytes: 16e6 - grown(1000) }),
      directorySizes: () => ({ dataDirBytes: grown(200), logDirBytes: grown(300) }),
      configuration: () => ({ ...base.configuration(), dataLogDir }),
    })
    for (let i = 0; i < 12; i++, clock.nowMs += TREND_SAMPLE_MS) {
      pipeline.isServing = i >= 6
      monitor.sample()
    }
    const answer = runCommand('outlook', { ...base, outlook: () => monitor.view() }, new Map())
    partialDeepStrictEqual(JSON.parse([...answer].join('')), {
      purging: hours > 0,
      memory_growth: [{ seconds: 25, bytes_per_second: 10 }],
      watches_growth: [{ bytes_per_second: 7 }],
      disk_growth: [{ bytes_per_second: diskGrowth }],
      disk_reserve_bytes: 1e6,
    })
  }
})
