/** The transactions that requests become. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { sessionId } from '../../../lib/wire/ids.ts'
import { CreateMode, OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { QUOTA_PATH } from '../../../lib/wire/paths.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { readMultiResults, writeMulti } from '../../../lib/wire/records/proto.ts'
import { readTxn } from '../../../lib/wire/records/txn.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { LOCAL_OWNER } from '../../sessions/tracker.ts'
import { ROOT } from '../../tree/data-tree.ts'
import { Field } from '../../tree/memory/columns.ts'
import { firstErrorOf } from '../ops/multi.ts'
import { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import { proposeAcl } from './prepare.ts'

const ACL = [{ perms: 31, scheme: 'world', id: 'anyone' }]

function errorOf(client: TestClient, xid: number): number | undefined {
  client.member.settle()
  return client.replies.find(reply => reply.xid === xid)?.err
}

test('the log names each ephemeral znode that ends with its session', () => {
  const { closeSession, createSession, multi } = OpCode
  for (const [label, isListed, lengths, expected] of [
    ['short paths', true, [9, 10], [closeSession]],
    ['paths that just fit', true, [600, 601, 2883], [closeSession]],
    ['long paths', true, [600, 601, 2884], [createSession, multi, multi, closeSession]],
    ['no list', false, [9, 10], [createSession, multi, closeSession]],
    ['no list and no znodes', false, [], [closeSession]],
  ] as const) {
    const member = new TestMember({
      config: { 'closeSessionTxn.enabled': isListed, 'jute.maxbuffer': 4096 },
    })
    const client = member.connect()
    for (const length of lengths) client.create('/'.padEnd(length, 'x'), null, CreateMode.ephemeral)
    const before = member.log.entries.length
    assert.equal(errorOf(client, client.ask(closeSession)), ErrorCode.ok, label)
    const txns = member.log.entries.slice(before).map(({ bytes }) => readTxn(new Reader(bytes)))
    assert.deepEqual(
      txns.map(({ body }) => body.type),
      expected,
      label,
    )
    const { sessions, unnamedDeletions, znodeCount } = member.database
    assert.deepEqual([sessions.size, unnamedDeletions, znodeCount], [0, 0, 0], label)
    // Apache would misread the transaction if it had a list that it doesn't expect, or lacked one.
    const { body, digest } = txns.at(-1)!
    assert.ok(body.type === closeSession)
    assert.deepEqual([body.paths !== null, digest !== null], [isListed, true], label)
  }
})

test('a huge multi is applied and answered, though only its bytes were kept', () => {
  const member = new TestMember()
  const client = member.connect()
  const ops = ['/a', '/b'].map(path =>
    requestOf('create', { path, data: new Uint8Array(70_000), acl: ACL, flags: 0 }),
  )
  errorOf(
    client,
    client.ask(OpCode.multi, out => writeMulti(out, ops)),
  )
  assert.deepEqual(
    [readMultiResults(new Reader(client.last.body)).length, member.database.znodeCount],
    [2, 2],
  )
})

test('the member itself can replace an open ACL of any version', () => {
  const member = new TestMember()
  for (const perms of [Perms.admin, Perms.read]) {
    member.pipeline.cycle(() => proposeAcl(member.pipeline, '/', [{ ...ACL[0]!, perms }]))
    member.settle()
    assert.equal(member.database.tree.acl(ROOT)[0]?.perms, perms)
  }
})

for (const enforceQuota of [true, false]) {
  test(`a quota of bytes counts the growth of a value (enforceQuota=${enforceQuota})`, () => {
    const member = new TestMember({ config: { enforceQuota } })
    const client = member.connect()
    const limits = `${QUOTA_PATH}/a/zookeeper_limits`
    client.create('/a', new Uint8Array(8))
    client.create(`${QUOTA_PATH}/a`)
    client.create(limits, utf8Bytes('count=-1,bytes=-1=;byteHardLimit=10'))
    client.create(`${QUOTA_PATH}/a/zookeeper_stats`, new Uint8Array(0))
    member.settle()
    const isRefused = (xid: number) => errorOf(client, xid) !== ErrorCode.ok
    assert.equal(isRefused(client.setData('/a', new Uint8Array(10))), false)
    assert.equal(isRefused(client.setData('/a', new Uint8Array(11))), enforceQuota)
    assert.equal(isRefused(client.create('/a/b', new Uint8Array(1))), enforceQuota)
    assert.equal(
      member.pipeline.metrics.quota_exceeded_error_per_namespace.of('a').value,
      enforceQuota ? 2 : 0,
    )
    const malformed = client.setData(limits, utf8Bytes('nonsense'))
    assert.equal(errorOf(client, malformed), ErrorCode.badArguments)
  })
}

function withQuota(limits: string): TestClient {
  const client = new TestMember({ config: { enforceQuota: true } }).connect()
  client.create('/a')
  client.create(`${QUOTA_PATH}/a`)
  client.create(`${QUOTA_PATH}/a/zookeeper_limits`, utf8Bytes(`count=-1,bytes=-1=;${limits}`))
  client.create(`${QUOTA_PATH}/a/zookeeper_stats`, new Uint8Array(0))
  client.member.settle()
  return client
}

test('a hard quota counts the writes that are still in flight', () => {
  const client = withQuota('byteHardLimit=10;countHardLimit=3')
  const { ok, quotaExceeded } = ErrorCode
  const remove = (path: string) =>
    client.ask(OpCode.delete, requestOf('delete', { path, version: -1 }).write)
  const expected = [
    [client.create('/a/1', new Uint8Array(4)), ok],
    [client.create('/a/2', new Uint8Array(7)), quotaExceeded],
    [client.create('/a/2', new Uint8Array(1)), ok],
    [client.create('/a/3', new Uint8Array(0)), quotaExceeded],
    [client.setData('/a/2', new Uint8Array(6)), ok],
    [client.setData('/a/1', new Uint8Array(5)), quotaExceeded],
    [remove('/a/2'), ok],
    [client.create('/a/3', new Uint8Array(6)), ok],
  ] as const
  assert.deepEqual(
    expected.map(([xid]) => errorOf(client, xid)),
    expected.map(([, err]) => err),
  )
  assert.equal(errorOf(client, client.setData('/a/1', new Uint8Array(4))), ok)
  assert.equal(errorOf(client, client.setData('/a/1', new Uint8Array(5))), quotaExceeded)
})

test('a multi cannot exceed a hard quota, and a failed one uses up nothing', () => {
  const client = withQuota('countHardLimit=3')
  const createAll = (...names: string[]) => {
    const ops = names.map(name =>
      requestOf('create', { path: `/a/${name}`, data: null, acl: ACL, flags: 0 }),
    )
    errorOf(client, client.ask(OpCode.multi, requestOf('multi', { ops }).write))
    return client.member.database.tree.quotas.usage('/a')!.count
  }
  assert.equal(createAll('1', '2', '3'), 1)
  assert.equal(createAll('1', '2'), 3)
})

test('the growth that a write announces is that of the tree', () => {
  const member = new TestMember()
  const client = member.connect()
  const { tree } = member.database
  const acl = (id: string) => [...ACL, { perms: 1, scheme: 'ip', id }]
  for (const { type, write } of [
    requestOf('create', { path: '/a', data: new Uint8Array(99), acl: acl('::1'), flags: 0 }),
    requestOf('setData', { path: '/a', data: new Uint8Array(999), version: -1 }),
    requestOf('setAcl', { path: '/', acl: acl('::2'), version: -1 }),
    requestOf('create', { path: '/b', data: new Uint8Array(99), acl: acl('::1'), flags: 0 }),
    requestOf('multi', {
      ops: ['/a', '/missing'].map(path => requestOf('delete', { path, version: -1 })),
    }),
    requestOf('delete', { path: '/a', version: -1 }),
  ]) {
    const before = tree.footprintBytes
    errorOf(client, client.ask(type, write))
    assert.equal(member.log.entries.at(-1)!.growthBytes, tree.footprintBytes - before)
  }
})

test('the failure of a multi from Apache is its first part with a real error', () => {
  const codes = [ErrorCode.ok, ErrorCode.sessionMoved, ErrorCode.runtimeInconsistency]
  const txns = codes.map(err => ({ type: OpCode.error, err }))
  assert.equal(firstErrorOf({ type: OpCode.multi, txns })?.err, ErrorCode.sessionMoved)
})

test('an unknown session may write only if it can be a local one of another member', () => {
  const mayWrite = (
    localSessionsEnabled: boolean,
    drawnBy: bigint,
    owner: number,
    isEphemeral = false,
  ) => {
    const { checks } = new TestMember({ config: { localSessionsEnabled }, serverId: 1 }).pipeline
    const requester = { sessionId: sessionId(drawnBy << 56n), ids: [], isInternal: false, owner }
    return checks.checkSession(requester, isEphemeral) !== ErrorCode.sessionExpired
  }
  assert.equal(mayWrite(true, 2n, 7), true)
  assert.equal(mayWrite(false, 2n, 7), false)
  assert.equal(mayWrite(true, 1n, 7), false)
  assert.equal(mayWrite(true, 2n, LOCAL_OWNER), false)
  assert.equal(mayWrite(true, 2n, 7, true), false)
})

test('a negative counter gives a sequence number as in Java', () => {
  const member = new TestMember()
  const client = member.connect()
  member.database.tree.columns.set(ROOT, Field.cversion, -5)
  errorOf(client, client.create('/s', null, CreateMode.persistentSequential))
  assert.equal(new Reader(client.last.body).string(), '/s-000000005')
})
