/** `npm run test:release` runs every test that we have (releasing.md "Testing a release"). */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { SEED } from '../test-helpers/seed.ts'
import { ALL_PARTS } from './all-parts.ts'
import { formatResults, ResultFolder } from './results.ts'
import { readCommit, runParts, selectParts } from './run.ts'

const HELP = `npm run test:release -- [options] [NAME...]
Runs the parts that haven't passed on this commit.
  NAME           only this part or group, such as e2e/upgrade or mutants
  --keep-passed  also leaves out the parts that have passed on another commit,
                 except for the mutants and the README's commands
  --results DIR  keeps the results in this folder (build/release-tests)
  --again        also runs the parts that have passed
  --list         only prints the parts and their commands
  --table        only prints the results so far`

/**
 * Variables that the parts must not inherit. They would send the scenarios to the cluster that
 * kubectl is configured for, or let a part pass with fewer tests or with other code.
 */
const IGNORED_VARIABLES = [
  'KUBECONFIG',
  'ZKCLUSTER_COMPARE',
  'ZKCLUSTER_ENTRY',
  'ZKCLUSTER_ROUNDS',
  'ZKCLUSTER_SEEDS',
  'ZKCLUSTER_SERVERS',
]

function readArguments() {
  const flag = { type: 'boolean', default: false } as const
  const results = { type: 'string', default: join('build', 'release-tests') } as const
  const options = { 'keep-passed': flag, again: flag, list: flag, table: flag, help: flag, results }
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true })
    return { ...values, parts: selectParts(ALL_PARTS, positionals) }
  } catch (error) {
    console.error((error as Error).message)
    process.exit(2)
  }
}

const {
  parts,
  again,
  'keep-passed': keepsPassed,
  list,
  table,
  help,
  results: root,
} = readArguments()
const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
const results = new ResultFolder(join(root, `${version}-seed-${SEED}`))

if (help) console.log(HELP)
else if (table) console.log(formatResults(parts, results))
else if (list) {
  for (const { name, command } of parts) {
    const words = command.map(word => (word.includes(' ') ? JSON.stringify(word) : word))
    console.log(`${name.padEnd(36)} ${words.join(' ')}`)
  }
} else {
  for (const name of IGNORED_VARIABLES) delete process.env[name]
  process.env['E2E_SLICE'] = 'required'
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    // The list of parts imports the interop harness, whose handlers would exit at once and
    // leave the part running.
    process.removeAllListeners(signal).on(signal, () => interrupt.abort())
  }
  console.log(`Testing ${version} on ${readCommit()} with ZKCLUSTER_SEED=${SEED}.`)
  const hasPassed = await runParts(parts, {
    results,
    keep: again ? 'none' : keepsPassed ? 'any commit' : 'this commit',
    readCommit,
    interrupt: interrupt.signal,
    print: console.log,
  })
  console.log(`\n${formatResults(ALL_PARTS, results)}`)
  if (interrupt.signal.aborted) console.log('The run was interrupted. Start it again to continue.')
  process.exitCode = hasPassed ? 0 : 1
}
