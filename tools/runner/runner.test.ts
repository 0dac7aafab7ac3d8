import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { filterOf, unmatched } from './filters.ts'
import { runJob } from './job.ts'
import { SLOW_FILES } from './slow-files.ts'
import { SUITES } from './suites.ts'

const FILES = globSync('**/*.test.ts', {
  exclude: ['node_modules', 'build', 'dist', 'test/apps', 'test/e2e', 'test/docker'],
})

function temporary(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-runner-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return folder
}

/** Runs a suite in a project that has only these test files. */
function run(t: TestContext, suite: string, ...sources: readonly string[]) {
  const cwd = temporary(t)
  mkdirSync(join(cwd, 'lib/io'), { recursive: true })
  for (const [i, source] of sources.entries()) {
    writeFileSync(join(cwd, `lib/io/${i}.test.ts`), `import { test } from 'node:test'\n${source}`)
  }
  const args = [resolve('tools/run-tests.ts'), suite, 'lib']
  return spawnSync(process.execPath, args, { cwd, env: { ZKCLUSTER_SEED: '42' }, encoding: 'utf8' })
}

test('every test file belongs to a suite', () => {
  const jobs = ['quick', 'slow', 'interop'].flatMap(name => SUITES[name]!([]).workers.flat())
  deepEqual(new Set(jobs.flatMap(({ files }) => files)), new Set(FILES))
  deepEqual(
    SLOW_FILES.filter(file => !existsSync(file)),
    [],
  )
})

test('the long suite has the slow and the interop tests, and names those that it leaves out', () => {
  const jobsOf = (suite: string) => SUITES[suite]!([]).workers.flat()
  const own = new Set(jobsOf('long').map(({ name }) => name))
  const all = [...jobsOf('slow'), ...jobsOf('interop')]
  const missing = new Set(all.map(({ name }) => name).filter(name => !own.has(name)))
  deepEqual(missing, new Set(SUITES['long']!([]).hint?.match(/test\/\S+\.ts/g)))
  const background = jobsOf('long').filter(({ isBackground }) => isBackground)
  ok(background.some(({ files }) => files.includes('test/sim/ensemble.test.ts')))
  // Tests with sockets would miss their timeouts in the background.
  ok(!background.some(({ files }) => files.some(file => /\/(io|interop)\//.test(file))))
})

test('the apache suite has exactly the files that the interop suite runs without Apache', () => {
  const withOneServer = (suite: string): ReadonlySet<string> => {
    const jobs = SUITES[suite]!([]).workers.flat()
    return new Set(jobs.flatMap(({ env, files }) => (env?.['ZKCLUSTER_SERVERS'] ? files : [])))
  }
  const moved = withOneServer('apache')
  deepEqual(withOneServer('interop'), moved)
  ok(moved.has('test/interop/clients/kazoo.test.ts'))
  ok(!moved.has('test/interop/clients/own-client.test.ts'))
})

test('a filter may be a path as a shell or an editor writes it', () => {
  const texts = ['./lib/a.test.ts', resolve('lib/a.test.ts'), '/io/', 'tree/']
  deepEqual(texts.map(filterOf), ['lib/a.test.ts', 'lib/a.test.ts', '/io/', 'tree/'])
})

test('a filter that selects nothing is named, with the command that has its files', () => {
  const filters = ['tree/', 'tpyo', 'fresh-clone']
  deepEqual(unmatched('quick', SUITES['quick']!(filters), filters), [
    'No test file has "tpyo" in its path.',
    '"fresh-clone" matches none of the quick tests. Run `npm run test:slow -- fresh-clone`.',
  ])
})

test('no subtest has a tag, because the slow suite would not run its parent', () => {
  const tagged = /\w\.test\(\s*['"`].*\s*\{\s*tags\b/
  deepEqual(
    FILES.filter(file => tagged.test(readFileSync(file, 'utf8'))),
    [],
  )
})

test('a test runs in either the quick or the slow suite', { tags: ['slow'] }, t => {
  const source = `test('a', () => {}); test('b', () => {}); test('c', { tags: ['slow'] }, () => {})`
  const [quick, slow] = [run(t, 'quick', source), run(t, 'slow', source)]
  match(quick.stdout, /^2 passed, 0 failed$/m)
  match(slow.stdout, /^1 passed, 0 failed$/m)
  deepEqual([quick.status, slow.status], [0, 0])
})

test('failures and crashes fail the run, and a skip is no pass', { tags: ['slow'] }, t => {
  const { stdout, status } = run(
    t,
    'quick',
    `test('good', () => {}); test('bad', () => { throw new Error('the cause') })`,
    `test('absent', { skip: 'the reason' }, () => {})`,
    `test('crash', () => process.kill(process.pid, 'SIGKILL'))`,
    `import './missing.ts'`,
  )
  equal(status, 1)
  match(stdout, /^1 passed, 3 failed, 1 skipped$/m)
  match(stdout, /^details: .*lib-io-0.test.ts.log$/m)
  for (const text of ['the cause', 'the reason', 'SIGKILL', 'missing.ts'])
    ok(stdout.includes(text), text)
})

test('fast-check gets the seed of the run', { tags: ['slow'] }, t => {
  const source = `import fc from '${import.meta.resolve('fast-check')}' // 'fast-check'
    test('false', () => fc.assert(fc.property(fc.nat(), () => false)))`
  match(run(t, 'quick', source).stdout, /seed: 42,/)
})

test('a process that hangs is ended and counts as a failure', async t => {
  const job = { name: 'hang', files: [], flags: ['-e', 'setInterval(() => {}, 1000)'], limitMs: 10 }
  const { results } = await runJob(job, temporary(t), false)
  deepEqual(
    results.map(({ outcome }) => outcome),
    ['failed'],
  )
})

test('an interrupted run ends its tests and fails', { tags: ['slow'] }, t => {
  const source = `test('long', () => { process.kill(process.ppid); setTimeout(() => {}, 60_000) })`
  const { stdout, status } = run(t, 'quick', source)
  match(stdout, /the run was interrupted\nInterrupted after/)
  equal(status, 1)
})
