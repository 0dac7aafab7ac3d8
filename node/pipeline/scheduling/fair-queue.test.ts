import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestLoop } from '../testing/loop.ts'
import { BREAK_MAX_MS, FairQueue, TIME_SLICE_MS } from './fair-queue.ts'
import { TimeUsage } from './time-usage.ts'

interface Client {
  readonly name: string
  readonly costMs: number
  readonly usage: TimeUsage
  handledBytes: number
  /** It sends its next request as soon as it has a reply. */
  readonly isLooping: boolean
}

/** Like libuv, it accepts one connection per round, which takes 1 ms. */
class Loop extends TestLoop {
  backlog = 0
  /** The process stands still for this long during the next request. */
  pauseMs = 0
  readonly served: string[] = []
  readonly queue = new FairQueue<Client>(this, client => this.#serve(client))
  readonly #readable: Client[] = []

  client(name: string, costMs = 1, isLooping = false): Client {
    return {
      name,
      costMs,
      isLooping,
      handledBytes: 0,
      usage: Object.assign(new TimeUsage(), { crowdTurns: 0 }),
    }
  }

  addReaders(count: number, costMs = 1) {
    for (let i = 0; i < count; i++) this.#readable.push(this.client(`${i}`, costMs, true))
  }

  ask(client: Client, bytes = 0) {
    if (this.queue.begin(client)) return this.#serve(client)
    this.queue.add(client, bytes)
    this.queue.end(false)
  }

  round() {
    if (this.backlog > 0) {
      this.backlog--
      this.spentMs++
      this.accepted++
    }
    for (const client of this.#readable.splice(0)) this.ask(client)
    this.endRound()
  }

  run(ms: number) {
    for (const endMs = this.spentMs + ms; this.spentMs < endMs; ) this.round()
  }

  /** The time until the client's request is served. */
  waitOf(client: Client, bytes = 0): number {
    const askedMs = this.spentMs
    this.served.length = 0
    this.ask(client, bytes)
    while (!this.served.includes(client.name)) this.round()
    return this.spentMs - askedMs
  }

  #serve(client: Client) {
    this.spentMs += client.costMs + this.pauseMs
    this.pauseMs = 0
    client.handledBytes += client.costMs * 100_000
    this.served.push(client.name)
    this.queue.end(true)
    if (client.isLooping) this.#readable.push(client)
  }
}

test('a member with time to spare queues nothing, and needs no further round', () => {
  const loop = new Loop()
  loop.addReaders(TIME_SLICE_MS - 1)
  for (let i = 1; i <= 5; i++) {
    loop.round()
    assert.deepEqual([loop.served.length, loop.isIdle], [i * (TIME_SLICE_MS - 1), true])
  }
})

for (const [count, costMs] of [
  [200, 2],
  [700, 0.015],
  [2000, 0.015],
] as const) {
  test(`a client that asks for little overtakes ${count} that ask all the time`, () => {
    const loop = new Loop()
    loop.addReaders(count, costMs)
    loop.run(1000)
    const light = loop.client('light', 0.015)
    for (let i = 0; i < 5; i++) {
      loop.run(300)
      assert.ok(loop.waitOf(light) <= TIME_SLICE_MS + costMs)
    }
  })
}

test('clients that begin to flood do not overtake one that has asked for little all along', () => {
  const loop = new Loop()
  const light = loop.client('light', 0.015)
  for (let i = 0; i < 10; i++) {
    loop.waitOf(light)
    loop.round()
    loop.spentMs += 300
  }
  loop.addReaders(2000, 0.015)
  loop.run(40)
  assert.ok(loop.waitOf(light) <= TIME_SLICE_MS + 0.1)
})

test('a pause of the process does not cost the client that was running its rank', () => {
  const loop = new Loop()
  const light = loop.client('light', 0.015)
  loop.pauseMs = 500
  loop.waitOf(light)
  loop.addReaders(100)
  loop.run(500)
  assert.ok(loop.waitOf(light) <= TIME_SLICE_MS + 1)
})

test('a new client overtakes heavy ones, but a client that sends much does not', () => {
  const loop = new Loop()
  loop.addReaders(100)
  loop.run(2000)
  assert.ok(
    loop.waitOf({ ...loop.client('new', 0.015), usage: new TimeUsage() }) <= TIME_SLICE_MS + 1,
  )
  assert.ok(loop.waitOf(loop.client('cache', 0.015), 1 << 20) > 50)
})

for (const [crowd, crowdTurns, everyMs] of [
  ['new or notified clients', 2, 300],
  ['idle clients that have used even less time', 0, 10],
] as const) {
  test(`a client with steady small reads overtakes thousands of ${crowd}`, () => {
    const loop = new Loop()
    const steady = loop.client('steady', 0.015)
    for (let i = 0; i < 50; i++) {
      loop.waitOf(steady)
      loop.round()
      loop.spentMs += everyMs
    }
    for (let i = 0; i < 5000; i++) {
      const other = loop.client('other', 0.015)
      other.usage.crowdTurns = crowdTurns
      loop.ask(other)
    }
    assert.ok(loop.waitOf(steady) <= TIME_SLICE_MS + 0.1)
  })
}

test('a client with single requests overtakes pipelining ones that have used as much time', () => {
  const loop = new Loop()
  const steady = loop.client('steady', 0.002)
  for (let i = 0; i < 50; i++) {
    loop.waitOf(steady)
    loop.round()
    loop.spentMs += 20
  }
  for (let i = 0; i < 2000; i++) loop.ask(loop.client('other', 0.3), 2000 * (1 + (i % 20)))
  assert.ok(loop.waitOf(steady) <= TIME_SLICE_MS + 0.3)
})

test('clients that overtake get only a fifth of the time, however many they are', () => {
  const loop = new Loop()
  loop.addReaders(20)
  loop.run(1000)
  loop.served.length = 0
  while (new Set(loop.served).size < 21) {
    for (let i = 0; i < 10; i++) loop.ask(loop.client('new'))
    loop.round()
  }
  assert.ok(loop.served.length <= 1.25 * 20 + 2 * TIME_SLICE_MS, `${loop.served.length} turns`)
})

test('a long round of reading is not followed by a long slice', () => {
  const loop = new Loop()
  loop.addReaders(200)
  loop.run(100)
  loop.served.length = 0
  loop.spentMs += 150
  loop.round()
  assert.equal(loop.served.length, TIME_SLICE_MS)
})

test('beside new connections, busy clients keep a quarter to a third of the time, and take turns', () => {
  const loop = new Loop()
  loop.addReaders(200)
  loop.backlog = 1000
  while (loop.backlog > 0) loop.round()
  assert.ok(
    loop.served.length >= 333 && loop.served.length <= 500,
    `${loop.served.length} requests`,
  )
  assert.equal(new Set(loop.served).size, 200)
  const before = loop.served.length
  loop.round()
  assert.ok(loop.served.length >= before + TIME_SLICE_MS, 'the break ends with the backlog')
})

test('a client is served during a break, but many of them do not hold up connections', () => {
  const loop = new Loop()
  loop.backlog = 1000
  loop.queue.hasTime()
  loop.spentMs += TIME_SLICE_MS
  loop.round()
  for (let i = 0; i < 100; i++) loop.ask(loop.client('light'))
  for (let i = 0; i < 5; i++) {
    loop.round()
    assert.deepEqual(loop.served, ['light'])
  }
})

test('with a fifth of a core, new connections still get most of the CPU time', () => {
  const loop = new Loop()
  // After 20 ms of work, the kernel stops the container for 80 ms.
  loop.monotonicMs = () => loop.spentMs + 80 * Math.floor(loop.spentMs / 20)
  loop.addReaders(200)
  loop.backlog = 1000
  while (loop.backlog > 0) loop.round()
  const served = loop.served.length
  assert.ok(served >= 150 && served <= 350, `${served} requests`)
})

test('a break ends in time if its rounds wait for the disk and use little CPU time', () => {
  const loop = new Loop()
  loop.addReaders(200)
  loop.backlog = 1000
  loop.monotonicMs = () => loop.spentMs + (1000 - loop.backlog) * BREAK_MAX_MS
  for (let i = 0; i < 3; i++) loop.round()
  assert.ok(loop.served.length >= 2 * TIME_SLICE_MS)
})

test('rounds with many TLS handshakes starve neither connected clients nor new ones', () => {
  const loop = new Loop()
  loop.addReaders(1000)
  loop.backlog = 1000
  for (let servedBefore = 0; loop.backlog > 0; loop.round()) {
    // The handshakes that arrive during a slice are all handled in the next round.
    if (loop.served.length >= servedBefore + TIME_SLICE_MS) loop.spentMs += 200
    servedBefore = loop.served.length
  }
  const facts = `${loop.served.length} requests in ${loop.spentMs} ms`
  assert.ok(loop.served.length > 0.22 * loop.spentMs && loop.spentMs < 8000, facts)
})
