/**
 * Runs the tests of one kind: `unit` (pure code, many files in one process, because it has no
 * global state), `io` (sockets and files, one process per file) or `interop` (other programs, in
 * two sequences of files).
 */
import { execFileSync, spawn } from 'node:child_process'
import { globSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'

interface Kind {
  readonly files: string
  readonly flags: readonly string[]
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

const KINDS: Readonly<Record<string, Kind>> = {
  unit: {
    files:
      '{lib,archive,client,cli,dashboard,node,operator,test/{sim,fuzz,bench},tools}/**/*.test.ts',
    // All processors are busy, so helper threads of the garbage collector only cost time.
    flags: ['--test-isolation=none', '--no-parallel-scavenge'],
    processes: availableParallelism(),
    // Each process optimises the code that it runs anew, so tests of the same code stay together.
    shares: [['test/sim/'], ['operator/'], ['node/'], []],
  },
  io: {
    files: '{lib/base,lib/kubernetes,archive,node,client,cli,operator}/io/**/*.test.ts',
    flags: ['--test-concurrency=2'],
    processes: 1,
    shares: [[]],
  },
  interop: {
    files: 'test/interop/**/*.test.ts',
    flags: ['--test-concurrency=1'],
    // A file waits for timeouts about half of its time.
    processes: 2,
    // Only the first share runs apt-get and Maven, which cannot run twice at once. The second needs
    // no peer but Apache. Tests with Helm come last, when CI has built it.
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
const shares = sharesOf(files, plan)
if (shares.length > 1 && plan.setUp !== undefined) {
  execFileSync(process.execPath, plan.setUp, { stdio: 'inherit' })
}
const waiting = shares.values()
const statuses: number[] = []
await Promise.all(
  Array.from({ length: plan.processes }, async (_, place) => {
    for (const share of waiting) statuses.push(await runFiles(share, plan.flags, place === 0))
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
  flags: readonly string[],
  isLive: boolean,
): Promise<number> {
  return new Promise(resolve => {
    const child = spawn(process.execPath, ['--test', ...flags, ...share], {
      env: { NODE_COMPILE_CACHE: COMPILED, ...process.env },
      stdio: ['inherit', isLive ? 'inherit' : 'pipe', 'inherit'],
    })
    const printed: Buffer[] = []
    child.stdout?.on('data', (chunk: Buffer) => printed.push(chunk))
    child.on('close', status => {
      process.stdout.write(Buffer.concat(printed))
      resolve(status ?? 1)
    })
  })
}
