/** Random sessions against a member with a disk of random speed: client.md "Reply order". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { EventType, OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { readTxn, type SingleTxn, type Txn } from '../../../lib/wire/records/txn.ts'
import { Database } from '../../tree/database.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import {
  type AnsweredRead,
  Asker,
  checkMonotonic,
  checkRead,
  readsOf,
} from '../testing/random-client.ts'

/**
 * Runs `steps` steps, in which clients connect, send requests, lose connections, reconnect and
 * expire.
 */
function run(seed: number, steps: number): { readonly member: TestMember; readonly all: Asker[] } {
  const random = new TestRandom(seed)
  const member = new TestMember()
  const all: Asker[] = []
  let open: Asker[] = []
  const enter = (client: TestClient): void => {
    const asker = new Asker(client)
    all.push(asker)
    open.push(asker)
  }
  for (let i = 0; i < 3; i++) enter(member.connect())
  for (let step = 0; step < steps; step++) {
    open = open.filter(asker => asker.client.isOpen)
    if (open.length === 0) enter(member.connect())
    const asker = random.pick(open)
    switch (random.int(24)) {
      case 0:
        if (random.oneIn(4)) asker.client.cut()
        break
      case 1:
        enter(member.connect())
        break
      case 2:
        member.advance(random.int(1500))
        break
      case 3: {
        const { session } = asker.client
        if (!random.oneIn(3) || session === undefined) break
        const again = member.open()
        again.reattach(session)
        if (again.isOpen) enter(again)
        break
      }
      case 4:
        if (!random.oneIn(4)) break
        asker.client.ask(OpCode.closeSession)
        asker.asked.push({ xid: 0, type: OpCode.closeSession, path: '', watch: false })
        break
      case 5:
      case 6:
      case 7:
        member.durable(random.int(4))
        break
      default:
        for (let i = random.int(4); i >= 0 && asker.client.isOpen; i--) asker.ask(random)
    }
  }
  member.settle()
  return { member, all }
}

test('replies come in the order of the requests, with ascending zxids', () => {
  let checks = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const { member, all } = run(seed, 300)
      member.checkQuiet()
      for (const { client, asked } of all) {
        const answered = client.replies.filter(reply => reply.xid !== 0)
        const expected = asked.slice(0, answered.length)
        assert.deepEqual(
          answered.map(reply => reply.xid),
          expected.map(({ xid, type }, i) =>
            type === OpCode.closeSession ? answered[i]!.xid : xid,
          ),
        )
        // Every client that is still connected got all replies.
        if (client.isOpen) assert.equal(answered.length, asked.length)
        checkMonotonic(client.received)
        checks += answered.length
      }
    }),
    { numRuns: 40, endOnFailure: true },
  )
  assert.ok(checks > 5000, 'too few cases were checked')
})

test('the log replays to the served tree, with the announced digests', () => {
  let replayed = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      replayed += run(seed, 250).member.checkRecovery()
    }),
    { numRuns: 30, endOnFailure: true },
  )
  assert.ok(replayed > 2000, 'too few cases were checked')
})

/** Replays the log of the member; calls back before the first transaction and after each one. */
function replay(
  member: TestMember,
  after: (database: Database, txn: Txn | undefined) => void,
): void {
  const database = new Database(member.database.tree.options)
  after(database, undefined)
  for (const { bytes } of member.log.entries) {
    const txn = readTxn(new Reader(bytes))
    database.apply(txn)
    after(database, txn)
  }
}

test('a read shows exactly the state of its zxid', () => {
  let checks = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const { member, all } = run(seed, 250)
      const reads = all.flatMap(readsOf)
      replay(member, database => {
        for (const read of reads) {
          if (read.zxid !== database.lastZxid) continue
          checkRead(database, read)
          checks++
        }
      })
    }),
    { numRuns: 30, endOnFailure: true },
  )
  assert.ok(checks > 2000, 'too few cases were checked')
})

/** The changes of a transaction to znodes, part by part. */
function changesOf({ body }: Txn): readonly (readonly [EventType, string])[] {
  const parts: readonly SingleTxn[] = body.type === OpCode.multi ? body.txns : [body]
  if (parts.some(({ type }) => type === OpCode.error)) return []
  return parts.flatMap((part): (readonly [EventType, string])[] => {
    if (part.type === OpCode.create) return [[EventType.nodeCreated, part.path]]
    if (part.type === OpCode.delete) return [[EventType.nodeDeleted, part.path]]
    if (part.type === OpCode.setData) return [[EventType.nodeDataChanged, part.path]]
    if (part.type !== OpCode.closeSession) return []
    return (part.paths ?? []).map(path => [EventType.nodeDeleted, path])
  })
}

/** A simple model of a client's one-shot watches, to compare with. */
class NaiveClient {
  readonly data = new Set<string>()
  readonly child = new Set<string>()
  readonly events: string[] = []

  watch({ asked, err }: AnsweredRead): void {
    if (!asked.watch) return
    if (asked.type === OpCode.exists) this.data.add(asked.path)
    else if (err === ErrorCode.ok && asked.type === OpCode.getData) this.data.add(asked.path)
    else if (err === ErrorCode.ok) this.child.add(asked.path)
  }

  see(type: EventType, path: string, zxid: bigint): void {
    const isWatched = this.data.delete(path)
    const isChildWatched = type === EventType.nodeDeleted && this.child.delete(path)
    if (isWatched || isChildWatched) this.events.push(`${type} ${path} ${zxid}`)
    if (type === EventType.nodeDataChanged) return
    const parent = path.lastIndexOf('/') === 0 ? '/' : path.slice(0, path.lastIndexOf('/'))
    if (!this.child.delete(parent)) return
    this.events.push(`${EventType.nodeChildrenChanged} ${parent} ${zxid}`)
  }
}

test('a watch reports the first change only', () => {
  let told = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const { member, all } = run(seed, 250)
      const models = all.map(asker => ({ asker, reads: readsOf(asker), naive: new NaiveClient() }))
      replay(member, ({ lastZxid }, txn) => {
        for (const { reads, naive } of models) {
          for (const [type, path] of txn === undefined ? [] : changesOf(txn)) {
            naive.see(type, path, lastZxid)
          }
          for (const read of reads) if (read.zxid === lastZxid) naive.watch(read)
        }
      })
      for (const { asker, naive } of models) {
        // Events for a silent client wait for its next request.
        if (asker.client.isOpen) asker.client.ping()
        const { events, isOpen } = asker.client
        // A disconnected client got the events up to that moment.
        assert.deepEqual(events, isOpen ? naive.events : naive.events.slice(0, events.length))
        told += events.length
      }
    }),
    { numRuns: 40, endOnFailure: true },
  )
  assert.ok(told > 500, 'too few cases were checked')
})
