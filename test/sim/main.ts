/**
 * Searches for failures with `npm run sim`. The seed decides everything else. A failing seed runs
 * again with a trace and prints its last lines.
 */

import { availableParallelism } from 'node:os'
import process from 'node:process'
import { setImmediate } from 'node:timers'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { readOptions } from '../../lib/base/io/options.ts'
import type { Ensemble } from './ensemble.ts'
import { allowSmallLimits } from './io/adjustable-limits.ts'
import type { Pause } from './liveness/run.ts'

allowSmallLimits()
const { livenessPlanOf } = await import('./liveness/plan.ts')
const { runLiveness } = await import('./liveness/run.ts')
const { judgeRemedies } = await import('./remedies/judge.ts')
const { pairedPlanFor } = await import('./remedies/named-pairs.ts')
const { planOf, playScene, runSeed, withSmallLimits } = await import('./run.ts')
const { SCENES } = await import('./scenes/table.ts')
const { THEMES } = await import('./themes.ts')

const HELP = `npm run sim -- [options]
  --seed N       the first seed (1)
  --seeds N      how many seeds (1)
  --scene NAME   a named scene instead of random faults
  --theme NAME   random faults with this theme in every seed
  --every-point  tries every crash point instead of a sample
  --small-limits lowers the member's limits in every seed instead of every fifth
  --liveness     lasting faults of a minority instead of random faults
  --remedies     plays scenes with the automatic remedies and without them, and compares
  --keep-going   doesn't stop at the first seed that fails
  --jobs N       threads (one for each core)
  --trace N      lines of the trace that a failing seed prints (100)
Themes:
  ${THEMES.map(({ name }) => name).join('\n  ')}

Scenes:
  ${SCENES.map(({ name }) => name).join('\n  ')}
`

interface Job {
  readonly first: number
  readonly end: number
  /** Distance between two seeds of this job. */
  readonly step: number
  readonly traceLines: number
  /** Empty: random faults. */
  readonly scene: string
  readonly theme: string
  readonly triesEveryPoint: boolean
  readonly hasSmallLimits: boolean
  readonly isLiveness: boolean
  readonly isPaired: boolean
  readonly keepsGoing: boolean
}

interface Outcome {
  readonly seed: number
  readonly simulatedMs: number
  readonly text: string
  /** A paired scene is void if its two runs can't be compared. */
  readonly verdict: 'passed' | 'failed' | 'void'
  readonly pauses: readonly Pause[]
}

interface Played {
  readonly ensemble: Ensemble
  readonly pauses: readonly Pause[]
  /** What to print about the seed, instead of its counts. */
  readonly text?: string
  readonly isVoid?: boolean
}

async function play(
  seed: number,
  job: Job,
  isTracing: boolean,
  see?: (ensemble: Ensemble) => void,
): Promise<Played> {
  const { isLiveness, isPaired, scene } = job
  if (isPaired) {
    const plan = pairedPlanFor(scene, seed)
    const { ensemble, isVoid, remedies, waitedMs } = await judgeRemedies(
      plan,
      { seed, isTracing },
      setImmediate,
      see,
    )
    const [withS, withoutS] = Object.values(waitedMs).map(ms => Math.round(ms / 1000))
    const text = `${remedies.length} remedies, clients wait ${withS} s, and ${withoutS} s without`
    return { ensemble, pauses: [], text: isVoid ? 'void' : text, isVoid }
  }
  if (isLiveness) return runLiveness(livenessPlanOf(seed, isTracing), setImmediate, see)
  return { ensemble: await playFaults(seed, job, isTracing, see), pauses: [] }
}

function playFaults(
  seed: number,
  { hasSmallLimits, scene, theme, triesEveryPoint }: Job,
  isTracing: boolean,
  see?: (ensemble: Ensemble) => void,
): Promise<Ensemble> {
  const points = triesEveryPoint ? { crashPointShare: 1 } : {}
  if (scene === '') {
    const plan = { ...planOf(seed, isTracing, theme), ...points }
    return runSeed(hasSmallLimits ? withSmallLimits(plan) : plan, setImmediate, see)
  }
  const known = SCENES.find(({ name }) => name === scene)
  if (known !== undefined)
    return playScene({ ...known, ...points }, seed, isTracing, setImmediate, see)
  throw new Error(`no scene ${scene}; expected ${SCENES.map(({ name }) => name).join(', ')}`)
}

/** Runs one seed and describes what it did. */
async function run(seed: number, job: Job): Promise<Outcome> {
  const { ensemble, isVoid, pauses, text: summary } = await play(seed, job, false)
  const { crashPoints, machines, properties, world, writes } = ensemble
  const checks = properties.reduce((sum, { checks }) => sum + checks, 0)
  const text = `${machines.length} members, ${world.events} events, ${writes} writes, ${checks} checks, ${crashPoints.tried} crash points`
  const verdict = isVoid === true ? 'void' : 'passed'
  return { seed, simulatedMs: world.nowMs, text: summary ?? text, verdict, pauses }
}

/** Runs a seed that has failed once more, now with a trace. */
async function explain(seed: number, job: Job, first: unknown): Promise<Outcome> {
  let seen: Ensemble | undefined
  const see = (ensemble: Ensemble): void => {
    seen = ensemble
  }
  let error: unknown = 'the same seed has passed now, so the simulation is not deterministic'
  try {
    await play(seed, job, true, see)
  } catch (again) {
    error = again
  }
  const trace = seen?.world.recentTrace.slice(-job.traceLines) ?? []
  const text = ['FAILED', ...trace, seen?.summary(), String(error)].join('\n')
  const both = String(error) === String(first) ? text : `${text}\nfirst run: ${String(first)}`
  return { seed, simulatedMs: 0, text: both, verdict: 'failed', pauses: [] }
}

async function work(job: Job, report: (outcome: Outcome) => void): Promise<void> {
  for (let seed = job.first; seed < job.end; seed += job.step) {
    let outcome: Outcome
    try {
      outcome = await run(seed, job)
    } catch (error) {
      outcome = await explain(seed, job, error)
    }
    report(outcome)
    if (outcome.verdict === 'failed' && !job.keepsGoing) return
  }
}

async function main(): Promise<void> {
  const options = readOptions(HELP, {
    seed: 1,
    seeds: 1,
    scene: '',
    theme: '',
    'every-point': false,
    'small-limits': false,
    liveness: false,
    remedies: false,
    'keep-going': false,
    jobs: availableParallelism(),
    trace: 100,
  })
  const { seed: first, scene } = options
  const end = first + options.seeds
  const step = Math.max(1, Math.min(options.jobs, options.seeds))
  const keepsGoing = options['keep-going']
  const common = {
    end,
    step,
    traceLines: options.trace,
    scene,
    theme: options.theme,
    triesEveryPoint: options['every-point'],
    hasSmallLimits: options['small-limits'],
    isLiveness: options.liveness,
    isPaired: options.remedies,
    keepsGoing,
  }
  const startedMs = performance.now()
  let simulatedMs = 0
  const counts = { passed: 0, failed: 0, void: 0 }
  const longest = new Map<string, { readonly ms: number; readonly seed: number }>()
  const report = (outcome: Outcome): void => {
    simulatedMs += outcome.simulatedMs
    counts[outcome.verdict]++
    for (const { kind, ms } of outcome.pauses) {
      if (ms > (longest.get(kind)?.ms ?? 0)) longest.set(kind, { ms, seed: outcome.seed })
    }
    process.stdout.write(`seed ${outcome.seed} ${outcome.text}\n`)
    if (outcome.verdict !== 'failed') return
    process.exitCode = 1
    if (!keepsGoing) process.exit()
  }
  const jobs = Array.from({ length: step }, (_, i) => ({ ...common, first: first + i }))
  if (step === 1) await work(jobs[0]!, report)
  else await Promise.all(jobs.map(job => inThread(job, report)))
  for (const [kind, { ms, seed }] of [...longest].sort(([a], [b]) => a.localeCompare(b))) {
    process.stdout.write(`longest pause ${kind}: ${(ms / 1000).toFixed(1)} s (seed ${seed})\n`)
  }
  if (options.remedies) process.stdout.write(`${counts.void} scenes were void\n`)
  const seconds = (performance.now() - startedMs) / 1000
  const rate = (simulatedMs / 1000 / seconds).toFixed(0)
  const hours = (simulatedMs / 3_600_000).toFixed(2)
  process.stdout.write(
    `${counts.passed} seeds passed in ${seconds.toFixed(0)} s: ${hours} simulated hours, ` +
      `${rate} simulated seconds a second\n`,
  )
}

function inThread(job: Job, report: (outcome: Outcome) => void): Promise<void> {
  const worker = new Worker(new URL(import.meta.url), { workerData: job })
  worker.on('message', report)
  return new Promise((resolve, reject) => {
    worker.once('error', reject)
    worker.once('exit', () => resolve())
  })
}

if (isMainThread) await main()
else {
  await work(workerData as Job, outcome => parentPort?.postMessage(outcome, []))
  process.exit(0)
}
