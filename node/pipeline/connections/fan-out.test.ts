/** One change notifies many clients. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { TimedMember } from '../testing/loop.ts'

function notify(count: number, isBusy: boolean) {
  const member = new TimedMember()
  const connect = () => member.connect()
  const writer = connect()
  const watchers = Array.from({ length: count }, connect)
  for (const each of watchers) for (const path of ['/a', '/b']) each.read(OpCode.exists, path, true)
  writer.create('/a')
  writer.create('/b')
  if (isBusy) member.useUpSlice()
  member.durable(1)
  assert.equal(writer.replies.length, 1, 'a reply is never postponed')
  return { member, waiting: watchers.filter(({ events }) => events.length === 0) }
}

test('notifications wait only if there are many and the member is busy', () => {
  assert.equal(notify(40, false).waiting.length, 0)
  assert.equal(notify(10, true).waiting.length, 0)
  assert.equal(notify(40, true).waiting.length, 24)
})

test('postponed notifications leave together and in order when their turn comes', () => {
  const { member, waiting } = notify(40, true)
  member.settle()
  for (const client of waiting) assert.equal(client.events.length, 0)
  member.finish()
  for (const client of waiting) assert.match(client.events.join(), /^1 \/a \d+,1 \/b \d+$/)
})

test('a postponed notification comes before a reply that shows the change', () => {
  const { member, waiting } = notify(40, true)
  const client = waiting[0]!
  client.read(OpCode.exists, '/a')
  member.loop.runUntilIdle()
  assert.deepEqual(
    client.received.slice(2).map(({ kind }) => kind),
    ['event', 'reply'],
  )
})

test('a postponed notification is withheld if the member has lost its lease meanwhile', () => {
  const { member, waiting } = notify(40, true)
  const client = waiting[0]!
  const { pipeline } = member
  pipeline.gate.close()
  member.loop.runUntilIdle()
  assert.equal(client.events.length, 0)
  pipeline.cycle(() => pipeline.gate.openUntil(Number.POSITIVE_INFINITY, false))
  assert.equal(client.events.length, 1)
})

test('large replies behind the writes of many clients are sent in turns', () => {
  const member = new TimedMember()
  const clients = Array.from({ length: 40 }, () => member.connect())
  clients[0]!.create('/large', new Uint8Array(70_000))
  for (const client of clients) {
    client.setData('/', null)
    client.read(OpCode.getData, '/large')
  }
  member.useUpSlice()
  member.settle()
  assert.equal(clients.filter(({ receivedBytes }) => receivedBytes > 1000).length, 16)
  member.finish()
  for (const client of clients) assert.ok(client.last.body.length > 70_000)
  member.checkQuiet()
})
