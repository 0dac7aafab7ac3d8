/** `npm run procedures`: runs administrators' procedures on zkcluster and Apache, and compares. */
import { join } from 'node:path'
import { readOptions } from '../../../lib/base/io/options.ts'
import { inJobs } from '../harness/run-cases.ts'
import { type ServerKind, serverKinds } from '../harness/server.ts'
import { fillStartUpCaches } from '../harness/start-up-caches.ts'
import { casesOf, PROCEDURES } from './cases.ts'
import { CIRCUMSTANCES } from './circumstances.ts'
import { worseThan } from './compare.ts'
import type { Case } from './procedure.ts'
import { type Outcome, runCase } from './run.ts'

const HELP = `npm run procedures -- [options]
  --only NAME,...  NAME: a procedure with its variants. NAME+: without them. NAME+a+b: in the
                   circumstances a and b
  --list           prints the procedures and circumstances
  --seed N         (from the clock)
  --jobs N         how many cases run at the same time (1)
  --code FOLDER    runs the members of another checkout
ZKCLUSTER_SERVERS=ours or apache runs only that side.
`

type Outcomes = Partial<Record<ServerKind, Outcome>>

const { only, list, seed, jobs, code } = readOptions(HELP, {
  only: '',
  list: false,
  seed: Date.now() % 1_000_000,
  jobs: 1,
  code: '',
})

if (list) {
  for (const { name, title } of PROCEDURES) print(`${name.padEnd(24)} ${title}`)
  for (const [name, text] of Object.entries(CIRCUMSTANCES)) print(`+${name.padEnd(23)} ${text}`)
  process.exit(0)
}
if (code !== '') process.env['ZKCLUSTER_ENTRY'] = join(code, 'node', 'main.ts')

const cases = chosen()
await fillStartUpCaches(serverKinds())
const results = new Map(cases.map((each): [Case, Outcomes] => [each, {}]))
await inJobs(results, jobs, async ([each, outcomes]) => {
  for (const kind of serverKinds()) {
    const outcome = await runCase(each, kind, seed)
    outcomes[kind] = outcome
    print(describe(each, kind, outcome))
  }
})

print('\n| procedure | zkcluster | Apache | verdict |\n|---|---|---|---|')
for (const [{ name }, outcomes] of results) {
  const cells = [name, cellOf(outcomes.ours), cellOf(outcomes.apache), verdictOf(outcomes)]
  print(`| ${cells.join(' | ')} |`)
}
const failed = [...results.values()].filter(outcomes => failureOf(outcomes) !== undefined)
print(`\n${failed.length} of ${cases.length} cases failed, seed ${seed}`)
process.exit(failed.length === 0 ? 0 : 1)

function chosen(): readonly Case[] {
  try {
    return (only === '' ? PROCEDURES.map(({ name }) => name) : only.split(',')).flatMap(casesOf)
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`)
    process.exit(2)
  }
}

/** A fault of zkcluster counts even if Apache has it too. */
function failureOf({ ours, apache }: Outcomes): string | undefined {
  if (ours === undefined) return undefined
  const [worse] = worseThan(apache?.views ?? [], ours.views)
  if (worse !== undefined) return `WORSE: ${worse}`
  return ours.faults.length > 0 ? 'FAULT' : undefined
}

function verdictOf(outcomes: Outcomes): string {
  const { ours, apache } = outcomes
  const failure = failureOf(outcomes)
  if (failure !== undefined || ours === undefined || apache === undefined) return failure ?? '–'
  return apache.faults.length > 0 ? 'better' : 'as good'
}

/** Shows only the first fault, because the later ones usually follow from it. */
function cellOf(outcome: Outcome | undefined): string {
  if (outcome === undefined) return '–'
  const { faults, remedies } = outcome
  return faults[0] ?? (remedies.length === 0 ? 'well' : `well after ${remedies.join(', ')}`)
}

function describe({ name }: Case, kind: ServerKind, outcome: Outcome): string {
  const { faults, notes, seconds } = outcome
  const verdict = faults.length === 0 ? 'well' : `${faults.length} faults`
  const lines = [...faults.map(text => `  ! ${text}`), ...notes.map(text => `    ${text}`)]
  return [`${name}, ${kind}, seed ${seed}: ${verdict}, ${seconds} s`, ...lines].join('\n')
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
