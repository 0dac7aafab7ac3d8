import assert from 'node:assert/strict'
import { test } from 'node:test'
import { healthyChecks } from '../../lib/verdicts/ok-to-stop/testing/checks.ts'
import { judgeStops } from '../../lib/verdicts/ok-to-stop/verdict.ts'
import type { SelfCheck } from '../../lib/wire/status/self-check.ts'
import { okToStopResult } from './ok-to-stop.ts'
import { allVotersServe, judgeEnsembleStatus, type MemberReplies, withVerdicts } from './status.ts'
import { statusText } from './status-text.ts'

function srvr(mode: string, zxid: string): string {
  return `Zookeeper version: 3.9.6\nConnections: 2\nZxid: ${zxid}\nMode: ${mode}\nNode count: 5\n`
}

function member(id: number, srvr: string, more: Partial<MemberReplies> = {}): MemberReplies {
  return { id, server: `zk${id}:2181`, isVoter: true, srvr, ...more }
}

const OUT = 'This ZooKeeper instance is not currently serving requests\n'

test('status shows the lag of each member, and how many voters may fail', () => {
  const status = judgeEnsembleStatus([
    member(1, srvr('leader', '0x500000010')),
    member(2, srvr('follower', '0x50000000c')),
    member(3, srvr('follower', '0x400000077')),
    member(4, srvr('observer', '0x500000011'), { isVoter: false }),
  ])
  assert.deepEqual(
    status.members.map(({ behind }) => behind),
    [0, 4, 16, 0],
  )
  assert.deepEqual([status.voters, status.hasQuorum, status.margin], [3, true, 1])
  const lines = statusText(status).split('\n')
  assert.equal(lines[2], '2       zk2:2181  follower  4       0x50000000c  2        Apache 3.9.6')
  assert.match(lines.at(-2) ?? '', /^Not checked: the files and connections of members 1, 2/)
  assert.equal(
    lines.at(-1),
    'Quorum: 3 of 3 voters serve; 1 of them may fail, as far as could be checked.',
  )
})

test('a member with the wrong disk is listed with the reason', () => {
  const reason = 'the data here is of epoch 9\u001b[2J, the ensemble is in epoch 5'
  const status = judgeEnsembleStatus([
    member(1, srvr('leader', '0x1')),
    member(2, srvr('follower', '0x1')),
    member(3, OUT, { refusal: reason }),
  ])
  assert.deepEqual([status.hasQuorum, status.margin], [true, 0])
  const text = statusText(status)
  assert.match(
    text,
    /^Problem: Member 3 stays out of the ensemble: the data here is of epoch 9\\x1b/m,
  )
  assert.match(text, /2 of 3 voters serve; none of them may fail/)
})

test('data that was set aside and a full disk are named, also of a member that serves', () => {
  const troubles = { setAside: ['/data/set-aside/x'], diskTrouble: 'it is full' }
  const source = { admin: 'zk1:8080', id: 1 }
  const status = judgeEnsembleStatus([member(1, srvr('leader', '0x1'), { source, troubles })])
  assert.match(
    statusText(status),
    /^Problem: Member 1 has a disk problem: it is full\.\n.*\nWarning: Member 1 has set data aside: \/data\/set-aside\/x\.$/m,
  )
  assert.deepEqual(status.members[0]?.disk, {
    ...source,
    setAside: troubles.setAside,
    trouble: 'it is full',
  })
})

test('a member that is short of memory is named', () => {
  const troubles = { memoryTrouble: 'the tree is full' }
  const text = statusText(judgeEnsembleStatus([member(1, srvr('leader', '0x1'), { troubles })]))
  assert.match(text, /Member 1 is short of memory: the tree is full\.$/m)
})

test('a server whose own AdminServer states another id has the wrong myid', () => {
  const reports = { source: { admin: 'zk3:8080', id: 1 }, troubles: { joinTrouble: 'in use' } }
  const said = (more: Partial<MemberReplies>): string => {
    const two = [member(1, srvr('leader', '0x1')), member(2, srvr('follower', '0x1'))]
    return statusText(judgeEnsembleStatus([...two, member(3, OUT, { ...reports, ...more })]))
  }
  assert.match(said({}), /\n\nProblem: Member 3 has the wrong myid: .* says that it is member 1\./)
  assert.doesNotMatch(said({}), /cannot join/)
})

test('members that end our connections are not said to have lost their quorum', () => {
  const failure = 'the server ended the connection'
  const text = statusText(judgeEnsembleStatus([1, 2, 3].map(id => member(id, '', { failure }))))
  assert.match(text, /maxClientCnxns.*\nIt is unknown whether there is a quorum/)
})

test('full disks are one finding, and no member is to be started', () => {
  const full = [1, 2, 3].map(id => member(id, OUT, { troubles: { diskTrouble: 'it is full' } }))
  assert.match(
    statusText(judgeEnsembleStatus(full)),
    /\n\nProblem: Members 1, 2 and 3 have a disk problem.*\n.*\nNo quorum: .* Solve the disk/,
  )
})

test('without a quorum the missing voters are counted', () => {
  const down = { failure: 'connect ECONNREFUSED', failureKind: 'refused' } as const
  const status = judgeEnsembleStatus([member(1, OUT), member(2, '', down), member(3, '', down)])
  assert.deepEqual([status.hasQuorum, status.servingVoters], [false, 0])
  const text = statusText(status)
  assert.match(text, /not reachable: connect ECONNREFUSED/)
  assert.match(text, /No quorum: 0 of 3 voters serve; writes need 2 more.*`zk recover` first/)
})

test('without self-checks, a member that serves proves a quorum with those out of reach', () => {
  const silent = member(1, '', { failure: 'timed out', failureKind: 'timedOut' })
  const down = member(3, '', { failure: 'ECONNREFUSED', failureKind: 'refused' })
  for (const mode of ['leader', 'follower']) {
    const answers = [silent, member(2, srvr(mode, '0x1')), down]
    const text = statusText(judgeEnsembleStatus(answers))
    assert.match(text, /There is a quorum, although zk reaches only 1 of 3 voters\.$/)
    assert.equal(judgeEnsembleStatus(answers, { isRefusing: true }).hasQuorum, false)
  }
  const followers = [2, 3].map(id => member(id, srvr('follower', '0x1')))
  const status = judgeEnsembleStatus([silent, ...followers])
  assert.doesNotMatch(statusText(status), /writes stop/)
  const { text, exitCode } = okToStopResult(status.stops, undefined, '')
  assert.doesNotMatch(String(text), /does not serve|repair/)
  assert.equal(exitCode, 1, 'no answer may rely on a member that was not reached')
})

test('members that were not asked are not counted', () => {
  const gap = 'others may'
  const down = judgeEnsembleStatus([member(1, OUT)], { gap })
  assert.deepEqual([down.hasQuorum, down.margin], [false, undefined])
  assert.match(statusText(down), /No quorum was found; others may\.$/)
  const up = judgeEnsembleStatus([member(1, srvr('follower', '0x1'))], { gap: 'no way there' })
  assert.equal(up.hasQuorum, true)
  const late = judgeEnsembleStatus([member(1, srvr('leader', '0x1'))], { gap, isRefusing: true })
  assert.equal(late.hasQuorum, false)
  const busy = ['leader', 'follower', 'follower'].map((mode, i) => member(i + 1, srvr(mode, '0x1')))
  assert.equal(judgeEnsembleStatus(busy, { gap, isRefusing: true }).hasQuorum, true)
  assert.match(statusText(up), /There is a quorum; no way there\.$/)
})

test('a standalone server beside a leader is a split, in which no member is behind', () => {
  const modes = ['standalone', 'follower', 'leader']
  const status = judgeEnsembleStatus(modes.map((mode, i) => member(i + 1, srvr(mode, '0x5'))))
  assert.match(status.split ?? '', /zk1:2181 runs standalone/)
  assert.ok(status.members.every(({ behind }) => behind === undefined))
  assert.equal(judgeEnsembleStatus([member(1, srvr('standalone', '0x5'))]).split, undefined)
})

test('the voters that the leader states count, not those of a file', () => {
  const answers = [member(1, srvr('leader', '0x5')), member(2, ''), member(3, '')]
  assert.match(
    statusText(judgeEnsembleStatus(answers, { voterIds: [1] })),
    /^Quorum: 1 of 1 voters/m,
  )
})

test('a voter that observes the present epoch counts as a voter', () => {
  const answers = ['observer', 'follower', 'leader'].map((mode, i) => {
    return { id: i + 1, server: `host${i}:2181`, isVoter: true, srvr: `Mode: ${mode}\n` }
  })
  assert.match(
    statusText(judgeEnsembleStatus(answers, { voterIds: [1, 2, 3] })),
    /^Quorum: 3 of 3 voters/m,
  )
})

test('status tells our members from those of Apache', () => {
  const stated = ['3.8.0-5a02a05', '3.9.6-zkcluster-0.3.0-1a2b', '3.9.6-zkcluster-1.0.0-rc.1']
  const answers = stated.map((text, i) => member(i, `Zookeeper version: ${text}, built on 2026\n`))
  assert.deepEqual(
    judgeEnsembleStatus([...answers, member(3, OUT)]).members.map(({ version }) => version),
    ['Apache 3.8.0', 'zkcluster 0.3.0', 'zkcluster 1.0.0-rc.1', undefined],
  )
})

test('a rolling restart continues only when all voters are known to serve one ensemble', () => {
  const two = [member(1, srvr('leader', '0x1')), member(2, srvr('follower', '0x1'))]
  assert.ok(allVotersServe(judgeEnsembleStatus([...two, member(3, OUT, { isVoter: false })])))
  assert.ok(!allVotersServe(judgeEnsembleStatus([...two, member(3, OUT)])))
  assert.ok(!allVotersServe(judgeEnsembleStatus(two, { gap: 'the others are unknown' })))
  assert.ok(!allVotersServe(judgeEnsembleStatus([...two, member(3, srvr('leader', '0x1'))])))
})

test('only voters that take part count for the quorum', () => {
  const two = [member(1, srvr('follower', '0x1')), member(2, srvr('leader', '0x3'))]
  const cases: [MemberReplies[], hasQuorum: boolean, margin: number | undefined][] = [
    [[member(3, OUT), member(4, OUT)], false, -1],
    [[member(3, srvr('read-only', '0x1'))], true, 0],
    [[member(3, srvr('observer', '0x1'))], true, 0],
    [[member(3, 'srvr is not executed because it is not in the whitelist.\n')], true, 1],
    [[member(3, '', { isUnlocated: true })], true, undefined],
  ]
  for (const [others, ...expected] of cases) {
    const { hasQuorum, margin, members } = judgeEnsembleStatus([...two, ...others])
    assert.deepEqual([hasQuorum, margin, members[0]?.behind], [...expected, 2])
  }
  assert.match(
    statusText(judgeEnsembleStatus([...two, member(3, OUT), member(4, OUT)], { hasGroups: true })),
    /^Quorum: 2 of 4 voters serve\.$/m,
  )
})

test('two addresses without ids may be one server, and are no split', () => {
  for (const mode of ['leader', 'standalone']) {
    const both = [1, 2].map(id => member(id, srvr(mode, '0x1')))
    assert.match(statusText(judgeEnsembleStatus(both)), /split into two/)
    assert.equal(
      judgeEnsembleStatus(both.map(each => ({ ...each, id: undefined }))).split,
      undefined,
    )
  }
})

test('status says that members wait for a recovery only if all voters do', () => {
  const waiting = member(1, OUT, { refusal: 'foreign' })
  assert.match(
    statusText(judgeEnsembleStatus([waiting, member(2, OUT, { isVoter: false })])),
    /waiting for you/,
  )
  assert.match(statusText(judgeEnsembleStatus([waiting, member(2, OUT)])), /read their logs/)
})

/** Five voters that all say that they serve, with the verdicts for their self-checks. */
function examined(change: (check: SelfCheck) => SelfCheck) {
  const checks = healthyChecks([1, 2, 3, 4, 5], 5).map(change)
  const stops = judgeStops({
    membership: undefined,
    members: checks.map(check => ({ id: check.id, check })),
  })
  return withVerdicts(
    judgeEnsembleStatus(checks.map(({ id, role }) => member(id, srvr(role, '0x1')))),
    stops,
  )
}

test('a follower that the leader has lost is not counted, although it says that it follows', () => {
  const status = examined(check => ({
    ...check,
    followers: check.followers.filter(({ id }) => id !== 4),
  }))
  const text = statusText(status)
  assert.match(text, /^4 .* cut off from the leader .*\n[^]*Member 4 does not serve/m)
  assert.match(text, /4 of 5 voters serve; 1 of them may fail\.$/)
  assert.ok(!allVotersServe(status))
})

test('the last line does not let a member fail without saying that it would not come back', () => {
  const status = examined(check => (check.id === 2 ? { ...check, startProblem: 'a typo' } : check))
  assert.match(statusText(status), /2 of them may fail, but member 2 would not come back\.$/)
})

test('every reason has a line of its own, however many there are', () => {
  const blocked = { election: 'timed out', quorum: 'timed out' }
  const status = examined(check => ({
    ...check,
    peers: check.peers.map(peer => ({ ...peer, now: blocked, afterRestart: blocked })),
  }))
  for (const text of [statusText(status), okToStopResult(status.stops, undefined, '').text]) {
    const lines = String(text).match(
      /^(Problem: |  )?Member \d cannot open a new connection to member \d: timed out\.$/gm,
    )
    assert.equal(lines?.length, 5 * 4, String(text))
  }
})

test('the state of a member follows from the kind of its failure, whatever the text says', () => {
  const kinds = ['refused', 'timedOut', 'unresolved', 'closed', 'tls'] as const
  const { members } = judgeEnsembleStatus(
    kinds.map((failureKind, i) => member(i, '', { failure: 'ECONNREFUSED', failureKind })),
  )
  assert.deepEqual(
    members.map(({ state }) => state),
    ['down', 'silent', 'silent', 'closing', 'closing'],
  )
})
