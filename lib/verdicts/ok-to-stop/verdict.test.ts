import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { parseMembership } from '../../wire/config-string.ts'
import type { PeerCheck, SelfCheck } from '../../wire/status/self-check.ts'
import { encodeSelfCheckFrame, readSelfCheckFrame } from '../../wire/status/self-check-messages.ts'
import type { EnsembleEvidence, MemberEvidence } from './facts.ts'
import { healthyChecks } from './testing/checks.ts'
import { stopHeadline } from './text.ts'
import { isRefusedByFault, judgeStops } from './verdict.ts'

type Change = (check: SelfCheck) => SelfCheck | undefined

/** Voters 1 to `count`, of which the last one leads. */
function ensemble(count: number, changes: readonly Change[] = [], more = ''): EnsembleEvidence {
  const ids = Array.from({ length: count }, (_, i) => i + 1)
  const lines = ids.map(id => `server.${id}=zk${id}:2888:3888`).join('\n')
  const members = healthyChecks(ids, count).map((healthy): MemberEvidence => {
    const check = changes.reduce<SelfCheck | undefined>(
      (now, change) => now && change(now),
      healthy,
    )
    return { id: healthy.id, check }
  })
  return { membership: parseMembership(`${lines}\n${more}`, true), members }
}

const on =
  (ids: readonly number[], fields: Partial<SelfCheck>): Change =>
  check =>
    ids.includes(check.id) ? { ...check, ...fields } : check

const peers =
  (isHit: (from: number, to: number) => boolean, fields: Partial<PeerCheck>): Change =>
  check => ({
    ...check,
    peers: check.peers.map(peer => (isHit(check.id, peer.id) ? { ...peer, ...fields } : peer)),
  })

const FAILED = { election: 'timed out', quorum: 'timed out' }
const BLOCKED = { now: FAILED, afterRestart: FAILED }
const betweenFollowers = (from: number, to: number): boolean => from + to === 3
const down =
  (id: number): Change =>
  check =>
    check.id === id ? undefined : { ...check, followers: check.followers.filter(f => f.id !== id) }
const quorumPortClosed = { election: true, quorum: 'timed out' } as const
const electionPortClosed = { election: 'timed out', quorum: true } as const

/** The answers for members 1, 2, …, where a "no" is replaced by the kinds of its reasons. */
function answers(evidence: EnsembleEvidence): string {
  const each = judgeStops(evidence).members.map(({ answer, reasons }) => {
    return answer === 'no' ? [...new Set(reasons.map(({ kind }) => kind))].join('+') : answer
  })
  return each.join(' ')
}

const CASES: readonly (readonly [string, EnsembleEvidence, string])[] = [
  ['all is well', ensemble(3), 'yes yes yes'],
  [
    'no new connection works',
    ensemble(3, [peers(() => true, BLOCKED)]),
    'connection connection connection',
  ],
  [
    'the followers are cut off from each other',
    ensemble(3, [peers(betweenFollowers, { ...BLOCKED, isLinked: false })]),
    'yes yes connection',
  ],
  [
    'the followers keep their old election link, and need no new one',
    ensemble(3, [
      peers(betweenFollowers, { now: electionPortClosed, afterRestart: electionPortClosed }),
    ]),
    'yes yes yes',
  ],
  [
    "one follower's quorum port is closed, so only the other can lead",
    ensemble(3, [
      peers((_, to) => to === 1, { now: quorumPortClosed, afterRestart: quorumPortClosed }),
    ]),
    'yes yes yes',
  ],
  [
    'a follower could not be called back after its restart',
    ensemble(3, [
      peers((_, to) => to === 1, { now: electionPortClosed, afterRestart: electionPortClosed }),
    ]),
    'connection yes connection',
  ],
  [
    'a full disk lets only its own member go',
    ensemble(3, [on([1], { logProblem: 'full' })]),
    'yes disk disk',
  ],
  [
    'a follower that cannot create files fails only under a new leader',
    ensemble(3, [on([1], { createProblem: 'denied' })]),
    'yes yes disk',
  ],
  [
    'one full disk of five leaves a spare voter',
    ensemble(5, [on([1], { logProblem: 'full' })]),
    'yes yes yes yes yes',
  ],
  [
    'once writes have stopped, the sick go and the healthy stay',
    ensemble(3, [on([1, 2], { logProblem: 'full' })]),
    'yes yes disk',
  ],
  [
    'the leader stays if no disk can store the epoch of another',
    ensemble(3, [on([1, 2, 3], { logProblem: 'hangs', createProblem: 'hangs' })]),
    'yes yes disk',
  ],
  [
    'a restart is no cure for disks without a free byte, and would end the sessions',
    ensemble(3, [on([1, 2, 3], { logProblem: 'full', createProblem: 'full', createCode: 'full' })]),
    'disk disk disk',
  ],
  [
    'a follower without a free byte keeps the sessions alive while the other one is down',
    ensemble(3, [
      on([1], { logProblem: 'full', createProblem: 'full', createCode: 'full' }),
      down(2),
    ]),
    'down unknown disk+down',
  ],
  [
    'so does a follower with any other disk fault',
    ensemble(3, [on([1], { logProblem: 'hangs' }), down(2)]),
    'down unknown disk+down',
  ],
  [
    'a voter that is down cannot store the epoch of the next leader',
    ensemble(5, [down(1), on([2, 3, 5], { logProblem: 'hangs', createProblem: 'hangs' })]),
    'unknown yes yes down+disk down+disk',
  ],
  [
    'the leader may go for its own cure as soon as one follower has room',
    ensemble(3, [on([2, 3], { logProblem: 'full', createProblem: 'full' })]),
    'disk yes yes',
  ],
  [
    'a typo keeps only its own member from stopping',
    ensemble(3, [on([2], { startProblem: 'typo' })]),
    'yes start yes',
  ],
  [
    'DNS is down',
    ensemble(3, [peers(() => true, { afterRestart: FAILED })]),
    'connection connection connection',
  ],
  [
    'a member whose renewed certificate needs a restart may have it',
    ensemble(3, [
      peers((from, to) => from === 1 || to === 1, BLOCKED),
      peers(from => from === 1, { afterRestart: { election: true, quorum: true } }),
    ]),
    'yes yes connection',
  ],
  ['a follower is down', ensemble(3, [down(1)]), 'yes down down'],
  [
    'a follower applies a backlog',
    ensemble(3, [on([1], { unapplied: 100_000 })]),
    'yes behind behind',
  ],
  [
    'all members apply a backlog, so only the slowest follower may go',
    ensemble(3, [on([1, 3], { unapplied: 50_000 }), on([2], { unapplied: 20_000 })]),
    'yes behind behind',
  ],
  [
    'the slowest follower is the only one that logs in time',
    ensemble(3, [
      on([1], { unapplied: 100_000 }),
      on([3], { followers: [1, 2].map(id => ({ id, behind: id === 2 ? 9 : 0, hasSpace: true })) }),
    ]),
    'behind behind behind',
  ],
  [
    'a follower has not logged a backlog',
    ensemble(3, [
      on([3], {
        followers: [1, 2].map(id => ({ id, behind: id === 1 ? 100_000 : 0, hasSpace: true })),
      }),
    ]),
    'yes behind behind',
  ],
  [
    'an election frees no healthy member',
    ensemble(3, [on([1, 2, 3], { role: 'none', followers: [] })]),
    'down down down',
  ],
  [
    'one member has lost its files',
    ensemble(3, [on([1], { lostFiles: 'Gone.' })]),
    'yes disk disk',
  ],
  [
    'all members have lost their files',
    ensemble(3, [on([1, 2, 3], { lostFiles: 'Gone.' })]),
    'lastCopy lastCopy lastCopy',
  ],
  [
    'one intact disk of three is no quorum, although it has every write',
    ensemble(3, [
      on([1, 2, 3], { role: 'none', followers: [] }),
      on([2, 3], { lostFiles: 'Gone.' }),
    ]),
    'disk lastCopy lastCopy',
  ],
  [
    'the only intact disk lacks writes',
    ensemble(3, [
      on([1, 2, 3], { role: 'none', followers: [] }),
      on([2, 3], { lostFiles: 'Gone.' }),
      on([1], { zxid: 1n }),
    ]),
    'disk lastCopy lastCopy',
  ],
  [
    'a start that could not be checked',
    ensemble(3, [on([1], { startUnchecked: 'x' })]),
    'unknown yes yes',
  ],
  [
    'a follower runs Apache',
    ensemble(3, [check => (check.id === 1 ? undefined : check)]),
    'unknown unknown unknown',
  ],
  ['one voter', ensemble(1), 'size'],
  [
    'one voter that can create no file',
    ensemble(1, [on([1], { createProblem: 'no inodes', createCode: 'full' })]),
    'disk+size',
  ],
  [
    'one voter that waits for space',
    ensemble(1, [on([1], { role: 'none', createProblem: 'over quota', createCode: 'full' })]),
    'disk',
  ],
  [
    'one voter that waits for a hung disk',
    ensemble(1, [on([1], { role: 'none', createProblem: 'hangs', createCode: 'hung' })]),
    'yes',
  ],
  ['two voters', ensemble(2), 'size size'],
  [
    'two voters, of which one has a typo',
    ensemble(2, [on([1], { startProblem: 'typo' })]),
    'start+size size',
  ],
  [
    'an oracle favours member 1',
    ensemble(2, [on([1], { oracle: true }), on([2], { oracle: false })]),
    'unknown yes',
  ],
  [
    'member 1 outweighs the others',
    ensemble(3, [], 'group.1=1:2:3\nweight.1=3\nweight.2=1\nweight.3=1'),
    'size yes yes',
  ],
  [
    'three groups of three, of which one is lost and another is weakened',
    ensemble(9, [1, 2, 4].map(down), 'group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9'),
    'yes yes yes yes down down yes yes yes',
  ],
]

for (const [name, evidence, expected] of CASES) {
  test(`who may stop: ${name}`, () => assert.equal(answers(evidence), expected))
}

test('a member that will start with other files is not judged by its present ones', () => {
  const broken = ensemble(3, [on([1], { startProblem: 'typo' })])
  const members = broken.members.map(member => ({ ...member, startsAnew: true }))
  assert.equal(answers({ ...broken, members }), 'yes yes yes')
})

test('without self-checks, the count of serving voters still proves a "no"', () => {
  const seen = ['silent', 'follower', 'leader'] as const
  const members = seen.map((role, i) => ({ id: i + 1, seen: role }))
  assert.equal(answers({ membership: undefined, members }), 'unknown down down')
})

test('the margin counts the voters that can really fail, or those that are missing', () => {
  const of = (evidence: EnsembleEvidence): unknown[] => {
    const { hasQuorum, canCommit, margin } = judgeStops(evidence)
    return [hasQuorum, canCommit, margin]
  }
  assert.deepEqual(of(ensemble(1)), [true, true, 0])
  assert.deepEqual(of(ensemble(5)), [true, true, 2])
  assert.deepEqual(of(ensemble(5, [on([1], { logProblem: 'full' })])), [true, true, 1])
  assert.deepEqual(of(ensemble(3, [peers(() => true, BLOCKED)])), [true, true, 0])
  assert.deepEqual(of(ensemble(3, [on([1, 2, 3], { logProblem: 'full' })])), [true, false, 0])
  assert.deepEqual(of(ensemble(5, [on([1, 2, 3, 4, 5], { role: 'none' })])), [false, false, -3])
})

test('a small ensemble is no fault, and a fault is named once', () => {
  assert.ok(!judgeStops(ensemble(2)).members.some(isRefusedByFault))
  const verdicts = judgeStops(ensemble(3, [on([1], { logProblem: 'its disk is full' })]))
  assert.deepEqual(verdicts.members.map(isRefusedByFault), [false, true, true])
  assert.deepEqual(
    verdicts.faults.map(({ text }) => text),
    ['Member 1 cannot write: its disk is full.'],
  )
  assert.equal(
    stopHeadline(verdicts.members[2]!, false),
    'Member 3 may not stop, because the others could not commit writes without it.',
  )
})

test('each error in zoo.cfg is a reason of its own', () => {
  const broken = on([1], { startProblem: 'one typo', furtherStartProblems: ['another typo'] })
  assert.deepEqual(
    judgeStops(ensemble(3, [broken])).faults.map(({ text }) => text),
    ['one', 'another'].map(which => `Member 1 would not come back: ${which} typo.`),
  )
})

const anyChange: fc.Arbitrary<Change> = fc.oneof(
  fc
    .tuple(
      fc.integer({ min: 1, max: 5 }),
      fc.constantFrom('logProblem', 'createProblem', 'startProblem', 'lostFiles'),
    )
    .map(([id, field]) => on([id], { [field]: 'bad' })),
  fc.integer({ min: 1, max: 5 }).map(id => on([id], { unapplied: 5 })),
  fc.integer({ min: 1, max: 5 }).map(down),
  fc
    .tuple(
      fc.integer({ min: 1, max: 5 }),
      fc.integer({ min: 1, max: 5 }),
      fc.constantFrom(FAILED, quorumPortClosed, electionPortClosed),
      fc.boolean(),
    )
    .map(([a, b, now, isLinked]) =>
      peers((from, to) => from === a && to === b, { now, afterRestart: now, isLinked }),
    ),
)
const anyEnsemble = fc
  .tuple(fc.integer({ min: 1, max: 5 }), fc.array(anyChange, { maxLength: 8 }))
  .map(([count, changes]) => ensemble(count, changes))

test('every "no" has a reason, and every "unknown" says what is missing', () => {
  fc.assert(
    fc.property(anyEnsemble, evidence => {
      for (const { answer, costs, reasons, unchecked } of judgeStops(evidence).members) {
        assert.equal(reasons.length > 0 && costs.length > 0, answer === 'no')
        assert.equal(unchecked.length > 0, answer === 'unknown')
      }
    }),
    { numRuns: 2000 },
  )
})

test('a self-check arrives at another member as it was sent', () => {
  fc.assert(
    fc.property(anyEnsemble, ({ members }) => {
      for (const { check } of members) {
        const frame = encodeSelfCheckFrame({ kind: 'check', token: 7, check })
        assert.deepEqual(readSelfCheckFrame(frame)?.check, check)
      }
    }),
  )
})

test('a damaged frame is ignored', () => {
  const frame = encodeSelfCheckFrame({ kind: 'check', token: 1, check: healthyChecks([1], 1)[0] })
  for (let length = 0; length < frame.length; length++) {
    assert.equal(readSelfCheckFrame(frame.subarray(0, length)), undefined)
  }
})
