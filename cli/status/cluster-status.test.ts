import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMemberReport } from '../../lib/wire/status/member-report.ts'
import { type ClusterCondition, clusterStatus, formatClusterStatus } from './cluster-status.ts'

function condition(type: string, status: string, message: string = ''): ClusterCondition {
  const lastTransitionTime = '2026-12-22T04:00:00Z'
  return { type, status, reason: 'Because', message, lastTransitionTime }
}

function words(state: string | undefined, zxid: string, refusal?: string) {
  const monitor = state === undefined ? {} : { server_state: state, num_alive_connections: 4 }
  return readMemberReport({ last_zxid: zxid, refusal }, monitor)
}

const REPORT = {
  summary: '2 of 3 voters serve',
  conditions: [
    condition('Ready', 'False', 'zk-2 stays out'),
    condition('QuorumAvailable', 'True'),
    condition('Degraded', 'False'),
    condition('DataAtRisk', 'True', 'zk-2 \x1b[31mhas a wrong disk'),
  ],
  members: [
    { id: 1, pod: 'zk-0', role: 'leader', voter: true, ready: true, zxid: '0x100000001', lag: 0 },
    { id: 2, pod: 'zk-1', role: 'follower', voter: true, ready: true, zxid: '0x100000001', lag: 0 },
    { id: 3, pod: 'zk-2', role: 'looking', voter: true, ready: false },
  ],
}

test('the status comes from the members, or from the operator if they were not asked', () => {
  const told = new Map([
    ['zk-1', words('leader', '0x100000009')],
    ['zk-2', words(undefined, '0x100000004', 'the data is of another ensemble')],
  ])
  const status = clusterStatus(REPORT, told, 'zk-0: forbidden')
  assert.deepEqual(
    status.members.map(({ role, behind, isAsked }) => [role, behind, isAsked]),
    [
      ['leader', 0, false],
      ['leader', 0, true],
      ['not serving', 5, true],
    ],
  )
  assert.equal(status.hasQuorum, true)
  const text = formatClusterStatus(status)
  assert.deepEqual(text.split('\n').slice(5, -1), [
    'Problem: DataAtRisk is True since 2026-12-22T04:00:00Z (Because): zk-2 \\x1b[31mhas a wrong disk',
    'Problem: Member 3 (zk-2) stays out of the ensemble: the data is of another ensemble. If one more voter fails, writes stop.',
    '2 of 4 conditions are good, but not Ready, DataAtRisk. 2 of 3 voters serve',
  ])
  assert.match(text, /may be out of date: zk-0: forbidden$/)
})

test('a cluster without a status has no quorum', () => {
  const status = clusterStatus({}, new Map(), null)
  assert.deepEqual([status.hasQuorum, status.members], [false, []])
  assert.match(formatClusterStatus(status), /0 of 0 conditions are good\.$/)
})

test('a lost quorum, a pause and a split of a cluster are shown', () => {
  const conditions = [
    condition('QuorumAvailable', 'False'),
    condition('Paused', 'True'),
    condition('UpgradeInProgress', 'True'),
    condition('Degraded', 'Unknown'),
  ]
  const told = new Map([
    ['zk-2', words('follower', '0x7')],
    ['zk-1', readMemberReport({ split: 'two' })],
    ['zk-0', words('leader', '0xa')],
  ])
  const members = REPORT.members.map(each => ({ ...each, lag: 9, zxid: '0x1' }))
  const status = clusterStatus({ members, conditions }, told, null)
  assert.equal(status.hasQuorum, false)
  assert.match(
    formatClusterStatus(status),
    /zk-2 +follower +yes +no +3 +0x7 +4\n\nProblem: [^\n]*zk-1 says: two\.\n.*0 of 4/s,
  )
})

test('lost disks are named first and once, without the conditions that follow from them', () => {
  const lost = 'zk-0 and zk-1 lost their disks'
  const choice = `${lost}, which leaves no quorum; to keep the data of zk-2: kubectl patch`
  const conditions = [
    { ...condition('Ready', 'False', choice), reason: 'QuorumLost' },
    { ...condition('QuorumAvailable', 'False', `${choice}; no leader`), reason: 'QuorumLost' },
    { ...condition('FaultTolerant', 'Unknown', 'it is unknown'), reason: 'NoLeader' },
    { ...condition('ScaleAllowed', 'False', 'nothing is settled'), reason: 'NotSettled' },
    { ...condition('DataAtRisk', 'True', 'two disks are gone'), reason: 'DiskLost' },
    { ...condition('Degraded', 'True', choice), reason: 'QuorumLost' },
  ]
  const members = REPORT.members.map(each => ({ ...each, role: 'unreachable', ready: false }))
  for (const answers of [new Map(), new Map([['zk-2', words(undefined, '0x7')]])]) {
    const text = formatClusterStatus(clusterStatus({ members, conditions }, answers, null))
    const problems = text.split('\n').filter(line => line.startsWith('Problem: '))
    assert.match(problems[0]!, /lost their disks.*kubectl patch/)
    assert.equal(problems.filter(line => line.includes(' since 2026')).length, 1)
  }
})

test('the reasons decide which conditions repeat each other, and not the messages', () => {
  const shown = (...rows: readonly string[]) => {
    const conditions = rows.map(row => {
      const [type = '', status = '', reason = ''] = row.split(' ')
      return { ...condition(type, status, 'the same words'), reason }
    })
    return formatClusterStatus(clusterStatus({ conditions }, new Map(), null)).match(/^\w+: \w+/gm)
  }
  assert.deepEqual(shown('MembersAligned False Growing', 'StorageHealthy False Growing'), [
    'Problem: MembersAligned',
    'Problem: StorageHealthy',
  ])
  assert.deepEqual(shown('StorageHealthy False CannotWrite', 'Degraded True CannotWrite'), [
    'Problem: Degraded',
  ])
  assert.deepEqual(shown('QuorumAvailable Unknown Stopped', 'Stopped True Stopped'), [
    'Warning: Stopped',
  ])
})
