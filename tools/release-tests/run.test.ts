import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { totalOf } from '../runner/summary.ts'
import { ALL_PARTS } from './all-parts.ts'
import type { Part } from './part.ts'
import { formatResults, ResultFolder } from './results.ts'
import { type RunOptions, readCommit, runParts, selectParts } from './run.ts'

function setUp(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-release-tests-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const started = join(folder, 'started')
  const part = (name: string, script = 'true'): Part => ({
    name,
    command: ['sh', '-c', `cd '${folder}'; echo ${name} >> started; ${script}`],
    limitMs: 600_000,
  })
  const run = async (parts: readonly Part[], options: Partial<RunOptions> = {}) => {
    writeFileSync(started, '')
    const results = new ResultFolder(folder)
    const hasPassed = await runParts(parts, {
      results,
      keep: 'this commit',
      readCommit: () => 'first',
      interrupt: t.signal,
      print: () => {},
      ...options,
    })
    const table = formatResults(parts, results).replaceAll(/ [\d.]+ min \|/g, '')
    return { hasPassed, table, ran: readFileSync(started, 'utf8').split('\n').slice(0, -1) }
  }
  return { folder, part, run }
}

test('the run continues after a failure, and the table has every result', async t => {
  const { folder, part, run } = setUp(t)
  const { hasPassed, table, ran } = await run([
    part('a/bad', 'echo the cause >&2; exit 3'),
    part('a/one'),
    part('a/two'),
    part('crash', 'kill -9 $$'),
    { ...part('docker'), findObstacle: () => 'no engine' },
  ])
  equal(hasPassed, false)
  deepEqual(ran, ['a/bad', 'a/one', 'a/two', 'crash'])
  deepEqual(table.split('\n').slice(2), [
    '| a/bad | failed | first | exit code 3 |',
    '| a, 2 of 3 parts | passed | first |  |',
    '| crash | failed | first | SIGKILL |',
    "| docker | couldn't run | first | no engine |",
    '',
    "2 passed, 2 failed, 1 couldn't run, 0 not started",
  ])
  equal(readFileSync(join(folder, 'a.bad.log'), 'utf8'), 'the cause\n')
})

test('a skipped test or a missing program is no pass', async t => {
  const { part, run } = setUp(t)
  const total = totalOf([{ outcome: 'skipped', file: '', name: '', durationMs: 0 }])
  const missing: Part = { ...part('missing'), command: ['./no-such-program'] }
  for (const each of [part('ours', `echo ${total}`), part('node', 'echo ℹ skipped 10'), missing]) {
    const { hasPassed, table } = await run([each])
    equal(hasPassed, false, each.name)
    match(table, /1 couldn't run/)
  }
  ok((await run([part('complete', 'echo ℹ skipped 0')])).hasPassed)
})

test('a pass counts for its own commit, and for others only on request', async t => {
  const { part, run } = setUp(t)
  const parts = [part('good'), part('bad', 'false')]
  await run(parts)
  deepEqual((await run(parts)).ran, ['bad'])
  deepEqual((await run(parts, { keep: 'none' })).ran, ['good', 'bad'])

  const fixed = [part('good'), part('bad')]
  const kept = await run(fixed, { readCommit: () => 'second', keep: 'any commit' })
  ok(kept.hasPassed)
  match(kept.table, /good \| passed \| first .*\n\| bad \| passed \| second/)
  deepEqual((await run(fixed, { readCommit: () => 'second' })).ran, ['good'])
})

test('a final part is repeated after every fix, and only then', async t => {
  const { part, run } = setUp(t)
  const parts = [part('other'), { ...part('final'), isFinal: true }]
  await run(parts)
  deepEqual((await run(parts, { keep: 'any commit' })).ran, [])
  deepEqual((await run(parts, { keep: 'any commit', readCommit: () => 'second' })).ran, ['final'])
})

test('a pass counts for no commit if files were changed before or during it', async t => {
  const { folder, part, run } = setUp(t)
  const commit = 'git -c user.name=test -c user.email=test@example.org commit --allow-empty -m x'
  const env = { PATH: process.env['PATH'] }
  execFileSync('sh', ['-c', `git init -q clone && cd clone && ${commit}`], { cwd: folder, env })
  const options = { readCommit: () => readCommit(join(folder, 'clone')) }
  const parts = [part('clean'), part('edit', 'touch clone/new')]
  const { table } = await run(parts, options)
  match(table, /clean \| passed \| \w{8} .*\n\| edit \| passed \| \w{8}-modified /)
  deepEqual((await run(parts, options)).ran, ['clean', 'edit'])
})

test('an interrupted part may clean up, and the next run begins with it', async t => {
  const { folder, part, run } = setUp(t)
  const server = `(trap 'touch cleaned; exit' TERM; touch ready; while :; do sleep 0.1; done)`
  const long = part('long', `trap wait TERM; [ -e ready ] || ${server} & wait`)
  const parts = [part('before'), long, part('after')]
  const interrupt = new AbortController()
  const running = run(parts, { interrupt: interrupt.signal })
  while (!existsSync(join(folder, 'ready'))) await sleep(10)
  interrupt.abort()
  const { hasPassed, table } = await running
  equal(hasPassed, false)
  match(table, /1 passed, 0 failed, 0 couldn't run, 2 not started/)
  ok(existsSync(join(folder, 'cleaned')))
  deepEqual((await run(parts)).ran, ['long', 'after'])
})

test('the command stops its part after Ctrl-C, and prints the table', async t => {
  const { folder } = setUp(t)
  const main = join(import.meta.dirname, 'main.ts')
  const command = spawn(process.execPath, [main, '--results', folder, 'fuzz'])
  let output = ''
  for await (const chunk of command.stdout) {
    output += chunk
    if (!command.killed && output.includes('fuzz is running')) command.kill('SIGINT')
  }
  match(output, /0 passed, 0 failed, .*\nThe run was interrupted/)
})

test('a part that hangs is ended and fails', async t => {
  const { part, run } = setUp(t)
  const { table } = await run([{ ...part('hang', 'exec sleep 600'), limitMs: 10 }, part('next')])
  match(table, /hang \| failed .* had not ended .*\n\| next \| passed/)
})

test('a name selects a part or a group, and an unknown name is an error', t => {
  const { part } = setUp(t)
  const parts = ['days/1', 'days/10', 'fuzz'].map(name => part(name))
  const select = (...names: string[]) => selectParts(parts, names).map(({ name }) => name)
  deepEqual(select(), ['days/1', 'days/10', 'fuzz'])
  deepEqual(select('days/1'), ['days/1'])
  deepEqual(select('fuzz', 'days', 'days/1'), ['fuzz', 'days/1', 'days/10'])
  throws(() => select('fuzz', 'day'), /no part "day"/)
})

test('every part has its own name, and every script that tests something has a part', () => {
  equal(new Set(ALL_PARTS.map(({ name }) => name)).size, ALL_PARTS.length)
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: object }
  const coveredByOthers = ['test:all', 'test:unit', 'test:io', 'test:release', 'sim:soak']
  const wanted = Object.keys(scripts)
    .filter(name => /^(test|sim|fuzz|faults|procedures|restarts|incidents|days|build)\b/.test(name))
    .filter(name => !coveredByOthers.includes(name))
  const used = ALL_PARTS.flatMap(({ command }) => command.join(' ').match(/(?<=npm run )\S+/g))
  deepEqual(new Set(used), new Set(wanted))
})
