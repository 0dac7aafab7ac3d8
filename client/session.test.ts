/** Tests the session with a scripted server and simulated time. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { isCollected } from '../lib/base/io/testing/garbage.ts'
import { TestRandom } from '../lib/base/testing/random.ts'
import { GssapiClient } from '../lib/kerberos/sasl-gssapi.ts'
import { PlainContext, ticketOf } from '../lib/kerberos/testing/plain-context.ts'
import { CLIENT_SASL_SERVICE, DigestMd5Server, makeNonce } from '../lib/wire/digest-md5.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import { OpCode, Xid } from '../lib/wire/opcodes.ts'
import { authRequest, saslToken } from '../lib/wire/records/proto.ts'
import { utf8Bytes } from '../lib/wire/utf8.ts'
import { type Outcome, Script, SESSION, TIMEOUT_MS } from './testing/script.ts'

void test('a first connection asks for a session, the next one for the same again', () => {
  const script = new Script()
  script.session.start(script.nowMs)
  assert.deepEqual(script.told, ['dial'])
  const first = script.open()
  assert.equal(first.sessionId, 0n)
  assert.equal(first.timeOut, TIMEOUT_MS)
  script.accept({ timeOut: 6000 })
  assert.equal(script.session.timeoutMs, 6000)
  script.ask()
  script.reply(1, 0, 77n)
  script.lose()
  script.pass(0)
  assert.deepEqual(script.told, ['dial', 'connected', 'connecting', 'dial'])
  const second = script.open()
  assert.equal(second.sessionId, SESSION.id)
  assert.deepEqual(second.passwd, SESSION.password)
  assert.equal(second.lastZxidSeen, 77n)
})

void test('servers that do not answer are left, and asked again ever more slowly', () => {
  const script = new Script()
  script.session.start(script.nowMs)
  const dialedMs: number[] = []
  for (let i = 0; i < 12; i++) {
    dialedMs.push(script.nowMs)
    script.lose()
    while (!script.isDialing) script.pass(1)
  }
  const pausesMs = dialedMs.slice(1).map((ms, i) => ms - dialedMs[i]!)
  assert.ok(
    pausesMs[0]! <= 50 && pausesMs.at(-1)! >= 500 && Math.max(...pausesMs) <= 1001,
    pausesMs.join(),
  )
  script.open()
  script.pass(3000)
  assert.deepEqual(script.told.slice(-2), ['dial', 'hangUp'])
})

void test('a silent connection is pinged, then left', () => {
  const script = Script.connected()
  script.pass(TIMEOUT_MS / 3 - 1)
  assert.deepEqual(script.types(), [])
  script.pass(1)
  assert.deepEqual(script.types(), [OpCode.ping])
  script.reply(Xid.ping)
  script.pass(TIMEOUT_MS / 3)
  assert.deepEqual(script.types(), [OpCode.ping])
  script.pass(TIMEOUT_MS / 3)
  assert.deepEqual(script.told, ['in doubt', 'hangUp', 'connecting', 'dial'])
})

void test('requests do not wait for each other, and are answered in their order', () => {
  const script = Script.connected()
  const asked = [script.ask(), script.ask(true), script.ask()]
  assert.deepEqual(
    script.sent().map(({ xid }) => xid),
    [1, 2, 3],
  )
  script.reply(1)
  script.reply(2, ErrorCode.noNode)
  assert.deepEqual(
    asked.map(({ outcome }) => outcome?.err),
    [0, ErrorCode.noNode, undefined],
  )
})

void test('a lost connection: reads are asked again, of a write it is said that it may have happened', () => {
  const script = Script.connected()
  const [read, write] = [script.ask(), script.ask(true)]
  script.lose()
  const later = script.ask(true)
  assert.equal(write.outcome?.error?.code, 'connectionLoss')
  assert.equal(write.outcome?.error?.mayHaveHappened, true)
  assert.match(
    write.outcome?.error?.message ?? '',
    /^setData \/a: the cable is cut; the change may have /,
  )
  script.pass(0)
  script.open()
  script.sent()
  script.accept()
  const again = script.sent()
  assert.deepEqual(
    again.map(({ type }) => type),
    [OpCode.getData, OpCode.setData],
  )
  for (const { xid } of again) script.reply(xid)
  assert.equal(read.outcome?.err, 0)
  assert.equal(later.outcome?.err, 0)
})

void test('without a server, requests fail in time and did not happen', () => {
  const script = Script.connected()
  script.lose()
  const write = script.ask(true)
  const sinceMs = script.nowMs
  for (let i = 0; i < 200 && write.outcome === undefined; i++) {
    script.pass(100)
    if (script.isDialing) script.lose()
  }
  assert.equal(write.outcome?.error?.code, 'requestTimeout')
  assert.equal(write.outcome?.error?.mayHaveHappened, false)
  assert.equal(write.outcome.atMs - sinceMs, TIMEOUT_MS)
})

/** Asks without a connection until the request has failed. */
function askUnanswered(script: Script): WeakRef<object> {
  const asked = new WeakRef(script.ask(true))
  for (let i = 0; i < 100; i++) {
    script.pass(100)
    if (script.isDialing) script.lose()
  }
  return asked
}

void test('without a server, requests that have failed need no memory', async () => {
  const script = Script.connected({ renew: true })
  script.lose()
  const asked = askUnanswered(script)
  assert.ok(await isCollected(asked))
  // The session itself still exists.
  assert.equal(script.session.state, 'connecting')
})

void test('each request ends within the timeout, even if servers are silent or end connections', () => {
  const seed = 20_261_222
  const random = new TestRandom(seed)
  for (let run = 0; run < 300; run++) {
    const script = new Script({ renew: random.oneIn(2) }, undefined, random.int(1000))
    script.session.start(script.nowMs)
    const asked: { atMs: number; call: { outcome: Outcome | undefined } }[] = []
    for (let step = 0; step < 60; step++) {
      if (script.session.isOver) break
      asked.push({ atMs: script.nowMs, call: script.ask(random.oneIn(2)) })
      playServer(script, random)
      script.pass(random.int(2000))
    }
    script.pass(TIMEOUT_MS)
    for (const { atMs, call } of asked) {
      const endMs = call.outcome?.atMs ?? Number.POSITIVE_INFINITY
      assert.ok(endMs - atMs <= TIMEOUT_MS, `seed ${seed}, run ${run}: ${endMs - atMs} ms`)
    }
  }
})

/** Does something random that a server or a network can do. */
function playServer(script: Script, random: TestRandom): void {
  if (script.isDialing) {
    if (random.oneIn(3)) script.lose()
    else script.open()
  } else if (script.isOpen && script.session.state === 'connecting') {
    if (random.oneIn(4)) script.lose()
    else if (random.oneIn(20)) script.refuse()
    else if (!random.oneIn(3)) script.accept()
  } else if (script.isOpen) {
    for (const { xid } of script.sent()) if (!random.oneIn(20)) script.reply(xid)
    if (random.oneIn(5)) script.lose()
  }
}

void test('answers in another order end the connection, and nothing is mistaken for another', () => {
  const script = Script.connected()
  const [first, second] = [script.ask(true), script.ask(true)]
  script.reply(2)
  assert.deepEqual(
    [first, second].map(({ outcome }) => outcome?.error?.code),
    ['connectionLoss', 'connectionLoss'],
  )
  assert.deepEqual(script.told, ['hangUp', 'connecting'])
})

void test('credentials go to every connection, before anything else', () => {
  const auth = { scheme: 'digest', auth: utf8Bytes('bob:secret') }
  const script = Script.connected({ auth: [auth] })
  assert.deepEqual(script.types(), [OpCode.auth])
  script.reply(Xid.auth)
  const added: unknown[] = []
  const more = { scheme: 'digest', auth: utf8Bytes('eve:other') }
  script.session.addAuth(more, script.nowMs, error => added.push(error))
  script.lose()
  const read = script.ask()
  script.pass(0)
  script.open()
  script.accept()
  const [one, two, three] = script.sent()
  assert.equal(three?.type, OpCode.getData)
  assert.deepEqual(authRequest.read(one!.body).auth, auth.auth)
  assert.deepEqual(authRequest.read(two!.body).auth, more.auth)
  script.reply(Xid.auth)
  script.reply(Xid.auth)
  assert.deepEqual(added, [undefined])
  script.reply(three?.xid ?? 0)
  assert.equal(read.outcome?.err, 0)
})

void test('credentials that a server refuses are the end', () => {
  const script = Script.connected({ auth: [{ scheme: 'what', auth: utf8Bytes('') }] })
  const read = script.ask()
  script.reply(Xid.auth, ErrorCode.authFailed)
  assert.deepEqual(script.told, ['hangUp', 'closed: authFailed'])
  assert.equal(read.outcome?.error?.code, 'authFailed')
  assert.equal(script.ask().outcome?.error?.code, 'authFailed')
  assert.equal(script.session.wakeAtMs, Number.POSITIVE_INFINITY)
})

const MD5 = {
  digest: (_: unknown, bytes: Uint8Array) => createHash('md5').update(bytes).digest(),
}

/** Plays the server's side of a SASL login. Returns the script with the client's outcome. */
function logIn(password: string): Script {
  const script = new Script({ sasl: { user: 'bob', password: 'secret' } }, MD5)
  const passwords = new Map([['bob', password]])
  const nonce = makeNonce(new TestRandom(1))
  const server = new DigestMd5Server(MD5, CLIENT_SASL_SERVICE, user => passwords.get(user), nonce)
  script.session.start(script.nowMs)
  script.open()
  script.accept()
  for (;;) {
    const [asked] = script.sent()
    if (asked?.type !== OpCode.sasl) return script
    const answer = server.answer(saslToken.read(asked.body).token ?? new Uint8Array(0))
    const isRefused = answer.outcome === 'failed'
    const token = isRefused ? null : answer.token
    const err = isRefused ? ErrorCode.authFailed : 0
    script.reply(asked.xid, err, 0n, writer => saslToken.write(writer, { token }))
    if (isRefused) return script
  }
}

void test('SASL: nothing is asked before both sides know each other', () => {
  assert.deepEqual(logIn('secret').told, ['dial', 'connected'])
  assert.deepEqual(logIn('wrong').told, ['dial', 'hangUp', 'closed: authFailed'])
})

void test('Kerberos: without a ticket a new client ends, and one that has logged in tries again', () => {
  const begin = (): Script => {
    const script = new Script({}, MD5, 1, { open: () => {} })
    script.session.start(script.nowMs)
    script.open()
    script.accept()
    return script
  }
  const fresh = begin()
  fresh.session.ticketCame('the KDC is down', fresh.nowMs)
  assert.deepEqual(fresh.told, ['dial', 'ticket', 'hangUp', 'closed: authFailed'])

  const script = begin()
  const opening = GssapiClient.open(new PlainContext('bob@R'), () => false)
  script.session.ticketCame(opening, script.nowMs)
  for (const token of [ticketOf(''), Uint8Array.of(1, 1, 0, 0), null]) {
    script.reply(Xid.auth, 0, 0n, writer => saslToken.write(writer, { token }))
  }
  assert.deepEqual(script.told.splice(0), ['dial', 'ticket', 'connected'])
  script.lose()
  script.pass(0)
  script.open()
  script.accept()
  script.session.ticketCame('the KDC is down', script.nowMs)
  script.pass(1000)
  assert.deepEqual(script.told, ['connecting', 'dial', 'ticket', 'hangUp', 'dial'])
})

void test('SASL: a server that does not ask for the password is not trusted', () => {
  const script = new Script({ sasl: { user: 'bob', password: 'secret' } }, MD5)
  script.session.start(script.nowMs)
  script.open()
  script.accept()
  script.reply(Xid.auth, 0, 0n, writer => saslToken.write(writer, { token: null }))
  assert.deepEqual(script.told, ['dial', 'hangUp', 'closed: authFailed'])
})

void test('a session that has expired is the end, and says so to every request', () => {
  const script = Script.connected()
  const write = script.ask(true)
  script.lose()
  const waiting = script.ask(true)
  script.pass(0)
  script.open()
  script.refuse()
  assert.deepEqual(script.told, ['connecting', 'dial', 'hangUp', 'expired: sessionExpired'])
  assert.equal(write.outcome?.error?.code, 'connectionLoss')
  assert.equal(waiting.outcome?.error?.code, 'sessionExpired')
  assert.equal(waiting.outcome?.error?.mayHaveHappened, false)
  assert.equal(
    script.ask().outcome?.error?.message,
    'getData /a: the session has expired, and its ephemeral znodes are gone (sessionExpired)',
  )
})

void test('with `renew` a new session follows', () => {
  const script = Script.connected({ renew: true })
  script.lose()
  const waiting = script.ask(true)
  script.pass(0)
  script.open()
  script.refuse()
  assert.equal(waiting.outcome?.error?.code, 'sessionExpired')
  script.pass(100)
  assert.equal(script.open().sessionId, 0n)
  script.accept({ id: 5n })
  assert.deepEqual(script.told.slice(3), [
    'expired: sessionExpired',
    'connecting',
    'dial',
    'connected',
  ])
  assert.equal(script.session.credentials?.id, 5n)
})

void test('a read that loses its connection each time is given up', () => {
  const script = Script.connected()
  const read = script.ask()
  for (let i = 0; i < 3; i++) {
    assert.equal(read.outcome, undefined)
    script.lose()
    while (!script.isDialing) script.pass(10)
    script.open()
    script.accept()
  }
  assert.equal(read.outcome?.error?.code, 'connectionLoss')
  assert.equal(read.outcome.error.mayHaveHappened, false)
})

void test('a request that is too long is refused, and harms no other', () => {
  const script = Script.connected()
  const [before, long, after] = [script.ask(), script.ask(true, 993), script.ask()]
  assert.equal(long.outcome?.error?.code, 'badArguments')
  assert.match(long.outcome?.error?.message ?? '', /1001 bytes; expected at most 1000/)
  for (const { xid } of script.sent()) script.reply(xid)
  assert.deepEqual([before.outcome?.err, after.outcome?.err], [0, 0])
})

void test('Kerberos: a refused ticket ends the client, unless a newer one may help', () => {
  for (const mayBeOld of [false, true]) {
    const script = new Script({}, MD5, 1, { open: () => {} })
    script.session.start(script.nowMs)
    script.open()
    script.accept()
    script.session.ticketCame(
      GssapiClient.open(new PlainContext('bob@R'), () => mayBeOld),
      script.nowMs,
    )
    script.reply(Xid.auth, ErrorCode.authFailed)
    assert.equal(script.session.state, mayBeOld ? 'connecting' : 'closed')
  }
})

void test("the server's timeout counts, and an answer with an older zxid lowers nothing", () => {
  const script = new Script()
  script.session.start(script.nowMs)
  script.open()
  script.accept({ timeOut: 3000 })
  for (const zxid of [7n, -1n]) {
    script.ask()
    script.reply(script.sent()[0]!.xid, 0, zxid)
  }
  assert.deepEqual([script.session.timeoutMs, script.session.lastZxid], [3000, 7n])
  script.lose()
  const asked = script.ask()
  script.pass(3000)
  assert.equal(asked.outcome?.error?.code, 'requestTimeout')
})

void test('an unanswered ping does not count against the next server', () => {
  const script = Script.connected()
  script.pass(TIMEOUT_MS / 3)
  script.lose()
  script.pass(0)
  script.open()
  script.accept()
  for (let round = 0; round < 4; round++) {
    script.pass(TIMEOUT_MS / 3)
    for (const { xid } of script.sent()) script.reply(xid)
  }
  assert.deepEqual(script.told, ['connecting', 'dial', 'connected'])
})
