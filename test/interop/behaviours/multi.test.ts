/** multi and multiRead. Item 113 is about quotas: quota.test.ts. */
import assert from 'node:assert/strict'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { AddWatchMode, CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import type { MultiResult } from '../../../lib/wire/records/proto.ts'
import { type Client, eventText, fails, ok, op, request } from '../harness/client.ts'
import { suite } from '../harness/suite.ts'

const END = 'ffffffff01ffffffff'

suite('multi', {}, item => {
  item('100: an empty multi has an empty result', async ({ connect }) => {
    const client = await connect()
    const answer = await client.multi([])
    assert.deepEqual(ok(answer), [])
    assert.equal(hex(answer.body), END)
  })

  item('101: each result has the type of its operation', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    const results = ok(
      await client.multi([
        op.create(`${root}/a`),
        request('create2', { path: `${root}/b` }),
        op.delete(`${root}/a`),
        op.setData(`${root}/b`, 'x'),
        op.check(`${root}/b`, 1),
        request('createContainer', { path: `${root}/c` }),
      ]),
    )
    assert.deepEqual(types(results), [1, 15, 2, 5, 13, 15])
  })

  item('102: if one operation fails, all results are errors', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    const answer = await client.multi([
      op.create(`${root}/a`),
      op.delete(`${root}/missing`),
      op.setData(root, 'x'),
    ])
    assert.deepEqual(errors(ok(answer)), [0, ErrorCode.noNode, ErrorCode.runtimeInconsistency])
    const result = (err: string) => `ffffffff00${err}${err}`
    assert.equal(
      hex(answer.body),
      `${result('00000000')}${result('ffffff9b')}${result('fffffffe')}${END}`,
    )
  })

  item('103: a failed multi changes nothing and uses up one zxid', async ({ connect, root }) => {
    const client = await connect()
    const created = await client.create(root)
    ok(await client.getData(root, true))
    ok(await client.getChildren(root, true))
    const answer = await client.multi([
      op.setData(root, 'x'),
      op.create(`${root}/a`),
      op.check(`${root}/a`, 5),
    ])
    assert.deepEqual(errors(ok(answer)), [0, 0, ErrorCode.badVersion])
    assert.equal(answer.zxid, created.zxid + 1n)
    assert.deepEqual(await client.eventTexts(), [])
    assert.deepEqual(ok(await client.getChildren(root)), [])
    const next = await client.setData(root, 'y')
    assert.equal(ok(next).version, 1)
    assert.equal(next.zxid, created.zxid + 2n)
  })

  item('104: an operation sees the effect of earlier ones', async ({ connect, root }) => {
    const client = await connect()
    const results = ok(
      await client.multi([
        op.create(root),
        op.create(`${root}/b`),
        op.setData(root, 'x'),
        op.delete(`${root}/b`),
        op.check(root, 1),
      ]),
    )
    assert.deepEqual(types(results), [1, 1, 5, 2, 13])
    assert.deepEqual(ok(await client.getChildren(root)), [])
  })

  item('105: one multi can delete and create the same node', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root, { data: 'old' }))
    ok(await client.setData(root, 'older'))
    const answer = await client.multi([op.delete(root), op.create(root, { data: 'new' })])
    assert.deepEqual(types(ok(answer)), [2, 1])
    const { stat } = ok(await client.getData(root))
    assert.equal(stat.czxid, answer.zxid)
    assert.equal(stat.version, 0)
  })

  item('106: a multi cannot contain reads, nor a multiRead writes', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    const mixed = [op.setData(root, 'x'), op.getData(root)]
    fails(await client.multi(mixed), ErrorCode.marshallingError)
    fails(await client.multi([op.getData(root)]), ErrorCode.marshallingError)
    // Apache adds a body to the refusal of a multiRead. No client reads it.
    assert.equal((await client.ask('multiRead', { ops: mixed })).err, ErrorCode.marshallingError)
    assert.equal(ok(await client.exists(root)).version, 0)
  })

  item('107: an operation of an unknown type is refused', async ({ connect, root }) => {
    const client = await connect()
    for (const type of [OpCode.setAcl, 99, 0, OpCode.exists]) {
      const unknown = { type, write: () => {} }
      fails(await client.multi([op.create(root), unknown]), ErrorCode.marshallingError)
    }
    fails(await client.exists(root), ErrorCode.noNode)
  })

  item('108: each read of a multiRead succeeds or fails on its own', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root, { data: 'x' }))
    const results = ok(
      await client.ask('multiRead', {
        ops: [op.getData(root), op.getChildren(`${root}/missing`), op.getChildren('/zookeeper')],
      }),
    )
    assert.deepEqual(types(results), [OpCode.getData, OpCode.error, OpCode.getChildren])
    assert.deepEqual(errors(results), [0, ErrorCode.noNode, 0])
  })

  item('109: a multiRead sets no watch', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    ok(await client.ask('multiRead', { ops: [op.getData(root, true), op.getChildren(root, true)] }))
    ok(await client.create(`${root}/a`))
    ok(await client.setData(root, 'x'))
    assert.deepEqual(await client.eventTexts(), [])
  })

  item('110: create with the container flag returns type 15', async ({ connect, root }) => {
    const client = await connect()
    const results = ok(await client.multi([op.create(root, { flags: CreateMode.container })]))
    assert.deepEqual(types(results), [OpCode.create2])
  })

  item('111: events have the order of operations, and one zxid', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    ok(await client.addWatch(root, AddWatchMode.persistentRecursive))
    const answer = await client.multi([
      op.create(`${root}/b`),
      op.setData(root, 'x'),
      op.create(`${root}/a`),
      op.delete(`${root}/b`),
    ])
    ok(answer)
    const events = await client.events()
    assert.deepEqual(events.map(eventText), [
      `Created ${root}/b`,
      `DataChanged ${root}`,
      `Created ${root}/a`,
      `Deleted ${root}/b`,
    ])
    for (const event of events) assert.equal(event.zxid, answer.zxid)
  })

  item('112: events arrive before the reply to their multi', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.exists(root, true).then(answer => ({ ...answer, err: 0 })))
    const answer = await client.multi([op.create(root)])
    const [event] = await client.events()
    assert.equal(event?.path, root)
    assert.ok(event !== undefined && event.order < answer.order)
  })

  item('114: a check of a missing node fails the multi', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    const answer = await client.multi([
      op.check(`${root}/missing`),
      op.setData(root, 'x'),
      op.create(`${root}/a`),
    ])
    assert.deepEqual(errors(ok(answer)), [
      ErrorCode.noNode,
      ErrorCode.runtimeInconsistency,
      ErrorCode.runtimeInconsistency,
    ])
  })

  item('115: the connection remains usable after a failed multi', async ({ connect, root }) => {
    const client: Client = await connect()
    const failing = [op.create(root), op.create(root)]
    assert.deepEqual(errors(ok(await client.multi(failing))), [0, ErrorCode.nodeExists])
    ok(await client.create(root))
    ok(await client.multi([op.setData(root, 'x', 0)]))
    assert.equal(ok(await client.getData(root)).stat.version, 1)
  })
})

function types(results: readonly MultiResult[]): number[] {
  return results.map(result => result.type)
}

function errors(results: readonly MultiResult[]): number[] {
  return results.map(result => ('err' in result ? result.err : 0))
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}

const READ_LIMITS = { 'multiRead.maxOps': 3, 'multiRead.maxResponseBytes': 20 }

suite('limits of a multiRead', { cfg: READ_LIMITS }, item => {
  item('maxOps counts failed reads too', async ({ connect }) => {
    const client = await connect()
    const ops = Array.from({ length: 4 }, () => op.getData('/missing'))
    ok(await client.ask('multiRead', { ops: ops.slice(1) }))
    assert.equal((await client.ask('multiRead', { ops })).err, ErrorCode.badArguments)
  })

  item('maxResponseBytes counts values, and names with their lengths', async ({ connect }) => {
    const client = await connect()
    ok(await client.create('/sized', { data: 'x'.repeat(11) }))
    ok(await client.create('/sized/child'))
    const ops = [op.getData('/sized'), op.getChildren('/sized')]
    ok(await client.ask('multiRead', { ops }))
    ok(await client.setData('/sized', 'x'.repeat(12)))
    assert.equal((await client.ask('multiRead', { ops })).err, ErrorCode.badArguments)
    ok(await client.getData('/sized'))
  })
})
