/** One seed of the simulation of the archive. */
import { World } from '../../world.ts'
import type { Checker } from './checker.ts'
import { EPISODES } from './episodes.ts'
import { simulate } from './runtime.ts'
import { MINUTE_MS } from './site.ts'
import { DeadEnd, Stage } from './stage.ts'

const RANDOM_EPISODES = 2

/** Seeds take each episode in turn, after some random ones. */
export async function play(seed: number): Promise<{ world: World; checker: Checker }> {
  const world = new World(seed)
  const all = Object.entries(EPISODES)
  const episodes = Array.from({ length: RANDOM_EPISODES }, () => world.random.pick(all))
  const checker = await simulate(world, async () => {
    const stage = new Stage(world)
    const settle = async (): Promise<void> => {
      stage.resume()
      await stage.settle()
      await stage.pass(2 * MINUTE_MS)
      await stage.settle()
    }
    try {
      for (let i = world.random.between(1, 2); i > 0; i--) stage.production.startArchiver()
      await settle()
      for (const [name, episode] of [...episodes, all[seed % all.length]!]) {
        world.trace(`EPISODE ${name}`)
        await episode(stage)
        await settle()
      }
    } catch (error) {
      if (!(error instanceof DeadEnd)) throw error
    }
    return stage.checker
  })
  return { world, checker }
}
