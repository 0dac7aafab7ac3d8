import { deepEqual, equal } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { SETBACKS_KEPT_MS, SETBACKS_MAX } from '../../../lib/wire/status/setbacks.ts'
import { NO_LOG } from '../../pipeline/testing/member.ts'
import { CRASH_FILE, CrashHistory } from './crash-history.ts'
import { EXIT_RESTART, EXIT_STORAGE, EXIT_UNEXPECTED } from './exit-codes.ts'

function machine(t: TestContext) {
  const dir = mkdtempSync(join(tmpdir(), 'zkcluster-crashes-'))
  t.after(() => rmSync(dir, { recursive: true }))
  const clock = { nowMs: 1_800_000_000_000 }
  const start = async (): Promise<CrashHistory> => {
    const history = new CrashHistory(dir, () => clock.nowMs, NO_LOG)
    t.after(() => history.close())
    await history.begin()
    return history
  }
  return { path: join(dir, CRASH_FILE), clock, start }
}

test('a planned stop is no crash, and every other end is one', async t => {
  const { clock, start } = machine(t)
  for (const code of [0, EXIT_RESTART, EXIT_UNEXPECTED, EXIT_STORAGE, undefined, 0]) {
    const history = await start()
    if (code !== undefined) history.end(code)
    clock.nowMs += 1000
  }
  deepEqual(
    (await start()).recent().map(({ kind, agoMs }) => [kind, agoMs]),
    [
      ['killed', 1000],
      ['storage', 2000],
      ['internalError', 3000],
    ],
  )
})

test('a member that is killed while it leads is remembered as a leader', async t => {
  const { start } = machine(t)
  await (await start()).setLeading(true)
  const second = await start()
  await second.setLeading(true)
  await second.setLeading(false)
  deepEqual(
    (await start()).recent().map(({ wasLeader }) => wasLeader),
    [false, true],
  )
})

test('the file keeps its size, and old crashes are forgotten', async t => {
  const { path, clock, start } = machine(t)
  const last = await start()
  const { size } = statSync(path)
  for (let i = 0; i < 2 * SETBACKS_MAX; i++) await start()
  deepEqual(
    [last.recent(), (await start()).recent().length, statSync(path).size],
    [[], SETBACKS_MAX, size],
  )
  ;(await start()).end(0)
  clock.nowMs += SETBACKS_KEPT_MS
  deepEqual((await start()).recent(), [])
})

test('a damaged or unusable file stops nothing, and invents no crash', async t => {
  const { path, start } = machine(t)
  writeFileSync(path, '\0\0\0 garbage\nk- 99999999999999\nk-\n')
  deepEqual((await start()).recent(), [])
  equal(readFileSync(path, 'utf8').trim(), 'k-')
  rmSync(path)
  mkdirSync(path)
  const history = await start()
  await history.setLeading(true)
  history.end(EXIT_UNEXPECTED)
  deepEqual(history.recent(), [])
})
