/** Reading the kernel's socket table delays all clients, so it needs a reason. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { TestMember } from '../testing/member.ts'
import { HeldMemory } from './held-memory.ts'
import { KernelChecks } from './kernel-checks.ts'
import { fixedMemory } from './system-memory.ts'

/** A minute with a client whose socket is full. Only the kernel's queue shows that it reads. */
function checksInAMinute(pings: boolean) {
  let checks = 0
  const socketBytesByPeer = () =>
    new Map([[client.connection.client, { sendBytes: 1e6 - ++checks, receiveBytes: 0 }]])
  const member: TestMember = new TestMember({
    ports: { memory: { ...fixedMemory(2 ** 30), socketBytesByPeer } },
  })
  const client = member.connect(30_000)
  client.create('/big', new Uint8Array(300_000))
  member.settle()
  client.isReading = false
  for (let i = 0; i < 9; i++) client.read(OpCode.getData, '/big')
  for (let second = 1; second <= 60; second++) {
    member.advance(1000)
    if (pings && second % 10 === 0) client.ping()
    member.pipeline.cycle(() => member.pipeline.memory.review())
  }
  ok(client.isOpen)
  return checks
}

test('the kernel is not asked about a client that pings, while there is free memory', () => {
  equal(checksInAMinute(true), 0)
})

test('the kernel is asked a few times per session timeout about a silent client', () => {
  const checks = checksInAMinute(false)
  ok(checks > 0 && checks <= 8, `${checks}`)
})

test('while memory is contested, the kernel is asked twice a second about still sockets', () => {
  const checks = new KernelChecks()
  const holding = new HeldMemory(new TestMember().connect().connection)
  Object.assign(holding, { stillMs: 499, replyBytes: 60, requestBytes: 40 })
  checks.measured([holding], true, 0)
  equal(checks.isDue(true, 500), false)
  holding.stillMs++
  checks.measured([holding], false, 400)
  deepEqual([checks.isDue(true, 499), checks.isDue(true, 500)], [false, true])
  deepEqual([checks.holdMuchOf(799), checks.holdMuchOf(800)], [true, false])
})
