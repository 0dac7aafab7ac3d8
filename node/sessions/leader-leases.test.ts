import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SessionId } from '../../lib/wire/ids.ts'
import { EarlierLeases } from './earlier-leases.ts'
import { LeaderLeases } from './leader-leases.ts'
import { LearnerLease } from './learner-lease.ts'
import { Session } from './tracker.ts'

const LEASE_MS = 11_000
const EARLIER_END_MS = 61_000
const TIMEOUT_MS = 6000
/** Two thirds of the timeout and one tick. */
const MOVE_MS = 6000
const LINK = 7

/** At the time 0, member 2 has joined the leader and has heard from a session. */
function begin(hasObserverMasters = false) {
  const session = new Session(1n as SessionId, TIMEOUT_MS)
  session.heardOn(LINK)
  const learner = new LearnerLease(LEASE_MS, { clock: 0, notices: 1 }, 0)
  learner.upToDateSent(2, 0)
  const earlier = new EarlierLeases({
    epoch: 8,
    nowMs: 0,
    listed: [1, 2],
    isQuorum: has => has(1) && has(2),
    leaseMs: LEASE_MS,
    longestMs: EARLIER_END_MS,
  })
  const leases = new LeaderLeases(8, earlier, {
    tickMs: 2000,
    hasObserverMasters,
    learners: new Map([[LINK, learner]]),
    sessions: () => [session],
  })
  const report = (atMs: number): void => {
    learner.pingSent(atMs)
    learner.pingAnswered(atMs, 0, atMs)
  }
  return { session, learner, leases, report }
}

/** What happens, and from when on the leader may expire the session. */
const CASES: readonly [string, (given: ReturnType<typeof begin>) => unknown, number][] = [
  ['its member is silent', () => {}, LEASE_MS + MOVE_MS],
  ['its member reports a short silence', ({ report }) => report(2999), 2999 + LEASE_MS + MOVE_MS],
  ['its member reports half a timeout of silence', ({ report }) => report(3000), TIMEOUT_MS],
  ['only the leader has served it', ({ session }) => (session.links = []), TIMEOUT_MS],
  [
    'it is apache than the epoch',
    ({ session }) => (session.isInherited = true),
    EARLIER_END_MS + TIMEOUT_MS,
  ],
  [
    'its member is lost',
    ({ leases, learner }) => leases.onGone(LINK, learner, true, 100),
    LEASE_MS + MOVE_MS,
  ],
  [
    'its member hands the lease back',
    ({ leases, learner }) => leases.onGone(LINK, learner, false, 100),
    TIMEOUT_MS,
  ],
  [
    'its member is lost and returns',
    ({ leases, learner, report }) => {
      leases.onGone(LINK, learner, true, 100)
      report(500)
      leases.onPresent(learner, [], 500)
    },
    500 + MOVE_MS,
  ],
  [
    'its member has lost an observer',
    ({ leases, learner, report }) => {
      leases.onObservers(LINK, learner, { lost: [9], 'lost-lease': 4000 }, 3000)
      report(3000)
    },
    7000 + MOVE_MS,
  ],
]

for (const [name, happen, expiryMs] of CASES) {
  test(`a session may expire after ${expiryMs} ms if ${name}`, () => {
    const given = begin()
    happen(given)
    const { leases, session } = given
    if (expiryMs > TIMEOUT_MS) assert.equal(leases.mayBeServed(session, expiryMs - 1), true)
    assert.equal(leases.mayBeServed(session, expiryMs), false)
  })
}

test('a session waits for each lost observer, until that one has answered after its loss', () => {
  const { learner, leases, session } = begin()
  leases.onObservers(LINK, learner, { lost: [8], 'lost-lease': 9000 }, 1000)
  leases.onObservers(LINK, learner, { lost: [9], 'lost-lease': 1000 }, 2000)
  for (const [lagMs, isServed] of [
    [2001, true],
    [2000, false],
  ] as const) {
    learner.pingSent(3000)
    learner.pingAnswered(3000, lagMs, 3000)
    leases.onPresent(learner, [8], 3000)
    session.links = []
    assert.equal(leases.mayBeServed(session, 3000 + MOVE_MS), isServed)
  }
})

test('a lost learner keeps only its own sessions, unless it has reported their silence', () => {
  for (const [link, reportMs, kept] of [
    [LINK, 2999, 1],
    [LINK, 3000, 0],
    [9, 2999, 0],
  ] as const) {
    const { learner, leases, report, session } = begin()
    session.links = [link, 8]
    report(reportMs)
    assert.equal(leases.mayBeServed(session, TIMEOUT_MS), kept > 0)
    leases.onGone(LINK, learner, true, 4000)
    assert.deepEqual([session.lostLeases.length, session.links.includes(8)], [kept, true])
  }
})

test('the holders of a lease are unknown if an Apache learner may serve observers', () => {
  const apache = new LearnerLease(LEASE_MS, {}, 0)
  apache.upToDateSent(3, 0)
  const { learner, leases } = begin(true)
  for (const observers of [[8], [9]]) leases.onPresent(learner, observers, 0)
  assert.deepEqual(
    [leases.holders(apache), begin().leases.holders(apache), leases.holders(learner)],
    [undefined, [3], [2, 9]],
  )
})
