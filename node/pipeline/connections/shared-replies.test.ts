import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { UNUSED_MAX_MS } from '../../tree/replies/reply-cache.ts'
import { fixedMemory } from '../memory/system-memory.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'

const VALUE_BYTES = 300_000
const filledWith = (byte: number) => new Uint8Array(VALUE_BYTES).fill(byte)

/** `/p` has a large value and 40 children, and both have been read often enough to be shared. */
function setUp(nameBytes = 2000) {
  const member = new TestMember({ ports: { memory: fixedMemory(160 << 20) } })
  const { database, pipeline } = member
  const writer = member.connect()
  const names = Array.from({ length: 40 }, (_, i) => `${i}-`.padEnd(nameBytes, 'x'))
  writer.create('/p', filledWith(0))
  for (const name of names) writer.create(`/p/${name}`)
  member.settle()
  for (const type of [OpCode.getData, OpCode.getChildren]) {
    for (let i = 0; i < 2; i++) writer.read(type, '/p')
  }
  const review = () => pipeline.cycle(() => pipeline.memory.review())
  const checkAllReleased = () => {
    member.clock.nowMs += UNUSED_MAX_MS + 1000
    review()
    assert.equal(database.tree.replies.heldBytes, 0)
  }
  const sentBuffers = new Set<ArrayBufferLike>()
  /** Its socket keeps the member's own bytes, and fails if they change before it has sent them. */
  const slowReader = () => {
    const client = member.connect()
    const sendParts = (parts: readonly Uint8Array[]) => {
      for (const part of parts) {
        if (part.length > 2000) sentBuffers.add(part.buffer)
        client.send(part, part.length)
      }
      return false
    }
    return Object.assign(client, { isReading: false, sendParts })
  }
  const { tree } = database
  return { member, tree, writer, names, review, checkAllReleased, sentBuffers, slowReader }
}

function lastBody(client: TestClient): Reader {
  while (client.queuedBytes() > 0) client.drain()
  return new Reader(client.last.body)
}

for (const name of ['getData', 'getChildren', 'getChildren2'] as const) {
  test(`${name} sends the same memory to all readers, but checks each one's permission`, () => {
    const { member, writer, sentBuffers, slowReader, checkAllReleased } = setUp()
    writer.read(OpCode[name], '/p')
    for (const reader of [slowReader(), slowReader(), slowReader()]) {
      reader.read(OpCode[name], '/p')
      assert.deepEqual(lastBody(reader).bytes, writer.last.body)
    }
    assert.equal(sentBuffers.size, 1)
    const acl = [{ perms: Perms.admin, scheme: 'world', id: 'anyone' }]
    const setAcl = requestOf('setAcl', { path: '/p', acl, version: -1 })
    writer.ask(setAcl.type, out => setAcl.write(out))
    member.settle()
    writer.read(OpCode[name], '/p')
    assert.deepEqual([writer.last.err, writer.last.body.length], [ErrorCode.noAuth, 0])
    checkAllReleased()
  })
}

test(`every list shows the moment of its request while children come and go (seed ${SEED})`, () => {
  const { member, writer, names, slowReader, checkAllReleased } = setUp()
  const random = new TestRandom(SEED)
  const readers = [slowReader(), slowReader(), writer]
  const expected = new Map<TestClient, string>()
  for (let step = 0; step < 120; step++) {
    for (let changes = random.int(step % 20 === 0 ? 60 : 5); changes > 0; changes--) {
      if (random.int(90) < names.length) {
        writer.delete(`/p/${names.splice(random.int(names.length), 1).join()}`)
      } else {
        names.push(`é${step}-${changes}`.padEnd(random.int(4000), 'y'))
        writer.create(`/p/${names.at(-1)}`)
      }
    }
    member.settle()
    const reader = readers[random.int(readers.length)]!
    if (!expected.has(reader)) {
      reader.read(OpCode.getChildren, '/p')
      expected.set(reader, names.toSorted().join())
      if (reader !== writer) continue
    }
    assert.ok(lastBody(reader).strings()!.sort().join() === expected.get(reader), `step ${step}`)
    expected.delete(reader)
  }
  for (const reader of readers) reader.cut()
  checkAllReleased()
})

test('a closing socket keeps its bytes when the list changes', () => {
  const { member, writer, names, slowReader } = setUp()
  const reader = slowReader()
  reader.read(OpCode.getChildren, '/p')
  member.pipeline.cycle(() => reader.connection.endAfterFlush('the member stops'))
  writer.delete(`/p/${names[20]}`)
  member.settle()
  writer.read(OpCode.getChildren, '/p')
  assert.ok(lastBody(reader).strings()!.sort().join() === names.sort().join())
})

test('lists and counts stay right when compaction gives the znodes other ids', () => {
  const { member, tree, writer, names } = setUp(5)
  const gaps: number[] = []
  for (let i = 0; i < 20; i++) {
    for (let j = 0; j < 4000; j++) gaps.push(tree.columns.allocate())
    writer.create(`/other${i}`)
    member.settle()
  }
  for (const path of ['/p/late', '/p/late/below', '/p/later']) writer.create(path)
  member.settle()
  writer.read(OpCode.getChildren, '/p')
  const id = tree.find('/p/later')
  for (const gap of gaps) tree.columns.free(gap)
  writer.ping()
  member.timers.ring()
  assert.notEqual(tree.find('/p/later'), id)
  writer.delete('/p/later')
  member.settle()
  writer.read(OpCode.getChildren, '/p')
  assert.deepEqual(lastBody(writer).strings()!.sort(), [...names, 'late'].sort())
  assert.equal(tree.descendantCount(tree.find('/p')), names.length + 2)
})

test('old versions count towards the budget, and readers beyond its limit still get theirs', () => {
  const { member, tree, writer, review, slowReader, checkAllReleased } = setUp()
  const { memory } = member.pipeline
  const readers = Array.from({ length: 25 }, (_, version) => {
    const reader = slowReader()
    writer.setData('/p', filledWith(version))
    member.settle()
    for (const each of [writer, reader]) each.read(OpCode.getData, '/p')
    return reader
  })
  review()
  const { heldBytes } = tree.replies
  assert.ok(heldBytes > 10 * VALUE_BYTES && heldBytes < memory.besideTreeBytes / 8, `${heldBytes}`)
  assert.ok(memory.clientsMaxBytes <= memory.besideTreeBytes - heldBytes)
  for (const [version, reader] of readers.entries()) {
    assert.deepEqual(lastBody(reader).buffer(), filledWith(version))
  }
  checkAllReleased()
})

test('a value that is read only once is not kept', () => {
  const { member, tree, writer } = setUp()
  const { heldBytes } = tree.replies
  writer.create('/once', filledWith(1))
  member.settle()
  writer.read(OpCode.getData, '/once')
  assert.equal(tree.replies.heldBytes, heldBytes)
})
