import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { counterOf, epochOf, hex, makeZxid, type Zxid } from '../../../lib/wire/ids.ts'
import { LogHistory } from '../history/history.ts'
import { planSync } from './sync-plan.ts'

/** Number of entries in each epoch of a leader's history, from epoch 1 on. */
const shape = fc.array(fc.integer({ min: 0, max: 5 }), { minLength: 1, maxLength: 5 })

function historyOf(
  counts: readonly number[],
  keep: number,
  undelivered: number,
): [LogHistory, Zxid[]] {
  const all = counts.flatMap((count, i) =>
    Array.from({ length: count }, (_, k) => makeZxid(i + 1, k + 1)),
  )
  const history = new LogHistory({ count: keep, maxBytes: 0, mostBytes: 64 << 20 }, makeZxid(0, 0))
  const committed = all.slice(0, Math.max(0, all.length - undelivered))
  for (const zxid of all) {
    history.append({ zxid, bytes: new Uint8Array(0) })
    if (committed.includes(zxid)) history.deliverTo(zxid)
  }
  return [history, all]
}

/** The log of a learner after it has followed the plan. Undefined for SNAP. */
function outcome(peerLog: Zxid[], history: LogHistory, max: Zxid): Zxid[] | undefined {
  const plan = planSync(peerLog.at(-1) ?? makeZxid(0, 0), history, max)
  if (plan.kind === 'snap') return undefined
  const kept = plan.kind === 'diff' ? peerLog : peerLog.filter(zxid => zxid <= plan.zxid)
  // TRUNC must name a transaction in the learner's log.
  if (plan.kind === 'trunc' && plan.zxid !== 0n) assert.equal(kept.at(-1), plan.zxid)
  const sent: Zxid[] = []
  for (let i = plan.from; i < history.count; i++) sent.push(history.at(i).zxid)
  return [...kept, ...sent]
}

test("a learner that follows the plan has exactly the leader's history", { tags: ['slow'] }, () => {
  const seen = { diff: 0, trunc: 0, snap: 0 }
  fc.assert(
    fc.property(
      shape,
      fc.nat(12),
      fc.nat(3),
      fc.nat(30),
      fc.nat(3),
      (counts, keep, open, prefix, extra) => {
        const [history, all] = historyOf(counts, keep, open)
        const max = history.delivered
        // A learner has a prefix of the history. It may also have transactions that were never
        // committed, at the end of the last epoch that it followed.
        const common = all.slice(0, prefix)
        const last = common.at(-1)
        const next = all[common.length]
        const isTailPossible =
          last !== undefined && (next === undefined || epochOf(next) > epochOf(last))
        const tail = isTailPossible
          ? Array.from({ length: extra }, (_, i) => (last + BigInt(i + 1)) as Zxid)
          : []
        const peerLog = [...common, ...tail]
        const peer = peerLog.at(-1) ?? makeZxid(0, 0)
        seen[planSync(peer, history, max).kind]++
        const result = outcome(peerLog, history, max)
        if (result !== undefined) assert.deepEqual(result.map(hex), all.map(hex))
      },
    ),
    { numRuns: 3000 },
  )
  for (const kind of ['diff', 'trunc', 'snap'] as const) assert.ok(seen[kind] > 20, kind)
})

/** A simple implementation of the table in quorum.md "DIFF, TRUNC or SNAP", row by row. */
function planSlow(peer: Zxid, base: Zxid, cached: Zxid[], max: Zxid): string {
  const committed = cached.filter(zxid => zxid <= max)
  const isNewEpoch = counterOf(peer) === 0 && peer !== 0n
  if (peer === max) return `diff ${hex(peer)}`
  if (peer > max && !isNewEpoch) return `trunc ${hex(max)}`
  if (peer > max || peer < base) return 'snap'
  if (peer === base || committed.includes(peer) || isNewEpoch) return `diff ${hex(max)}`
  const before = committed.filter(zxid => zxid < peer).at(-1) ?? base
  const after = committed.find(zxid => zxid > peer)!
  return epochOf(after) === epochOf(peer) ? `trunc ${hex(before)}` : 'snap'
}

// In ZOOKEEPER-3526, valid data was truncated, because the bounds of the history in memory were
// wrong.
test('every branch agrees with the table, for every zxid that a learner can report', () => {
  let compared = 0
  fc.assert(
    fc.property(shape, fc.nat(12), fc.nat(3), (counts, keep, open) => {
      const [history] = historyOf(counts, keep, open)
      const cached = Array.from({ length: history.count }, (_, i) => history.at(i).zxid)
      for (let epoch = 0; epoch <= counts.length + 1; epoch++) {
        for (let counter = 0; counter <= 7; counter++) {
          const peer = makeZxid(epoch, counter)
          const plan = planSync(peer, history, history.delivered)
          const text = plan.kind === 'snap' ? 'snap' : `${plan.kind} ${hex(plan.zxid)}`
          assert.equal(text, planSlow(peer, history.base, cached, history.delivered), hex(peer))
          compared++
        }
      }
    }),
    { numRuns: 300 },
  )
  assert.ok(compared > 10_000)
})

test('an empty learner gets a DIFF only from a leader with the whole history in memory (4352)', () => {
  const [whole] = historyOf([5], 100, 0)
  assert.equal(planSync(makeZxid(0, 0), whole, whole.delivered).kind, 'diff')
  const [part] = historyOf([5], 3, 0)
  assert.equal(planSync(makeZxid(0, 0), part, part.delivered).kind, 'snap')
  // A learner that has lost its data reports -1.
  assert.equal(planSync(-1n as Zxid, whole, whole.delivered).kind, 'snap')
})
