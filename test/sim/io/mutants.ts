/**
 * Shows that the simulator can fail, with `npm run sim:mutants`. Each run loads the production code
 * with one mistake (`test/sim/mutants`), and plays seeds until a property does not hold. Exits with 1 if
 * a mistake stays unnoticed.
 */
import process from 'node:process'
import { Worker } from 'node:worker_threads'
import { readOptions } from '../../../lib/base/io/options.ts'
import type { Mutant } from '../mutants/mutant.ts'
import { MUTANTS } from '../mutants/table.ts'
import type { MutantJob, Played } from './mutant-player.ts'

interface Result extends Mutant {
  /** Seeds until it was caught. Undefined: it was not. */
  readonly seeds: number | undefined
  /** The property that did not hold. */
  readonly by: string
}

const HELP = `npm run sim:mutants -- [options]
  --only TEXT    mistakes whose names contain this text
  --scene NAME   a named scene instead of random faults
  --seeds N      seeds until a mistake counts as unnoticed (300)
  --jobs N       threads (1)
`

function play(mutant: Mutant, seeds: number, scene: string): Promise<Result> {
  const workerData: MutantJob = { mutant, seeds, scene }
  const worker = new Worker(new URL('./mutant-player.ts', import.meta.url), { workerData })
  return new Promise((resolve, reject) => {
    let played = 0
    let isLoaded = false
    let by: string | undefined
    worker.on('message', ({ seed, violation }: Played) => {
      isLoaded = true
      played = seed
      by = violation
    })
    worker.once('error', error => {
      // Code that cannot be loaded shows nothing about the simulator.
      if (!isLoaded) reject(error)
      // An error that no promise of the member handles ends a real process too.
      by = `the process ends: ${String(error)}`
      played++
    })
    worker.once('exit', () => {
      resolve({ ...mutant, seeds: by === undefined ? undefined : played, by: by ?? '' })
    })
  })
}

const options = readOptions(HELP, { only: '', scene: '', seeds: 300, jobs: 1 })
const chosen = MUTANTS.filter(({ name }) => name.includes(options.only))
const waiting = [...chosen]
const results: Result[] = []
async function work(): Promise<void> {
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const result = await play(next, options.seeds, options.scene)
    results.push(result)
    const end = result.seeds === undefined ? 'NOT CAUGHT' : `${result.seeds} seeds, ${result.by}`
    process.stdout.write(`${result.name}: ${end}\n`)
  }
}
await Promise.all(Array.from({ length: Math.max(1, options.jobs) }, work))
const missed = results.filter(({ seeds }) => seeds === undefined).length
process.stdout.write(`${results.length - missed} of ${results.length} mistakes were caught\n`)
process.exitCode = missed === 0 && results.length > 0 ? 0 : 1
