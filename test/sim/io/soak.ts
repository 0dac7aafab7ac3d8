/**
 * Runs one seed after the other until it is stopped: `npm run sim:soak [-- --jobs n --file path]`.
 * The file keeps what each commit has done, and a later run continues with the next seed. A seed
 * that fails is recorded, and the search goes on.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import process from 'node:process'
import { setImmediate } from 'node:timers'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { readOptions } from '../../../lib/base/io/options.ts'
import type { Ensemble } from '../ensemble.ts'
import { addOutcome, EMPTY_SUMMARY, type Outcome, printSummary, type Summary } from '../summary.ts'
import { allowSmallLimits } from './adjustable-limits.ts'

allowSmallLimits()
const { planOf, runSeed } = await import('../run.ts')

const HELP = `npm run sim:soak -- [options]
  --jobs N       threads (1)
  --file FILE    the summary, which the next search continues (build/soak.json)
`

/** Tests and searches by hand use the seeds below. */
const FIRST_SEED = 100_000
const SAVE_EVERY_MS = 10_000

async function outcomeOf(seed: number): Promise<Outcome> {
  let seen: Ensemble | undefined
  let violation: string | undefined
  try {
    await runSeed(planOf(seed, false), setImmediate, ensemble => {
      seen = ensemble
    })
  } catch (error) {
    violation = String(error)
  }
  const simulatedMs = seen?.world.nowMs ?? 0
  return { seed, simulatedMs, struck: [...(seen?.struck ?? [])], violation }
}

async function work(
  first: number,
  step: number,
  report: (outcome: Outcome) => void,
): Promise<void> {
  for (let seed = first; ; seed += step) report(await outcomeOf(seed))
}

/** Code that differs from its commit is named so. */
function commit(): string {
  return execFileSync('git', ['describe', '--always', '--dirty', '--exclude', '*'])
    .toString()
    .trim()
}

function load(path: string): Summary {
  if (!existsSync(path)) return { ...EMPTY_SUMMARY, nextSeed: FIRST_SEED }
  return JSON.parse(readFileSync(path, 'utf8')) as Summary
}

function save(path: string, summary: Summary): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.new`, `${JSON.stringify(summary, undefined, 2)}\n`)
  renameSync(`${path}.new`, path)
}

async function main(): Promise<void> {
  const options = readOptions(HELP, { jobs: 1, file: 'build/soak.json' })
  const { file } = options
  const jobs = Math.max(1, options.jobs)
  const code = commit()
  let summary = load(file)
  let savedMs = performance.now()
  const first = summary.nextSeed
  process.stdout.write(`commit ${code}, from seed ${first}; Ctrl+C ends, and ${file} is kept\n`)
  const report = (outcome: Outcome): void => {
    summary = addOutcome(summary, code, outcome)
    const { seed, violation } = outcome
    if (violation !== undefined) process.stdout.write(`seed ${seed}: ${violation}\n`)
    else if (performance.now() - savedMs < SAVE_EVERY_MS) return
    savedMs = performance.now()
    save(file, summary)
  }
  const end = (): void => {
    save(file, summary)
    process.stdout.write(`${printSummary(summary)}\n`)
    process.exit(0)
  }
  process.on('SIGINT', end)
  process.on('SIGTERM', end)
  const threads = Array.from({ length: jobs }, (_, i) => {
    const worker = new Worker(new URL(import.meta.url), {
      workerData: { first: first + i, step: jobs },
    })
    worker.on('message', report)
    return new Promise((_, reject) => worker.once('error', reject))
  })
  await Promise.all(threads)
}

if (isMainThread) await main()
else {
  const { first, step } = workerData as { first: number; step: number }
  await work(first, step, outcome => parentPort?.postMessage(outcome, []))
}
