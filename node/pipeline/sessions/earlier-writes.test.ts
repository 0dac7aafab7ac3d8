/** The order of a session's requests across a reconnect (client.md "Re-attaching a session"). */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { encodeRevalidated, PacketType } from '../../../lib/wire/records/quorum.ts'
import { onLeaderAnswer } from '../forwarding/learner.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember } from '../testing/member.ts'

const LOCAL = { localSessionsEnabled: true }

function clientAt(ensemble: TestEnsemble, at: number): TestClient {
  const client = ensemble.members[at]!.open()
  client.attach({ timeOut: 6000 })
  ensemble.settle()
  return client
}

/** Delivers all packets, but commits nothing. */
function pump(ensemble: TestEnsemble): void {
  for (const link of [1, 2]) ensemble.pumpLeader(link, Number.POSITIVE_INFINITY)
  for (const link of [1, 2]) ensemble.pump(link, Number.POSITIVE_INFINITY)
}

/** Loses the connection of `old`, resumes its session at a member, and looks for /lock there. */
function moveAndRead(ensemble: TestEnsemble, old: TestClient, to: number): TestClient {
  pump(ensemble)
  old.cut()
  const again = ensemble.members[to]!.open()
  again.reattach(old.session!, { timeOut: 6000 })
  pump(ensemble)
  equal(again.session, old.session)
  again.read(OpCode.exists, '/lock')
  return again
}

function errorsOf({ replies }: TestClient): number[] {
  return replies.map(({ err }) => err)
}

for (const [kind, config] of Object.entries({ global: {}, local: LOCAL })) {
  test(`a standalone server shows a ${kind} session the write that it was still logging`, () => {
    const member = new TestMember({ config })
    const old = member.connect()
    old.create('/lock')
    old.cut()
    const again = member.open()
    const passwd = member.pipeline.ports.passwords.of(old.session!)
    const frames = [
      again.connectFrame({ sessionId: old.session!, passwd }),
      again.requestFrame(1, OpCode.sync, out => out.string('/')),
      again.requestFrame(2, OpCode.exists, out => out.string('/lock').boolean(false)),
    ]
    again.expectSession()
    again.push(Buffer.concat(frames))
    deepEqual([again.session, errorsOf(again)], [old.session, []])
    member.settle()
    deepEqual(errorsOf(again), [ErrorCode.ok, ErrorCode.ok])
  })
}

const MOVES = [
  ...[0, 1].flatMap(from => [0, 1, 2].map(to => ({ from, to, config: {} }))),
  ...[0, 1].map(at => ({ from: at, to: at, config: LOCAL })),
]

test('after a move between any two members, a read waits for the earlier writes', () => {
  for (const { from, to, config } of MOVES) {
    const ensemble = new TestEnsemble(2, config)
    const [old, other] = [clientAt(ensemble, from), clientAt(ensemble, 0)]
    old.create('/first')
    old.create('/lock')
    pump(ensemble)
    other.create('/other')
    const again = moveAndRead(ensemble, old, to)
    for (const expected of [[], [ErrorCode.ok]]) {
      ensemble.commit(1)
      pump(ensemble)
      deepEqual(errorsOf(again), expected, `from ${from} to ${to}`)
    }
  }
})

test("a session without a write in flight doesn't wait for the writes of others", () => {
  for (const { from, to, config } of MOVES) {
    const ensemble = new TestEnsemble(2, config)
    const old = clientAt(ensemble, from)
    clientAt(ensemble, 0).create('/lock')
    deepEqual(errorsOf(moveAndRead(ensemble, old, to)), [ErrorCode.noNode])
  }
})

test("a session doesn't expire while its connection waits", () => {
  for (const to of [0, 1]) {
    const ensemble = new TestEnsemble(2)
    const old = clientAt(ensemble, 0)
    old.create('/lock')
    const again = moveAndRead(ensemble, old, to)
    for (let i = 0; i < 20; i++) {
      ensemble.ping(1)
      pump(ensemble)
      ensemble.advance(1000)
    }
    ensemble.settle()
    deepEqual([again.isOpen, errorsOf(again)], [true, [ErrorCode.ok]])
  }
})

test('a connection stops waiting if the earlier write is lost with the leader', () => {
  const ensemble = new TestEnsemble(2)
  const old = clientAt(ensemble, 1)
  old.create('/lock')
  const again = moveAndRead(ensemble, old, 2)
  ensemble.killLeader(0)
  ok(!again.isOpen)
  equal(ensemble.members[2]!.pipeline.sessions.awaitingWrites.size, 0)
  deepEqual(errorsOf(moveAndRead(ensemble, old, 2)), [ErrorCode.noNode])
})

test('a connection that has waited stays open when the leader changes later', () => {
  const ensemble = new TestEnsemble(2)
  const old = clientAt(ensemble, 1)
  old.create('/lock')
  const again = moveAndRead(ensemble, old, 2)
  ensemble.settle()
  ensemble.killLeader(0)
  ok(again.isOpen)
})

test("a learner doesn't wait for the start of the leader's epoch", () => {
  const ensemble = new TestEnsemble(2)
  const { session } = clientAt(ensemble, 1)
  const member = ensemble.members[2]!
  const again = member.open()
  again.reattach(session!)
  const data = encodeRevalidated(session!, true)
  const answer = { type: PacketType.revalidate, zxid: makeZxid(5, 0), data, authinfo: null }
  member.pipeline.cycle(() => onLeaderAnswer(member.pipeline, answer))
  again.read(OpCode.exists, '/')
  deepEqual(errorsOf(again), [ErrorCode.ok])
})
