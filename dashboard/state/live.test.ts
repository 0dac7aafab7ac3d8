import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { formatDuration } from '../../lib/base/amounts.ts'
import { healthyChecks } from '../../lib/verdicts/ok-to-stop/testing/checks.ts'
import type { Member } from '../../lib/wire/status/live.ts'
import { type SelfCheck, selfCheckFields } from '../../lib/wire/status/self-check.ts'
import { member } from '../testing/members.ts'
import { fallbackMembers, mostUrgentAdvice, transactionsBehindLeader } from './ensemble.ts'
import { liveFindings } from './findings.ts'
import {
  addChartSample,
  applyLiveMessage,
  INITIAL_LIVE_STATE,
  type LiveEnsembleState,
  markLinkLost,
} from './live.ts'
import { chartColumns, formatFigure, METRICS, reportedMetrics } from './load.ts'
import { countQuorum, quorumCaption } from './quorum.ts'

function liveOf(members: readonly Member[]): LiveEnsembleState {
  return applyLiveMessage(INITIAL_LIVE_STATE, {
    type: 'state',
    self: 1,
    isWritable: true,
    members,
    events: [],
  })
}

const THREE = [member(1, 'leading'), member(2, 'following'), member(3, 'following')]

test('a message updates the members that it contains, and new events come first', () => {
  const changed = member(2, 'down')
  let live = applyLiveMessage(liveOf(THREE), { type: 'members', members: [changed] })
  deepEqual(live.members, [THREE[0], changed, THREE[2]])
  for (const atMs of [1, 2]) {
    live = applyLiveMessage(live, {
      type: 'event',
      event: { atMs, member: atMs, kind: 'down', text: '' },
    })
  }
  deepEqual(
    live.events.map(({ atMs }) => atMs),
    [2, 1],
  )
  equal(markLinkLost(live).link, 'lost')
  equal(markLinkLost(INITIAL_LIVE_STATE).link, 'waiting')
})

test('of simultaneous events, the last comes first', () => {
  const events = ['one', 'two'].map(text => ({ atMs: 5, member: 1, kind: 'role', text }) as const)
  const live = applyLiveMessage(INITIAL_LIVE_STATE, {
    type: 'state',
    self: 1,
    isWritable: false,
    members: [],
    events,
  })
  deepEqual(
    live.events.map(({ text }) => text),
    ['two', 'one'],
  )
})

test('samples become columns of the chart, with a gap while the connection is lost', () => {
  const live = addChartSample(markLinkLost(addChartSample(liveOf(THREE), 1000)), 2000)
  deepEqual(chartColumns(live.samples, [1, 3], METRICS.connections), [
    [1, 2],
    [12, null],
    [36, null],
  ])
  let long = live
  for (let i = 0; i < 700; i++) long = addChartSample(long, i)
  equal(long.samples.length, 600)
})

test('quorum and lag', () => {
  const observer = member(4, 'observing')
  deepEqual(countQuorum(liveOf([...THREE, observer])), {
    voters: 3,
    active: 3,
    needed: 2,
    spare: 1,
    isCertain: false,
  })
  const behind = member(2, 'following', { zxid: '0x300000002' })
  const idle = { writesPerSecond: 0 }
  const leader = member(1, 'leading', idle)
  equal(transactionsBehindLeader(behind, [leader, member(3, 'following', idle)]), 64)
  // Reports of one second, and clients that write through another member than the leader.
  equal(
    transactionsBehindLeader(behind, [leader, member(3, 'following', { writesPerSecond: 32 })]),
    0,
  )
  equal(transactionsBehindLeader(member(2, 'following', { zxid: '0x200000002' }), THREE), undefined)
})

test("the members' self-checks decide whether a voter may fail", () => {
  const adviceWith = (checks: readonly SelfCheck[]): string => {
    const message = {
      type: 'selfChecks',
      membership: null,
      checks: checks.map(selfCheckFields),
    } as const
    const { tone, text, action } = mostUrgentAdvice(applyLiveMessage(liveOf(THREE), message))
    return `${tone}: ${text} ${action}`
  }
  const checks = healthyChecks([1, 2, 3], THREE.find(({ role }) => role === 'leading')!.id)
  match(adviceWith(checks), /^good: .* can tolerate the failure of 1 voter\.$/)
  match(
    adviceWith(
      checks.map(check => (check.id === 2 ? { ...check, startProblem: 'a \u001b typo' } : check)),
    ),
    /^warn: Member 2 would not come back\. A \\\S+ typo\. Correct/,
  )
})

/** Member 3 leads, and no new connection to member 2 works. */
function withMuteFollower(second: Member): LiveEnsembleState {
  const mute = { election: 'no answer', quorum: 'no answer' }
  const checks = healthyChecks([1, 2, 3], 3).map(check => ({
    ...check,
    peers: check.peers.map(peer =>
      peer.id === 2 ? { ...peer, now: mute, afterRestart: mute } : peer,
    ),
  }))
  const live = liveOf([member(1, 'following'), second, member(3, 'leading')])
  return applyLiveMessage(live, {
    type: 'selfChecks',
    membership: null,
    checks: checks.map(selfCheckFields),
  })
}

test('a member that hangs is not judged by its last self-check', () => {
  const { findings } = liveFindings(withMuteFollower(member(2, 'down', { isHung: true })))
  deepEqual(
    findings.map(({ text }) => text),
    ['Member 2 does not answer. If one more voter fails, writes stop.'],
  )
})

test('the quorum line says where its margin comes from, if the count does not explain it', () => {
  equal(quorumCaption(countQuorum(liveOf(THREE))), '3 of 3 voters active, 2 needed:')
  const counts = { ...countQuorum(liveOf(THREE)), spare: 0 }
  equal(quorumCaption(counts), '3 of 3 voters active. By their latest self-checks:')
})

test('the advice names the problem and the remedy', () => {
  const said = (...members: readonly Member[]): string => {
    const { tone, text, action } = mostUrgentAdvice(liveOf(members))
    return `${tone}: ${text} ${action}`
  }
  const [one, two, three] = THREE as [Member, Member, Member]
  equal(
    said(one, two, three),
    'good: All 3 members are running and in sync. The ensemble can tolerate the failure of 1 voter, as far as could be checked.',
  )
  equal(
    said(one, two, member(3, 'down')),
    'warn: Member 3 is down. If one more voter fails, writes stop. Read the end of the log, which says why a member has stopped, and start it again.',
  )
  match(
    said(member(1, 'looking'), member(2, 'down'), member(3, 'down')),
    /^bad: Members 2 and 3 are down\. Read/,
  )
  equal(
    said(member(1, 'looking'), member(2, 'looking'), member(3, 'down')),
    'busy: Member 3 is down. The others are electing a leader. ' +
      'Writes are paused during the election, which usually takes less than a second.',
  )
  equal(
    said(
      one,
      two,
      member(3, 'following', {
        refusal: 'its AdminServer does not answer',
        lacksAdminServer: true,
      }),
    ),
    'warn: No metrics from member 3: its AdminServer does not answer. ' +
      'Check what answers at that address, and whether it needs HTTPS. To use another address, set dashboard.members in zoo.cfg.',
  )
  equal(
    said(one, two, member(3, 'looking', { refusal: 'disk\u001b[31m full' })),
    'warn: Member 3 stays out of the ensemble. Disk\\x1b[31m full. If one more voter fails, writes stop.',
  )
  equal(
    said(one, member(2, 'following', { fsyncMs: { p99: 250, recent: 250 } }), three).split(
      '. Every',
    )[0],
    'warn: Member 2 has a slow disk. A flush takes 250 ms',
  )
  for (const fsyncMs of [{ p99: 250 }, { p99: 250, recent: 2 }]) {
    equal(said(one, member(2, 'following', { fsyncMs }), three).split(':')[0], 'good')
  }
  match(
    said(one, member(2, 'following', { disk: { freeBytes: 9e7, sizeBytes: 8e9 } }), three),
    /^warn: The disk of member 2 has 86 MiB of 7\.5 GiB free\. It is nearly full\. Enlarge/,
  )
  equal(
    said(one, member(2, 'unknown'), three).split('.')[0],
    'warn: Member 2 is running, but no role is reported',
  )
  match(
    said(member(0, 'leading', { eventLoopMs: { p99: 900 } })),
    /^warn: This server is under heavy load\. Requests wait up to 900 ms/,
  )
  equal(mostUrgentAdvice(markLinkLost(liveOf(THREE))).text, 'This member is not responding.')
})

test('no quorum: voters hang, are silent, wait for a decision, or elect without end', () => {
  const textsOf = (live: LiveEnsembleState): string =>
    liveFindings(live)
      .findings.map(({ text }) => text)
      .join(' | ')
  const said = (...members: readonly Member[]): string => textsOf(liveOf(members))
  const lost = 'No quorum was found, so clients cannot write.'
  const hung = [2, 3].map(id => member(id, 'down', { isHung: true }))
  for (const role of ['leading', 'following', 'looking'] as const) {
    equal(said(member(1, role), ...hung), `Members 2 and 3 do not answer. | ${lost}`)
  }
  equal(said(member(1, 'looking'), member(2, 'unknown'), member(3, 'unknown')), lost)
  equal(said(member(1, 'leading'), member(2, 'unknown'), member(3, 'down')), 'Member 3 is down.')
  const waiting = [1, 2].map(id => member(id, 'looking', { refusal: 'two histories' }))
  equal(
    said(...waiting, member(3, 'looking')),
    `Members 1 and 2 stay out of the ensemble: two histories. | ${lost}`,
  )
  let live = liveOf([1, 2, 3].map(id => member(id, 'looking')))
  equal(textsOf(live), '')
  for (let i = 0; i < 5; i++) live = addChartSample(live, i)
  equal(textsOf(live), lost)
})

test('nothing is judged before every member has answered or timed out', () => {
  const [one, two, three] = THREE as [Member, Member, Member]
  const first = { type: 'state', self: 2, isWritable: false, events: [] } as const
  let live = applyLiveMessage(INITIAL_LIVE_STATE, { ...first, members: [two], awaited: [1, 3] })
  for (let i = 0; i < 5; i++) live = addChartSample(live, i)
  equal(mostUrgentAdvice(live).text, 'Waiting for members 1 and 3 to answer.')
  deepEqual(liveFindings(live), { findings: [], hasQuorum: true, isOutage: false })
  live = applyLiveMessage(live, { type: 'members', members: [one], awaited: [3] })
  equal(mostUrgentAdvice(live).text, 'Waiting for member 3 to answer.')
  live = applyLiveMessage(live, { type: 'members', members: [three] })
  equal(mostUrgentAdvice(live).tone, 'good')
  live = applyLiveMessage(live, { type: 'members', members: [member(3, 'down')], awaited: [4] })
  equal(mostUrgentAdvice(live).text, 'Member 3 is down.')
})

test('a leader that accepts no new connections is still the leader', () => {
  const closed = { isHeard: true, isSilent: true, heardAs: 'leading' } as const
  let live = liveOf([member(1, 'down', closed), ...THREE.slice(1)])
  for (let i = 0; i < 5; i++) live = addChartSample(live, i)
  const { findings, hasQuorum } = liveFindings(live)
  deepEqual(
    [
      hasQuorum,
      countQuorum(live).active,
      ...findings.map(({ level, text }) => `${level}: ${text}`),
    ],
    [true, 3, 'warning: Member 1 is running, but accepts no new connections from here.'],
  )
})

test('repeated events are folded, and elections stay', () => {
  let live = liveOf(THREE)
  for (let atMs = 0; atMs < 1000; atMs++) {
    const kind = atMs % 400 === 0 ? 'election' : atMs % 2 === 0 ? 'down' : 'up'
    live = applyLiveMessage(live, { type: 'event', event: { atMs, member: 2, kind, text: kind } })
  }
  deepEqual(
    live.events.map(({ text, repeats }) => `${text} ${repeats?.count ?? 1}`),
    ['up 500', 'down 497', 'election 1', 'election 1', 'election 1'],
  )
})

test('the lag is exact in an epoch after a restore, where zxids exceed 2^53', () => {
  const at = (zxid: string) => ({ zxid, writesPerSecond: 0 })
  const leader = member(1, 'leading', at('0x1d905c000000021'))
  equal(transactionsBehindLeader(member(2, 'following', at('0x1d905c000000002')), [leader]), 31)
})

test('the page can move to running members with a dashboard, the leader first', () => {
  const members = [
    member(1, 'following'),
    member(2, 'down'),
    member(3, 'following'),
    member(4, 'leading'),
    member(5, 'following', { admin: 'javascript:alert(1)' }),
    member(6, 'following', { admin: null }),
  ]
  deepEqual(
    fallbackMembers(liveOf(members)).map(({ id }) => id),
    [4, 3],
  )
})

test('the table has the metrics that a member reports', () => {
  const silent = { eventLoopMs: { p99: null }, disk: { freeBytes: null, sizeBytes: null } }
  const names = reportedMetrics([member(1, 'leading', silent)])
  equal(names.includes('eventLoop') || names.includes('disk'), false)
  equal(reportedMetrics([member(1, 'leading', silent), member(2, 'following')]).length, 10)
})

test('figures', () => {
  equal(formatFigure(183_000, 'bytes'), '179 KiB')
  equal(formatFigure(2.14, 'ms'), '2.1 ms')
  equal(formatFigure(null, 'ms'), '–')
  equal(formatDuration(8_000_000), '2 h 13 min')
})

test('a split comes before all other advice', () => {
  const members = THREE.map(each => ({ ...each, split: 'both accept writes', diskTrouble: 'full' }))
  const { tone, text, action } = mostUrgentAdvice(liveOf(members))
  match(
    `${tone}: ${text} ${action}`,
    /^bad: There are two ensembles\. Member 1 says: both accept writes\./,
  )
})

test('the advice names a large imbalance of clients', () => {
  const isNamed = (members: readonly Member[]): boolean =>
    /unevenly: member 3 has 36 .* `zk rebalance`/.test(
      mostUrgentAdvice(liveOf(members)).action ?? '',
    )
  equal(isNamed(THREE), false)
  equal(isNamed([...THREE, member(4, 'observing', { connections: 0 })]), true)
  equal(isNamed([...THREE, member(4, 'observing', { connections: null })]), false)
})

test('the survivors of a leader are not blamed, in whichever order the reports arrive', () => {
  const dead = member(1, 'down')
  const [second, third] = [member(2, 'looking'), member(3, 'looking')]
  const [leads, follows] = [member(2, 'leading'), member(3, 'following')]
  for (const reports of [
    [second, third, dead, leads, follows],
    [third, dead, second, leads, follows],
    [second, leads, third, follows, dead],
  ]) {
    // The page has just been opened, and has taken no sample yet.
    let live = liveOf(THREE)
    for (const report of reports) {
      live = applyLiveMessage(live, { type: 'members', members: [report] })
      doesNotMatch(mostUrgentAdvice(live).text, /members? [23]/i)
    }
    equal(mostUrgentAdvice(live).text, 'Member 1 is down.')
  }
})

test('a follower that stays out is named after a few seconds', () => {
  let live = addChartSample(liveOf(THREE), 0)
  live = applyLiveMessage(live, { type: 'members', members: [member(3, 'looking')] })
  equal(mostUrgentAdvice(live).tone, 'busy')
  for (const atMs of [1, 2, 3, 4, 5]) live = addChartSample(live, atMs)
  equal(mostUrgentAdvice(live).text, 'Member 3 does not serve.')
})
