import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DAY_MS } from '../../lib/base/amounts.ts'
import { type Finding, mergeDiagnoses } from '../../lib/verdicts/findings/finding.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { type EnsembleStatus, judgeEnsembleStatus, type MemberReplies } from '../status/status.ts'
import { diagnoseStatus } from '../status/status-findings.ts'
import {
  checkBalance,
  checkCertificate,
  checkMembers,
  checkVoterCount,
  type ExaminedMember,
  summarizeServerSettings,
} from './members.ts'
import { formatDoctorReport } from './report.ts'
import { ZnodeChecks } from './znodes.ts'

const NOW_MS = 1_800_000_000_000
const GIB: number = 2 ** 30
const SERVING = { id: 1, server: 'zk1:2181', isVoter: true, srvr: 'Mode: leader\n' }

const checkEnsemble = (status: EnsembleStatus) =>
  mergeDiagnoses([diagnoseStatus(status), checkVoterCount(status)])

function brief(findings: readonly Finding[]): string {
  return findings.map(({ level, text }) => `${level}: ${text}`).join('\n')
}

function ofZnodes(...stats: readonly Partial<Stat>[]): string {
  const checks = new ZnodeChecks(
    { maxBufferBytes: 1000, maxBufferSource: 'members', enforcesQuota: true, areOurs: false },
    NOW_MS,
  )
  const usual = {
    ctime: NOW_MS - 100 * DAY_MS,
    version: 0,
    cversion: 0,
    aversion: 0,
    numChildren: 0,
    dataLength: 0,
    ephemeralOwner: 0n,
  }
  for (const [i, changes] of stats.entries()) {
    const stat = { ...usual, ...changes } as Stat
    checks.znode({ path: `/${i}`, stat, listBytes: 88 + 10 * stat.numChildren })
  }
  return brief(checks.findings())
}

function ofMember(
  outlook: object,
  monitor: object = {},
  ensemble = judgeEnsembleStatus([SERVING]),
): string {
  const member: ExaminedMember = {
    status: ensemble.members[0]!,
    admin: 'zk1:8080',
    monitor: { ...monitor },
    properties: {},
    outlook: { ...outlook },
    isPurging: true,
    certificate: undefined,
  }
  return brief(checkMembers([member], NOW_MS).findings)
}

test('child lists and values near jute.maxbuffer', () => {
  assert.equal(ofZnodes({ numChildren: 60, dataLength: 700 }), '')
  assert.match(
    ofZnodes({ numChildren: 80 }),
    /^warning: The 80 children of \/0 .* 88 % of .* about 10 more/,
  )
  assert.match(ofZnodes({ numChildren: 92 }), /^problem: .* Java clients cannot list them/)
  const values = Array.from({ length: 9 }, (_, i) => ({ dataLength: 900 + i }))
  assert.match(ofZnodes(...values), /^warning: The value of \/8 (.*\n){4}.* 4 more like this\.$/)
  assert.match(
    ofZnodes(...Array.from({ length: 150 }, () => ({ ephemeralOwner: 7n }))),
    /^problem: .* session 0x7 /,
  )
})

test('counters near their end, with the time that is left', () => {
  assert.equal(ofZnodes({ version: 1e9 }, { version: -1, aversion: -1, ctime: 0 }), '')
  assert.match(
    ofZnodes({ version: 1.2e9 }),
    /^warning: The version of \/0 is at 1,200,000,000 .* ends in 79 days/,
  )
  assert.match(ofZnodes({ aversion: -5 }), /^problem: The ACL version of \/0 has reached its end/)
  // Clients see twice the counter, less the children, in 32 bits.
  const queue = { cversion: (2 * 2.1e9 - 3) | 0, numChildren: 3 }
  assert.match(
    ofZnodes(queue),
    /^problem: The sequence counter of \/0 is at 2,100,000,000 .* 2 days/,
  )
})

test('memory and disk are full in so many days', () => {
  const growth = (seconds: number, perDay: number) => ({
    seconds,
    bytes_per_second: perDay / 86_400,
  })
  const disk = { disk_size_bytes: 100 * GIB, disk_free_bytes: 21 * GIB, disk_reserve_bytes: GIB }
  assert.equal(ofMember({ ...disk, disk_growth: [growth(600, 0)] }), '')
  assert.match(
    ofMember({ ...disk, disk_growth: [growth(21_600, 2 * GIB)] }),
    /^warning: .* last 6 hours, it is full in 10 days\.$/,
  )
  assert.equal(ofMember({ ...disk, disk_growth: [growth(600, 2 * GIB), growth(21_600, 0)] }), '')
  assert.match(
    ofMember({ ...disk, disk_growth: [growth(600, 80 * GIB), growth(21_600, 0)] }),
    /^problem: .* full in 6 hours/,
  )
  assert.match(ofMember({ ...disk, disk_growth: [growth(240, 80 * GIB)] }), /^warning: .* 6 hours/)
  const memory = (usedGib: number) => ({
    memory_used_bytes: usedGib * GIB,
    memory_refusal_bytes: 4 * GIB,
  })
  assert.match(
    ofMember({ memory_growth: [growth(21_600, GIB)] }, memory(1)),
    /^problem: The tree takes 1.0 GiB .* in 3 days/,
  )
  assert.match(ofMember({}, memory(3.5)), /^warning: .* It is nearly full\.$/)
  const watches = {
    watches_bytes: GIB,
    watches_max_bytes: 3 * GIB,
    watches_growth: [growth(21_600, GIB)],
  }
  assert.match(ofMember(watches), /^problem: Watches take 1.0 GiB .* in 2 days/)
  assert.match(ofMember({}, memory(4)), /^problem: .* It is full\.$/)
})

test('the first minutes of an application predict nothing about the next weeks', () => {
  const memory = { memory_used_bytes: 2 * 2 ** 20, memory_refusal_bytes: 16 * GIB }
  const after = (seconds: number) =>
    ofMember({ memory_growth: [{ seconds, bytes_per_second: (16 * GIB) / 18 / 86_400 }] }, memory)
  assert.equal(after(85), '')
  assert.equal(after(600), '')
  assert.match(after(21_600), /^warning: .* full in 18 days/)
})

test('a certificate is named in its last month, but not before its usual renewal', () => {
  const check = (lifeDays: number, leftDays: number): string => {
    const untilMs = NOW_MS + leftDays * DAY_MS
    const finding = checkCertificate('It', { fromMs: untilMs - lifeDays * DAY_MS, untilMs }, NOW_MS)
    return brief(finding === undefined ? [] : [finding])
  }
  assert.equal(check(365, 31) + check(3, 1), '')
  assert.match(check(365, 20), /^warning: It expires in 20 days, at 2027-02-04 08:00 UTC/)
  assert.match(check(365, -3), /^problem: It expired 3 days ago/)
})

test('a lost voter, in a text that escapes what others wrote', () => {
  const follower = { ...SERVING, id: 2, srvr: 'Mode: follower\n' }
  const gone = {
    id: 3,
    server: 'zk3:2181',
    isVoter: true,
    srvr: '',
    failure: 'ECONNREFUSED \x1b[2J',
    failureKind: 'refused' as const,
  }
  const text = formatDoctorReport(checkEnsemble(judgeEnsembleStatus([SERVING, follower, gone])))
  assert.match(text, /^Problem: Member 3 refuses connections from here: ECONNREFUSED \\x1b\[2J\.\n/)
  assert.match(
    text,
    /\n\nNot checked: the files .*\nFound 1 problem and no warnings in what was checked\.$/,
  )
})

test('a shortage that the member reports is one problem, which names the holder', () => {
  const reason = 'the tree needs 1 B; session 0x7: its new watches are refused'
  const ensemble = judgeEnsembleStatus([
    { ...SERVING, troubles: { memoryTrouble: reason, memoryShortages: ['tree', 'watches'] } },
  ])
  const outlook = {
    watches_bytes: 1,
    watches_max_bytes: 1,
    most_watches: { session: '0x7', count: 9 },
  }
  const monitor = { memory_used_bytes: 1, memory_refusal_bytes: 1 }
  assert.equal(ofMember(outlook, monitor, ensemble), '')
  assert.match(formatDoctorReport(checkEnsemble(ensemble)), /0x7.*zk du.*that session.*1 problem/s)
  const troubles = {
    memoryTrouble: '9 connections have lowered the limit of the tree',
    memoryShortages: ['crowd'] as const,
  }
  assert.equal(ofMember(outlook, {}, judgeEnsembleStatus([{ ...SERVING, troubles }])), '')
  assert.match(ofMember(outlook), /most watches \(0x7\)/)
})

test('each risky setting or count of a member is one finding', () => {
  const sound: ExaminedMember = {
    status: judgeEnsembleStatus([SERVING]).members[0]!,
    admin: '',
    monitor: {},
    properties: {},
    outlook: {},
    isPurging: undefined,
    certificate: undefined,
  }
  const files = (open: number) => ({
    monitor: { open_file_descriptor_count: open, max_file_descriptor_count: 100 },
  })
  const many = { session: '0x7', count: 100_000 }
  const cases: [Partial<ExaminedMember>, string][] = [
    [files(84), ''],
    [files(85), 'descriptors'],
    [{ isPurging: false }, 'purging'],
    [{ properties: { 'zookeeper.forceSync': 'no' } }, 'force-sync'],
    [{ outlook: { most_ephemerals: many } }, 'ephemerals'],
    [{ outlook: { most_watches: many } }, 'watches'],
    [{ monitor: { memory_clients_bytes: 9, memory_clients_max_bytes: 10 } }, 'memory'],
    [{ certificate: { fromMs: 0, untilMs: NOW_MS } }, 'certificate'],
  ]
  for (const [changes, expected] of cases) {
    assert.equal(
      checkMembers([{ ...sound, ...changes }], NOW_MS)
        .findings.map(each => each.check)
        .join(),
      expected,
    )
  }
  const strict = {
    ...sound,
    properties: { 'jute.maxbuffer': '500', 'zookeeper.enforceQuota': 'true' },
  }
  assert.deepEqual(summarizeServerSettings([sound, strict], undefined), {
    maxBufferBytes: 500,
    maxBufferSource: 'members',
    enforcesQuota: false,
    areOurs: true,
  })
  const out = { ...strict, status: { ...strict.status, isServing: false } }
  assert.equal(summarizeServerSettings([sound, out], undefined).maxBufferBytes, 0xfffff)
})

test('no quorum and a split are problems', () => {
  const sound = judgeEnsembleStatus([SERVING])
  assert.match(brief(checkEnsemble({ ...sound, hasQuorum: false }).findings), /^problem: No quorum/)
  assert.match(brief(checkEnsemble({ ...sound, split: 'Split' }).findings), /^problem: Split/)
})

const voter = (id: number, more: Partial<MemberReplies> = {}): MemberReplies => ({
  ...SERVING,
  id,
  srvr: 'Mode: follower\n',
  ...more,
})
const kindsOf = (findings: readonly Finding[]) =>
  findings.map(({ level, check }) => `${level} ${check}`).join()

test('the state of one member is a problem only if writes or data are at risk', () => {
  const cases: [others: number, Partial<MemberReplies>, string][] = [
    [2, {}, ''],
    [1, {}, 'warning quorum'],
    [4, { srvr: '' }, 'warning quorum'],
    [4, { srvr: '', refusal: 'foreign' }, 'problem quorum'],
    [1, { srvr: '', isVoter: false }, 'warning quorum'],
    [0, { srvr: '' }, 'problem quorum,problem quorum'],
    [1, { srvr: '', isUnlocated: true }, ''],
    [2, { troubles: { diskTrouble: 'hung' } }, 'problem disk'],
    [2, { troubles: { setAside: ['/x'] } }, 'warning disk'],
  ]
  for (const [length, last, expected] of cases) {
    const status = judgeEnsembleStatus([
      ...Array.from({ length }, (_, i) => voter(i)),
      voter(9, last),
    ])
    assert.equal(kindsOf(checkEnsemble(status).findings), expected, JSON.stringify([length, last]))
  }
  assert.match(
    formatDoctorReport(checkEnsemble(judgeEnsembleStatus([SERVING], { gap: 'hidden' }))),
    /^Not checked: .*hidden/,
  )
})

test('a rebalancing is suggested only to an ensemble that is whole', () => {
  const status = judgeEnsembleStatus(
    [301, 1].map((count, i) => voter(i + 1, { srvr: `Mode: follower\nConnections: ${count}\n` })),
  )
  assert.match(brief(checkBalance(status).findings), /^warning: .*1 has 300 .*2 has 0,/)
  const slow = [{ kind: 'cpu', member: 2, others: [], delayMs: 900 }] as const
  for (const fault of [{ hasQuorum: false }, { split: 'two' }, { slow }])
    assert.deepEqual(checkBalance({ ...status, ...fault }).findings, [])
})

test('each member is checked, and what it does not report is named', () => {
  const outlook = { memory_growth: [{ seconds: 60, bytes_per_second: 0 }] }
  const examined = (id: number): ExaminedMember => ({
    status: judgeEnsembleStatus([voter(id)]).members[0]!,
    admin: `zk${id}:9`,
    monitor: {},
    properties: {},
    outlook,
    isPurging: true,
    certificate: { fromMs: 0, untilMs: 2 * NOW_MS },
  })
  const cases: [Partial<ExaminedMember>, RegExp][] = [
    [{}, /^Found no problems and no warnings/],
    [
      { monitor: undefined, outlook: undefined },
      /^Not checked: .*of member 2: .* at zk2:9;.*\nFound/,
    ],
    [{ outlook: undefined }, /^Not checked: memory and disk of member 2.*\nFound/],
    [{ outlook: undefined, isPurging: undefined }, /purging on member 2/],
    [{ outlook: {} }, /^Not checked: growth .* on member 2/],
    [
      { outlook: { certificate_not_before: 0, certificate_not_after: NOW_MS } },
      /^Problem: The certificate of member 2/,
    ],
    [{ outlook: { lost_acls: { count: 1, paths: ['/a'] } } }, /^Problem: On member 2, the ACL/],
    [{ outlook: { most_ephemerals: { session: '0x7', count: 100_000 } } }, /^Warning: Session 0x7/],
  ]
  for (const [changes, expected] of cases)
    assert.match(
      formatDoctorReport(checkMembers([examined(1), { ...examined(2), ...changes }], NOW_MS)),
      expected,
    )
  const silent = { ...examined(2), properties: undefined, outlook: undefined }
  const strict = { ...examined(1), properties: { 'zookeeper.enforceQuota': 'TRUE' } }
  assert.deepEqual(summarizeServerSettings([strict, silent], 7), {
    maxBufferBytes: 7,
    maxBufferSource: 'client',
    enforcesQuota: true,
    areOurs: false,
  })
  assert.deepEqual(summarizeServerSettings([silent], undefined), {
    maxBufferBytes: 0xfffff,
    maxBufferSource: 'default',
    enforcesQuota: undefined,
    areOurs: false,
  })
})

test('the fastest growth decides, and a week separates problems from warnings', () => {
  const forecast = (...days: number[]) =>
    ofMember(
      {
        memory_growth: days.map(each => ({
          seconds: 86_400,
          bytes_per_second: GIB / 86_400 / each,
        })),
      },
      { memory_used_bytes: GIB, memory_refusal_bytes: 2 * GIB },
    )
  assert.match(forecast(20, 6, 9), /^problem: .* in 6 days/)
  assert.match(forecast(8), /^warning/)
  assert.equal(forecast(31), '')
})

test('a size or a counter is a warning near its limit, and a problem beyond it', () => {
  const cases: [Partial<Stat>, RegExp][] = [
    [{ dataLength: 750 }, /^warning/],
    [{ dataLength: 1000 }, /^warning/],
    [{ dataLength: 1001 }, /^problem/],
    [{ version: 1.7e9, ctime: 1 }, /^warning/],
    [{ version: 2.14e9, ctime: 1 }, /^problem/],
    [{ version: -1 }, /^problem/],
    [{ version: 1000, ctime: NOW_MS - 1 }, /^$/],
  ]
  for (const [stat, expected] of cases) assert.match(ofZnodes(stat), expected)
  assert.match(
    ofZnodes({ version: 2e9, ctime: 1 }, { version: 1e9, ctime: NOW_MS - DAY_MS }),
    /^problem.*\nwarning/,
  )
  assert.equal(
    ofZnodes(
      ...Array.from({ length: 300 }, (_, i) => ({ ephemeralOwner: BigInt(i < 150 ? 0 : i) })),
    ),
    '',
  )
})

test('a merged report loses nothing, and begins with the problems', () => {
  const { findings, unchecked } = mergeDiagnoses(
    (['warning', 'problem'] as const).map(level => ({
      findings: [{ level, check: 'disk', text: '', remedy: '' }],
      unchecked: [level],
    })),
  )
  assert.deepEqual([kindsOf(findings), unchecked.length], ['problem disk,warning disk', 2])
})
