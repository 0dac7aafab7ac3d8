import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { type CreateTxn, createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { setDataRecord } from '../../../lib/wire/records/set-data.ts'
import { NOT_FOUND } from '../../tree/data-tree.ts'
import { Database } from '../../tree/database.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import { proposeReap } from './prepare.ts'
import { reapableZnodes, ZnodeReaper } from './reaper.ts'

const ACL = [{ perms: 31, scheme: 'world', id: 'anyone' }]

/** Timers that fire when the test calls them. */
class HandTimers implements Timers {
  readonly periodic: (() => void)[] = []
  readonly later: { readonly ms: number; readonly callback: () => void }[] = []

  after(ms: number, callback: () => void): Alarm {
    const entry = { ms, callback }
    this.later.push(entry)
    return {
      cancel: () => {
        const at = this.later.indexOf(entry)
        if (at >= 0) this.later.splice(at, 1)
      },
    }
  }

  every(_ms: number, callback: () => void): Alarm {
    this.periodic.push(callback)
    return { cancel: () => this.periodic.splice(this.periodic.indexOf(callback), 1) }
  }

  soon(callback: () => void): void {
    callback()
  }

  lookup(): void {
    for (const callback of this.periodic) callback()
  }
}

function world(maxPerMinute: number): {
  readonly member: TestMember
  readonly client: TestClient
  readonly timers: HandTimers
  readonly reaper: ZnodeReaper
} {
  const member = new TestMember({ config: { 'znode.container.maxPerMinute': maxPerMinute } })
  const timers = new HandTimers()
  const reaper = new ZnodeReaper(member.pipeline, timers)
  return { member, client: member.connect(), timers, reaper }
}

function createContainer(client: TestClient, path: string): void {
  client.ask(OpCode.createContainer, writer =>
    proto.createRequest.write(writer, { path, data: null, acl: ACL, flags: CreateMode.container }),
  )
}

/** Creates a container that has had a child. */
function used(client: TestClient, path: string): void {
  createContainer(client, path)
  client.create(`${path}/x`)
  client.delete(`${path}/x`)
  client.member.settle()
}

test('196, 197, 199: an emptied container is deleted with an event, an unused one stays', () => {
  const { member, client, timers } = world(10_000)
  used(client, '/used')
  createContainer(client, '/unused')
  client.read(OpCode.exists, '/used', true)
  member.settle()
  timers.lookup()
  assert.notEqual(member.database.tree.find('/used'), -1)
  member.settle()
  assert.equal(member.database.tree.find('/used'), -1)
  assert.notEqual(member.database.tree.find('/unused'), -1)
  assert.equal(client.events[0]?.startsWith('2 /used '), true)
  member.checkQuiet()
  member.checkRecovery()
})

test('deletions of long paths wait for those that are in flight', () => {
  const { member, client, timers } = world(10_000)
  for (let i = 0; i < 4; i++) used(client, `/${i}`.padEnd(300_000, 'x'))
  timers.lookup()
  for (const left of [2, 0]) {
    timers.later.shift()!.callback()
    member.settle()
    assert.equal(member.database.tree.containers.size, left)
  }
})

function createTtl(client: TestClient, path: string): void {
  client.ask(OpCode.createTtl, writer => {
    proto.createRequest.write(writer, { path, data: null, acl: ACL, flags: 5 })
    writer.long(1000n)
  })
  client.member.settle()
}

test('198: a TTL znode is deleted when it was not written for its TTL', () => {
  const { member, client, timers } = world(10_000)
  createTtl(client, '/t')
  const lookup = (): boolean => {
    timers.lookup()
    member.settle()
    return member.database.tree.find('/t') >= 0
  }
  member.clock.nowMs += 900
  client.setData('/t', null)
  member.settle()
  member.clock.nowMs += 900
  assert.ok(lookup())
  member.clock.nowMs += 101
  assert.ok(!lookup())
})

test('a write restarts the TTL of a znode that is due', () => {
  const { member, client, timers } = world(600)
  createTtl(client, '/t1')
  createTtl(client, '/t2')
  member.clock.nowMs += 1001
  timers.lookup()
  client.setData('/t2', null)
  member.settle()
  timers.later.shift()?.callback()
  member.settle()
  assert.equal(member.database.tree.find('/t1'), -1)
  assert.notEqual(member.database.tree.find('/t2'), -1)
})

test('a due znode is checked again before it is deleted', () => {
  const { member, client, timers } = world(10_000)
  used(client, '/c')
  client.create('/c/again')
  timers.lookup()
  client.create('/c/more')
  member.settle()
  assert.equal(client.last.err, 0)
  assert.notEqual(member.database.tree.find('/c'), -1)
  member.checkRecovery()
})

test('deletions are spread over time, and end with the reaper', () => {
  const { member, client, timers, reaper } = world(600)
  for (let i = 0; i < 5; i++) used(client, `/c${i}`)
  timers.lookup()
  member.settle()
  const left = (): number =>
    member.database.tree.childNames(0).filter(name => name.startsWith('c')).length
  assert.equal(left(), 4)
  const [next] = timers.later.splice(0)
  assert.ok(next !== undefined && next.ms >= 100)
  next.callback()
  member.settle()
  assert.equal(left(), 3)
  reaper.stop()
  assert.equal(timers.later.length, 0)
  timers.lookup()
  member.settle()
  assert.equal(left(), 3)
})

const SESSION = sessionId(9n)

function createTxn(
  path: string,
  type: CreateTxn['type'],
  ttlMs: number,
  cversion: number,
): CreateTxn {
  const parentCVersion = cversion
  return createRecord({
    type,
    path,
    data: null,
    acl: OPEN_ACL,
    ephemeral: false,
    parentCVersion,
    ttlMs,
  })
}

test('containers and TTL znodes are due at the specified time', () => {
  const database = new Database(TREE_OPTIONS)
  let next = 1n
  const apply = (timeMs: number, body: Parameters<Database['apply']>[0]['body']) =>
    database.apply({ clientId: SESSION, cxid: 1, zxid: zxid(next++), timeMs, body, digest: null })
  const due = (nowMs: number, neverUsedMs: number = 0): string[] =>
    reapableZnodes(database.tree, { nowMs, neverUsedMs })
      .map(id => database.tree.path(id))
      .sort()
  apply(1000, createTxn('/used', OpCode.createContainer, 0, 1))
  apply(1000, createTxn('/unused', OpCode.createContainer, 0, 2))
  apply(1000, createTxn('/ttl', OpCode.createTtl, 500, 3))
  apply(1000, createTxn('/used/child', OpCode.create, 0, 1))
  assert.deepEqual(due(1000), [])
  assert.deepEqual(due(1500), [])
  assert.deepEqual(due(1501), ['/ttl'])
  apply(1400, setDataRecord(OpCode.setData, '/ttl', null, 1))
  assert.deepEqual(due(1501), [])
  apply(1600, createTxn('/ttl/child', OpCode.create, 0, 1))
  assert.deepEqual(due(9000), [])
  apply(9000, { type: OpCode.delete, path: '/used/child' })
  apply(9000, { type: OpCode.delete, path: '/ttl/child' })
  assert.deepEqual(due(9000), ['/ttl', '/used'])
  assert.deepEqual(due(9000, 8000), ['/ttl', '/used'])
  assert.deepEqual(due(9001, 8000), ['/ttl', '/unused', '/used'])
  apply(9002, { type: OpCode.deleteContainer, path: '/used' })
  assert.deepEqual(due(9002), ['/ttl'])
})

test('a container survives if a write in flight gives it a child or replaces it', () => {
  const member = new TestMember()
  const client = member.connect()
  const paths = ['/empty', '/filled', '/replaced']
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }]
  for (const path of paths) {
    client.ask(
      OpCode.createContainer,
      requestOf('createContainer', { path, data: null, acl, flags: 4 }).write,
    )
  }
  member.settle()
  client.create('/filled/child')
  client.delete('/replaced')
  client.create('/replaced')
  for (const path of paths) member.pipeline.cycle(() => proposeReap(member.pipeline, path))
  member.settle()
  assert.deepEqual(
    paths.filter(path => member.database.tree.find(path) === NOT_FOUND),
    ['/empty'],
  )
})
