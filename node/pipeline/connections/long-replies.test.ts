import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { readStat } from '../../../lib/wire/records/data.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { ORDERED_CHILDREN_MAX } from '../../tree/replies/child-order.ts'
import { UNREAD_REPLIES_PAUSE_BYTES } from '../memory/policy.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'

const NAMES = Array.from({ length: 500 }, (_, i) => `${i}-`.padEnd(8000, 'x')).sort()
const MANY_NAMES = Array.from({ length: ORDERED_CHILDREN_MAX + 1 }, (_, i) =>
  `${i}-`.padEnd(4000, 'x'),
).sort()

/** `gaps` are records between the children. When they are freed, compaction moves children. */
function wideTree(names = NAMES) {
  const member = new TestMember()
  const [owner, reader] = [member.connect(), member.connect()]
  const gaps: number[] = []
  owner.create('/p')
  for (const name of names) {
    for (let i = 0; i < 100; i++) gaps.push(member.database.tree.columns.allocate())
    owner.create(`/p/${name}`, null, CreateMode.ephemeral)
    member.settle()
  }
  reader.isReading = false
  return { member, owner, reader, gaps }
}

function namesIn(client: TestClient, xid: number): { names: string[]; rest: Reader } {
  while (client.queuedBytes() > 0) client.drain()
  const rest = new Reader(client.replies.find(reply => reply.xid === xid)!.body)
  return { names: [...rest.strings()!].sort(), rest }
}

for (const [kind, children] of [
  ['ordered', NAMES],
  ['unordered', MANY_NAMES],
] as const) {
  test(`a long ${kind} list of children needs little memory, and shows the moment of its request`, () => {
    const { member, owner, reader, gaps } = wideTree(children)
    const { tree } = member.database
    const xid = reader.read(OpCode.getChildren2, '/p', true)
    reader.read(OpCode.exists, '/p')
    assert.ok(reader.connection.queuedBytes() < 600_000)
    for (let i = 0; i < children.length; i += 5) {
      owner.delete(`/p/${children[i]}`)
      owner.create(`/p/new${i}`)
    }
    member.settle()
    const id = tree.find(`/p/${children[401]}`)
    for (const gap of gaps) tree.columns.free(gap)
    owner.ping()
    member.timers.ring()
    assert.notEqual(tree.find(`/p/${children[401]}`), id)
    const { names, rest } = namesIn(reader, xid)
    assert.ok(names.join() === children.join())
    assert.equal(readStat(rest).numChildren, children.length)
    assert.deepEqual(
      reader.received.map(({ kind }) => kind),
      ['reply', 'event', 'reply'],
    )
    assert.equal(tree.streams.size, 0)
  })
}

test('long lists between writes keep their order, also after they have waited for a lease', {
  tags: ['slow'],
}, () => {
  const { member, reader } = wideTree()
  const { pipeline } = member
  pipeline.gate.close()
  const xids = [0, 1, 2].map(i => {
    reader.delete(`/p/${NAMES[i]}`)
    return reader.read(OpCode.getChildren, '/p')
  })
  member.settle()
  assert.equal(reader.queuedBytes(), 0)
  pipeline.cycle(() => pipeline.gate.openUntil(Number.POSITIVE_INFINITY, false))
  for (const [i, xid] of xids.entries()) {
    assert.ok(namesIn(reader, xid).names.join() === NAMES.slice(i + 1).join(), `list ${i}`)
  }
  member.checkQuiet()
})

test('a long list of ephemerals is whole, and a list ends with its connection', () => {
  const { member, owner, reader } = wideTree()
  const xid = owner.ask(OpCode.getEphemerals, out => out.string('/p/1'))
  const paths = NAMES.filter(name => name.startsWith('1')).map(name => `/p/${name}`)
  assert.ok(namesIn(owner, xid).names.join() === paths.join())
  reader.read(OpCode.getChildren, '/p')
  assert.equal(member.database.tree.streams.size, 1)
  reader.cut()
  assert.equal(member.database.tree.streams.size, 0)
})

test('getEphemerals lists own paths with the prefix, and all for a blank one', () => {
  const member = new TestMember()
  const client = member.connect()
  for (const path of ['/a', '/ab', '/b']) client.create(path, null, CreateMode.ephemeral)
  member.connect().create('/another', null, CreateMode.ephemeral)
  member.settle()
  for (const [prefix, paths] of [
    [null, '/a,/ab,/b'],
    [' ', '/a,/ab,/b'],
    ['/a', '/a,/ab'],
    ['/abc', ''],
  ] as const) {
    client.ask(OpCode.getEphemerals, out => out.string(prefix))
    assert.equal(new Reader(client.last.body).strings()?.toSorted().join(), paths)
  }
})

test('a client that reads the long answer to a four-letter word does not count as silent', () => {
  const member = new TestMember()
  const client = member.open()
  client.otherQueuedBytes = 2 * UNREAD_REPLIES_PAUSE_BYTES
  client.push(utf8Bytes('ruok'))
  member.advance(3000)
  client.otherQueuedBytes = 0
  member.timers.ring()
  assert.deepEqual([client.text, client.connection.heardAtMs], ['imok', member.clock.nowMs])
})
