import { deepEqual, equal, fail } from 'node:assert/strict'
import { test } from 'node:test'
import type { PastStateSource } from '../../archive/history.ts'
import { create, z } from '../../archive/testing/ledger.ts'
import { sessionId } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { findDeletions } from './deletions.ts'

/** Steps such as `5 -/t/a 2`: at second 5, session 2 deletes /t/a. Their zxids count from 1. */
function deletionsIn(steps: string, nowMs = 0) {
  const read: PastStateSource['read'] = async (reader, sinceMs = 0) => {
    reader.begin(z(0))
    for (const [i, step] of steps.split(', ').entries()) {
      const [seconds, change = '', session = '1'] = step.split(' ')
      const [zxid, timeMs, path] = [z(i + 1), 1000 * Number(seconds), change.slice(1)]
      if (step === 'gap') reader.begin(zxid)
      else if (timeMs >= sinceMs) {
        const type = change.startsWith('~') ? OpCode.deleteContainer : OpCode.delete
        const body = change.startsWith('+') ? create(path) : { type, path }
        reader.take({
          clientId: sessionId(BigInt(session)),
          cxid: 0,
          zxid,
          timeMs,
          body,
          digest: null,
        })
      }
    }
  }
  return findDeletions({ read, end: () => fail(), stateAt: () => fail() }, '/t', nowMs)
}

test('a deletion is an unbroken run of deletes by one session', async () => {
  const cases: [steps: string, first: number, before: number[]][] = [
    ['0 -/t/a, 9 -/t/b, 18 -/t', 1, []],
    ['0 -/t/a, 10 -/t/b, 11 -/t', 2, [1]],
    ['0 -/t/a, 600 -/t', 2, []],
    ['0 -/t/a 2, 1 -/t', 2, [1]],
    ['0 -/t/a, 1 +/t/b, 2 -/t/b, 3 -/t', 3, [1]],
    ['0 -/two, 1 -/t', 2, []],
    ['0 -/t, 1 +/t, 2 -/t', 3, [1]],
    ['0 -/t/a, gap, 1 -/t', 3, []],
  ]
  for (const [steps, first, before] of cases) {
    const found = await deletionsIn(steps)
    deepEqual(
      [found.ofTop?.first, found.before.map(each => each.first), found.gaps],
      [z(first), before.map(z), []],
      steps,
    )
  }
})

test('a deletion that began just over an hour ago is found from its beginning', async () => {
  equal((await deletionsIn('0 -/t/a, 2 -/t', 3_601_000)).ofTop?.first, z(1))
})

test('writes during the deletion and gaps after it are reported', async () => {
  const { writes, gaps } = await deletionsIn('0 +/t/a, 1 -/t/a, 2 +/t/b 2, 3 -/t/b, 4 -/t, gap')
  deepEqual([writes, gaps], [[{ zxid: z(3), path: '/t/b' }], [z(5)]])
})

test('only what followed the last deletion of the top counts as later', async () => {
  const found = await deletionsIn('0 -/t, 700 -/t/a, 701 -/t, 702 -/t/b, 703 -/t/c')
  deepEqual([found.before, [...found.deletedSince]], [[], ['/t/b', '/t/c']])
  deepEqual(
    found.since.map(({ count, path, firstMs, lastMs }) => [count, path, firstMs, lastMs]),
    [[2, '/t/c', 702_000, 703_000]],
  )
  for (const steps of ['0 -/t, gap, 1 -/t', '0 -/t/a, 1 -/t/b 2, 2 -/t'])
    deepEqual((await deletionsIn(steps)).before, [], steps)
  deepEqual((await deletionsIn('0 -/t/a 2, 1 +/t/b 2, 2 -/t')).writes, [])
  equal((await deletionsIn('0 -/t', 7 * 86_400_000)).ofTop?.first, z(1))
})

test('a container that the server removes counts as deleted', async () => {
  equal((await deletionsIn('0 ~/t')).ofTop?.first, z(1))
})
