import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeMetrics } from '../../../lib/base/metrics.ts'
import type { Clock } from '../../../lib/base/ports.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { TxnEntry } from '../../zab/inputs.ts'
import { QuorumMetrics } from './quorum-metrics.ts'

class TestClock implements Clock {
  nowMs = 1000
  wallMs(): number {
    return 1_795_348_607_645 + this.nowMs
  }
  monotonicMs(): number {
    return this.nowMs
  }
}

function entryOf(timeMs: number): TxnEntry {
  const writer = new Writer()
  const body = { type: OpCode.delete, path: '/a' } as const
  const ids = { clientId: sessionId(7n), cxid: 1, zxid: zxid(5n) }
  writeTxn(writer, { ...ids, timeMs, body, digest: null })
  return { zxid: ids.zxid, bytes: writer.copy() }
}

test("a follower measures its election, its synchronisation and the leader's transactions", () => {
  const clock = new TestClock()
  const metrics = makeMetrics()
  const times = new QuorumMetrics(metrics, clock)
  times.became('looking')
  clock.nowMs += 30
  times.became('following')
  clock.nowMs += 12
  times.served()
  const entry = entryOf(clock.wallMs())
  clock.nowMs += 3
  times.proposed([entry], clock.wallMs())
  clock.nowMs += 4
  times.committed([entry], clock.wallMs())
  assert.equal(metrics.election_time.sum, 30)
  assert.equal(metrics.follower_sync_time.sum, 12)
  assert.equal(metrics.unavailable_time.sum, 42)
  assert.equal(metrics.leader_unavailable_time.count, 0)
  assert.equal(metrics.proposal_latency.sum, 3)
  assert.equal(metrics.commit_propagation_latency.sum, 7)
  assert.equal(metrics.learner_proposal_received_count.value, 1)
  assert.equal(metrics.learner_commit_received_count.value, 1)
})

test('losing a role counts as one election', () => {
  const clock = new TestClock()
  const metrics = makeMetrics()
  const times = new QuorumMetrics(metrics, clock)
  for (const role of ['looking', 'following', 'looking', 'looking', 'leading'] as const) {
    times.became(role)
  }
  assert.equal(metrics.looking_count.value, 2)
  assert.equal(metrics.election_time.count, 2)
})

test('a leader measures how long a quorum takes to log its transactions', () => {
  const clock = new TestClock()
  const metrics = makeMetrics()
  const times = new QuorumMetrics(metrics, clock)
  times.became('leading')
  times.served()
  const entry = entryOf(clock.wallMs())
  times.proposed([entry], clock.wallMs())
  clock.nowMs += 5
  times.acked(3, entry, clock.wallMs())
  assert.deepEqual(
    [...metrics.ack_latency.entries()].map(([id, one]) => [id, one.sum]),
    [['3', 5]],
  )
  clock.nowMs += 4
  times.committed([entry, entry], clock.wallMs())
  assert.equal(metrics.quorum_ack_latency.sum, 18)
  assert.equal(metrics.learner_proposal_received_count.value, 0)
  assert.equal(metrics.leader_unavailable_time.count, 1)
})

test("events of consensus are counted under Apache's metric names", () => {
  const metrics = makeMetrics()
  const counted = new QuorumMetrics(metrics, new TestClock())
  counted.count({ do: 'count', what: 'diff', running: 1 })
  counted.count({ do: 'count', what: 'diff', running: 3 })
  counted.count({ do: 'count', what: 'snap', running: 1 })
  counted.count({ do: 'count', what: 'voterLost', running: 0 })
  assert.equal(metrics.diff_count.value, 2)
  assert.equal(metrics.snap_count.value, 1)
  assert.equal(metrics.quit_leading_due_to_disloyal_voter.value, 1)
  assert.equal(metrics.inflight_diff_count.max, 3)
})

test('the time without service includes elections that have failed', t => {
  const [metrics, clock] = [makeMetrics(), new TestClock()]
  const observe = t.mock.method(metrics.unavailable_time, 'observe')
  const quorum = new QuorumMetrics(metrics, clock)
  for (const role of ['looking', 'leading', 'looking', 'following'] as const) {
    quorum.became(role)
    clock.nowMs += 100
  }
  quorum.served()
  assert.equal(observe.mock.calls[0]?.arguments[0], 400)
})
