import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import {
  MainThreadHeartbeats,
  THREAD_RESUMED_EVENT,
  THREAD_STACK_EVENT,
  THREAD_STUCK_EVENT,
} from './protocol.ts'
import { activityDuringStall } from './thread-state.ts'

const SLOW = { tags: ['slow'], timeout: 120_000 }

/** A program with a watchdog, which gets stuck in the way that a line of its input names. */
const PROGRAM = `
import { closeSync, existsSync, openSync, readSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { RecentLog } from '${import.meta.resolve('../log/recent-log.ts')}'
import { Watchdog } from '${import.meta.resolve('./watchdog.ts')}'
const watchdog = new Watchdog(Number(process.argv[2]), new RecentLog(), console)
process.on('SIGQUIT', () => watchdog.logStack())
const ways = {
  spin() { for (let i = 1; i % 1e8 !== 0 || !existsSync('end'); i++); },
  read() { readSync(openSync('pipe'), Buffer.alloc(1)); closeSync(openSync('.')) },
  exit() { watchdog.logStack(); setTimeout(() => process.exit(7), 1) },
}
createInterface(process.stdin).on('line', way => ways[way]())
console.log('{"event":"ready"}')
`

async function start(t: TestContext, timeoutMs: number) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'zkcluster-watchdog-')))
  writeFileSync(join(folder, 'main.mjs'), PROGRAM)
  const child = spawn(process.execPath, ['main.mjs', String(timeoutMs)], { cwd: folder })
  t.after(() => {
    child.kill('SIGKILL')
    rmSync(folder, { recursive: true })
  })
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const next = async () => JSON.parse(String((await lines.next()).value)) as Record<string, unknown>
  await next()
  // The first signal starts the thread.
  child.kill('SIGQUIT')
  return { child, folder, lines, next }
}

void test('a stuck thread is reported once, with what it does and where', SLOW, async t => {
  const { child, folder, next } = await start(t, 2000)
  const expect = async (event: string, facts: object = {}) => {
    const line = await next()
    assert.partialDeepStrictEqual(line, { event, ...facts })
    return String(line['stack'])
  }
  await expect(THREAD_STACK_EVENT)

  child.stdin.write('spin\n')
  let stuck = await next()
  assert.equal(stuck['event'], THREAD_STUCK_EVENT)
  // On an overloaded machine, only a second line can tell that the thread is computing.
  if (stuck['activity'] === 'not scheduled') stuck = await next()
  assert.equal(stuck['activity'], 'computing')
  assert.match(String(stuck['stack']), /spin \(.*main\.mjs:9:/)
  if (process.platform === 'linux') {
    // A second report of the same episode would arrive in this time.
    await pause(2500)
    child.kill('SIGQUIT')
    assert.match(await expect(THREAD_STACK_EVENT), /spin \(/)
  }
  writeFileSync(join(folder, 'end'), '')
  // The main thread now handles the signal too, before or after the watchdog sees that it runs.
  const after = process.platform === 'linux' ? [await next(), await next()] : [await next()]
  assert.ok(after.some(({ event }) => event === THREAD_RESUMED_EVENT))

  child.kill('SIGSTOP')
  await pause(2500)
  child.kill('SIGCONT')
  await expect(THREAD_STUCK_EVENT, { activity: 'not scheduled' })
  await expect(THREAD_RESUMED_EVENT)

  if (process.platform === 'linux') {
    const file = join(folder, 'pipe')
    execFileSync('mkfifo', [file])
    const pipe = openSync(file, 'r+')
    child.stdin.write('read\n')
    await expect(THREAD_STUCK_EVENT, { activity: 'waiting for a disk', file })
    closeSync(pipe)
    assert.match(await expect(THREAD_RESUMED_EVENT), /Object\.read \(.*main\.mjs:10:/)
  }

  child.stdin.write('exit\n')
  assert.deepEqual(await once(child, 'exit'), [7, null])
})

void test('a watchdog that is turned off logs nothing', SLOW, async t => {
  const { child, lines } = await start(t, 0)
  child.stdin.write('spin\n')
  await pause(2500)
  child.kill('SIGKILL')
  assert.equal((await lines.next()).done, true)
})

for (const [name, runMs, queuedMs, state, expected] of [
  ['spinning under a low CPU limit', 750, 0, 'R', 'computing'],
  ['starved by other processes', 30, 2900, 'R', 'not scheduled'],
  ['in an uninterruptible write', 400, 0, 'D', 'waiting for a disk'],
  ['waiting for a lock', 0, 0, 'S', 'blocked'],
] as const) {
  void test(`a thread that is ${name} is ${expected}`, () => {
    const wait = { state, file: undefined, kernelFunction: undefined }
    assert.equal(activityDuringStall(3000, { runMs, queuedMs }, wait, 0), expected)
  })
}

void test('a starved thread that has spent a second in one task is computing', () => {
  const wait = { state: 'R', file: undefined, kernelFunction: undefined }
  assert.equal(activityDuringStall(40_000, { runMs: 1100, queuedMs: 38_000 }, wait, 0), 'computing')
})

void test('a pause of the whole process is known before and after the watchdog has seen it', () => {
  const beats = new MainThreadHeartbeats(3000)
  for (const nowMs of [750, 1000]) beats.look(nowMs)
  assert.equal(beats.pausedMs(0, 1200), 0)
  assert.equal(beats.pausedMs(1100, 9000), 7900)
  beats.look(9000)
  assert.equal(beats.pausedMs(1100, 9100), 7900)
  assert.equal(beats.pausedMs(9050, 9100), 0)
})
