/**
 * Leaders that are cut off, paused, killed or slow, and followers that disturb them. Numbers are
 * ZOOKEEPER tickets.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  ask,
  epoch,
  isolate,
  leaderOf,
  members,
  others,
  scene,
  serve,
  start,
  within,
  write,
} from './shared-steps.ts'

const TICK_MS = 200
/** The default of `leader.timeoutMs` with such a short tick. */
const LEADER_TIMEOUT_MS = 1000

/**
 * A leader writes to its own log only, is deposed and returns (2845): its extra writes are
 * truncated, and do not return with the next start.
 */
async function deposedLeader(ensemble: Ensemble): Promise<void> {
  const old = leaderOf(ensemble)
  isolate(ensemble, old)
  ask(ensemble, old, 4)
  await ensemble.run(20)
  await anotherLeads(ensemble, old)
  await write(ensemble, 3)
  await ensemble.rest()
  old.end(true)
  await ensemble.rest()
}

/** A leader that was paused while others elected a new one acknowledges nothing any more. */
async function frozenLeader(ensemble: Ensemble): Promise<void> {
  const old = leaderOf(ensemble)
  ask(ensemble, old, 3)
  old.process?.pause()
  await anotherLeads(ensemble, old)
  await write(ensemble, 3)
  old.process?.resume()
  ask(ensemble, old, 3)
  await ensemble.run(1)
  await ensemble.rest()
}

/** When a leader's machine vanishes silently, followers do not wait for it until syncLimit. */
async function unreachableLeader(ensemble: Ensemble): Promise<void> {
  const old = leaderOf(ensemble)
  isolate(ensemble, old)
  const startMs = ensemble.world.nowMs
  await anotherLeads(ensemble, old)
  const gapMs = ensemble.world.nowMs - startMs
  invariant(gapMs <= LEADER_TIMEOUT_MS + TICK_MS, 'the timeout is enough', () => ({ gapMs }))
  await ensemble.rest()
}

/** The leader stays, whatever `disturb` does to others. */
async function stays(ensemble: Ensemble, disturb: () => Promise<void>): Promise<void> {
  const leader = leaderOf(ensemble)
  const before = epoch(leader)
  await disturb()
  invariant(leader.isLeading && epoch(leader) === before, 'no election happened')
  await ensemble.rest()
}

/** Packets of one follower no longer arrive: the leader drops it and continues with the others. */
function silentFollower(ensemble: Ensemble): Promise<void> {
  return stays(ensemble, async () => {
    const leader = leaderOf(ensemble)
    ensemble.net.cut(others(ensemble, leader)[0].id, leader.id)
    await write(ensemble, 20)
    await ensemble.run(5000)
  })
}

function flappingFollower(ensemble: Ensemble): Promise<void> {
  return stays(ensemble, async () => {
    const [flapping] = others(ensemble, leaderOf(ensemble))
    for (let i = 0; i < 12; i++) {
      flapping.keepOff(false)
      await write(ensemble, 2)
      flapping.start()
      await ensemble.run(30 + i * 30)
    }
  })
}

/** Old votes arrive again (3537). */
function oldVotes(ensemble: Ensemble): Promise<void> {
  const { machines, net } = ensemble
  return stays(ensemble, async () => {
    for (let i = 0; i < 10; i++) {
      for (const from of machines) {
        for (const to of others(ensemble, from)) net.repeatVote(from.id, to.id)
      }
      await ensemble.run(50)
    }
  })
}

/** Observers do not count towards a quorum (2959). */
async function observersDoNotCount(ensemble: Ensemble): Promise<void> {
  const { machines, workload } = ensemble
  const [one, two, three] = machines as [Machine, Machine, Machine]
  one.keepOff(false)
  two.keepOff(false)
  // What the two have acknowledged may still be on its way to a client.
  await ensemble.run(50)
  const { writes } = ensemble
  workload.isOn = true
  await ensemble.run(5000)
  invariant(ensemble.writes === writes, 'one voter of three commits nothing')
  invariant(!three.isLeading, 'one voter of three does not lead')
  await ensemble.rest()
}

/** Leadership is handed over without an election. The gap is short and nothing is lost. */
async function handOver(ensemble: Ensemble): Promise<void> {
  const { workload, world } = ensemble
  const old = leaderOf(ensemble)
  workload.everyMs = 5
  workload.isOn = true
  await ensemble.run(100)
  const [successor] = others(ensemble, old)
  old.server?.ensemble?.handOver(successor.id)
  const startMs = world.nowMs
  await within(ensemble, 1000, 'the successor leads', () => successor.isLeading)
  const gapMs = world.nowMs - startMs
  invariant(gapMs <= 100, 'the gap stays below 100 ms', () => ({ gapMs }))
  await ensemble.rest()
}

/** kill -9 of the leader: the others know that it is gone and do not wait for its vote. */
async function failOver(ensemble: Ensemble): Promise<void> {
  const old = leaderOf(ensemble)
  old.keepOff(false)
  const startMs = ensemble.world.nowMs
  await anotherLeads(ensemble, old)
  const gapMs = ensemble.world.nowMs - startMs
  invariant(gapMs <= 100, 'the others do not wait', () => ({ gapMs }))
  await ensemble.rest()
}

/**
 * Two of three members are up and their link breaks: the leader regains its quorum at once and
 * keeps leading.
 */
function bareQuorum(ensemble: Ensemble): Promise<void> {
  return stays(ensemble, async () => {
    const leader = leaderOf(ensemble)
    const [one, other] = others(ensemble, leader)
    other?.keepOff(false)
    await ensemble.run(500)
    ensemble.net.breakLinks(leader.id, one.id)
    await within(ensemble, 500, 'it is back', () => one.serving !== undefined)
    await write(ensemble, 3)
  })
}

/**
 * A leader on a busy machine opens its port after its only follower has given up. The two do not
 * wait for each other until initLimit is over.
 */
async function latePort(ensemble: Ensemble): Promise<void> {
  const [one, follower, leader] = ensemble.machines as [Machine, Machine, Machine]
  for (const machine of [one, follower, leader]) machine.keepOff(false)
  ensemble.net.refuse(leader.id)
  start(leader, follower)
  await ensemble.until('it was elected', () => leader.peer?.role === 'leading')
  await ensemble.run(1000)
  ensemble.net.heal()
  const isUp = (): boolean => [leader, follower].every(({ serving }) => serving)
  await within(ensemble, 3000, 'both serve', isUp)
  await ensemble.rest()
}

/** One member at a time is isolated, in turn, for a long time: the majority always continues. */
async function movingCut(ensemble: Ensemble): Promise<void> {
  for (const machine of ensemble.machines) {
    isolate(ensemble, machine)
    await anotherLeads(ensemble, machine)
    await write(ensemble, 5)
    ensemble.net.heal()
  }
  await ensemble.rest()
}

/**
 * Three of five voters are up, so a new epoch needs all of them. One follower is synchronised at
 * once, the other takes longer than syncLimit. The first has nothing to send meanwhile, and must
 * not count as dead.
 */
async function oneNeedsLong(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [slow, second] = others(ensemble, leader)
  slow.keepOff(false)
  await write(ensemble, 5)
  const before = epoch(leader)
  for (const machine of ensemble.machines) machine.keepOff(false)
  slow.device.slowestMs = 300
  const core = [leader, second!, slow]
  start(...core)
  await serve(ensemble, ...core)
  invariant(epoch(leaderOf(ensemble)) <= before + 2, 'the second attempt succeeds at the latest')
  await ensemble.rest()
}

/**
 * The leader of an idle ensemble gets SIGTERM, and a voter that could succeed it is out of reach:
 * since a second, from the moment of its appointment, or for all but the leader.
 */
async function lostSuccessor(ensemble: Ensemble): Promise<void> {
  const { machines, net } = ensemble
  for (const when of ['before', 'appointed', 'partly']) {
    await ensemble.rest()
    const leader = leaderOf(ensemble)
    const former = epoch(leader)
    let lost = others(ensemble, leader).at(-1)!
    if (when === 'before') isolate(ensemble, lost)
    await ensemble.run(1000)
    leader.stop()
    if (when !== 'before') {
      await ensemble.until('a successor is named', () => leader.peer?.role === 'following')
      lost = machines.find(({ id }) => id === leader.peer?.leader)!
      const spared = when === 'partly' ? [leader] : []
      for (const { id } of others(ensemble, lost, ...spared)) {
        net.cut(id, lost.id)
        net.cut(lost.id, id)
      }
    }
    await within(ensemble, when === 'before' ? 100 : 1500, `the others serve (${when})`, () =>
      others(ensemble, leader, lost).every(each => each.serving && epoch(each) > former),
    )
    await ensemble.run(8000)
  }
  await ensemble.rest()
}

/** The followers end before they answer the leader that wants to hand over. */
async function allStop(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  for (const client of ensemble.clients) client.socket?.break()
  leader.stop()
  for (const follower of others(ensemble, leader)) follower.keepOff(false)
  await within(ensemble, 400, 'the leader ends', () => !leader.isRunning)
  await ensemble.rest()
}

/** Its pings still arrive, so the followers learn of the fault only from what the pings say. */
async function deafLeader(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const rest = others(ensemble, leader)
  await ensemble.run(5 * TICK_MS)
  for (const { id } of rest) ensemble.net.cut(id, leader.id)
  await within(ensemble, 15 * TICK_MS, 'another member leads', () =>
    rest.some(({ isLeading }) => isLeading),
  )
}

const SLOW_TICK = { settings: ['tickTime=2000'] }

export const LEADERS: readonly Scene[] = [
  // In ZOOKEEPER-2845, 1154, 1156, 1264 and 1282, transactions that only a deposed leader had
  // logged were visible after a restart.
  scene('2845, 1154, 1156: a deposed leader returns', deposedLeader),
  scene('a leader pauses and continues', frozenLeader),
  scene('a leader whose machine is gone', unreachableLeader, { settings: ['syncLimit=30'] }),
  scene('a leader that hears no follower', deafLeader, { settings: ['syncLimit=30'] }),
  scene('a follower whose packets are lost', silentFollower),
  scene('a follower that restarts again and again', flappingFollower),
  // In ZOOKEEPER-1732, 1805, 1818, 3537 and 1514, a returning member compared votes too strictly
  // and did not join.
  scene('3537: old votes arrive late', oldVotes),
  scene('2959: observers give no quorum', observersDoNotCount, { size: members(3, 2) }),
  scene('hand-over within 100 ms', handOver),
  scene('a successor that is out of reach', lostSuccessor, { ...SLOW_TICK, size: members(5, 0) }),
  scene('all members stop at once', allStop, SLOW_TICK),
  scene('fail-over without waiting', failOver),
  scene('the link of a bare quorum breaks', bareQuorum, SLOW_TICK),
  scene('a leader that opens its port late', latePort, SLOW_TICK),
  scene('a partition that moves', movingCut, { size: members(5, 0) }),
  scene('a quorum with one slow member', oneNeedsLong, {
    size: members(5, 0),
    settings: ['initLimit=40'],
  }),
]
