/** One seed of the simulation of the archive. */
import { World } from '../../event-scheduler.ts'
import type { Checker } from './checker.ts'
import { DeadEnd, Stage } from './episode-steps.ts'
import { EPISODES } from './episodes.ts'
import { simulate } from './runtime.ts'
import { MINUTE_MS } from './site.ts'

const RANDOM_EPISODES = 2

/** Seeds take each episode in turn, after some random ones. `only` is a part of one name. */
export async function play(
  seed: number,
  only: string,
): Promise<{ world: World; checker: Checker }> {
  const world = new World(seed)
  const all = Object.entries(EPISODES)
  const random = Array.from({ length: RANDOM_EPISODES }, () => world.random.pick(all))
  const named = all.filter(([name]) => name.includes(only))
  if (named.length === 0) throw new Error(`there is no episode "${only}"`)
  const episodes = only === '' ? [...random, all[seed % all.length]!] : named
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
      for (const [name, episode] of episodes) {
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
