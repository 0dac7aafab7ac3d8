/** Plays scenes one after the other and reports the outcomes. */
import { TestRandom } from '../../../lib/base/testing/random.ts'
import type { ServerKind } from '../harness/server.ts'
import { decide } from './decide.ts'
import { Stage } from './ensemble-setup.ts'
import type { Scene } from './shared-steps.ts'

export interface Outcome {
  readonly seed: number
  /** The violations. Empty if the scene passed. */
  readonly faults: readonly string[]
  readonly notes: readonly string[]
  readonly seconds: number
}

interface PlayOptions {
  readonly kinds: readonly ServerKind[]
  readonly seed: number
  /** Whether common events follow the scene: the leader is killed, and all members restart. */
  readonly hasAftermath: boolean
}

export async function playScene(scene: Scene, options: PlayOptions): Promise<Outcome> {
  const { kinds, seed, hasAftermath } = options
  const startMs = performance.now()
  const cast = { kinds, random: new TestRandom(seed) }
  const stage = await Stage.prepare(cast, scene.options?.(kinds.at(-1) ?? 'ours'))
  try {
    await scene.play(stage)
    if (hasAftermath) await loseLeader(stage)
    const hasDecided = await decide(stage)
    // A decision has worked only if its result survives a restart.
    if (hasAftermath || hasDecided) await restartAll(stage)
  } catch (error) {
    stage.faults.push(`the scene ended early: ${String(error).split('\n', 1)[0]}`)
  } finally {
    await stage.close()
  }
  const seconds = Math.round((performance.now() - startMs) / 1000)
  return { seed, faults: stage.faults, notes: stage.notes, seconds }
}

async function loseLeader(stage: Stage): Promise<void> {
  const { ensemble } = stage
  const [leader] = await ensemble.inMode('leader')
  const followers = await ensemble.inMode('follower')
  // An ensemble that served before must serve again.
  const expected = stage.expected === 'perhaps' && leader !== undefined ? 'quorum' : stage.expected
  if (leader !== undefined) {
    await leader.server.kill()
    // Members that joined count too, and may be refused.
    const voters = ensemble.members.filter(({ plan }) => plan.role !== 'observer')
    const isQuorumLeft = followers.length > voters.length / 2
    await stage.judge('kill -9 of the leader', isQuorumLeft ? expected : 'perhaps')
    await leader.server.launch()
    await stage.judge('the leader is back', expected)
  }
}

async function restartAll(stage: Stage): Promise<void> {
  await stage.stop()
  await stage.start()
  await stage.judge('all start again', stage.expected)
}
