import { deepEqual, equal, match, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { printMembership } from '../../../lib/wire/config-string.ts'
import type { Notification } from '../../../lib/wire/frames/notification.ts'
import { NO_LEADER_CONTACT_REPORT, NO_VOTE } from '../../../lib/wire/frames/notification.ts'
import { makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { ProtocolFeature } from '../../../lib/wire/records/quorum.ts'
import { AlarmName } from '../inputs.ts'
import { parseConfig } from '../membership/membership-tracker.ts'
import { membership } from '../testing/configs.ts'
import { diskOf, termsOf } from '../testing/disks.ts'
import { coreOf, Driver, voteFor } from '../testing/driver.ts'
import { emptyState } from '../testing/state.ts'
import { Election } from './election.ts'
import type { ElectionStatus } from './no-leader.ts'
import { statusFacts } from './no-leader.ts'

const LOST = { zxid: zxid(-1n) }
const REPORTING = { features: ProtocolFeature.ancestry }
const SERVED = { ...NO_LEADER_CONTACT_REPORT, isServed: true }
const RECOVERY = { epoch: 20, timeMs: 9, replaced: [], voters: [], observers: [] }

/** Member 1, in round 1. */
function looking(core = coreOf()) {
  const election = new Election(core, core.contacts.unreachable)
  const driver = new Driver(core, { on: () => {} })
  driver.during(() => election.start())
  return {
    core,
    election,
    hear: (from: number, vote: Notification) =>
      driver.during(() => {
        core.hearReport(from, vote.disk)
        election.onReport(from, vote)
        if (election.decided === undefined) election.onNotification(from, vote)
      }),
    alarm: (name: AlarmName, times = 1) => {
      for (let i = 0; i < times; i++) driver.during(() => election.onAlarm(name))
    },
    peerUp: (peer: number) => driver.during(() => election.onPeerUp(peer)),
    vote: () => driver.last('notify').notification,
    waitMs: () => driver.last('setAlarm').afterMs,
  }
}

test('a vote is adopted only if it is better, not late, and from a voter for a voter', () => {
  const shorter = makeZxid(1, 1)
  for (const [name, from, given, leader, round] of [
    ['a larger id', 2, voteFor(2), 2n, 1n],
    ['a shorter log', 2, voteFor(2, 'looking', { zxid: shorter }), 1n, 1n],
    [
      'a shorter log in a later round',
      2,
      voteFor(2, 'looking', { zxid: shorter, round: 5n }),
      1n,
      5n,
    ],
    ['an earlier round', 2, voteFor(2, 'looking', { round: 0n }), 1n, 1n],
    ['from an observer', 4, voteFor(2), 1n, 1n],
    ['for an observer', 2, voteFor(4), 1n, 1n],
    ['a lost disk', 2, voteFor(2, 'looking', { ...LOST, peerEpoch: 9n }), 1n, 1n],
  ] as const) {
    const { hear, vote } = looking()
    hear(from, given)
    partialDeepStrictEqual(vote(), { leader, round }, name)
  }
  const { hear, vote } = looking(coreOf({}, membership(3, 0, 'group.1=1:2:3\nweight.3=0')))
  hear(3, voteFor(3))
  equal(vote().leader, 1n, 'weight 0')
})

test('a member joins a leader that says so itself, and that a quorum follows in one epoch', () => {
  const [leads, follows] = [
    voteFor(5, 'leading', { round: 7n }),
    voteFor(5, 'following', { round: 6n }),
  ]
  for (const [name, votes, joins] of [
    [
      'a quorum',
      [
        [2, follows],
        [3, follows],
        [5, leads],
      ],
      true,
    ],
    [
      'a silent leader',
      [
        [2, follows],
        [3, follows],
        [4, follows],
      ],
      false,
    ],
    [
      'another epoch',
      [
        [2, follows],
        [3, { ...follows, peerEpoch: 2n }],
        [5, leads],
      ],
      false,
    ],
    [
      'a voter that observes',
      [
        [2, follows],
        [3, voteFor(5, 'observing')],
        [5, leads],
      ],
      false,
    ],
    [
      'a follower has left',
      [
        [2, follows],
        [2, voteFor(2)],
        [3, follows],
        [5, leads],
      ],
      false,
    ],
    [
      'it has left without a candidate',
      [
        [2, follows],
        [2, { ...voteFor(2), leader: NO_VOTE }],
        [3, follows],
        [5, leads],
      ],
      false,
    ],
  ] as const) {
    const { core, election, hear } = looking(coreOf({}, membership(5, 0)))
    for (const [from, vote] of votes) hear(from, vote)
    deepEqual(
      [election.decided?.isEstablished, core.voting.round],
      joins ? [true, 7n] : [undefined, 1n],
      name,
    )
  }
})

test('a member completes the quorum of a leader only if it is of its ensemble and not outdated', () => {
  for (const [ensembleId, peerEpoch, isIncomplete, leader] of [
    [7n, 1n, false, 2n],
    [0n, 1n, false, undefined],
    [7n, 0n, false, undefined],
    [7n, 1n, true, undefined],
  ] as const) {
    const { alarm, election, hear } = looking(
      coreOf({}, undefined, { ensembleId: 7n, isIncomplete }),
    )
    hear(2, voteFor(2, 'leading', { ensembleId, peerEpoch, round: 7n }))
    alarm('notify')
    equal(election.decided?.leader, leader)
  }
})

test('a leader that has resigned stands again if no other is found, unless it is stopping', () => {
  for (const isStopping of [false, true]) {
    const core = coreOf()
    core.voting.resign()
    if (isStopping) core.voting.prepareToStop()
    const { alarm, vote } = looking(core)
    alarm('notify')
    equal(vote().leader, NO_VOTE)
    alarm('notify')
    equal(vote().leader, isStopping ? NO_VOTE : 1n)
  }
})

test('a quorum waits longer for the last voter at a start, and longest without a record', () => {
  for (const [state, isStarting, expectedMs] of [
    [{}, false, 200],
    [{}, true, 2000],
    [{ committed: undefined }, false, 10_000],
  ] as const) {
    const { core, election, hear, waitMs } = looking(coreOf(REPORTING, undefined, state))
    hear(2, voteFor(2, 'looking', { disk: { ...core.report(), isStarting } }))
    equal(waitMs(), expectedMs)
    core.contacts.onPeerDown(3)
    election.onPeerDown()
    equal(election.decided !== undefined, expectedMs === 200)
  }
})

test('voters that start together also wait for the disks of the observers', () => {
  const { core, election, hear } = looking(coreOf(REPORTING))
  for (const id of [2, 3, 4]) {
    hear(id, voteFor(3, 'looking', { disk: core.report() }))
    equal(election.decided !== undefined, id === 4)
  }
})

test('a quorum that falls apart during the wait elects no leader', () => {
  const { alarm, election, hear } = looking(coreOf({}, membership(5, 0)))
  for (const id of [2, 3]) hear(id, voteFor(3))
  hear(5, voteFor(5))
  alarm('finalize')
  equal(election.decided, undefined)
})

test('a member with a hole in its log votes once all are heard, if one of them can fill it', () => {
  for (const counter of [4, 5]) {
    const { alarm, core, hear, vote } = looking(
      coreOf({}, undefined, { isIncomplete: true, holeUpTo: makeZxid(1, 5) }),
    )
    hear(2, voteFor(2, 'looking', { zxid: makeZxid(1, counter), round: 3n }))
    equal(vote().zxid, -1n)
    hear(3, voteFor(3, 'looking', LOST))
    partialDeepStrictEqual(vote(), counter === 5 ? { leader: 2n, round: 3n } : LOST)
    if (counter === 5) continue
    alarm('notify', 5)
    match(core.survey.question?.text ?? '', /members 1, 3 is missing.*dataLogDir was changed/)
  }
})

test('a recovery gives a damaged member its vote back, but only for the chosen disk as it was', () => {
  for (const [leader, peerEpoch, isBlank] of [
    [2, 20n, false],
    [2, 21n, true],
    [3, 20n, true],
  ] as const) {
    const { core, hear } = looking(coreOf(REPORTING, undefined, { isIncomplete: true }))
    hear(
      2,
      voteFor(leader, 'looking', { peerEpoch, disk: { ...core.report(), recovery: RECOVERY } }),
    )
    equal(core.disk.isBlank, isBlank)
  }
})

test('after a recovery has begun an epoch, only a disk with a replaced id gets its vote back', () => {
  for (const [ensembleId, isBlank] of [
    [5n, false],
    [7n, true],
    [0n, true],
  ] as const) {
    const { core, hear } = looking(coreOf(REPORTING, undefined, { isIncomplete: true, ensembleId }))
    const disk = { ...core.report(), ensembleId: 7n, recovery: { ...RECOVERY, replaced: [4n] } }
    hear(2, voteFor(2, 'looking', { peerEpoch: 21n, disk }))
    equal(core.disk.isBlank, isBlank, `ensemble id ${ensembleId}`)
  }
})

test('a member stays out of an ensemble without connecting only if each has writes of its own', () => {
  const disk = diskOf('1?:1 2b:5', { ensembleId: 0n })
  for (const [name, report, hasOracle, staysOut] of [
    ['diverged', disk, false, true],
    ['an oracle has decided', disk, true, false],
    ['a person has decided', { ...disk, recovery: RECOVERY }, false, false],
    ['an old report', diskOf('1?:1'), false, false],
    ['ahead', diskOf('1?:2 2b:5'), false, false],
  ] as const) {
    const { core, election, hear } = looking(
      coreOf({ hasOracle }, undefined, { committed: makeZxid(1, 2) }),
    )
    hear(3, voteFor(2, 'following'))
    hear(2, voteFor(2, 'leading', { disk: report }))
    deepEqual([core.report().staysOut, election.decided === undefined], [staysOut, staysOut], name)
  }
})

test('a chosen member that a quorum of Apache has left out does not stand again', () => {
  for (const apache of [[2], [2, 3]]) {
    const core = coreOf({}, undefined, {
      acceptedEpoch: 20,
      currentEpoch: 20,
      lineage: { terms: [], recovery: RECOVERY },
    })
    for (const id of apache) core.contacts.hear(id, voteFor(2))
    core.stayOut({ ...voteFor(2), isEstablished: true }, 'another history', true)
    const { hear, vote } = looking(core)
    hear(2, voteFor(1, 'looking', { peerEpoch: 20n }))
    equal(vote().leader, apache.length === 2 ? NO_VOTE : 1n)
  }
})

test('only a pinned observer hides a version, and only one that no reconfig has made', () => {
  for (const [me, isPinnedObserver, counter, isHidden] of [
    [4, true, 0, true],
    [9, true, 0, true],
    [4, true, 1, false],
    [4, false, 0, false],
    [1, true, 0, false],
  ] as const) {
    const core = coreOf({ me, isPinnedObserver, isReconfigEnabled: true })
    const version = makeZxid(1, counter)
    core.activate({ ...membership(3, 1), version })
    equal(parseConfig(looking(core).vote().config!)?.version, isHidden ? 0n : version)
  }
})

test('a late voter is told the present vote, and pauses between votes double up to a limit', () => {
  const { alarm, hear, waitMs } = looking()
  equal(hear(2, voteFor(2, 'looking', { round: 0n })), 'notify')
  for (const ms of [400, 800, 1600, 2000]) {
    alarm('notify')
    equal(waitMs(), ms)
  }
})

test('a candidate with the acknowledged writes wins against one with a later epoch', () => {
  const committed = makeZxid(1, 2)
  for (const [terms, peerEpoch, leader] of [
    ['1?:1', 9n, 1n],
    ['1?:5', 1n, 2n],
    ['1?:1 2b:5', 9n, NO_VOTE],
  ] as const) {
    const { hear, vote } = looking(
      coreOf({}, undefined, { committed, acceptedEpoch: 5, currentEpoch: 5 }),
    )
    hear(2, voteFor(2, 'looking', { peerEpoch, disk: diskOf(terms) }))
    equal(vote().leader, leader, terms)
  }
})

test('the disk of an observer counts, unless it is unlisted or the voters are marked as new', () => {
  for (const [from, options, isUnfit] of [
    [4, {}, true],
    [9, {}, false],
    [4, { isEmptyTrusted: true }, false],
    [2, { isEmptyTrusted: true }, true],
    [2, { hasOracle: true }, false],
  ] as const) {
    const core = coreOf(options, undefined, emptyState(0))
    core.hearReport(from, diskOf('1a:5'))
    equal(core.judge().unfit.has(1), isUnfit)
  }
})

test('a refused candidate gets a vote again once its log has changed', () => {
  const { core, hear, vote } = looking()
  core.survey.refuse({ ...voteFor(2), isEstablished: false }, false)
  for (const [counter, leader] of [
    [2, 1n],
    [3, 2n],
  ] as const) {
    hear(2, voteFor(2, 'looking', { zxid: makeZxid(1, counter) }))
    equal(vote().leader, leader)
  }
})

test('a refused leader is tried again in a new epoch, or once it has a quorum', () => {
  for (const [isEstablished, peerEpoch, joins] of [
    [true, 1n, false],
    [true, 2n, true],
    [false, 1n, true],
  ] as const) {
    const { core, election, hear } = looking()
    core.survey.refuse({ ...voteFor(2), isEstablished }, true)
    hear(2, voteFor(2, 'leading', { peerEpoch }))
    hear(3, voteFor(2, 'following', { peerEpoch }))
    equal(election.decided !== undefined, joins)
  }
})

test('a member reports a duplicate id while a quorum follows another process with its id', () => {
  const { alarm, core, hear } = looking()
  for (const id of [2, 3]) hear(id, voteFor(1, 'following', { round: 7n, stance: SERVED }))
  alarm('notify', 3)
  equal(
    core.survey.question?.text,
    undefined,
    'they may not have noticed a restart of this member yet',
  )
  alarm('notify', 2)
  equal(core.survey.question?.kind, 'id is in use')
  hear(2, voteFor(2, 'looking', { round: 0n }))
  alarm('notify')
  equal(core.survey.question, undefined)
})

test('voters that are still trying to reach this member prove no duplicate id', () => {
  const { alarm, core, hear } = looking()
  const stance = { ...SERVED, isServed: false }
  for (const id of [2, 3]) hear(id, voteFor(1, 'following', { round: 7n, stance }))
  alarm('notify', 30)
  equal(core.survey.question, undefined)
})

function afterFailureOf(id: number, options = {}) {
  const core = coreOf(options)
  core.failedLeaders.add(id)
  return looking(core)
}

test('a member that has failed to lead gets no vote while the others are a quorum', () => {
  const { alarm, election, hear } = afterFailureOf(3)
  hear(3, voteFor(3))
  hear(2, voteFor(2))
  // Member 2 may not have seen member 3 fail, and may still change its vote.
  equal(election.decided === undefined, true)
  alarm('finalize')
  equal(election.decided?.leader, 2n)
})

test('a peer in a crash loop restarts the timer of an election only once', () => {
  const { alarm, peerUp, waitMs } = looking()
  const afterReturn = () => {
    alarm('notify', 2)
    peerUp(3)
    return waitMs()
  }
  equal(afterReturn(), 200)
  equal(afterReturn(), 800)
})

test("a member votes for no candidate that it can't reach, unless it has to follow Apache's vote", () => {
  for (const [stance, leader] of [
    [NO_LEADER_CONTACT_REPORT, 1n],
    [undefined, 3n],
  ] as const) {
    const core = coreOf()
    const relayed = { ...voteFor(3), stance }
    core.contacts.onPeerDown(3)
    core.contacts.hear(2, relayed)
    const { hear, vote } = looking(core)
    hear(2, relayed)
    equal(vote().leader, leader)
  }
})

test('a voter does not wait for a failed leader that takes no part in the election', () => {
  const { election, hear } = afterFailureOf(3)
  hear(2, voteFor(2))
  equal(election.decided?.leader, 2n)
})

test('it gets the vote if the others are too few, find no leader, or the rule is off', () => {
  const alone = afterFailureOf(3)
  alone.hear(3, voteFor(3))
  alone.alarm('notify', 2)
  equal(alone.vote().leader, 3n)

  const { alarm, hear, vote } = afterFailureOf(3)
  hear(2, voteFor(2, 'looking', { leader: NO_VOTE }))
  alarm('notify', 4)
  hear(3, voteFor(3))
  equal(vote().leader, 1n)
  alarm('notify')
  hear(3, voteFor(3, 'looking', { round: 2n }))
  equal(vote().leader, 3n)

  const off = afterFailureOf(3, { leaderTimeoutMs: 0 })
  off.hear(3, voteFor(3))
  equal(off.vote().leader, 3n)
})

test('a member drops a candidate that has no quorum without the voters that pass it over', () => {
  const { alarm, hear, vote } = looking(coreOf({}, membership(5, 0)))
  hear(5, voteFor(5))
  for (const id of [2, 3])
    hear(id, voteFor(3, 'looking', { stance: { ...NO_LEADER_CONTACT_REPORT, passesOver: 16 } }))
  equal(vote().leader, 5n, 'member 4 may still vote')
  alarm('notify', 2)
  equal(vote().leader, 3n)
})

test('voters keep their objections when they begin to follow, except to their own leader', () => {
  const voteOnceTheyFollow = (leader: number) => {
    const { hear, vote } = looking(coreOf(REPORTING, membership(4, 0)))
    const stance = { ...NO_LEADER_CONTACT_REPORT, passesOver: 8 }
    hear(4, voteFor(4))
    for (const id of [2, 3]) hear(id, voteFor(1, 'looking', { stance }))
    equal(vote().leader, 1n)
    hear(2, voteFor(leader, 'following', { stance: NO_LEADER_CONTACT_REPORT }))
    return vote().leader
  }
  equal(voteOnceTheyFollow(1), 1n)
  equal(voteOnceTheyFollow(4), 4n)
})

test('a member that has just started stands back only if the objections to it last', () => {
  const { alarm, hear, vote } = looking(coreOf(REPORTING))
  const stance = { ...NO_LEADER_CONTACT_REPORT, passesOver: 1 }
  for (const id of [2, 3]) hear(id, voteFor(id, 'looking', { stance, zxid: makeZxid(1, 1) }))
  equal(vote().leader, 1n)
  alarm('notify', 2)
  equal(vote().leader, NO_VOTE)
})

test('objections are ignored if their sender has other voters', () => {
  const { alarm, hear, vote } = looking(coreOf({}, membership(5, 0)))
  const stance = { ...NO_LEADER_CONTACT_REPORT, passesOver: 16 }
  hear(5, voteFor(5))
  for (const id of [2, 3])
    hear(id, voteFor(3, 'looking', { stance, config: printMembership(membership(6, 0)) }))
  alarm('notify', 2)
  equal(vote().leader, 5n)
})

test('a member tells the others when it drops a candidate that it cannot hear', () => {
  const { alarm, hear, vote } = looking(coreOf(REPORTING, membership(4, 0)))
  hear(2, voteFor(2, 'looking', { stance: { ...NO_LEADER_CONTACT_REPORT, passesOver: 8 } }))
  hear(3, voteFor(3))
  alarm('notify', 3)
  equal(vote().stance?.passesOver, 8)
})

test('a failed leader is passed over for the timeout, and not until the next vote after it', () => {
  const leaderTimeoutMs = 3500
  const { alarm, hear, vote, waitMs } = afterFailureOf(1, { leaderTimeoutMs })
  for (const id of [2, 3]) hear(id, voteFor(id, 'looking', { zxid: makeZxid(1, 1) }))
  let elapsedMs = 0
  while (vote().leader === NO_VOTE && elapsedMs < 2 * leaderTimeoutMs) {
    elapsedMs += waitMs() ?? 0
    alarm('notify')
  }
  equal(elapsedMs, leaderTimeoutMs)
})

test('after many failures, leaders are passed over for no longer than after the first', () => {
  const core = coreOf({ leaderTimeoutMs: 4000 })
  for (let i = 0; i < 4; i++) core.failedLeaders.add(1)
  const { alarm, hear, vote } = looking(core)
  for (const id of [2, 3]) hear(id, voteFor(id, 'looking', { zxid: makeZxid(1, 1) }))
  alarm('notify', 5)
  equal(vote().leader, 1n)
})

test('members stand again soon if a quorum of them votes for nobody', () => {
  const voteAfter = (other: Notification) => {
    const { alarm, hear, vote } = afterFailureOf(1)
    hear(2, other)
    hear(3, voteFor(3, 'looking', { zxid: makeZxid(1, 1) }))
    alarm('notify', 3)
    return vote().leader
  }
  equal(voteAfter(voteFor(2, 'looking', { leader: NO_VOTE })), 1n)
  equal(voteAfter(voteFor(2, 'looking', { zxid: makeZxid(1, 1) })), NO_VOTE)
})

test('two of four voters that abstain stand again soon, because the other two are no quorum', () => {
  const core = coreOf({}, membership(4, 0))
  core.failedLeaders.add(1)
  const { alarm, hear, vote } = looking(core)
  hear(2, voteFor(2, 'looking', { leader: NO_VOTE }))
  for (const id of [3, 4]) hear(id, voteFor(id, 'looking', { zxid: makeZxid(1, 1) }))
  alarm('notify', 3)
  equal(vote().leader, 1n)
})

test('a member stops answering a peer that stays in an earlier round, until its timer fires', () => {
  const { alarm, hear, vote } = looking()
  const isAnswered = () => {
    const before = vote()
    hear(2, voteFor(2, 'looking', { round: 0n }))
    return vote() !== before
  }
  equal(Array.from({ length: 100 }, isAnswered).filter(Boolean).length, 8)
  alarm('notify')
  equal(isAnswered(), true)
})

test('a member that stands back votes for no history that is shorter than its own', () => {
  const { hear, vote } = afterFailureOf(1)
  hear(2, voteFor(2, 'looking', { zxid: makeZxid(1, 1) }))
  equal(vote().leader, NO_VOTE)
  hear(3, voteFor(3))
  equal(vote().leader, 3n)
})

test('a leader that has failed this member is joined again only if it serves a quorum', () => {
  const { election, hear } = afterFailureOf(3)
  hear(3, voteFor(3, 'leading', { stance: SERVED }))
  hear(2, voteFor(3, 'following', { stance: { ...SERVED, doubts: true } }))
  equal(election.decided?.leader, undefined)
  hear(2, voteFor(3, 'following', { stance: SERVED }))
  equal(election.decided?.leader, 3n)
})

test('a member without an ensemble id completes the quorum of a leader with its history', () => {
  const joinsLeaderWith = (terms: string) => {
    const lineage = { terms: termsOf('1a:2'), recovery: undefined }
    const recent = { base: makeZxid(1, 2), entries: [] }
    const { alarm, election, hear } = looking(
      coreOf(REPORTING, membership(5, 0), { lineage, recent }),
    )
    const served = { disk: diskOf(terms), ensembleId: 0xabn, peerEpoch: 2n, stance: SERVED }
    hear(2, voteFor(2, 'leading', served))
    hear(3, voteFor(2, 'following', served))
    alarm('notify')
    return election.decided?.leader === 2n
  }
  deepEqual(['1a:3 2b:5', '1x:3 2b:5', '1?:3 2b:5'].map(joinsLeaderWith), [true, false, false])
})

test('a member points to the recovery guide only if too few voters of its ensemble are there', () => {
  for (const status of ['notHeard', 'unreachable', 'ofAnotherEnsemble', 'withoutVote'] as const) {
    const { remedy } = statusFacts(
      coreOf({}, membership(5, 0)),
      new Map<number, ElectionStatus>([
        [1, 'agree'],
        [2, status],
        [3, 'disagree'],
      ]),
    )
    match(String(remedy), status === 'withoutVote' ? /^undefined/ : /lost for good, see docs/)
  }
})

test('voters join the later round of an observer that an open reconfig promotes', () => {
  for (const [from, round] of [
    [4, 7n],
    [2, 1n],
  ] as const) {
    const core = coreOf({ isReconfigEnabled: true })
    core.members.see({ ...membership(4, 0), version: 5n })
    const { hear, vote } = looking(core)
    hear(from, voteFor(from, 'looking', { leader: NO_VOTE, round: 7n }))
    partialDeepStrictEqual(vote(), { leader: 1n, round })
  }
})

test('a voter that missed the end of its round follows the winner, with its own vote in the quorum', () => {
  for (const round of [1n, 2n]) {
    const { election, hear } = looking(coreOf({}, membership(5, 0)))
    hear(2, voteFor(5))
    hear(5, voteFor(5, 'leading', { round }))
    equal(election.decided?.isEstablished, round === 1n ? false : undefined)
  }
})
