/** What members remember about a fault must not harm the clients when the next fault comes. */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import { addRules, troubleDisk } from '../liveness/lasting-faults.ts'
import { NoFalseAlarms } from '../liveness/no-false-alarms.ts'
import type { Machine } from '../machine/machine.ts'
import { pausingSteadily } from '../remedies/troubles.ts'
import type { Scene } from './scene-definition.ts'
import {
  ask,
  epoch,
  leaderOf,
  listen,
  members,
  others,
  scene,
  serve,
  within,
  write,
} from './shared-steps.ts'

const DEFAULTS = ['tickTime=2000', 'initLimit=10', 'syncLimit=5']
/** A member notices within this time that its disk is nearly full. */
const SPACE_CHECK_MS = 500

async function expectWrite(ensemble: Ensemble, ms: number): Promise<void> {
  const { writes } = ensemble
  for (let waitedMs = 0; ensemble.writes === writes; waitedMs += 200) {
    invariant(waitedMs < ms, 'writes resume', () => ({ ms }))
    for (const machine of ensemble.machines) ask(ensemble, machine, 1)
    await ensemble.run(200)
  }
}

/** The voter with the highest id wins every election among equal histories. */
async function nearlyFullVoterWins(ensemble: Ensemble): Promise<void> {
  const full = ensemble.machines.at(-1)!
  troubleDisk(full, { isNearlyFull: true })
  for (let crash = 0; crash < 3; crash++) {
    await ensemble.run(4000)
    await serve(ensemble, ...ensemble.machines)
    leaderOf(ensemble).end(false)
    // A leader accepts writes for a moment while it hands over, so look again after that.
    await ensemble.run(5000)
    await expectWrite(ensemble, 1000)
  }
}

async function allDisksAreNearlyFull(ensemble: Ensemble): Promise<void> {
  for (const machine of ensemble.machines) troubleDisk(machine, { isNearlyFull: true })
  await ensemble.run(5000)
  leaderOf(ensemble).end(false)
  await ensemble.run(1000)
  await serve(ensemble, ...ensemble.machines)
  const before = epoch(leaderOf(ensemble))
  await ensemble.run(20_000)
  invariant(epoch(leaderOf(ensemble)) === before, 'the leadership does not circle')
}

/** The followers know that they are short of space, but may not have told the leader yet. */
async function disksFillUpTogether(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const before = epoch(leader)
  await ensemble.run(ensemble.world.random.int(1000))
  for (const machine of others(ensemble, leader)) troubleDisk(machine, { isNearlyFull: true })
  await ensemble.run(SPACE_CHECK_MS + 10)
  troubleDisk(leader, { isNearlyFull: true })
  await ensemble.run(10_000)
  invariant(leader.isLeading && epoch(leader) === before, 'the leader stays')
}

/** One of the voters with space can't lead, and the members haven't found that out yet. */
async function successorCannotLead(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [closed, other] = others(ensemble, leader)
  addRules(ensemble, [{ to: closed.id, port: 'quorum', effect: 'reject' }])
  const before = epoch(leader)
  troubleDisk(leader, { isNearlyFull: true })
  await ensemble.run(15_000)
  await expectWrite(ensemble, 1000)
  const epochs = epoch(leaderOf(ensemble)) - before
  invariant(other?.isLeading === true && epochs <= 3, 'the able voter leads', () => ({ epochs }))
}

/**
 * Of five voters, one is full, and two can't connect to the quorum port of `to`, or to any. They
 * still hear the leader on its election port.
 */
async function lockOutTwoBesideFullVoter(
  ensemble: Ensemble,
  effect: 'reject' | 'drop',
  to?: Machine,
): Promise<void> {
  const [full, , ...lockedOut] = others(ensemble, leaderOf(ensemble))
  const port = { ...(to && { to: to.id }), port: 'quorum', effect } as const
  addRules(
    ensemble,
    lockedOut.map(({ id }) => ({ ...port, from: id })),
  )
  for (const machine of lockedOut) machine.end(false)
  await ensemble.run(15_000 + ensemble.world.random.int(60_000))
  troubleDisk(full, { isNearlyFull: true })
}

async function leaderLocksOutVotersWithSpace(ensemble: Ensemble): Promise<void> {
  await lockOutTwoBesideFullVoter(ensemble, 'reject', leaderOf(ensemble))
  await ensemble.run(9000)
  await expectWrite(ensemble, 1000)
}

/**
 * If the firewall drops their packets, the voters keep calling the first leader for a while after
 * it has handed over. Its successor must wait for them.
 */
async function leaderDropsCallsOfVotersWithSpace(ensemble: Ensemble): Promise<void> {
  const first = leaderOf(ensemble)
  const before = epoch(first)
  await lockOutTwoBesideFullVoter(ensemble, 'drop', first)
  await ensemble.run(30_000)
  await expectWrite(ensemble, 1000)
  const epochs = epoch(leaderOf(ensemble)) - before
  invariant(epochs === 1, 'the successor stays', () => ({ epochs }))
}

/** The first hand-over has helped, so it is no reason to do without a second one. */
async function leaderLocksOutVotersAgain(ensemble: Ensemble): Promise<void> {
  const first = leaderOf(ensemble)
  await leaderDropsCallsOfVotersWithSpace(ensemble)
  leaderOf(ensemble).server?.ensemble?.handOver(first.id)
  await within(ensemble, 5000, 'the first leader is back', () => first.isLeading)
  await ensemble.run(9000)
  await expectWrite(ensemble, 1000)
}

async function votersWithSpaceJoinNoLeader(ensemble: Ensemble): Promise<void> {
  const before = epoch(leaderOf(ensemble))
  await lockOutTwoBesideFullVoter(ensemble, 'reject')
  await ensemble.run(90_000)
  const epochs = epoch(leaderOf(ensemble)) - before
  invariant(epochs <= 2, 'each voter with space hands over once at most', () => ({ epochs }))
}

/** The starved voter counts time in its own ticks, so it names the old leader for minutes. */
async function starvedVoterAndVanishedLeader(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [starved] = others(ensemble, leader)
  ensemble.properties.push(new NoFalseAlarms())
  pausingSteadily(5900, 100).strike(starved, ensemble, 0)
  await ensemble.run(500)
  addRules(ensemble, [
    { from: leader.id, effect: 'drop' },
    { to: leader.id, effect: 'drop' },
  ])
  await ensemble.run(90_000)
  await expectWrite(ensemble, 1000)
}

async function threeShortEpisodes(ensemble: Ensemble): Promise<void> {
  const [slow] = others(ensemble, leaderOf(ensemble))
  const sheds = listen(slow, 'connections shed')
  for (let episode = 1; episode <= 3; episode++) {
    ensemble.world.after(49_000, pausingSteadily(1500, 100).strike(slow, ensemble, 0))
    await within(ensemble, 70_000, 'clients are moved', () => sheds.length >= episode)
    await ensemble.run(45_000)
  }
  const percentages = sheds.map(({ percentage }) => percentage)
  invariant(
    percentages.every(each => each !== 100),
    'most clients stay',
    () => ({ percentages }),
  )
}

/** The observer is further behind than the transactions that the leader keeps in memory. */
async function observerJoinsHungLeader(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const observer = ensemble.machines.at(-1)!
  observer.keepOff(false)
  await write(ensemble, 20)
  leader.device.hangs = 'everything'
  await write(ensemble, 2)
  await ensemble.run(40_000)
  invariant(leader.isLeading, 'a hung disk alone is no reason to hand over')
  observer.start()
  await within(ensemble, 30_000, 'the observer serves', () => observer.serving !== undefined)
}

/** With three voters, one of any two observers would try the former leader first. */
async function observersLoseVanishedLeader(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const rest = others(ensemble, leader)
  const before = epoch(leader)
  const isBack = (machine: Machine): boolean =>
    machine.serving !== undefined && epoch(machine) > before
  for (const way of [{ from: leader.id }, { to: leader.id }])
    ensemble.net.add({ ...way, effect: 'drop' })
  await within(ensemble, 5000, 'the voters serve', () => rest.slice(0, 2).every(isBack))
  await within(ensemble, 1000, 'the observers serve', () => rest.every(isBack))
}

/** After a leader's crash, both observers use the only other follower, which then vanishes. */
async function observersLoseVanishedMaster(ensemble: Ensemble): Promise<void> {
  const { machines, net } = ensemble
  const first = leaderOf(ensemble)
  const before = epoch(first)
  const isBack = (machine: Machine): boolean =>
    machine.serving !== undefined && epoch(machine) > before
  first.keepOff(false)
  await ensemble.until('the others serve', () => others(ensemble, first).every(isBack))
  first.start()
  await ensemble.until('the first leader follows', () => isBack(first))
  const master = machines.slice(0, 3).find(each => each !== first && !each.isLeading)!
  const observers = machines.slice(3)
  for (const way of [{ from: master.id }, { to: master.id }]) net.add({ ...way, effect: 'drop' })
  await ensemble.run(6000)
  invariant(observers.every(isBack), 'the observers serve again after one timeout')
}

function withVoters(voters: number): Partial<Scene> {
  return { size: { ...members(voters, 0), timeoutsMs: [40_000] }, settings: DEFAULTS, seeds: 2 }
}

export const LASTING_TROUBLES: readonly Scene[] = [
  scene('a voter with a nearly full disk keeps winning', nearlyFullVoterWins, withVoters(3)),
  scene('all disks are nearly full', allDisksAreNearlyFull, withVoters(3)),
  scene('all disks fill up together', disksFillUpTogether, withVoters(3)),
  scene('a full leader chooses a successor that cannot lead', successorCannotLead, withVoters(3)),
  scene('a leader locks out the voters with space', leaderLocksOutVotersWithSpace, withVoters(5)),
  scene("a firewall drops the voters' calls", leaderDropsCallsOfVotersWithSpace, withVoters(5)),
  scene('a leader locks out the same voters again', leaderLocksOutVotersAgain, withVoters(5)),
  scene('the voters with space join no leader', votersWithSpaceJoinNoLeader, withVoters(5)),
  scene('an observer joins a leader whose disk hangs', observerJoinsHungLeader, {
    size: { ...members(3, 1), timeoutsMs: [40_000] },
    settings: [
      ...DEFAULTS,
      'observerMasterPort=0',
      'forceSnapshotSync=false',
      'snapshotSizeFactor=100',
      'snapCount=1000',
    ],
    historyCount: 3,
    seeds: 2,
  }),
  scene("the leader vanishes behind the observers' masters", observersLoseVanishedLeader, {
    size: { ...members(3, 2), timeoutsMs: [40_000] },
    settings: [...DEFAULTS, 'observerMasterPort=2889'],
    seeds: 2,
  }),
  scene("the observers' master vanishes", observersLoseVanishedMaster, {
    size: { ...members(3, 2), timeoutsMs: [40_000] },
    settings: [...DEFAULTS, 'observerMasterPort=2889'],
    seeds: 2,
  }),
  scene('a starved voter and a vanished leader', starvedVoterAndVanishedLeader, withVoters(5)),
  scene('a follower has three short episodes', threeShortEpisodes, { ...withVoters(3), seeds: 1 }),
]
