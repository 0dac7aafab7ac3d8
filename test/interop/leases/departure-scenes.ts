/** Clients die while their member leaves. The scenes compare how soon their locks are released. */
import type { Scene, Stage } from './scene-definition.ts'

const TICK_MS = 2000
/** Members round an expiry up to a tick, so these timeouts cover one. */
const TIMEOUTS_MS = [4000, 4500, 5000, 5500]
/** A lease and a tick, for every syncLimit. */
const AFTER_CRASH = { endToleranceMs: 6.5 * TICK_MS }

type Departure = (stage: Stage, id: number) => Promise<void>

const stop: Departure = ({ ensemble }, id) => ensemble.member(id).server.terminate()

const loseHost: Departure = async ({ ensemble, network }, id) => {
  await network.pull(id)
  await ensemble.member(id).server.kill()
}

function departure(name: string, home: number, leave: Departure, more: Partial<Scene> = {}): Scene {
  return {
    name,
    expects: 'ends',
    endToleranceMs: TICK_MS,
    sessions: () =>
      TIMEOUTS_MS.map(timeoutMs => ({ library: 'go', timeoutMs, home, traffic: 'idle' })),
    play: async stage => {
      await stage.clients.touch()
      stage.clients.kill()
      await leave(stage, home)
      await stage.locksReleased()
    },
    ...more,
  }
}

export const DEPARTURE_SCENES: readonly Scene[] = [
  departure('follower-stops', 2, stop),
  departure('follower-stops-sync-30', 2, stop, { syncLimit: 30 }),
  departure('leader-stops-sync-30', 3, stop, { syncLimit: 30 }),
  departure('host-dies', 2, loseHost, AFTER_CRASH),
  departure('host-dies-sync-30', 2, loseHost, { ...AFTER_CRASH, syncLimit: 30 }),
  departure('host-dies-no-guarantee', 2, loseHost, { settings: ['session.lockGuarantee=false'] }),
]
