import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import {
  imbalanceText,
  type MemberClients,
  measureClientSpread,
  planRebalanceRound,
  type RebalanceProgress,
} from './rebalance.ts'
import { TestRandom } from './testing/random.ts'

function membersOf(counts: readonly number[]): readonly MemberClients[] {
  return counts.map((connections, id) => ({ id, connections }))
}

/** `next` is the member to which a client reconnects. Undefined: it does not. */
function play(start: readonly number[], next: (from: number) => number | undefined) {
  const counts = [...start]
  let progress: RebalanceProgress | undefined
  let closed = 0
  for (;;) {
    const decision = planRebalanceRound(membersOf(counts), progress)
    if ('outcome' in decision) return { ...decision, counts, closed, rounds: progress?.rounds ?? 0 }
    progress = decision.progress
    for (const { id, connections } of decision.sheds) {
      ok(connections <= counts[id]! * 0.21 + 1, 'a round is small')
      counts[id]! -= connections
      closed += connections
      for (let i = 0; i < connections; i++) {
        const to = next(id)
        if (to !== undefined) counts[to]!++
      }
    }
  }
}

test('clients that choose a member at random end within 1.2 times the mean', () => {
  const seeds = 100
  for (const start of [
    [187, 113, 0],
    [300, 0, 0],
    [100, 100, 100, 0, 0],
    [3000, 3000, 3000, 0, 0],
  ]) {
    const { mean, surplus, total } = measureClientSpread(membersOf(start))
    let allClosed = 0
    for (let seed = 0; seed < seeds; seed++) {
      const random = new TestRandom(seed)
      const { outcome, counts, closed, rounds } = play(start, () => random.int(start.length))
      const facts = `seed ${seed}: ${start.join()} to ${counts.join()} in ${rounds} rounds`
      ok(outcome === 'Balanced' && Math.max(...counts) <= 1.2 * mean && rounds <= 12, facts)
      allClosed += closed
    }
    // Clients choose at random, so filling an empty member to the planner's aim of 0.8 times the
    // mean takes about 0.8 closes per client. A very full member needs more, as clients return.
    ok(
      allClosed / seeds <= Math.max(2 * surplus, 0.9 * total),
      `${start.join()}: ${allClosed / seeds} closes on average`,
    )
  }
})

test('a single new member gets its share too', () => {
  for (const start of [
    [30, 30, 30, 30, 31, 0],
    [...Array<number>(22).fill(2200), 0],
  ]) {
    const { mean, total } = measureClientSpread(membersOf(start))
    for (let seed = 0; seed < 30; seed++) {
      const random = new TestRandom(seed)
      const { outcome, counts, closed } = play(start, () => random.int(start.length))
      const isEven = counts.every(count => count >= 0.75 * mean && count <= 1.2 * mean)
      ok(outcome === 'Balanced' && isEven && closed < 1.5 * total, `seed ${seed}: ${counts.join()}`)
    }
  }
})

test('few clients are disconnected to find out that they know only some members', () => {
  const { outcome, closed } = play([0, 0, 0, 45, 45], from => 7 - from)
  deepEqual([outcome, closed], ['NoEffect', 14])
})

test('nothing is closed for a small difference', () => {
  for (const counts of [[], [500], [0, 0, 0], [2, 0, 0], [120, 100, 80]]) {
    deepEqual(planRebalanceRound(membersOf(counts)), { outcome: 'Balanced' })
  }
})

test('rounds end soon if clients do not know the empty members', () => {
  for (const next of [(from: number) => from, (from: number) => (from + 1) % 3]) {
    const { outcome, rounds } = play([100, 100, 100, 0, 0], next)
    deepEqual([outcome, rounds], ['NoEffect', 1])
  }
  equal(play([6, 0, 0], from => from).outcome, 'NoEffect')
})

test('no round follows one whose clients stay away', () => {
  const { outcome, rounds } = play([150, 150, 0], () => undefined)
  deepEqual([outcome, rounds], ['ClientsMissing', 1])
})

test('the number of rounds has a limit', () => {
  equal(play([60_000, 0], () => 1).outcome, 'TooManyRounds')
})

test('an imbalance is named if it is large and a rebalancing would reduce it', () => {
  const isNamed = (...counts: number[]): boolean => imbalanceText(membersOf(counts)) !== undefined
  ok(isNamed(26, 22, 0) && isNamed(100, 100, 100, 0) && isNamed(400, 100, 100))
  ok(isNamed(115, 115, 115, 55))
  ok(!isNamed() && !isNamed(9, 0, 0) && !isNamed(130, 90, 80))
})

test('missing clients get four more counts, a few get one, and a round closes at most 500', () => {
  const before = { rounds: 1, total: 300, shed: 40, checkedSurplus: 0, shedSinceCheck: 0 }
  for (const [each, waits, expected] of [
    [90, 3, []],
    [90, 4, 'ClientsMissing'],
    [95, 0, []],
    [95, 1, 'Balanced'],
  ] as const) {
    const decision = planRebalanceRound(membersOf([each, each, each]), { ...before, waits })
    deepEqual('outcome' in decision ? decision.outcome : decision.sheds, expected)
  }
  const large = planRebalanceRound(membersOf([10_000, 0]), { ...before, waits: 0 })
  deepEqual('sheds' in large && large.sheds, [{ id: 0, percentage: 5, connections: 500 }])
})
