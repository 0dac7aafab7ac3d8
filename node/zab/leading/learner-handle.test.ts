import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { promisedHandle, upToDateHandle } from '../testing/handles.ts'

test('acks of a learner count only after it has acknowledged NEWLEADER', () => {
  const handle = promisedHandle(1)
  const last = makeZxid(2, 5)
  handle.beginHistory()
  handle.newLeaderSent(makeZxid(1, 1), 10)
  handle.proposalAcked(last)
  assert.ok(!handle.hasAcked(last))
  handle.newLeaderAcked()
  assert.ok(handle.hasAcked(last))
  handle.upToDateSent(5)
  assert.ok(handle.hasAcked(last))
  assert.ok(!handle.hasAcked(makeZxid(2, 6)))
})

test('a learner neither skips nor repeats a phase', () => {
  assert.throws(() => promisedHandle(1).newLeaderAcked(), /phases in order/)
  assert.throws(() => promisedHandle(1).leaderInfoSent(), /phases in order/)
  assert.throws(() => upToDateHandle(1).upToDateSent(5), /phases in order/)
  assert.throws(() => promisedHandle(1).proposalAcked(makeZxid(2, 1)), /after its history/)
})

test('an answer confirms no ping that was sent after the one it answers', () => {
  const handle = upToDateHandle(1)
  let [sent, answered] = [0, 0]
  const answer = (count: number): void => {
    for (let i = 0; i < count; i++) {
      handle.pingAnswered(true)
      answered++
      assert.ok(handle.confirmedRound <= answered, `${handle.confirmedRound} after ${answered}`)
    }
  }
  // A learner that stood still has thousands of pings to answer, and more arrive meanwhile.
  while (sent < 3000) handle.pingSent(++sent)
  answer(1000)
  while (sent < 4000) handle.pingSent(++sent)
  answer(3000)
  handle.pingSent(++sent)
  answer(1)
  assert.equal(handle.confirmedRound, sent)
})
