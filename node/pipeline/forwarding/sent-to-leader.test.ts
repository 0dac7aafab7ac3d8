import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import type { Connection } from '../connections/connection.ts'
import { TestMember } from '../testing/member.ts'
import { type Revalidation, SentToLeader } from './sent-to-leader.ts'

/** Takes seconds if each connection is searched for among all, otherwise milliseconds. */
const COUNT = 20_000
const LIMIT_MICROS = 1_500_000

function connections(): Connection[] {
  const member = new TestMember()
  return Array.from({ length: COUNT }, () => member.open().connection)
}

function idOf(i: number): SessionId {
  return sessionId(BigInt(i + 1))
}

test('thousands of clients may reconnect at once, and each gets the right reply', () => {
  const sent = new SentToLeader()
  const all = connections()
  const open = all.map((connection, i): Revalidation => {
    return { connection, id: idOf(Math.floor(i / 2)), doubt: undefined, timeoutMs: 1 }
  })
  const before = process.cpuUsage()
  for (const one of open) {
    sent.closeRevalidating(one.id, 'another came')
    sent.revalidating(one)
  }
  assert.deepEqual(
    all.map(({ isOpen }) => isOpen),
    all.map((_, i) => i % 2 === 1),
  )
  for (let i = COUNT - 2; i >= 0; i -= 2) {
    assert.equal(sent.takeRevalidation(open[i]!.id), open[i])
    assert.equal(sent.takeRevalidation(open[i]!.id), open[i + 1])
    assert.equal(sent.takeRevalidation(open[i]!.id), undefined)
  }
  assert.ok(process.cpuUsage(before).user < LIMIT_MICROS)
})
