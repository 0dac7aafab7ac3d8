/** Transactions that would be longer than the request behind them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { cpuTimeMs } from '../../../tools/test-helpers/cpu-time.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'

const AUTH = [{ perms: 31, scheme: 'auth', id: '' }]

function authenticate(client: TestClient, user: string): void {
  client.ask(OpCode.auth, writer =>
    proto.authRequest.write(writer, { type: 0, scheme: 'digest', auth: utf8Bytes(`${user}:p`) }),
  )
}

function createAll(client: TestClient, paths: readonly string[]): void {
  const part = (path: string): proto.MultiOp =>
    requestOf('create', { path, data: null, acl: AUTH, flags: 0 })
  client.ask(OpCode.multi, writer => proto.writeMulti(writer, paths.map(part)))
  client.member.settle()
}

test('many ids in many parts of a multi are refused, few are accepted', () => {
  const member = new TestMember({ config: { 'jute.maxbuffer': 50_000 } })
  const client = member.connect()
  for (let i = 0; i < 90; i++) authenticate(client, `${'long'.repeat(20)}${i}`)
  const paths = Array.from({ length: 100 }, (_, i) => `/${i}`)
  createAll(client, paths)
  assert.equal(client.last.err, ErrorCode.marshallingError)
  createAll(client, paths.slice(0, 3))
  assert.equal(client.last.err, ErrorCode.ok)
  client.read(OpCode.exists, '/2')
  assert.equal(client.last.err, ErrorCode.ok)
  client.read(OpCode.exists, '/3')
  assert.equal(client.last.err, ErrorCode.noNode)
  member.checkRecovery()
})

test('many ACL entries for few ids are refused as well, and quickly', () => {
  const member = new TestMember()
  const client = member.connect()
  for (const user of ['a', 'b', 'c', 'd']) authenticate(client, user)
  // Comparing these ids in pairs would take more than half a minute.
  const acl = Array.from({ length: 60_000 }, (_, perms) => ({ perms, scheme: 'auth', id: '' }))
  const tookMs = cpuTimeMs(() => {
    client.ask(OpCode.create, writer =>
      proto.createRequest.write(writer, { path: '/a', data: null, acl, flags: 0 }),
    )
    member.settle()
  })
  assert.equal(client.last.err, ErrorCode.marshallingError)
  assert.ok(tookMs < 20_000, `${tookMs} ms`)
})

test('the ephemerals of a session are listed unless there are too many', () => {
  const member = new TestMember({ config: { 'jute.maxbuffer': 3000 } })
  const watcher = member.connect()
  for (const count of [10, 300]) {
    const owner = member.connect()
    for (let i = 0; i < count; i++) owner.create(`/${count}-${i}`, null, CreateMode.ephemeral)
    member.settle()
    watcher.read(OpCode.exists, `/${count}-7`, true)
    owner.ask(OpCode.closeSession)
    member.settle()
    const { body, digest } = member.log.entries.at(-1)!.txn
    assert.ok(body.type === OpCode.closeSession)
    assert.deepEqual([body.paths?.length, digest === null], [count === 10 ? 10 : 0, false])
    assert.equal(watcher.events.length, count === 10 ? 1 : 2)
    assert.equal(member.database.tree.nodeCount, 4)
  }
  member.checkRecovery()
})
