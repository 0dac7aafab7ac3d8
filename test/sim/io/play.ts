/**
 * Plays seeds for the tests, in another thread. In its own thread, node:test follows each promise
 * and each immediate with an async hook, and a simulation makes millions of them.
 */
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { invariant } from '../../../lib/base/invariant.ts'
import type { Scene } from '../scenes/scene-definition.ts'
import type { Job, Result } from './player.ts'

const SEEDS = 3

/** All tests of a process use one thread, so that the code is optimised once. */
let player: Worker | undefined

/** Rejects with the violation and the command that repeats it. Play one job at a time. */
export async function play(job: Job): Promise<Result> {
  player ??= new Worker(new URL('player.ts', import.meta.url), { execArgv: [] })
  try {
    player.ref()
    player.postMessage(job, [])
    const [result] = (await once(player, 'message')) as [Result]
    player.unref()
    return result
  } catch (cause) {
    player = undefined
    const scene = job.scene === undefined ? '' : `--scene "${job.scene}" `
    const paired = job.isPaired === true ? '--remedies ' : ''
    const kind = job.isLiveness === true ? '--liveness ' : `${paired}${scene}`
    throw new Error(`${String(cause)} (npm run sim -- ${kind}--seed ${job.seed})`, { cause })
  }
}

/** Plays a scene with each of its seeds. */
export async function playSeeds({ name, seeds = SEEDS }: Scene): Promise<void> {
  for (let seed = 1; seed <= seeds; seed++) {
    const { writes } = await play({ seed, scene: name })
    invariant(writes > 10, 'clients were answered', () => ({ seed, writes }))
  }
}
