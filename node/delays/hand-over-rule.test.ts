import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { chooseHandOver, type LeaderSituation } from './hand-over-rule.ts'
import { isQuorum, reportsOf } from './testing/reports.ts'

const HEALTHY = { isNearlyFull: false, overtakenMs: 0, hasBacklog: false }
const FULL = { ...HEALTHY, isNearlyFull: true }
const HUNG = { ...HEALTHY, overtakenMs: 60_000 }
const PAUSING = { 3: { cpuMs: 900 } }
const PAUSING_AND_BUSY = { 3: { cpuMs: 900, hasHeavyTraffic: true } }
const SENDING = {
  hasWaitingLearner: true,
  reports: reportsOf({}, { 3: { hasHeavyTraffic: true } }),
}
const LEADER_IS_FAR = { 13: [30, 30], 23: [30, 30] } as const
const MEMBER_1_IS_FAR = { 12: [80, 80], 13: [80, 80] } as const

/** `spaces` says whether the followers 1 and 2 have disk space. */
function followersWith(...spaces: readonly (boolean | undefined)[]) {
  return { followers: spaces.map((hasSpace, i) => ({ id: i + 1, hasSpace, isEligible: true })) }
}

/** `pings` has the fastest and the mean recent round trip to the followers 1 and 2. */
function followersAt(...pings: readonly (readonly [number, number])[]) {
  const followers = pings.map(([fastestMs, meanMs], i) => {
    return { id: i + 1, hasSpace: true, isEligible: true, roundTrips: { fastestMs, meanMs } }
  })
  return { followers }
}

/** What leader 3 decides, as the reason and the successors. */
function decision(changes: Partial<LeaderSituation>): string {
  const choice = chooseHandOver({
    me: 3,
    isAsked: false,
    mindsSlowness: true,
    isReturned: false,
    disk: HEALTHY,
    hasWaitingLearner: false,
    unanswered: new Map(),
    lockedOut: [],
    reports: reportsOf({}),
    isQuorum,
    ...followersWith(true, true),
    ...changes,
  })
  if (choice === undefined) return 'stays'
  return `${choice.reason}${choice.isUrgent ? '!' : ''} ${choice.successors.join()}`
}

const CASES: Readonly<Record<string, readonly [Partial<LeaderSituation>, string]>> = {
  'all is well': [{}, 'stays'],
  'it stops': [{ isAsked: true, ...followersWith(false, undefined) }, 'asked! 2'],
  'it stops beside a far voter': [
    { isAsked: true, reports: reportsOf(MEMBER_1_IS_FAR) },
    'asked! 2',
  ],
  'it stops beside a far voter and one that has just restarted': [
    {
      isAsked: true,
      reports: new Map(
        [...reportsOf(MEMBER_1_IS_FAR)]
          .filter(([id]) => id !== 2)
          .map(([id, each]) => [id, { ...each, links: each.links.filter(({ to }) => to !== 2) }]),
      ),
    },
    'asked! 1,2',
  ],
  'it stops beside a hung disk': [
    { isAsked: true, reports: reportsOf({}, { 2: { diskMs: 9000 } }) },
    'asked! 1',
  ],
  'its disk is full': [{ disk: FULL, isReturned: true, mindsSlowness: false }, 'fullDisk! 1,2'],
  'its disk is full, and a successor has not answered': [
    { disk: FULL, unanswered: new Map([[1, 1]]) },
    'fullDisk! 2',
  ],
  'its disk is full, and no successor has answered': [
    {
      disk: FULL,
      unanswered: new Map([
        [1, 1],
        [2, 1],
      ]),
    },
    'fullDisk! 1,2',
  ],
  'too few disks have space': [{ disk: FULL, ...followersWith(true, false) }, 'stays'],
  'its disk is full, and a voter can only reach the other follower': [
    { disk: FULL, ...followersWith(true) },
    'fullDisk! 1',
  ],
  'its disk is full, and the missing voter is fetching a snapshot': [
    { disk: FULL, ...followersWith(true), ...SENDING },
    'stays',
  ],
  'its disk is full while an observer fetches a snapshot': [
    { disk: FULL, ...SENDING },
    'fullDisk! 1,2',
  ],
  'its disk is full, and a voter is down': [
    { disk: FULL, ...followersWith(true), reports: reportsOf({}, { 1: { links: [] } }) },
    'stays',
  ],
  'the followers have not reported their space': [
    { disk: FULL, ...followersWith(undefined, undefined) },
    'stays',
  ],
  'its disk hangs': [{ disk: HUNG }, 'stays'],
  'its disk hangs and its buffer fills': [{ disk: { ...HUNG, hasBacklog: true } }, 'hungDisk! 1,2'],
  'its buffer fills in a short stall': [
    { disk: { ...HUNG, overtakenMs: 4500, hasBacklog: true } },
    'stays',
  ],
  'its disk hangs and a learner waits': [{ disk: HUNG, hasWaitingLearner: true }, 'hungDisk 1,2'],
  'it pauses': [{ reports: reportsOf({}, PAUSING) }, 'slow 1,2'],
  'it pauses, and one successor is nearer to its clients': [
    { reports: reportsOf({ 12: [10, 10], 13: [10, 10] }, PAUSING) },
    'slow 2,1',
  ],
  'it pauses while it sends a snapshot': [
    { reports: reportsOf({}, PAUSING_AND_BUSY), hasWaitingLearner: true },
    'stays',
  ],
  'it pauses under heavy writes': [{ reports: reportsOf({}, PAUSING_AND_BUSY) }, 'slow 1,2'],
  'it pauses, and a learner gets nothing': [
    { reports: reportsOf({}, PAUSING), hasWaitingLearner: true },
    'slow 1,2',
  ],
  'it pauses, but must stay': [{ reports: reportsOf({}, PAUSING), mindsSlowness: false }, 'stays'],
  'it pauses after getting its role back': [
    { reports: reportsOf({}, PAUSING), isReturned: true },
    'stays',
  ],
  'it pauses, and the former leader is well again': [
    { reports: reportsOf({}, { ...PAUSING, 2: { hasYielded: true } }) },
    'slow 2,1',
  ],
  'it pauses, and so does the former leader': [
    { reports: reportsOf({}, { ...PAUSING, 2: { hasYielded: true, cpuMs: 900 } }) },
    'stays',
  ],
  'it pauses, and the former leader is far away': [
    { reports: reportsOf(MEMBER_1_IS_FAR, { ...PAUSING, 1: { hasYielded: true } }) },
    'slow 2',
  ],
  'it pauses, and is needed for a quorum with free space': [
    { reports: reportsOf({}, PAUSING), ...followersWith(false, true) },
    'stays',
  ],
  'it pauses, and a voter has just left': [
    { reports: reportsOf({}, PAUSING), ...followersWith(true) },
    'stays',
  ],
  'it is far from two near voters': [
    { reports: reportsOf({ 13: [80, 80], 23: [80, 80] }) },
    'slow 1,2',
  ],
  'it is far away, and has just lost a packet to the other site': [
    { reports: reportsOf(LEADER_IS_FAR), ...followersAt([30, 30], [30, 70]) },
    'stays',
  ],
  'it is far away, and its line delays every packet': [
    {
      reports: reportsOf({ 13: [30, 330], 23: [30, 330] }),
      ...followersAt([280, 330], [280, 330]),
    },
    'slow 1,2',
  ],
  'it is far away, and its pauses delay some pings': [
    { reports: reportsOf(LEADER_IS_FAR, PAUSING), ...followersAt([30, 900], [30, 900]) },
    'slow 1,2',
  ],
  'it is far away, loses packets, and has a full disk': [
    { disk: FULL, reports: reportsOf(LEADER_IS_FAR), ...followersAt([30, 300], [30, 300]) },
    'fullDisk! 1,2',
  ],
  'it is far away, and its line both delays and loses packets': [
    {
      reports: reportsOf({ 13: [30, 380], 23: [30, 380] }),
      ...followersAt([240, 380], [240, 380]),
    },
    'stays',
  ],
  'it loses packets, and its link to the far voter has been luckier': [
    {
      reports: reportsOf({ 12: [40, 40], 13: [40, 300], 23: [1, 600] }),
      ...followersAt([40, 300], [1, 600]),
    },
    'slow 2',
  ],
  'it loses far more packets to one near voter than to the other': [
    { reports: reportsOf({ 13: [1, 900], 23: [1, 200] }), ...followersAt([1, 900], [1, 200]) },
    'slow 2',
  ],
  'it is far away, and its line has ordinary jitter': [
    { reports: reportsOf(LEADER_IS_FAR), ...followersAt([30, 42], [30, 42]) },
    'slow 1,2',
  ],
  'it pauses, and loses packets to only one of two other sites': [
    {
      reports: reportsOf({ ...LEADER_IS_FAR, 12: [30, 30] }, PAUSING),
      ...followersAt([30, 3000], [30, 900]),
    },
    'slow 2',
  ],
  'it loses packets within one site': [
    { reports: reportsOf({ 13: [1, 300], 23: [1, 300] }), ...followersAt([1, 300], [1, 300]) },
    'slow 1,2',
  ],
  'it is far away, and its disk hangs': [
    { reports: reportsOf({ 13: [80, 80], 23: [80, 80] }, { 3: { diskMs: 3000 } }) },
    'stays',
  ],
  'its own clients would lose too much': [
    { reports: reportsOf({ 12: [140, 140], 13: [300, 300], 23: [300, 300] }) },
    'stays',
  ],
}

test('a leader hands over only if that helps', () => {
  for (const [name, [situation, expected]] of Object.entries(CASES)) {
    deepEqual(decision(situation), expected, name)
  }
})

test('a leader that needs a full follower hands over only to a voter that hears more voters', () => {
  const decisionIfVoter4IsHeardBy = (...ids: number[]) => {
    const links = [{ to: 4, leastMs: 1, meanMs: 1, isSilent: false, isPortClosed: false }]
    return decision({
      ...followersWith(true, false),
      isQuorum: has => [1, 2, 3, 4, 5].filter(has).length > 2,
      reports: reportsOf({}, Object.fromEntries(ids.map(id => [id, { links }]))),
    })
  }
  deepEqual(decisionIfVoter4IsHeardBy(1), 'fullDisk! 1')
  deepEqual(decisionIfVoter4IsHeardBy(1, 3), 'stays')
  deepEqual(decisionIfVoter4IsHeardBy(), 'stays')
})

test('it also hands over for a voter that it hears, if that voter is locked out', () => {
  const links = [{ to: 4, leastMs: 1, meanMs: 1, isSilent: false, isPortClosed: false }]
  const heard = reportsOf({}, { 1: { links }, 3: { links } })
  const decisionWith = (changes: Partial<LeaderSituation>) =>
    decision({
      ...followersWith(true, false),
      isQuorum: has => [1, 2, 3, 4, 5].filter(has).length > 2,
      reports: new Map([...heard, [4, heard.get(2)!]]),
      ...changes,
    })
  deepEqual(decisionWith({ lockedOut: [4] }), 'fullDisk! 1')
  deepEqual(decisionWith({}), 'stays', 'it may still connect')
  deepEqual(decisionWith({ lockedOut: [4], hasWaitingLearner: true }), 'stays', 'it may be joining')
})
