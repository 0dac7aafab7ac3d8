/** One write can notify the watchers of a znode and of its parent, whose ACLs may differ. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { EventType, Perms } from '../../../lib/wire/opcodes.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { TestMember } from '../testing/member.ts'

const { nodeChildrenChanged, nodeCreated, nodeDataChanged, nodeDeleted } = EventType
const [PARENT, CHILD] = ['/app', '/app/child']
const EVENTS = [
  [nodeCreated, PARENT],
  [nodeCreated, CHILD],
  [nodeChildrenChanged, PARENT],
  [nodeDataChanged, CHILD],
  [nodeDeleted, CHILD],
  [nodeChildrenChanged, PARENT],
] as const

for (const readable of [[], [PARENT], [CHILD], [PARENT, CHILD]]) {
  test(`a watcher that may read [${readable.join()}] gets exactly the events of those znodes`, () => {
    const member = new TestMember()
    const [watcher, writer] = [member.connect(), member.connect()]
    for (const path of [PARENT, CHILD]) {
      const watch = requestOf('addWatch', { path, type: 0 })
      watcher.ask(watch.type, watch.write)
      member.settle()
      const perms = readable.includes(path) ? Perms.all : Perms.all & ~Perms.read
      const acl = [{ perms, scheme: 'world', id: 'anyone' }]
      const create = requestOf('create', { path, data: null, acl, flags: 0 })
      writer.ask(create.type, create.write)
    }
    writer.setData(CHILD, null)
    writer.delete(CHILD)
    member.settle()
    deepEqual(
      watcher.events.map(event => event.split(' ', 2).join()),
      EVENTS.filter(([, path]) => readable.includes(path)).map(event => event.join()),
    )
  })
}
