import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { Zxid } from '../../lib/wire/ids.ts'
import type { MemberAnswer } from '../ports/ensemble-api.ts'
import type { ObservedPod, ObservedState } from '../ports/observed.ts'
import { checkChangeGate, quorumSize } from './gate.ts'
import { observedWhenSettled } from './testing/observed.ts'

const healthy = await observedWhenSettled()
const leader = healthy.pods.find(pod => pod.answer?.role === 'leader')!
const followers = healthy.pods.filter(pod => pod !== leader)
const follower = followers[0]!
const LATER = ((1n << 48n) + 1n) as Zxid
const OPEN = /^open$/

function withPod(pod: ObservedPod, change: Partial<ObservedPod>): ObservedState {
  return {
    ...healthy,
    pods: healthy.pods.map(each => (each === pod ? { ...pod, ...change } : each)),
  }
}

function withAnswer(pod: ObservedPod, change: Partial<MemberAnswer>): ObservedState {
  return withPod(pod, { answer: { ...pod.answer!, ...change } })
}

function withLeader(change: Partial<MemberAnswer['leader']>): ObservedState {
  return withAnswer(leader, { leader: { ...leader.answer!.leader!, ...change } })
}

function verdict(observed: ObservedState, lost: readonly ObservedPod[] = []): string {
  const result = checkChangeGate(observed, new Set(lost.map(({ id }) => id)))
  return result.isSettled ? 'open' : result.message
}

const CASES: readonly [string, ObservedState, RegExp][] = [
  ['a healthy ensemble', healthy, OPEN],
  ['a leader that does not serve', withAnswer(leader, { isServing: false }), /no leader/],
  ['a silent leader', withPod(leader, { answer: undefined }), /leader is unknown/],
  ['two leaders', withAnswer(follower, { role: 'leader' }), /both claim/],
  ['a new leader', withLeader({ leadingForMs: 100 }), /leader for less than/],
  ['an unknown configuration', { ...healthy, committed: undefined }, /configuration .* unknown/],
  ['a pending reconfig', withAnswer(leader, { lastSeenConfig: LATER }), /in progress/],
  ['one unsynced follower', withLeader({ syncedFollowers: 1 }), /1 of 2 followers/],
  ['no count of followers', withAnswer(leader, { leader: undefined }), /does not report/],
  ['a missing pod', { ...healthy, pods: [leader, follower] }, /^the pod zk-\d is missing/],
  ['a stopping pod', withPod(follower, { isTerminating: true }), /is stopping/],
  ['an unready pod', withPod(follower, { isReady: false }), /is not ready/],
  ['a new pod', withPod(follower, { changedMs: healthy.nowMs }), /ready for less than/],
  ['a silent follower', withPod(follower, { answer: undefined }), /does not answer/],
  ['a syncing follower', withAnswer(follower, { isServing: false }), /not serving/],
  ['a follower without a vote', withAnswer(follower, { isVoting: false }), /in which it votes/],
  ['lagging followers', withAnswer(leader, { zxid: LATER }), /catching up/],
  [
    'a follower with other members',
    withAnswer(follower, { membership: 'server.1=a:1:2:participant\nversion=1' }),
    /not committed the configuration/,
  ],
]

for (const [name, observed, expected] of CASES) {
  test(`the gate is ${expected === OPEN ? 'open' : 'closed'} with ${name}`, () => {
    match(verdict(observed), expected)
  })
}

test('the gate ignores lost members only while the others are a quorum', () => {
  match(verdict(withPod(follower, { answer: undefined }), [follower]), OPEN)
  match(verdict(withLeader({ syncedFollowers: 1 }), [follower]), OPEN)
  match(verdict(withLeader({ syncedFollowers: 0 }), [follower]), /0 of 1 followers/)
  match(verdict(healthy, followers), /not a quorum/)
})

test('a quorum is more than half of the voters', () => {
  deepEqual([1, 2, 3, 4, 5, 6].map(quorumSize), [1, 2, 2, 3, 3, 4])
})
