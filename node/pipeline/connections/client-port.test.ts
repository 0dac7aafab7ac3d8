/**
 * What a client can do at the port, in every order: client.md "Encoding", "Handshake" and
 * "Headers and order" and "Session expiry".
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { TEXT_LENGTH_PER_ROUND } from '../../../lib/base/time-slicer.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { sessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { OPERATIONS } from '../ops/table.ts'
import { ARGUMENT_MISSING, type FourLetterAnswer } from '../ports.ts'
import type { TestClient } from '../testing/client.ts'
import { NO_LOG, TestMember } from '../testing/member.ts'

test('the time-out is negotiated, and old clients get no read-only byte', () => {
  const member = new TestMember()
  for (const [asked, given] of [
    [0, 4000],
    [-5, 4000],
    [4001, 4001],
    [1_000_000, 40_000],
  ] as const) {
    assert.equal(member.connect(asked).timeoutMs, given)
  }
  const old = member.open()
  old.attach({ readOnly: undefined })
  member.settle()
  assert.equal(old.receivedBytes, 4 + 36)
  const current = member.open()
  current.attach()
  member.settle()
  assert.equal(current.receivedBytes, 4 + 37)
})

test('a session is announced only once its transaction is durable, and only to an open connection', () => {
  const member = new TestMember()
  const client = member.open()
  client.attach()
  const gone = member.open()
  gone.attach()
  assert.equal(client.receivedBytes, 0)
  gone.cut()
  member.settle()
  assert.notEqual(client.session, undefined)
  assert.equal(gone.session, undefined)
  // Its session still exists, until it expires.
  assert.equal(member.database.sessions.size, 2)
  client.ping()
  member.advance(9000)
  client.ping()
  member.advance(4000)
  member.settle()
  assert.equal(member.database.sessions.size, 1)
  assert.ok(client.isOpen)
})

test('a password that is sent in place of the scheme is not logged', () => {
  const schemes: unknown[] = []
  const log = {
    ...NO_LOG,
    warn: (_: string, facts: { scheme?: unknown } = {}) => schemes.push(facts.scheme),
  }
  const member = new TestMember({ ports: { log } })
  for (const scheme of ['user:password', 'x509']) {
    const client = member.connect()
    const request = { type: 0, scheme, auth: utf8Bytes('digest') }
    client.push(
      client.requestFrame(-4, OpCode.auth, writer => proto.authRequest.write(writer, request)),
    )
  }
  assert.deepEqual(schemes, ['unknown', 'x509'])
})

test('requests that follow the ConnectRequest at once are answered in order', () => {
  const member = new TestMember()
  const client = member.open()
  client.expectSession()
  const frames = [
    client.connectFrame(),
    client.requestFrame(-4, OpCode.auth, writer =>
      proto.authRequest.write(writer, { type: 0, scheme: 'digest', auth: utf8Bytes('u:p') }),
    ),
    client.requestFrame(1, OpCode.whoAmI, () => {}),
    client.requestFrame(-2, OpCode.ping, () => {}),
  ]
  client.push(Buffer.concat(frames))
  assert.equal(client.receivedBytes, 0)
  member.settle()
  assert.deepEqual(
    client.replies.map(reply => reply.xid),
    [-4, 1, -2],
  )
})

test('a client with a newer zxid is disconnected, and a second ConnectRequest is an ordinary frame', () => {
  const member = new TestMember()
  const ahead = member.open()
  ahead.attach({ lastZxidSeen: 1n })
  assert.ok(!ahead.isOpen)
  assert.equal(ahead.receivedBytes, 0)
  const client = member.connect()
  client.push(client.connectFrame())
  // protocolVersion and the upper half of lastZxidSeen are read as xid 0 and operation 0.
  assert.equal(client.last.err, ErrorCode.unimplemented)
  assert.ok(!client.isOpen)
})

test('only a connection with its password can resume a session', () => {
  const member = new TestMember()
  const owner = member.connect()
  const { session } = owner
  const thief = member.open()
  thief.attach({ sessionId: session!, passwd: new Uint8Array(16) })
  assert.equal(thief.session, 0n)
  assert.equal(thief.timeoutMs, 0)
  assert.ok(!thief.isOpen)
  assert.ok(owner.isOpen)
  const again = member.open()
  again.reattach(session!, { timeOut: 5000 })
  assert.equal(again.session, session)
  assert.equal(again.timeoutMs, 5000)
  assert.ok(!owner.isOpen)
  again.create('/a')
  member.settle()
  assert.equal(again.last.err, ErrorCode.ok)
  const unknown = member.open()
  unknown.reattach(sessionId(12_345n))
  assert.equal(unknown.session, 0n)
  assert.ok(!unknown.isOpen)
})

test('writes of a broken connection are committed without a reply', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/e', null, 1)
  client.read(OpCode.getData, '/e')
  client.cut()
  const again = member.open()
  again.reattach(client.session!)
  again.read(OpCode.exists, '/e')
  member.settle()
  assert.equal(again.last.err, ErrorCode.ok)
  assert.equal(client.replies.length, 0)
  assert.equal(again.replies.length, 1)
  member.checkQuiet()
})

test('closing a session deletes its ephemerals that are still in flight', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/e1', null, 1)
  member.settle()
  client.create('/e2', null, 1)
  client.delete('/e1')
  client.create('/e3', null, 3)
  client.ask(OpCode.closeSession)
  client.create('/late', null, 1)
  member.settle()
  assert.ok(!client.isOpen)
  assert.equal(client.last.xid, 5)
  assert.deepEqual(member.database.tree.childNames(0), ['zookeeper'])
  member.checkQuiet()
  member.checkRecovery()
})

test('when a session expires, its writes in flight are applied, and later ones are refused', () => {
  const member = new TestMember()
  const [client, watcher] = [member.connect(4000), member.connect(40_000)]
  client.create('/before', null, 1)
  watcher.read(OpCode.exists, '/before', true)
  member.advance(6001)
  assert.ok(!client.isOpen, 'the client is told before its znodes are deleted')
  client.create('/after', null, 0)
  client.read(OpCode.exists, '/before')
  const late = member.open()
  late.reattach(client.session!)
  assert.equal(late.session, undefined)
  while (member.undelivered > 0) member.durable(1)
  assert.equal(late.session, 0n)
  assert.deepEqual(client.replies, [])
  assert.equal(member.database.tree.find('/after'), -1)
  assert.equal(member.database.tree.find('/before'), -1)
  assert.deepEqual(
    watcher.events.map(event => event.split(' ').slice(0, 2).join(' ')),
    ['1 /before'],
  )
  member.checkQuiet()
})

test('a frame that is too short, too long or of an unknown operation closes the connection', () => {
  const member = new TestMember()
  const table: readonly (readonly [string, (client: TestClient) => void, number | undefined])[] = [
    ['empty', c => c.push(c.frameOf(() => {})), undefined],
    ['7 bytes', c => c.push(c.frameOf(w => w.raw(new Uint8Array(7)))), undefined],
    ['negative', c => c.push(Uint8Array.of(0xff, 0xff, 0xff, 0xff)), undefined],
    ['too long', c => c.push(Uint8Array.of(0x00, 0x10, 0x00, 0x00)), undefined],
    ['a word', c => c.push(utf8Bytes('ruok')), undefined],
    ['deleteContainer', c => c.ask(OpCode.deleteContainer, w => w.string('/a')), undefined],
    ...[0, -1, -10, 10, 13, 23, 99, 108, 1000, 2 ** 31 - 1, -(2 ** 31)].map(
      type =>
        [
          `operation ${type}`,
          (c: TestClient) => c.ask(type),
          ErrorCode.unimplemented as number,
        ] as const,
    ),
  ]
  for (const [name, send, err] of table) {
    const client = member.connect()
    send(client)
    assert.ok(!client.isOpen, name)
    assert.equal(client.replies.at(-1)?.err, err, name)
    if (err !== undefined) assert.equal(client.last.zxid, -1n)
  }
  member.checkQuiet()
})

test('the longest allowed frame is served', () => {
  const member = new TestMember()
  const client = member.connect()
  const { maxBufferBytes } = member.pipeline.config.limits
  const rest = client.requestFrame(1, OpCode.setData, writer =>
    proto.setDataRequest.write(writer, { path: '/a', data: null, version: -1 }),
  ).length
  client.create('/a')
  client.setData('/a', new Uint8Array(maxBufferBytes - rest + 4))
  member.settle()
  assert.equal(client.last.err, ErrorCode.ok)
})

/** Operations without a body, or answered before their body is read. */
const BODILESS: ReadonlySet<number> = new Set([
  OpCode.ping,
  OpCode.whoAmI,
  OpCode.closeSession,
  OpCode.deleteContainer,
  OpCode.sasl,
  OpCode.auth,
])

test('a truncated body gets -5, and the connection stays open', () => {
  const member = new TestMember()
  const client = member.connect()
  let checks = 0
  for (const [type, { route }] of OPERATIONS) {
    if (BODILESS.has(type) || route === 'unknown') continue
    const before = member.log.entries.length
    client.ask(type)
    member.settle()
    assert.equal(client.last.err, ErrorCode.marshallingError, `operation ${type}`)
    assert.equal(client.last.body.length, 0)
    // Only a multi takes a zxid for it (client.md "Failed writes").
    assert.equal(member.log.entries.length - before, type === OpCode.multi ? 1 : 0)
    checks++
  }
  assert.ok(checks > 20, 'too few cases were checked')
  assert.ok(client.isOpen)
  for (const type of [OpCode.auth, OpCode.sasl]) {
    const other = member.connect()
    other.ask(type)
    assert.ok(!other.isOpen)
    assert.equal(other.replies.length, 0)
  }
})

test('an unreadable request gets its error in order', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/a')
  client.ask(OpCode.setData)
  client.ask(OpCode.getData)
  client.read(OpCode.exists, '/a')
  assert.equal(client.replies.length, 0)
  member.settle()
  const { ok, marshallingError } = ErrorCode
  assert.deepEqual(
    client.replies.map(reply => reply.err),
    [ok, marshallingError, marshallingError, ok],
  )
  member.checkQuiet()
})

test('extra bytes after a record are ignored', () => {
  const member = new TestMember()
  const client = member.connect()
  const more = (write: (writer: Writer) => unknown) => (writer: Writer) => {
    write(writer)
    writer.raw(new Uint8Array(50).fill(0xff))
  }
  client.ask(
    OpCode.create,
    more(writer =>
      proto.createRequest.write(writer, {
        path: '/a',
        data: null,
        acl: [{ perms: 31, scheme: 'world', id: 'anyone' }],
        flags: 0,
      }),
    ),
  )
  client.ask(
    OpCode.ping,
    more(() => {}),
  )
  member.settle()
  assert.deepEqual(
    client.replies.map(reply => reply.err),
    [0, 0],
  )
})

test('the replies do not depend on the chunks of the stream', () => {
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const member = new TestMember()
      const client = member.open()
      client.expectSession()
      const frames = [client.connectFrame()]
      for (let i = 1; i <= 12; i++) {
        frames.push(
          client.requestFrame(i, OpCode.getData, writer =>
            proto.pathWatch.write(writer, { path: random.pick(['/', '/a']), watch: false }),
          ),
        )
      }
      const stream = Buffer.concat(frames)
      for (let at = 0; at < stream.length; ) {
        const size = random.oneIn(2) ? 1 : random.between(1, 60)
        const chunk = Uint8Array.from(stream.subarray(at, at + size))
        client.push(chunk)
        chunk.fill(0xaa)
        at += size
        if (random.oneIn(8)) member.durable()
      }
      member.settle()
      assert.deepEqual(
        client.replies.map(reply => reply.xid),
        Array.from({ length: 12 }, (_, i) => i + 1),
      )
    }),
    { numRuns: 60, endOnFailure: true },
  )
})

test('a four-letter word is recognised only at the start of a connection, in any chunks', () => {
  const member = new TestMember()
  for (const pieces of [['ruok'], ['r', 'u', 'o', 'k'], ['ruok\n']]) {
    const client = member.open()
    for (const piece of pieces) client.push(utf8Bytes(piece))
    assert.equal(client.text, 'imok')
    assert.ok(!client.isOpen)
  }
  const unknown = member.open()
  unknown.push(utf8Bytes('what'))
  assert.equal(unknown.receivedBytes, 0)
  assert.ok(!unknown.isOpen)
})

test('a four-letter word with a reply above the maximum length of a string closes only its connection', () => {
  const fourLetterWord = function* (): Generator<string> {
    yield 'x'.repeat(2 ** 30)
  }
  const member = new TestMember({ ports: { fourLetterWord } })
  const monitor = member.open()
  monitor.push(utf8Bytes('dump'))
  assert.ok(!monitor.isOpen)
  const client = member.connect()
  client.create('/a')
  member.settle()
  assert.equal(client.last.err, ErrorCode.ok)
})

test('a long reply to a four-letter word is sent in slices, as fast as the client reads', () => {
  let made = 0
  const fourLetterWord = function* (): Generator<string> {
    while (made++ < 100) yield 'x'.repeat(TEXT_LENGTH_PER_ROUND / 4)
  }
  const member = new TestMember({ ports: { fourLetterWord } })
  const monitor = member.open()
  monitor.push(utf8Bytes('wchc\n'))
  assert.equal(made, 4)
  assert.ok(monitor.isOpen)
  // As `nc` does at the end of its input; the answer has not been sent yet.
  member.pipeline.cycle(() => monitor.connection.hangUp())
  monitor.push(utf8Bytes('wchc'))
  for (let round = 2; round <= 10; round++) {
    member.timers.ring()
    assert.equal(made, 4 * round)
  }
  monitor.isReading = false
  for (let round = 0; round < 50; round++) member.timers.ring()
  assert.ok(made < 65, 'no more is made than a client has to read')
  assert.ok(monitor.isOpen)
  monitor.isReading = true
  while (monitor.isOpen) {
    monitor.drain()
    member.timers.ring()
  }
  assert.equal(monitor.receivedBytes, 100 * (TEXT_LENGTH_PER_ROUND / 4))
  member.checkQuiet()
})

test('four-letter words count packets and operations as Apache does', () => {
  const member = new TestMember()
  const { stats } = member.pipeline
  const client = member.connect()
  client.create('/a')
  member.settle()
  assert.equal(client.connection.stats.lastOperation, OpCode.create)
  client.create('/a')
  member.settle()
  assert.equal(client.last.err, ErrorCode.nodeExists)
  assert.equal(client.connection.stats.lastOperation, undefined, 'nothing was carried out')
  const [received, sent] = [stats.packetsReceived, stats.packetsSent]
  member.open().push(utf8Bytes('ruok'))
  assert.deepEqual([stats.packetsReceived, stats.packetsSent], [received + 1, sent + 1])
})

const STMK_MASK = 0x0123_4567_89ab_cdefn

/** A member that answers `stmk` with the mask that it received. */
function memberWithTraceMask(): TestMember {
  const fourLetterWord = (word: string, argument: bigint | undefined): FourLetterAnswer =>
    word === 'stmk' && argument === undefined ? ARGUMENT_MISSING : [`${word} ${argument ?? 0n}`]
  return new TestMember({ ports: { fourLetterWord } })
}

test('stmk is answered once all eight bytes of its mask have arrived, in any chunks', () => {
  const frame = new Writer().raw(utf8Bytes('stmk')).long(STMK_MASK).copy()
  const member = memberWithTraceMask()
  for (let cut = 1; cut < frame.length; cut++) {
    const client = member.open()
    client.push(frame.subarray(0, cut))
    assert.ok(client.isOpen, `${cut} bytes are not all`)
    assert.equal(client.text, '')
    client.push(frame.subarray(cut))
    assert.equal(client.text, `stmk ${STMK_MASK}`)
    assert.ok(!client.isOpen)
  }
  const slow = member.open()
  for (const byte of frame) slow.push(Uint8Array.of(byte))
  assert.equal(slow.text, `stmk ${STMK_MASK}`)
  member.checkQuiet()
})

test('bytes after the mask of stmk are ignored, and an incomplete mask costs little memory', () => {
  const member = memberWithTraceMask()
  const talkative = member.open()
  talkative.push(
    new Writer()
      .raw(utf8Bytes('stmk'))
      .long(7n)
      .raw(new Uint8Array(1 << 16))
      .copy(),
  )
  assert.equal(talkative.text, 'stmk 7')
  assert.ok(!talkative.isOpen)
  const short = member.open()
  short.push(utf8Bytes('stmk1234567'))
  assert.ok(short.isOpen)
  assert.equal(short.connection.unreadBytes, 11)
  // Other words have no mask, so the member does not wait for one.
  const other = member.open()
  other.push(utf8Bytes('gtmk'))
  assert.equal(other.text, 'gtmk 0')
})

test('the log names the reason when a client exceeds a limit', () => {
  const reasons: unknown[] = []
  const log = { ...NO_LOG, warn: (_: string, facts?: object) => reasons.push(facts) }
  const member = new TestMember({ ports: { log } })
  const client = member.connect()
  client.push(new Writer().int(2_000_000).copy())
  const stranger = member.open()
  // The beginning of a ClientHello.
  stranger.push(new Uint8Array([0x16, 3, 1, 2, 0]))
  const browser = member.open()
  browser.push(utf8Bytes('GET / HTTP/1.1\r\n'))
  assert.ok(!client.isOpen && !stranger.isOpen && !browser.isOpen)
  assert.deepEqual(
    reasons.map(facts => (facts as { reason: string }).reason),
    [
      `a message of 2000000 bytes, jute.maxbuffer is ${member.pipeline.config.limits.maxBufferBytes}`,
      'it speaks TLS, and this port does not',
      'it begins with "GET ", which is neither a request nor a four-letter word',
    ],
  )
})

test('the log names the client, the size and the path of a request that is too large', () => {
  const warnings: { reason: string; client: string }[] = []
  const log = { ...NO_LOG, warn: (_: string, facts?: object) => warnings.push(facts as never) }
  const member = new TestMember({ config: { 'jute.maxbuffer': 1000 }, ports: { log } })
  const write = (path: string) => (writer: Writer) =>
    proto.setDataRequest.write(writer, { path, data: new Uint8Array(1000), version: -1 })
  const inMulti = (writer: Writer) => write('/a')(writer.int(OpCode.setData).boolean(false).int(-1))
  for (const [type, body, arrivedBytes, expected] of [
    [OpCode.setData, write('/ideal/state'), 100, ': setData /ideal/state'],
    [OpCode.setData, write('/ideal/state'), 20, ': setData /ide…'],
    [OpCode.setData, write('/ideal/state'), 14, ''],
    [OpCode.setData, write('/'.repeat(900)), 999, `: setData ${'/'.repeat(200)}…`],
    [OpCode.multi, inMulti, 100, ': multi that begins with setData /a'],
  ] as const) {
    const client = member.connect()
    const frame = client.requestFrame(1, type, body)
    client.push(frame.subarray(0, arrivedBytes))
    const { reason, client: address } = warnings.pop()!
    assert.equal(
      reason,
      `a message of ${frame.length - 4} bytes, jute.maxbuffer is 1000${expected}`,
    )
    assert.match(address, /:\d+$/)
  }
})
