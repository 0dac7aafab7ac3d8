/**
 * A thread whose production code has one mistake. It plays seeds until a property does not hold.
 */
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import process from 'node:process'
import { setImmediate } from 'node:timers'
import { parentPort, workerData } from 'node:worker_threads'
import { type Mutant, withMistake } from '../mutants/mutant.ts'
import { allowSmallLimits } from './adjustable-limits.ts'

export interface MutantJob {
  readonly mutant: Mutant
  readonly seeds: number
  /** Empty: random faults, and the scenes in turn. */
  readonly scene: string
}

export interface Played {
  /** 0: the code is loaded. */
  readonly seed: number
  readonly violation: string | undefined
}

const { mutant, seeds, scene: only } = workerData as MutantJob
const chosen = only || mutant.scene
const wrongUrl = new URL(`../../../${mutant.file}`, import.meta.url).href
registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    if (url !== wrongUrl) return loaded
    return { ...loaded, source: withMistake(readFileSync(mutant.file, 'utf8'), mutant) }
  },
})

function report(seed: number, violation: string | undefined): void {
  parentPort?.postMessage({ seed, violation } satisfies Played, [])
}

allowSmallLimits()
// Only now is the production code loaded.
const { planOf, playScene, runSeed, withSmallLimits } = await import('../run.ts')
const { SCENES } = await import('../scenes/table.ts')
const { livenessPlanOf } = await import('../liveness/plan.ts')
const { runLiveness } = await import('../liveness/run.ts')

async function play(seed: number): Promise<unknown> {
  if (mutant.isOfLiveness === true) return runLiveness(livenessPlanOf(seed, false), setImmediate)
  if (mutant.needsCrowd === true && only === '') {
    return runSeed({ ...planOf(seed, false), hasCrowd: true }, setImmediate)
  }
  if (mutant.needsSmallLimits === true && only === '') {
    return runSeed(withSmallLimits(planOf(seed, false)), setImmediate)
  }
  if (mutant.theme !== undefined && only === '') {
    return runSeed(planOf(seed, false, mutant.theme), setImmediate)
  }
  const scene = SCENES.find(({ name }) => name === chosen) ?? SCENES[seed % SCENES.length]!
  // The scene comes first, because it is short and often catches the mistake.
  await playScene(scene, seed, false, setImmediate)
  return only === '' ? runSeed(planOf(seed, false), setImmediate) : undefined
}

report(0, undefined)
for (let seed = 1; seed <= seeds; seed++) {
  let violation: string | undefined
  try {
    await play(seed)
  } catch (error) {
    violation = String(error).replace(/^(Violation|Error): /, '')
  }
  report(seed, violation)
  if (violation !== undefined) break
}
process.exit(0)
