import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { BREAK_MAX_MS, ClientWork, SLICE_MS } from './client-work.ts'
import { LIGHT_AFTER_CHUNKS, SocketInput, WAITING_MAX_BYTES } from './socket-input.ts'

/** An event loop that, like libuv, accepts one connection per round. Every step takes 1 ms. */
class Loop {
  nowMs = 0
  /** The time on the clock, which passes faster than `nowMs` if the process has to wait. */
  elapsedMs = () => this.nowMs
  backlog = 0
  due: (() => void)[] = []
  readonly served: string[] = []
  readonly work = new ClientWork(
    { monotonicMs: () => this.elapsedMs(), cpuMs: () => this.nowMs },
    { soon: end => void this.due.push(end), afterNextPoll: end => void this.due.push(end) },
  )
  readonly #readable: (() => void)[] = []

  /** Clients that send their next request as soon as they have a reply. */
  addReaders(count: number) {
    for (let i = 0; i < count; i++) {
      const serve = () => {
        this.nowMs++
        this.served.push(`${i}`)
        this.#readable.push(serve)
      }
      this.#readable.push(serve)
    }
  }

  round() {
    if (this.backlog > 0) {
      this.backlog--
      this.nowMs++
      this.work.accepted()
    }
    for (const serve of this.#readable.splice(0)) this.work.run(serve)
    for (const end of this.due.splice(0)) end()
  }

  /** A connection that arrives when the slice is used up, and sends its first chunk. */
  connect(allMaxBytes = 1 << 20) {
    this.work.run(() => (this.nowMs += SLICE_MS))
    const socket = new Readable({ read: () => {} })
    const onData = (chunk: Buffer) => void this.served.push(String(chunk))
    const turn = { beganMs: () => this.nowMs }
    const input = new SocketInput(socket, { work: this.work, turn, allMaxBytes, onData })
    const send = (text: string) => socket.emit('data', Buffer.from(text))
    send('first')
    return { input, send, socket }
  }
}

test('a member with time to spare defers nothing, and needs no further round', () => {
  const loop = new Loop()
  loop.addReaders(SLICE_MS - 1)
  for (let i = 1; i <= 5; i++) {
    loop.round()
    assert.deepEqual([loop.served.length, loop.due.length], [i * (SLICE_MS - 1), 0])
  }
})

test('beside new connections, busy clients get a quarter of the time and take turns', () => {
  const loop = new Loop()
  loop.addReaders(200)
  loop.backlog = 1000
  while (loop.backlog > 0) loop.round()
  assert.ok(Math.abs(loop.served.length - 333) <= 50, `${loop.served.length} requests`)
  assert.ok(loop.served.every((client, i) => client === `${i % 200}`))
  const before = loop.served.length
  loop.round()
  assert.ok(loop.served.length >= before + SLICE_MS, 'the break ends with the backlog')
})

test('a light request is served during a break, but many of them do not hold up connections', () => {
  const loop = new Loop()
  loop.addReaders(200)
  loop.backlog = 1000
  loop.round()
  const ask = () => {
    loop.nowMs++
    loop.served.push('light')
  }
  for (let i = 0; i < 100; i++) loop.work.defer(ask, true)
  for (let i = 0; i < 5; i++) {
    loop.round()
    assert.deepEqual(loop.served.slice(SLICE_MS), ['light'])
  }
})

test('with a fifth of a core, new connections still get most of the CPU time', () => {
  const loop = new Loop()
  // After 20 ms of work, the kernel stops the container for 80 ms.
  loop.elapsedMs = () => loop.nowMs + 80 * Math.floor(loop.nowMs / 20)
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
  loop.elapsedMs = () => loop.nowMs + (1000 - loop.backlog) * BREAK_MAX_MS
  for (let i = 0; i < 3; i++) loop.round()
  assert.equal(loop.served.length, 2 * SLICE_MS)
})

test('rounds with many TLS handshakes starve neither connected clients nor new ones', () => {
  const loop = new Loop()
  loop.addReaders(1000)
  loop.backlog = 1000
  for (let servedBefore = 0; loop.backlog > 0; loop.round()) {
    // The handshakes that arrive during a slice are all handled in the next round.
    if (loop.served.length > servedBefore) loop.nowMs += 200
    servedBefore = loop.served.length
  }
  const facts = `${loop.served.length} requests in ${loop.nowMs} ms`
  assert.ok(loop.served.length > 0.22 * loop.nowMs && loop.nowMs < 8000, facts)
})

test('the first chunk never waits, and later ones are served together and before later work', () => {
  const loop = new Loop()
  const { input, send } = loop.connect()
  send('a')
  send('b')
  loop.work.run(() => loop.served.push('expiry'))
  assert.deepEqual([loop.served, input.waitingBytes > 0], [['first'], true])
  while (loop.due.length > 0) loop.round()
  assert.deepEqual(loop.served, ['first', 'ab', 'expiry'])
  assert.deepEqual([input.waitingBytes, loop.work.waitingBytes], [0, 0])
})

for (const event of ['end', 'error', 'close']) {
  test(`waiting requests are passed on before the socket's ${event}`, () => {
    const loop = new Loop()
    const { send, socket } = loop.connect()
    send('closeSession')
    socket.on(event, () => loop.served.push(event)).emit(event)
    while (loop.due.length > 0) loop.round()
    assert.deepEqual(loop.served, ['first', 'closeSession', event])
  })
}

test('waiting requests are limited for all clients together', () => {
  const loop = new Loop()
  const [one, two] = [loop.connect(400), loop.connect(400)]
  one.send('one')
  two.send('two')
  assert.deepEqual(loop.served.slice(2), ['two'])
})

test('a client that sends much is not read until its turn, and until the pipeline allows it', () => {
  for (const isHeldBack of [false, true]) {
    const loop = new Loop()
    const { input, send, socket } = loop.connect()
    send('a')
    assert.equal(socket.isPaused(), false)
    send('x'.repeat(WAITING_MAX_BYTES))
    if (isHeldBack) input.pause()
    else input.resume()
    assert.deepEqual([socket.isPaused(), loop.served.length], [true, 1])
    while (loop.due.length > 0) loop.round()
    assert.deepEqual([socket.isPaused(), loop.served.length], [isHeldBack, 3])
  }
})

test('a light client overtakes a burst, unless it takes part in it', () => {
  for (const isInBurst of [false, true]) {
    const loop = new Loop()
    const { input, send } = loop.connect()
    for (let i = 0; i < LIGHT_AFTER_CHUNKS; i++) send('earlier')
    while (loop.due.length > 0) loop.round()
    if (isInBurst) input.markHeavy()
    for (let i = 0; i < 100; i++) loop.work.run(() => loop.served.push(`${loop.nowMs++}`))
    loop.served.length = 0
    send('exists')
    while (loop.due.length > 0) loop.round()
    assert.equal(loop.served.at(isInBurst ? -1 : 0), 'exists')
  }
})

test('other work neither overtakes light clients nor starves behind them', () => {
  const loop = new Loop()
  const { served, work } = loop
  const ping = () => {
    served.push(`${loop.nowMs++}`)
    work.defer(ping, true)
  }
  work.run(() => (loop.nowMs += SLICE_MS))
  for (let i = 0; i < 20; i++) work.defer(ping, true)
  work.run(() => served.push('expiry'))
  for (let i = 0; i < 10; i++) loop.round()
  const place = served.indexOf('expiry')
  assert.ok(place >= 20 && place <= 20 + SLICE_MS, `${place}`)
})

test('a single TLS handshake begins at once, and many begin one per round', () => {
  const loop = new Loop()
  for (const name of 'abcd') loop.work.handshake(() => loop.served.push(name))
  const seen = []
  for (; loop.due.length > 0; loop.round()) seen.push(loop.served.join(''))
  assert.deepEqual(seen, ['a', 'a', 'ab', 'abc', 'abcd'])
})
