import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { Alarm, Timers } from '../../lib/base/ports.ts'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { type ReconcileResult, WorkQueue } from './queue.ts'

/** A clock that the test advances. */
class TestTime implements Timers {
  nowMs = 0
  #alarms: { atMs: number; callback: () => void }[] = []

  after(ms: number, callback: () => void): Alarm {
    const alarm = { atMs: this.nowMs + ms, callback }
    this.#alarms.push(alarm)
    return { cancel: () => (this.#alarms = this.#alarms.filter(each => each !== alarm)) }
  }

  every(): Alarm {
    throw new Error('the queue needs no such thing')
  }

  soon(callback: () => void): void {
    this.after(0, callback)
  }

  async pass(ms: number): Promise<void> {
    const end = this.nowMs + ms
    for (let i = 0; i < 10; i++) await Promise.resolve()
    for (;;) {
      const next = this.#alarms.filter(each => each.atMs <= end).sort((a, b) => a.atMs - b.atMs)[0]
      if (next === undefined) break
      this.#alarms = this.#alarms.filter(each => each !== next)
      this.nowMs = Math.max(this.nowMs, next.atMs)
      next.callback()
      for (let i = 0; i < 10; i++) await Promise.resolve()
    }
    this.nowMs = end
  }
}

interface Bench {
  readonly time: TestTime
  readonly queue: WorkQueue
  readonly seen: string[]
}

function bench(
  work: (name: string, seen: number) => ReconcileResult | Promise<ReconcileResult>,
  isApiBusy: boolean = true,
): Bench {
  const time = new TestTime()
  const seen: string[] = []
  const queue = new WorkQueue({
    clock: { wallMs: () => time.nowMs, monotonicMs: () => time.nowMs },
    timers: time,
    random: new TestRandom(1),
    backOffMs: 100,
    backOffMaxMs: 1600,
    ratePerSecond: 100,
    workersMax: 2,
    isApiBusy: () => isApiBusy,
    work: async name => {
      seen.push(`${name}@${time.nowMs}`)
      return work(name, seen.length)
    },
  })
  return { time, queue, seen }
}

const DONE: ReconcileResult = { againMs: undefined, failed: false }

test('a name that is added several times is reconciled once', async () => {
  const { time, queue, seen } = bench(() => DONE)
  for (let i = 0; i < 5; i++) queue.add('a')
  queue.add('b')
  await time.pass(1000)
  deepEqual(seen, ['a@0', 'b@10'])
})

test('a name added during its reconciliation runs again afterwards, never concurrently', async () => {
  const { promise, resolve } = Promise.withResolvers<ReconcileResult>()
  const { time, queue, seen } = bench((_name, count) => (count === 1 ? promise : DONE))
  queue.add('a')
  await time.pass(50)
  queue.add('a')
  queue.add('a')
  await time.pass(50)
  equal(seen.length, 1)
  resolve(DONE)
  await time.pass(50)
  equal(seen.length, 2)
})

test('the back-off grows with each failure up to a limit, and a success resets it', async () => {
  const { time, queue, seen } = bench((_name, count) => ({
    againMs: count <= 8 ? 10 : undefined,
    failed: count <= 8,
  }))
  queue.add('a')
  await time.pass(30_000)
  const times = seen.map(line => Number(line.slice(2)))
  const waits = times.slice(1).map((ms, i) => ms - (times[i] ?? 0))
  equal(waits.length, 8)
  for (const [i, ms] of waits.entries()) {
    const least = Math.min(100 * 2 ** i, 1600)
    ok(ms >= least && ms <= least * 1.5 + 10, `wait ${i} is ${ms}`)
  }
})

test('a delayed name runs on time, or earlier if it is added again', async () => {
  const { time, queue, seen } = bench(() => ({ againMs: 500, failed: false }))
  queue.add('a')
  await time.pass(100)
  queue.add('a')
  await time.pass(600)
  deepEqual(seen, ['a@0', 'a@100', 'a@600'])
})

test('a stopped queue accepts nothing and waits for work in progress', async () => {
  const { promise, resolve } = Promise.withResolvers<ReconcileResult>()
  const { time, queue, seen } = bench(() => promise)
  queue.add('a')
  await time.pass(10)
  queue.stop()
  queue.add('b')
  let isIdle = false
  const idle = queue.idle().then(() => (isIdle = true))
  await time.pass(100)
  equal(isIdle, false)
  resolve(DONE)
  await idle
  deepEqual(seen, ['a@0'])
})

test('the number of concurrent reconciliations is limited', async () => {
  const ends: (() => void)[] = []
  const { time, queue, seen } = bench(() => {
    const { promise, resolve } = Promise.withResolvers<ReconcileResult>()
    ends.push(() => resolve({ againMs: undefined, failed: false }))
    return promise
  })
  for (const name of ['a', 'b', 'c', 'd']) queue.add(name)
  await time.pass(1000)
  deepEqual(seen, ['a@0', 'b@10'])
  ends[0]?.()
  await time.pass(1000)
  deepEqual(seen, ['a@0', 'b@10', 'c@1010'])
  ends[1]?.()
  ends[2]?.()
  await time.pass(1000)
  deepEqual(seen.at(-1), 'd@2010')
})

test('a cluster with work does not wait for hundreds of settled clusters', async () => {
  const { time, queue, seen } = bench(name =>
    name === 'busy' ? DONE : { againMs: 1000, failed: false, isSettled: true },
  )
  // Three times as many names as turns.
  for (let i = 0; i < 300; i++) queue.add(`settled-${i}`)
  await time.pass(10_000)
  for (let i = 0; i < 5; i++) {
    const begunMs = time.nowMs
    queue.add('busy')
    await time.pass(1000)
    const reconciledMs = Number(
      seen.findLast(line => line.startsWith('busy'))?.slice('busy@'.length),
    )
    ok(
      reconciledMs >= begunMs && reconciledMs - begunMs <= 20,
      `queued at ${begunMs}, reconciled at ${reconciledMs}`,
    )
  }
  for (let i = 0; i < 1000; i++) {
    queue.add('busy')
    await time.pass(10)
  }
  ok(new Set(seen.slice(-700)).size > 300, 'settled clusters are reconciled, too')
})

test('after a success, a rejection gets the first back-off again', async () => {
  const { time, queue, seen } = bench((_name, count) => {
    if (count === 4 || count === 6) return { againMs: undefined, failed: false }
    throw new Error('no')
  })
  queue.add('a')
  await time.pass(5000)
  queue.add('a')
  await time.pass(99)
  equal(seen.length, 5)
  await time.pass(51)
  equal(seen.length, 6)
})

test('clusters that wait for their members do not use up the workers', async () => {
  const { time, queue, seen } = bench(() => Promise.withResolvers<ReconcileResult>().promise, false)
  for (const name of ['a', 'b', 'c', 'd']) queue.add(name)
  await time.pass(1000)
  deepEqual(seen, ['a@0', 'b@10', 'c@20', 'd@30'])
})

for (const cause of ['an edit', 'an event in a settled cluster']) {
  test(`the steps after ${cause} do not wait for a hundred new clusters`, async () => {
    const isEdit = cause === 'an edit'
    let steps = 0
    const { time, queue, seen } = bench(name =>
      name !== 'old' || --steps > 0
        ? { againMs: 1, failed: false, hasMore: true }
        : { againMs: 60_000, failed: false, isSettled: !isEdit },
    )
    queue.add('old')
    for (let i = 0; i < 100; i++) queue.add(`new-${i}`)
    await time.pass(100)
    steps = 3
    queue.add('old', isEdit)
    await time.pass(60)
    equal(steps, 0)
    equal(seen.slice(-6).filter(line => line.startsWith('new')).length, 3, 'they take turns')
  })
}
