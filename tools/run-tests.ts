/**
 * Runs the tests of one kind: `unit` (pure code, many files in one process, because it has no
 * global state), `io` (sockets and files, one process per file) or `interop` (other programs, one
 * test file at a time).
 */
import { spawn } from 'node:child_process'
import { globSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'

interface Kind {
  readonly files: string
  readonly flags: readonly string[]
  /** How many processes run at the same time and share the files. */
  readonly processes: number
}

const KINDS: Readonly<Record<string, Kind>> = {
  unit: {
    files:
      '{lib,archive,client,cli,dashboard,node,operator,test/{sim,fuzz,bench},tools}/**/*.test.ts',
    // All processors are busy, so helper threads of the garbage collector only cost time.
    flags: ['--test-isolation=none', '--no-parallel-scavenge'],
    processes: availableParallelism(),
  },
  io: {
    files: '{lib/base,lib/kubernetes,archive,node,client,cli,operator}/io/**/*.test.ts',
    flags: ['--test-concurrency=2'],
    processes: 1,
  },
  interop: { files: 'test/interop/**/*.test.ts', flags: ['--test-concurrency=1'], processes: 1 },
}

/**
 * The tests of each of these folders have one process, because each process optimises the code that
 * it runs anew. The longest start first, so that no processor is idle at the end.
 */
const LONGEST: readonly string[] = ['test/sim/', 'operator/', 'node/']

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
const waiting = sharesOf(files, plan.processes).values()
const statuses: number[] = []
await Promise.all(
  Array.from({ length: plan.processes }, async (_, place) => {
    for (const share of waiting) statuses.push(await runFiles(share, plan.flags, place === 0))
  }),
)
process.exitCode = Math.max(...statuses)

function sharesOf(files: readonly string[], count: number): readonly (readonly string[])[] {
  if (count === 1) return [files]
  const shares = LONGEST.map(folder => files.filter(file => file.startsWith(folder)))
  const others = files.filter(file => !LONGEST.some(folder => file.startsWith(folder)))
  return [...shares, others].filter(share => share.length > 0)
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
