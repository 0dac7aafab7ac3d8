/** The thread of `play.ts`. It plays each job that it gets, and answers with the result. */
import { setImmediate } from 'node:timers'
import { parentPort } from 'node:worker_threads'
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import { allowSmallLimits } from './adjustable-limits.ts'

allowSmallLimits()
const { livenessPlanOf } = await import('../liveness/plan.ts')
const { runLiveness } = await import('../liveness/run.ts')
const { judgeRemedies } = await import('../remedies/judge.ts')
const { pairedPlanFor } = await import('../remedies/named-pairs.ts')
const { planOf, playScene, runSeed } = await import('../run.ts')
const { SCENES } = await import('../scenes/table.ts')

export interface Job {
  readonly seed: number
  readonly isTracing?: boolean
  /** The name of a scene. Default: random faults. */
  readonly scene?: string
  /** Plays the liveness check instead. */
  readonly isLiveness?: boolean
  /** Plays a paired scene instead, with the automatic remedies and without them. */
  readonly isPaired?: boolean
}

export interface Result {
  readonly traceHash: number
  readonly events: number
  /** Acknowledged writes. */
  readonly writes: number
  /** How often each property was checked. */
  readonly checks: ReadonlyMap<string, number>
  /** True for a paired scene whose runs couldn't be compared. */
  readonly isVoid: boolean
  /** The remedies that have acted in a paired scene. */
  readonly remedies: readonly string[]
}

// A violation is not caught: it ends the thread, and `play` rejects with it.
parentPort?.on('message', (job: Job) => void answer(job))

async function answer(job: Job): Promise<void> {
  const { ensemble, isVoid = false, remedies = [] } = await run(job)
  const { properties, world, writes } = ensemble
  const checks = new Map(properties.map(({ name, checks }) => [name, checks]))
  const result: Result = {
    traceHash: world.traceHash,
    events: world.events,
    writes,
    checks,
    isVoid,
    remedies,
  }
  parentPort?.postMessage(result, [])
}

async function run(
  job: Job,
): Promise<{ ensemble: Ensemble; isVoid?: boolean; remedies?: readonly string[] }> {
  const { seed, isLiveness, isPaired, isTracing = false, scene } = job
  if (isPaired === true) {
    const plan = pairedPlanFor(scene ?? '', seed)
    return judgeRemedies(plan, { seed, isTracing }, setImmediate)
  }
  if (isLiveness === true) {
    return runLiveness(livenessPlanOf(seed, isTracing), setImmediate)
  }
  if (scene === undefined) return { ensemble: await runSeed(planOf(seed, isTracing), setImmediate) }
  const known = SCENES.find(({ name }) => name === scene)
  invariant(known !== undefined, 'the scene is in the table')
  return { ensemble: await playScene(known, seed, isTracing, setImmediate) }
}
