import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { TestLoop, TimedMember } from '../testing/loop.ts'
import { BACKLOG_MAX_BYTES, COMMIT_PIECE_MS, CommitBacklog } from './commit-backlog.ts'

/** Each transaction takes a millisecond. */
function backlogOf(count: number, sizeBytes = 0) {
  const loop = new TestLoop()
  const done: (number | string)[] = []
  const backlog = new CommitBacklog(
    loop,
    work => work(),
    entry => {
      done.push(Number(entry.zxid))
      loop.spentMs++
    },
  )
  const bytes = new Uint8Array(sizeBytes)
  for (let i = 0; i < count; i++) backlog.add({ zxid: zxid(BigInt(i)), bytes })
  return { backlog, done, loop }
}

const upTo = (count: number) => [...Array(count).keys()]

test('a short run is applied at once, and schedules nothing', () => {
  const { done, loop } = backlogOf(COMMIT_PIECE_MS)
  assert.deepEqual([done, loop.isIdle], [upTo(COMMIT_PIECE_MS), true])
})

test('a long run takes one piece in each round, and later work keeps its place', () => {
  const { backlog, done, loop } = backlogOf(3 * COMMIT_PIECE_MS)
  backlog.afterwards(() => done.push('sync'))
  backlog.onCycleEnd()
  backlog.add({ zxid: zxid(99n), bytes: new Uint8Array(0) })
  loop.endRound()
  assert.deepEqual(done, upTo(2 * COMMIT_PIECE_MS))
  loop.runUntilIdle()
  assert.deepEqual(done, [...upTo(3 * COMMIT_PIECE_MS), 'sync', 99])
})

test('after a long round, a piece is as long as that round, but not without limit', () => {
  const { done, loop } = backlogOf(1000)
  loop.spentMs += 2 * COMMIT_PIECE_MS
  loop.endRound()
  assert.equal(done.length, 3 * COMMIT_PIECE_MS)
  loop.spentMs += 1000
  loop.endRound()
  assert.ok(done.length < 10 * COMMIT_PIECE_MS)
})

test('a large backlog is full until it is applied', () => {
  assert.equal(backlogOf(1000, 100).backlog.isFull, false)
  const { backlog, done, loop } = backlogOf(COMMIT_PIECE_MS + 4, BACKLOG_MAX_BYTES / 4)
  assert.equal(backlog.isFull, true)
  backlog.finish()
  loop.runUntilIdle()
  assert.deepEqual([backlog.isFull, done], [false, upTo(COMMIT_PIECE_MS + 4)])
})

test('a standalone server answers a reader in the middle of a long run of commits', () => {
  const member = new TimedMember()
  const [writer, reader] = [member.connect(), member.connect()]
  const xids = upTo(100).map(() => writer.setData('/', null))
  member.loop.runUntilIdle()
  member.loop.workMs = () => member.pipeline.metrics.commit_count.value
  member.durable(50)
  member.durable(50)
  reader.read(OpCode.exists, '/')
  member.loop.endRound()
  assert.equal(reader.replies.length, 1)
  assert.ok(writer.replies.length < 50)
  member.finish()
  assert.deepEqual(
    writer.replies.map(({ xid }) => xid),
    xids,
  )
  member.checkQuiet()
})
