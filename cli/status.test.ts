import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  allVotersServe,
  judgeEnsembleStatus,
  type MemberReplies,
  statusText,
  UNKNOWN_PORT_TEXT,
} from './status.ts'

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
  const refusal = { admin: 'zk3:8080', reason }
  const status = judgeEnsembleStatus([
    member(1, srvr('leader', '0x1')),
    member(2, srvr('follower', '0x1')),
    member(3, OUT, { refusal }),
  ])
  assert.deepEqual([status.hasQuorum, status.margin], [true, 0])
  const text = statusText(status)
  assert.match(
    text,
    /^The member of the AdminServer zk3:8080 stays out because of its disk: the data here is of epoch 9\\x1b/m,
  )
  assert.match(text, /2 of 3 voters serve; none of them may fail/)
})

test('data that was set aside and a full disk are named, also of a member that serves', () => {
  const disk = { admin: 'zk1:8080', setAside: ['/data/set-aside/x'], trouble: 'it is full' }
  const text = statusText(judgeEnsembleStatus([member(1, srvr('leader', '0x1'), { disk })]))
  assert.match(
    text,
    /^The member of the AdminServer zk1:8080 has set data aside in \/data\/set-aside\/x;/m,
  )
  assert.match(text, /zk1:8080 reports a disk problem: it is full$/m)
})

test('a member that is short of memory is named', () => {
  const memory = { admin: 'zk1:8080', reason: 'the tree is full' }
  const text = statusText(judgeEnsembleStatus([member(1, srvr('leader', '0x1'), { memory })]))
  assert.match(text, /zk1:8080 is short of memory: the tree is full$/m)
})

test('without a quorum the missing voters are counted', () => {
  const failure = 'connect ECONNREFUSED'
  const status = judgeEnsembleStatus([
    member(1, OUT),
    member(2, '', { failure }),
    member(3, '', { failure }),
  ])
  assert.deepEqual([status.hasQuorum, status.servingVoters], [false, 0])
  const text = statusText(status)
  assert.match(text, /not reachable: connect ECONNREFUSED/)
  assert.match(text, /No quorum: 0 of 3 voters serve; writes need 2 more.*`zk recover` first/)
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
    [[member(3, '', { failure: UNKNOWN_PORT_TEXT })], true, undefined],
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
  const waiting = member(1, OUT, { refusal: { admin: '', reason: 'foreign' } })
  assert.match(
    statusText(judgeEnsembleStatus([waiting, member(2, OUT, { isVoter: false })])),
    /waiting for you/,
  )
  assert.match(statusText(judgeEnsembleStatus([waiting, member(2, OUT)])), /Start the members/)
})
