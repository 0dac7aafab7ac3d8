/** A planned stop must not pause writes for longer than a crash does, even on a slow network. */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { NetTimes } from '../sim-net.ts'
import type { Scene } from './scene-definition.ts'
import {
  ask,
  connected,
  epoch,
  leaderOf,
  listen,
  members,
  others,
  scene,
  within,
} from './shared-steps.ts'

type Slowness = Omit<NetTimes, 'delayMs'>

const ALL = [1, 2, 3, 4, 5]
const NETWORKS: Readonly<Record<string, Slowness>> = {
  'a LAN': {},
  'connects of 700 ms': { connectMs: 700 },
  'connects of 3 s': { connectMs: 3000 },
  'round trips of 280 ms and TLS': { connectMs: 560, distant: { ids: ALL, roundTripMs: 280 } },
  'round trips of 800 ms': { distant: { ids: ALL, roundTripMs: 800 } },
  'one distant follower': { distant: { ids: [1], roundTripMs: 600 } },
}
/** Two changes of leader differ by this much, because disks and packets take random times. */
const JITTER_MS = 100
/** Long enough to see a successor that loses its quorum again. */
const WATCHED_MS = 12_000

/** Returns the leader. It has the highest id, so it wins every election in which it stands. */
async function prepare(ensemble: Ensemble, slowness: Slowness): Promise<Machine> {
  const last = ensemble.machines.at(-1)!
  await ensemble.rest()
  while (!last.isLeading) {
    leaderOf(ensemble).server?.ensemble?.handOver(last.id)
    await ensemble.run(1000)
    await ensemble.rest()
  }
  await connected(ensemble)
  ensemble.net.setTimes({ delayMs: { low: 0.2, high: 3 }, ...slowness })
  await ensemble.run(2000 + ensemble.world.random.int(1000))
  return last
}

function canCommit({ machines }: Ensemble): boolean {
  const leader = machines.find(({ peer }) => peer?.phase === 'established')
  if (leader === undefined) return false
  const quorum = machines.filter(each => each.peer?.isServing && epoch(each) === epoch(leader))
  return quorum.length > machines.length / 2
}

/** The total time from now on in which no write can be committed. `leaving` does not come back. */
async function pauseMs(ensemble: Ensemble, leaving: Machine): Promise<number> {
  const { world } = ensemble
  let totalMs = 0
  let pausedAtMs: number | undefined
  await ensemble.run(WATCHED_MS, () => {
    if (!leaving.isRunning) leaving.keepOff(false)
    totalMs += world.nowMs - (pausedAtMs ?? world.nowMs)
    pausedAtMs = canCommit(ensemble) ? undefined : world.nowMs
    return false
  })
  invariant(!leaving.isRunning && canCommit(ensemble), 'the others serve without the member')
  return totalMs
}

async function stopAndCrash(ensemble: Ensemble): Promise<void> {
  for (const [network, slowness] of Object.entries(NETWORKS)) {
    const leader = await prepare(ensemble, slowness)
    leader.stop()
    const stopMs = await pauseMs(ensemble, leader)
    await prepare(ensemble, slowness)
    leader.keepOff(false)
    const crashMs = await pauseMs(ensemble, leader)
    // One connection, and the round trips of an election, discovery and synchronisation.
    const boundMs = (slowness.connectMs ?? 0) + 6 * (slowness.distant?.roundTripMs ?? 0)
    const facts = () => ({ network, stopMs, crashMs, boundMs })
    invariant(stopMs <= Math.min(crashMs, boundMs) + JITTER_MS, 'a planned stop is quick', facts)
  }
  await ensemble.rest()
}

/** The follower with the highest id is still answering its client when the leader goes away. */
function stoppingFollower(leave: (leader: Machine, follower: Machine) => void): Scene['play'] {
  return async ensemble => {
    const leader = await prepare(ensemble, {})
    const follower = others(ensemble, leader).at(-1)!
    ask(ensemble, follower, 1)
    await ensemble.run(50)
    const served = listen(follower, 'serving')
    follower.stop()
    leave(leader, follower)
    const tookMs = await pauseMs(ensemble, follower)
    invariant(
      served.every(({ role }) => role !== 'leading'),
      'a stopping member does not lead',
    )
    invariant(tookMs <= 2 * JITTER_MS, 'no member waits for it', () => ({ tookMs }))
    await ensemble.rest()
  }
}

async function successorExits(ensemble: Ensemble): Promise<void> {
  const leader = await prepare(ensemble, { connectMs: 1500 })
  const [successor] = others(ensemble, leader)
  leader.server?.ensemble?.handOver(successor.id)
  await ensemble.run(100)
  successor.keepOff(false)
  await within(ensemble, 2200, 'the others have a new leader', () => canCommit(ensemble))
  await ensemble.rest()
}

/** A successor waits for a distant voter, but not for one that has crashed meanwhile. */
async function lastVoterCrashes(ensemble: Ensemble): Promise<void> {
  const leader = await prepare(ensemble, NETWORKS['one distant follower']!)
  const [distant, successor] = others(ensemble, leader)
  leader.stop()
  await ensemble.until('the leader has stopped', () => !leader.isRunning)
  for (const machine of [leader, distant]) machine.keepOff(false)
  await within(ensemble, 600, 'the successor steps down', () => successor?.peer?.role === 'looking')
  await ensemble.rest()
}

/** Without the hand-over, the last voter would look for a leader, and serve reads after a tick. */
async function majorityStops(ensemble: Ensemble): Promise<void> {
  for (const machine of ensemble.machines) {
    machine.config.systemProperties.set('readonlymode.enabled', 'true')
    machine.keepOff(false)
  }
  const leader = await prepare(ensemble, { connectMs: 700 })
  const [successor, follower] = others(ensemble, leader)
  const readOnly = listen(successor, 'serving read-only, no quorum')
  leader.server?.ensemble?.handOver(successor.id)
  await ensemble.until('the successor is appointed', () => successor.peer?.role === 'leading')
  for (const machine of [leader, follower!]) machine.keepOff(false)
  await within(ensemble, 4000 + JITTER_MS, 'the successor serves reads', () => readOnly.length > 0)
  await ensemble.rest()
}

async function distantSuccessor(ensemble: Ensemble): Promise<void> {
  const leader = await prepare(ensemble, NETWORKS['one distant follower']!)
  const [distant] = others(ensemble, leader)
  leader.server?.ensemble?.handOver(distant.id)
  await ensemble.run(550)
  ask(ensemble, leader, 3)
  await within(ensemble, 5000, 'the requested member leads', () => distant.isLeading)
  await ensemble.rest()
}

/** Clients are writing. The signals arrive within a few milliseconds, as from `docker compose stop`. */
async function allStop(ensemble: Ensemble): Promise<void> {
  const { machines, workload, world } = ensemble
  const { everyMs } = workload
  for (const spreadMs of [1, 3, 3, 10, 30]) {
    await prepare(ensemble, {})
    workload.isOn = true
    workload.everyMs = 5
    await ensemble.run(200)
    const blamed: (readonly LogFacts[])[] = []
    for (const machine of machines) {
      world.after(world.random.int(spreadMs), () => {
        blamed.push(listen(machine, 'lets others go first'))
        machine.stop()
      })
    }
    await within(ensemble, 1500, 'all members have stopped', () => {
      const stopped = machines.filter(({ isRunning }) => !isRunning)
      for (const machine of stopped) machine.keepOff(false)
      return stopped.length === machines.length
    })
    workload.everyMs = everyMs
    const lines = blamed.flat()
    invariant(lines.length === 0, 'a stopping member blames no other', () => ({ lines }))
  }
  await ensemble.rest()
}

function setting(voters: number, hasApache = false): Partial<Scene> {
  const size = { ...members(voters, 0), hasApache, timeoutsMs: [30_000] }
  return { size, settings: ['tickTime=2000'], seeds: 1 }
}

export const PLANNED_STOPS: readonly Scene[] = [
  scene('a planned stop on slow networks', stopAndCrash, setting(3)),
  scene('a planned stop on slow networks, with five voters', stopAndCrash, setting(5)),
  scene('a planned stop on slow networks, with Apache', stopAndCrash, setting(3, true)),
  scene(
    'a follower stops, and the leader crashes',
    stoppingFollower(leader => leader.keepOff(false)),
    setting(5),
  ),
  scene(
    'a follower stops, and is appointed',
    stoppingFollower((leader, { id }) => leader.server?.ensemble?.handOver(id)),
    setting(3),
  ),
  scene('a successor exits while the others connect', successorExits, setting(3)),
  scene('a successor loses its last voter', lastVoterCrashes, setting(3)),
  scene('a successor is left alone, with read-only mode', majorityStops, setting(3)),
  scene('a hand-over to a distant voter', distantSuccessor, setting(3)),
  scene('three members are stopped together', allStop, setting(3)),
  scene('five members are stopped together', allStop, setting(5)),
]
