/** Each list of setWatches2 against each change, before and after the reconnect. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { AddWatchMode, EventType, OpCode, WatcherType } from '../../../lib/wire/opcodes.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'

const { nodeChildrenChanged, nodeCreated, nodeDataChanged, nodeDeleted } = EventType
const NONE = { data: [], exist: [], child: [], persistent: [], persistentRecursive: [] }
type List = keyof typeof NONE

const CHANGES: Record<
  string,
  readonly [(client: TestClient) => void, Partial<Record<List, number>>]
> = {
  'no change': [() => {}, {}],
  'a new value': [
    client => client.setData('/a', null),
    { data: nodeDataChanged, persistent: nodeDataChanged, persistentRecursive: nodeDataChanged },
  ],
  'a new child': [
    client => client.create('/a/b'),
    {
      child: nodeChildrenChanged,
      persistent: nodeChildrenChanged,
      persistentRecursive: nodeCreated,
    },
  ],
  'a deletion': [
    client => client.delete('/a'),
    {
      data: nodeDeleted,
      child: nodeDeleted,
      persistent: nodeDeleted,
      persistentRecursive: nodeDeleted,
    },
  ],
  'a creation': [client => client.create('/new'), { exist: nodeCreated }],
}

function eventsOf(list: List, change: (client: TestClient) => void, isMissed: boolean) {
  const member = new TestMember()
  const client = member.connect()
  client.create('/a')
  member.settle()
  const paths = list === 'exist' ? ['/never', '/new'] : ['/zookeeper', '/a']
  const { type, write } = requestOf('setWatches2', {
    ...NONE,
    relativeZxid: client.last.zxid,
    [list]: paths,
  })
  if (isMissed) change(client)
  client.ask(type, write)
  if (!isMissed) change(client)
  member.settle()
  return {
    types: client.received.flatMap(each => (each.kind === 'event' ? each.type : [])),
    watches: member.database.watches.size,
  }
}

for (const [name, [change, events]] of Object.entries(CHANGES)) {
  test(`each kind of restored watch sends the right events after ${name}`, () => {
    for (const list of Object.keys(NONE) as List[]) {
      const types = events[list] === undefined ? [] : [events[list]]
      const isOneShot = !list.startsWith('persistent')
      const watches = (list === 'persistent' ? 4 : 2) - (isOneShot ? types.length : 0)
      assert.deepEqual(eventsOf(list, change, false), { types, watches }, list)
      assert.deepEqual(
        eventsOf(list, change, true),
        { types: isOneShot ? types : [], watches },
        `${list}, missed`,
      )
    }
  })
}

test('removing one kind of watch leaves the others on the same path', () => {
  const { any, children, data, persistent, persistentRecursive } = WatcherType
  const kinds = [children, data, persistent, persistentRecursive]
  for (const removed of [...kinds, any]) {
    const client = new TestMember().connect()
    const succeeds = (type: number, kind: number) => {
      client.ask(type, out => out.string('/').int(kind))
      return client.last.err === ErrorCode.ok
    }
    for (const type of [OpCode.getData, OpCode.getChildren2]) client.read(type, '/', true)
    for (const mode of Object.values(AddWatchMode)) succeeds(OpCode.addWatch, mode)
    assert.ok(succeeds(OpCode.checkWatches, removed) && succeeds(OpCode.removeWatches, removed))
    assert.deepEqual(
      kinds.filter(kind => !succeeds(OpCode.checkWatches, kind)),
      removed === any ? kinds : [removed],
    )
  }
})
