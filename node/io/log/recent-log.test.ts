import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LineLog } from '../../../lib/base/line-log.ts'
import { RecentLog } from './recent-log.ts'

void test('a flood keeps whole lines in order, and displaces no warning', () => {
  const recent = new RecentLog()
  let nowMs = 0
  const log = new LineLog({
    level: 'trace',
    isTerminal: true,
    facts: {},
    wallMs: () => nowMs++,
    write: () => undefined,
    keep: (level, line) => recent.add(level, line),
  })
  assert.deepEqual(recent.lines(), [])
  log.warn('early')
  for (let n = 0; n < 20_000; n++) log.info('größer', { n })
  log.always('info', 'audit', {})
  log.trace('packet')
  const [first, ...rest] = new RecentLog(recent.memory)
    .lines()
    .map(line => JSON.parse(line) as { event: string; n: number })
  assert.equal(first?.event, 'early')
  assert.ok(rest.length > 1000 && rest.length < 20_000)
  assert.deepEqual(
    rest.map(({ event, n }) => [event, n]),
    rest.map((_, i) => ['größer', 20_000 - rest.length + i]),
  )
})
