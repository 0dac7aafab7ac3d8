/** How long a session is certain, and when the client ends it, with simulated time. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../lib/base/testing/random.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import { OpCode, Xid } from '../lib/wire/opcodes.ts'
import { ConnectAttempts } from './connect-attempts.ts'
import { LeaderContact } from './leader-contact.ts'
import { Script, SESSION, TIMEOUT_MS } from './testing/script.ts'

/** The longest time until a follower reports a request: half a tick, if a session has two. */
const REPORT_MS = TIMEOUT_MS / 4

/** Answers the requests of these types after `delayMs`. Returns the times of all that were sent. */
function serve(script: Script, ms: number, types: readonly number[], delayMs = 10): number[] {
  const sentMs: number[] = []
  for (const endMs = script.nowMs + ms; script.nowMs < endMs && script.isOpen; ) {
    const sent = script.sent()
    sentMs.push(...sent.map(() => script.nowMs))
    script.pass(sent.length > 0 ? delayMs : 10)
    for (const { xid, type } of sent) if (types.includes(type) && script.isOpen) script.reply(xid)
  }
  return sentMs
}

/** No server can be reached for this long. */
function outage(script: Script, ms: number): void {
  for (const endMs = script.nowMs + ms; script.nowMs < endMs; script.pass(10)) {
    if (script.isDialing || script.isOpen) script.lose()
  }
}

function redial(script: Script): ReturnType<Script['open']> {
  while (!script.isDialing) script.pass(10)
  return script.open()
}

for (const isGuarded of [false, true]) {
  const kind = isGuarded ? 'a guarded session' : 'a session'
  test(`${kind} counts only the requests that a follower has had time to report`, () => {
    for (const delayMs of [10, TIMEOUT_MS / 10]) {
      for (let ms = TIMEOUT_MS; ms < 2 * TIMEOUT_MS; ms += 370) {
        const script = Script.connected()
        if (isGuarded) script.session.guard(script.nowMs)
        const sentMs = serve(script, ms, [OpCode.ping, OpCode.sync], delayMs)
        assert.equal(script.told.join(), '')
        // The follower dies now.
        const reportedMs = sentMs.findLast(atMs => atMs + REPORT_MS <= script.nowMs)!
        const { certainUntilMs } = script.session
        assert.ok(certainUntilMs <= reportedMs + TIMEOUT_MS, `after ${ms} ms`)
        if (isGuarded && delayMs === 10) assert.ok(certainUntilMs > script.nowMs + TIMEOUT_MS / 2)
        outage(script, certainUntilMs - script.nowMs - 10)
        assert.ok(!script.told.includes('in doubt'))
        outage(script, 2 * TIMEOUT_MS)
        assert.equal(script.told.filter(what => what === 'in doubt').length, 1)
      }
    }
  })
}

test('requests at any intervals keep a session certain', () => {
  for (let gapMs = 100; gapMs < TIMEOUT_MS; gapMs += 290) {
    const script = Script.connected()
    for (let i = 0; i < 6; i++) {
      script.ask()
      serve(script, gapMs, [OpCode.ping, OpCode.getData], 200)
    }
    assert.deepEqual(script.told, [], `every ${gapMs} ms`)
  }
})

const DISTRACTIONS: Readonly<Record<string, (script: Script) => unknown>> = {
  notifications: script => script.event(3, '/a'),
  'more requests': script => script.ask(),
}

for (const [name, distract] of Object.entries(DISTRACTIONS)) {
  test(`the client leaves 2/3 of the timeout after it sent the last answered request, despite ${name}`, () => {
    const script = Script.connected()
    script.pass(1000)
    const sentMs = script.nowMs
    script.ask()
    script.pass(2000)
    script.reply(1)
    for (; script.isOpen && script.nowMs < sentMs + TIMEOUT_MS; script.pass(100)) distract(script)
    assert.equal(script.session.state, 'connecting')
    assert.equal(script.nowMs - sentMs, (TIMEOUT_MS * 2) / 3)
  })
}

test('a guarded session leaves a follower that has lost the leader, while it is certain', () => {
  const script = Script.connected()
  script.session.guard(script.nowMs)
  serve(script, TIMEOUT_MS, [OpCode.ping, OpCode.sync])
  serve(script, TIMEOUT_MS, [])
  assert.deepEqual(script.told.slice(0, 2), ['hangUp', 'connecting'])
  const { certainUntilMs } = script.session
  assert.ok(certainUntilMs > script.nowMs + TIMEOUT_MS / 5)
  redial(script)
  script.accept()
  // A leader that was replaced still accepts sessions.
  assert.equal(script.session.certainUntilMs, certainUntilMs)
  const acceptedMs = script.nowMs
  serve(script, 50, [OpCode.sync])
  assert.equal(script.session.certainUntilMs, acceptedMs + TIMEOUT_MS)
})

test('reads and refused writes do not keep a guarded session certain', () => {
  const script = Script.connected()
  script.session.guard(script.nowMs)
  const { certainUntilMs } = script.session
  while (script.nowMs < certainUntilMs) {
    script.ask()
    script.ask(true)
    for (const { xid, type } of script.sent()) {
      script.reply(xid, type === OpCode.getData ? 0 : ErrorCode.notReadOnly)
    }
    script.pass(100)
  }
  assert.deepEqual(script.told, ['in doubt'])
})

test('a session that a server continues is certain again', () => {
  const script = Script.connected()
  outage(script, TIMEOUT_MS + 10)
  assert.equal(script.confirmations, 1)
  assert.equal(redial(script).sessionId, SESSION.id)
  script.accept()
  assert.equal(script.confirmations, 2)
  serve(script, 2 * TIMEOUT_MS, [OpCode.ping])
  assert.equal(script.session.state, 'connected')
})

test('the client ends a session after 4/3 of its timeout without a server', () => {
  const script = Script.connected()
  outage(script, (TIMEOUT_MS * 4) / 3 - 20)
  const waiting = script.ask(true)
  assert.equal(script.session.state, 'connecting')
  outage(script, 20)
  assert.equal(script.told.at(-1), 'expired: sessionExpired')
  assert.match(String(waiting.outcome?.error), /no server was reached/)
  assert.ok(script.session.isOver && !script.isDialing)
})

test('a client with `readOnly` reaches the last of three servers before its session ends', () => {
  const script = new Script({ readOnly: true, timeoutMs: 4000 })
  script.session.start(script.nowMs)
  script.open()
  script.accept({ timeOut: 4000 })
  script.lose()
  for (let attempt = 1; script.session.state === 'connecting'; script.pass(10)) {
    if (!script.isDialing) continue
    const isAlive = attempt++ % 3 === 0
    if (isAlive && script.open().sessionId === 0n) script.accept({ id: 9n, readOnly: true })
    else script.lose()
  }
  assert.equal(script.session.state, 'read-only')
})

test('a client with `readOnly` continues its session when the quorum is back late', () => {
  const script = Script.connected({ readOnly: true })
  outage(script, TIMEOUT_MS / 2)
  redial(script)
  script.lose()
  assert.equal(redial(script).sessionId, 0n)
  script.accept({ id: 9n })
  assert.equal(redial(script).sessionId, SESSION.id)
})

for (const isTold of [false, true]) {
  const when = isTold ? 'after a server has ended the session' : 'after the client has ended it'
  test(`\`renew\` accepts a server without data ${when}`, () => {
    const script = Script.connected({ renew: true })
    script.ask()
    script.reply(1, 0, 77n)
    if (isTold) {
      script.lose()
      redial(script)
      script.refuse()
    }
    outage(script, 5 * TIMEOUT_MS)
    assert.equal(script.told.filter(what => what.startsWith('expired')).length, 1)
    assert.equal(script.told.filter(what => what === 'in doubt').length, isTold ? 0 : 1)
    const { sessionId, lastZxidSeen } = redial(script)
    assert.deepEqual([sessionId, lastZxidSeen], [0n, 0n])
  })
}

test('a session with a long timeout is pinged every ten seconds at least', () => {
  const script = new Script({ timeoutMs: 600_000 })
  script.session.start(script.nowMs)
  script.open()
  script.accept({ timeOut: 600_000 })
  for (let i = 0; i < 100; i++) {
    script.pass(10_000)
    const types = script.types()
    assert.ok(types.includes(OpCode.ping))
    for (const _ of types) script.reply(Xid.ping)
  }
  assert.deepEqual(script.told, ['dial', 'connected'])
})

test('a client dials at once only after a connection that has lasted, or for a move', () => {
  const attempts = new ConnectAttempts(new TestRandom(1))
  const waits = (upMs: number) => {
    attempts.up(0)
    return attempts.lost(upMs) > 0
  }
  assert.deepEqual([1, 999, 1000, 1].map(waits), [false, true, false, true])
  attempts.moves()
  assert.equal(waits(1), false)
})

test('another server does not confirm what a lost one may never have reported', () => {
  for (const isLost of [false, true]) {
    const contact = new LeaderContact()
    contact.accepted(0, 0)
    for (const nowMs of [100, 500]) {
      contact.asked(1, true, nowMs)
      contact.answered(1, true, nowMs, 1000)
      if (isLost) contact.lost()
    }
    assert.equal(contact.certainUntilMs(1000), isLost ? 1000 : 1100)
  }
})
