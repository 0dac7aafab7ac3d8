import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  isFullToLastByte,
  linkFailureOf,
  readSelfCheck,
  type SelfCheck,
  selfCheckFields,
} from './self-check.ts'

const FAILED = { election: 'reworded', electionCode: 'tls', quorum: true } as const
const CHECK: SelfCheck = {
  id: 1,
  role: 'follower',
  zxid: 5n,
  unapplied: 0,
  logProblem: 'reworded',
  logCode: 'hung',
  createProblem: 'reworded',
  createCode: 'full',
  startProblem: 'reworded',
  startCode: 'config',
  furtherStartProblems: ['reworded'],
  startUnchecked: 'reworded',
  uncheckedCode: 'variables',
  followers: [],
  peers: [{ id: 2, isLinked: true, now: FAILED, afterRestart: FAILED }],
}

function received(change: (json: string) => string): SelfCheck {
  return readSelfCheck(JSON.parse(change(JSON.stringify(selfCheckFields(CHECK)))))!
}

function decisions(check: SelfCheck): unknown[] {
  const { now } = check.peers[0]!
  return [isFullToLastByte(check), linkFailureOf(now, 'election'), linkFailureOf(now, 'quorum')]
}

test('the codes arrive, and decide whatever the sentences say', () => {
  assert.deepEqual(
    received(json => json),
    CHECK,
  )
  assert.deepEqual(decisions(CHECK), [true, 'tls', undefined])
})

test("a code that this release doesn't know counts as another failure", () => {
  const newer = received(json => json.replace(/_code":"\w+/g, '_code":"invented'))
  assert.deepEqual(decisions(newer), [false, 'other', undefined])
})
