import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMemberReport } from '../../lib/wire/status/member-report.ts'
import { formatTopTable, loadsFromSamples, type MemberSample } from './top.ts'
import { rankingLines } from './top-ranking.ts'

function srvr(mode: string, zxid: string, received: number): string {
  const counts = `Latency min/avg/max: 0/1.26/9\nReceived: ${received}\nSent: 1\nConnections: 4`
  return `Zookeeper version: 3.9\n${counts}\nOutstanding: 0\nZxid: ${zxid}\nMode: ${mode}\nNode count: 7\n`
}

function reportOf(monitor: Record<string, unknown>) {
  return readMemberReport({ last_zxid: '0x100000020' }, monitor)
}

function sample(id: number, atMs: number, parts: Partial<MemberSample>): MemberSample {
  const base = { srvr: '', failure: undefined, report: undefined }
  return { atMs, id, server: `zk${id}:2181`, ...base, ...parts }
}

const BEFORE = [
  sample(1, 0, {
    srvr: srvr('leader', '0x100000010', 10),
    report: reportOf({
      server_state: 'leader',
      cnt_readlatency: 100,
      cnt_updatelatency: 10,
      global_sessions: 3,
    }),
  }),
  sample(2, 0, { srvr: srvr('follower', '0x10000000c', 10) }),
]
const AFTER = [
  sample(1, 2000, {
    srvr: srvr('leader', '0x100000020', 60),
    report: reportOf({
      server_state: 'leader',
      cnt_readlatency: 300,
      cnt_updatelatency: 11,
      global_sessions: 3,
      p99_readlatency: 2,
      p99_updatelatency: 5,
    }),
  }),
  sample(2, 2000, { srvr: srvr('follower', '0x10000001c', 30) }),
  sample(3, 2000, { failure: 'connect \x1b[31mECONNREFUSED' }),
]

test('rates are computed from two samples: of requests, or of all messages', () => {
  const [leader, follower, missing] = loadsFromSamples(AFTER, BEFORE)
  assert.deepEqual([leader?.readsPerSecond, leader?.writesPerSecond], [100, 0.5])
  assert.deepEqual([leader?.latencyP99Ms, leader?.latencyMs, leader?.sessions], [5, 1.26, 3])
  assert.deepEqual([follower?.messagesPerSecond, follower?.behind], [10, 4])
  assert.equal(missing?.connections, null)
  const [restarted] = loadsFromSamples(BEFORE, AFTER)
  assert.equal(restarted?.readsPerSecond, null)
})

test('the table fits the terminal, and text of other users is escaped', () => {
  const loads = loadsFromSamples(AFTER, BEFORE)
  const wide = formatTopTable(loads)
  assert.match(wide, /^3 sessions, 101 requests\/s\n\nMEMBER {2}SERVER {4}ROLE/)
  assert.match(wide, /\n3 {7}zk3:2181 {2}not reachable {2}- /)
  assert.match(wide, /\n3 is not reachable: connect \\x1b\[31mECONNREFUSED\n\* all messages/)
  assert.match(wide, /\n2 .* 10\* /)
  for (const columns of [10, 30, 60, 90]) {
    const lines = formatTopTable(loads, { columns, rows: 5 }).split('\n')
    assert.equal(lines.length, 5)
    assert.ok(lines.every(line => line.length <= columns))
  }
  assert.match(
    formatTopTable(loads.slice(0, 2), { columns: 30, rows: 9 }),
    /MEMBER {2}ROLE {6}READS\/S$/m,
  )
})

test('answers of the AdminServer are sufficient', () => {
  const told = reportOf({ server_state: 'leader', num_alive_connections: 2, znode_count: 9 })
  const [alone, out] = loadsFromSamples(
    [sample(1, 0, { report: told }), sample(2, 0, { report: reportOf({}) })],
    [],
  )
  assert.deepEqual(
    [alone?.role, alone?.behind, alone?.connections, alone?.znodes],
    ['leader', 0, 2, 9],
  )
  assert.equal(out?.role, 'not serving')
})

test('each figure is in its column, and a reset counter gives no rate', () => {
  assert.match(
    formatTopTable(loadsFromSamples(AFTER, BEFORE.toReversed())),
    /leader +0 +4 +100 +0\.5 +1\.3 +5 +7\n/,
  )
  assert.equal(loadsFromSamples(BEFORE, AFTER)[1]?.messagesPerSecond, null)
  assert.equal(loadsFromSamples(AFTER.toReversed(), [])[1]?.behind, 4)
  assert.match(loadsFromSamples([sample(9, 0, { isUnlisted: true })], [])[0]!.role, /^observer: /)
})

test('the column has only the name of a role, and its reason gets a line below the table', () => {
  const loads = loadsFromSamples([sample(2, 0, { failure: 'no route' })], [])
  assert.match(formatTopTable(loads), / not reachable +-.*\n\n2 is not reachable: no route$/)
})

test('clients and paths share the rows, and a narrow terminal keeps the sorted figure', () => {
  const row = {
    requests: 10.6,
    writes: 2.5,
    bytes: 3,
    watches: 4,
    events: 5,
    member: 2,
    session: '0x7',
    address: 'a:1',
    path: '/\x1b',
    below: false,
  }
  const top = {
    isMeasured: true,
    clients: [row, row],
    paths: [row, row],
    missing: [1, 3].map(member => ({ member, reason: 'old' })),
  }
  assert.deepEqual(
    rankingLines(top, 'writes', 80, 8).map(line => line.replaceAll(/ +/g, ' ')),
    [
      '',
      'REQUESTS/S WRITES/S v BYTES/S MEMBER SESSION CLIENT',
      '11 2.5 3 B 2 0x7 a:1',
      '',
      'REQUESTS/S WRITES/S v BYTES/S PATH',
      '11 2.5 3 B /\\x1b',
      '',
      'No clients and paths of member 1, 3: old',
    ],
  )
  assert.match(rankingLines(top, 'writes', 100, 8).join(), /WATCHES.*EVENTS/)
  assert.deepEqual(rankingLines(top, 'writes', 80, -1), [])
})
