/**
 * Runs the tests of one kind: `unit` (pure code, many files in one process, because it has no
 * global state), `io` (sockets and files, one process per file) or `interop` (other programs, in
 * two sequences of files). `coverage` runs the first two kinds together, and reports the lines that
 * they reach.
 */
import { execFileSync, spawn } from 'node:child_process'
import { globSync, mkdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'

interface Kind {
  readonly files: string
  readonly flags: readonly string[]
  /**
   * Time limits that end a hanging run. A share needs its own, because a test that has timed out
   * may leave a server behind that keeps its process alive.
   */
  readonly minutes: { readonly test: number; readonly share: number }
  /** How many shares run at the same time. */
  readonly processes: number
  /**
   * The files with the prefixes of one list have one runner. The empty list stands for all
   * other files. The longest shares come first, so that no processor is idle at the end.
   */
  readonly shares: readonly (readonly string[])[]
  /** A script and its arguments. It runs first if there are several shares. */
  readonly setUp?: readonly string[]
}

const PRODUCT = 'lib,archive,client,cli,dashboard,node,operator'
const MINUTE_MS = 60_000

const KINDS: Readonly<Record<string, Kind>> = {
  unit: {
    files:
      '{lib,archive,client,cli,dashboard,node,operator,test/{sim,fuzz,bench},tools}/**/*.test.ts',
    // All processors are busy, so helper threads of the garbage collector only cost time.
    flags: ['--test-isolation=none', '--no-parallel-scavenge'],
    minutes: { test: 15, share: 45 },
    processes: availableParallelism(),
    // Each process optimises the code that it runs anew, so tests of the same code stay together.
    shares: [['test/sim/'], ['operator/'], ['node/'], []],
  },
  io: {
    files: '{lib/base,lib/kubernetes,archive,node,client,cli,operator}/io/**/*.test.ts',
    flags: ['--test-concurrency=2'],
    minutes: { test: 15, share: 45 },
    processes: 1,
    shares: [[]],
  },
  coverage: {
    files: `{${PRODUCT},test/sim}/**/*.test.ts`,
    flags: [
      '--experimental-test-coverage',
      `--test-coverage-include={${PRODUCT}}/**`,
      '--test-coverage-exclude=**/{*.test.ts,testing/**}',
      '--test-reporter=spec',
      '--test-reporter-destination=stdout',
      '--test-reporter=lcov',
      '--test-reporter-destination=build/lcov.info',
    ],
    minutes: { test: 30, share: 120 },
    processes: 1,
    shares: [[]],
  },
  interop: {
    files: 'test/interop/**/*.test.ts',
    flags: ['--test-concurrency=1'],
    // A test may have to install or compile its peer first.
    minutes: { test: 30, share: 90 },
    // A file waits for timeouts about half of its time.
    processes: 2,
    // Only the first share runs apt-get and Maven, which cannot run twice at once. The second needs
    // no peer but Apache. Tests with Helm come last, when CI has installed it.
    shares: [
      [],
      ['behaviours', 'ensemble', 'procedures', 'storage', 'wrong-disks'],
      ['charts', 'operator/api-server'],
    ].map(prefixes => prefixes.map(prefix => `test/interop/${prefix}`)),
    setUp: ['test/interop/peers/install.ts', 'Apache'],
  },
}

/** Tests start many processes. With this folder, each module is compiled once for all of them. */
const COMPILED = join(import.meta.dirname, '..', 'build', 'compiled')

const [kind = '', ...filters] = process.argv.slice(2)
const plan = KINDS[kind]
if (plan === undefined) {
  process.stderr.write(`${kind}: expected one of ${Object.keys(KINDS).join(', ')}\n`)
  process.exit(2)
}
const files = globSync(plan.files)
  .filter(file => (kind === 'unit' ? !file.includes('/io/') : true))
  .filter(file => filters.length === 0 || filters.some(filter => file.includes(filter)))
  .sort()
if (files.length === 0) {
  process.stderr.write(`no test files of kind ${kind} match ${filters.join(' ')}\n`)
  process.exit(1)
}
mkdirSync('build', { recursive: true })
const shares = sharesOf(files, plan)
if (shares.length > 1 && plan.setUp !== undefined) {
  execFileSync(process.execPath, plan.setUp, { stdio: 'inherit' })
}
const waiting = shares.values()
const statuses: number[] = []
await Promise.all(
  Array.from({ length: plan.processes }, async (_, place) => {
    for (const share of waiting) statuses.push(await runFiles(share, plan, place === 0))
  }),
)
process.exitCode = Math.max(...statuses)

function sharesOf(files: readonly string[], { shares }: Kind): readonly (readonly string[])[] {
  const shareOf = (file: string): readonly string[] | undefined =>
    shares.find(prefixes => prefixes.some(prefix => file.startsWith(prefix))) ??
    shares.find(prefixes => prefixes.length === 0)
  return shares
    .map(prefixes => files.filter(file => shareOf(file) === prefixes))
    .filter(share => share.length > 0)
}

/**
 * Only one process prints while it runs. The others print at their end, so that lines stay whole.
 */
function runFiles(
  share: readonly string[],
  { flags, minutes }: Kind,
  isLive: boolean,
): Promise<number> {
  return new Promise(resolve => {
    const timeout = `--test-timeout=${minutes.test * MINUTE_MS}`
    const child = spawn(process.execPath, ['--test', timeout, ...flags, ...share], {
      // Coverage is imprecise for code from the cache.
      env: { ...(kind !== 'coverage' && { NODE_COMPILE_CACHE: COMPILED }), ...process.env },
      stdio: ['inherit', isLive ? 'inherit' : 'pipe', 'inherit'],
    })
    const deadline = setTimeout(() => {
      process.stderr.write(`The ${kind} tests have not ended after ${minutes.share} minutes.\n`)
      // After SIGTERM the runner names the running tests. It can't while a test is in a loop.
      child.kill()
      setTimeout(() => child.kill('SIGKILL'), 5000).unref()
    }, minutes.share * MINUTE_MS)
    const printed: Buffer[] = []
    child.stdout?.on('data', (chunk: Buffer) => printed.push(chunk))
    child.on('close', status => {
      clearTimeout(deadline)
      process.stdout.write(Buffer.concat(printed))
      resolve(child.killed ? 1 : (status ?? 1))
    })
  })
}
