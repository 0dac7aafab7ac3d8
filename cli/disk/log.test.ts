import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zxid } from '../../lib/wire/ids.ts'
import { compareLogs } from './log-compare.ts'
import type { LogEntry } from './log-entries.ts'
import { LogCheck, type LogReport } from './log-report.ts'
import { txnPartInSubtree, txnText } from './txn-text.ts'

const EPOCH = 1n << 32n

function entry(id: bigint, value: number = 1): LogEntry {
  return { zxid: zxid(id), bytes: Uint8Array.of(value), offset: 16, isDamaged: false }
}

async function* log(...entries: readonly LogEntry[]): AsyncGenerator<LogEntry> {
  yield* entries
}

function shortOf({ runs }: Awaited<ReturnType<typeof compareLogs>>): readonly string[] {
  return runs.map(({ where, count }) => `${count} ${where}`)
}

test('one log may begin earlier, and one may end later', async () => {
  const result = await compareLogs(
    log(entry(1n), entry(2n), entry(3n)),
    log(entry(2n), entry(3n), entry(4n)),
  )
  assert.deepEqual([shortOf(result), result.isConsistent], [['1 left', '2 both', '1 right'], true])
})

test('two ends, a gap and different bytes are contradictions', async () => {
  const two = await compareLogs(log(entry(1n), entry(2n)), log(entry(1n), entry(EPOCH + 1n)))
  assert.deepEqual([shortOf(two), two.isConsistent], [['1 both', '1 left', '1 right'], false])
  const hole = await compareLogs(log(entry(1n), entry(2n), entry(3n)), log(entry(1n), entry(3n)))
  assert.deepEqual([shortOf(hole), hole.isConsistent], [['1 both', '1 left', '1 both'], false])
  const other = await compareLogs(log(entry(1n), entry(2n)), log(entry(1n), entry(2n, 7)))
  assert.deepEqual([other.different.length, other.isConsistent], [1, false])
  const none = await compareLogs(log(entry(1n)), log(entry(5n)))
  assert.equal(none.isConsistent, false)
})

test('a gap is a problem, a repeated transaction or a new epoch is not', () => {
  const end = { kind: 'end', offset: 99, problem: undefined } as const
  const problemsOf = (...ids: readonly bigint[]): readonly string[] => {
    const check = new LogCheck('log.1', zxid(1n))
    for (const id of ids) check.take(entry(id))
    return check.report(end, 99).problems
  }
  assert.deepEqual(problemsOf(2n, 3n, 3n, EPOCH + 1n, EPOCH + 2n), [])
  assert.match(problemsOf(2n, 5n)[0] ?? '', /^0x5 follows 0x2, so transactions are missing: log\.1/)
  assert.equal(problemsOf(3n, 4n).length, 1)
})

test('a log that continues after a snapshot lacks nothing', () => {
  const end = { kind: 'end', offset: 99, problem: undefined } as const
  const reportOf = (...snapshots: readonly bigint[]): LogReport => {
    const check = new LogCheck('log.5', zxid(2n), snapshots.map(zxid))
    check.take(entry(5n))
    return check.report(end, 99)
  }
  const { problems, notes } = reportOf(2n, 4n, 9n)
  assert.deepEqual(problems, [])
  assert.deepEqual(notes, ['0x5 follows 0x2, because the log continues after snapshot 0x4'])
  for (const other of [2n, 3n, 5n]) assert.equal(reportOf(other).problems.length, 1)
})

test('names and values of clients stay on one line', () => {
  const place = { zxid: '0x1', time: 0, session: '0x2', cxid: 1 }
  const text = txnText({ ...place, type: 'create', path: '/\x1b[2J', data: 'a\nb\u202e' })
  assert.equal(text, '0  0x1  0x2  create /\\x1b[2J "a\\nb\\u202e"')
})

test('a path selects changes of its znode and those below', () => {
  const [deletion, check] = [
    { type: 'delete', path: '/a/b' },
    { type: 'check', path: '/c' },
  ]
  const multi = { type: 'multi', changes: [deletion, check] }
  for (const top of ['/a', '/a/', '/a/b']) {
    assert.deepEqual(txnPartInSubtree(multi, top), { type: 'multi', changes: [deletion] })
  }
  assert.deepEqual(txnPartInSubtree(multi, '/'), multi)
  for (const top of ['/a/bc', '/b', '/a/b/c']) assert.equal(txnPartInSubtree(multi, top), undefined)
  const end = { type: 'closeSession', paths: ['/lock/1', '/other'] }
  assert.deepEqual(txnPartInSubtree(end, '/lock'), { type: 'closeSession', paths: ['/lock/1'] })
  assert.equal(txnPartInSubtree({ type: 'createSession' }, '/'), undefined)
})

test('a comparison passes over repeated and damaged entries, but not over two beginnings', async () => {
  const damaged = { ...entry(9n), isDamaged: true }
  assert.deepEqual(
    (await compareLogs(log(entry(1n), entry(1n), damaged, entry(2n)), log(entry(1n), entry(2n))))
      .runs,
    [{ where: 'both', first: '0x1', last: '0x2', count: 2 }],
  )
  assert.equal(
    (await compareLogs(log(entry(1n), entry(3n)), log(entry(2n), entry(3n)))).isConsistent,
    false,
  )
  assert.equal((await compareLogs(log(entry(1n)), log())).isConsistent, false)
})

test('a damaged entry excuses only the gap after it, and an old entry causes none', () => {
  const check = new LogCheck('log.1')
  for (const id of [1n, 2n, 1n, 3n, 99n, 5n, 7n])
    check.take({ ...entry(id), isDamaged: id === 99n })
  assert.match(
    check.report({ kind: 'end', offset: 9, problem: undefined }, 9).problems.join('\n'),
    /^the checksum.*\n0x7 follows 0x5.*$/,
  )
})
