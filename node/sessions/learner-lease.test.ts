import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LearnerLease } from './learner-lease.ts'
import { leaseMs, serviceLeaseMs } from './lease-times.ts'

/** The learner's clock is 50 s ahead. */
function joined(): LearnerLease {
  const lease = new LearnerLease(11_000, { clock: 51_000 }, 1000)
  lease.newLeaderSent(1000)
  lease.pingSent(1500)
  lease.upToDateSent(2, 2000)
  return lease
}

test("a lease ends on the learner's clock, and no later than the grantor's", () => {
  assert.equal(joined().grant(Number.POSITIVE_INFINITY), 63_000)
  assert.equal(joined().grant(7000), 57_000)
})

test('a delayed answer shortens the lease, and proves only the time of its ping', () => {
  const lease = joined()
  lease.pingSent(3000)
  lease.pingSent(4000)
  lease.pingAnswered(53_000, 400, 8000)
  assert.deepEqual([lease.followedAtMs, lease.reportedToMs], [3000, 2600])
  assert.equal(lease.grant(15_000), 60_000)
})

test('a follower that acknowledges keeps its lease while pings wait behind proposals', () => {
  const lease = joined()
  lease.pingSent(3000)
  lease.heard(10_000)
  assert.equal(lease.grant(20_000), 70_000)
  assert.equal(lease.reportedToMs, 2000)
})

test('a learner that tells no clock gets no lease', () => {
  assert.equal(new LearnerLease(11_000, {}, 0).grant(1000), undefined)
})

test('a lease follows syncLimit between three and five ticks, and service has no upper bound', () => {
  assert.deepEqual(
    [1, 4, 9].map(ticks => [leaseMs(ticks, 1000), serviceLeaseMs(ticks, 1000)]),
    [
      [3500, 3500],
      [4500, 4500],
      [5500, 9500],
    ],
  )
})

test('neither a lagging report nor an answer without a ping changes what has been reported', () => {
  const lease = joined()
  lease.pingSent(3000)
  lease.pingAnswered(53_000, 2500, 3000)
  lease.pingAnswered(54_000, 0, 4000)
  lease.heard(2500)
  assert.deepEqual([lease.reportedToMs, lease.followedAtMs, lease.endMs], [2000, 3000, 14_000])
})
