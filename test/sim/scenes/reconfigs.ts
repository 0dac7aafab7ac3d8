/** Reconfigurations that are not committed when a member or the power is lost. */
import { invariant } from '../../../lib/base/invariant.ts'
import { printMembership } from '../../../lib/wire/config-string.ts'
import {
  encodeNotification,
  NOTIFICATION_VERSION,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import {
  ask,
  breakLinks,
  isolate,
  leaderOf,
  listen,
  members,
  others,
  recover,
  scene,
  serve,
  slowLog,
  start,
  stopAll,
  within,
  write,
} from './shared-steps.ts'

function versionOf({ peer }: Machine): bigint {
  return peer?.committedConfig.version ?? 0n
}

/** Proposes another role for these members. Resolves when the leader has seen the configuration. */
async function propose(
  ensemble: Ensemble,
  leader: Machine,
  role: 'participant' | 'observer',
  ...changed: readonly Machine[]
): Promise<void> {
  const lines = changed.map(({ id }) => serverLine(id, role))
  const before = versionOf(leader)
  ensemble.clients[leader.id - 1]?.reconfigure(lines.join(','), null)
  await within(ensemble, 1000, 'it is proposed', () => {
    return (leader.peer?.lastSeenConfig.version ?? 0n) > before
  })
}

/**
 * A leader proposes a smaller configuration and loses most of that configuration's voters. The old
 * configuration still has a quorum, but nothing can be committed, so the leader steps down (1699).
 */
async function proposedQuorumLost(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [one, two, ...left] = others(ensemble, leader) as [Machine, Machine, Machine, Machine]
  for (const { id } of [one, two]) ensemble.net.cut(leader.id, id)
  await propose(ensemble, leader, 'observer', ...left)
  one.keepOff(false)
  two.keepOff(false)
  const { writes } = ensemble
  await within(ensemble, 1500, 'it gives up', () => !leader.isLeading)
  for (let i = 0; i < 50; i++) {
    for (const machine of ensemble.machines) ask(ensemble, machine, 1)
    await ensemble.run(50)
  }
  invariant(ensemble.writes === writes, 'nothing is committed without them')
  await ensemble.rest()
}

/**
 * Power is lost when a proposed configuration is durable but its reconfig transaction is not. The
 * configuration is void, and stays void when the history has long passed its version.
 */
async function voidReconfig(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [one, two, ...left] = others(ensemble, leader) as [Machine, Machine, Machine, Machine]
  const before = leader.volume.copy()
  isolate(ensemble, leader)
  slowLog(leader, 1000)
  await propose(ensemble, leader, 'observer', ...left)
  await ensemble.run(10)
  // A write that is not synced may survive the loss of power, so it is taken back here.
  const logs = [...leader.volume.files].filter(([path]) => path.includes('/log.'))
  stopAll(ensemble)
  for (const [path] of logs) {
    const kept = before.files.get(path)
    if (kept === undefined) leader.volume.remove(path)
    else leader.volume.files.set(path, kept)
  }
  await ensemble.rest()
  await write(ensemble, 30)
  stopAll(ensemble)
  start(leader, ...left)
  await ensemble.until('three of five have a leader', () => {
    return [leader, ...left].some(({ isLeading }) => isLeading)
  })
  start(one, two)
  await ensemble.rest()
}

/**
 * An observer becomes a voter, and at that moment a follower dies whose ack is needed. The observer
 * cannot acknowledge the proposal while it is an observer, but a new epoch can begin with its vote.
 * No follower serves observers before that epoch has begun, so the observer must reach the leader.
 */
async function promotedInNeed(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const observer = ensemble.machines.at(-1)!
  const [follower] = others(ensemble, leader, observer)
  ensemble.net.cut(leader.id, follower.id)
  await propose(ensemble, leader, 'participant', observer)
  await ensemble.run(20)
  follower.keepOff(false)
  await write(ensemble, 5)
  await ensemble.until('it votes', () => {
    return observer.serving !== undefined && observer.peer?.role !== 'observing'
  })
  await ensemble.rest()
}

/**
 * An observer replaces a voter, and both voters restart before that is committed. They need the
 * vote of the observer, which does not know of the reconfig and is in a later election round.
 */
async function promotedInLaterRound(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const observer = ensemble.machines.at(-1)!
  const [follower] = others(ensemble, leader, observer)
  const lines = [serverLine(observer.id, 'participant'), serverLine(follower.id, 'observer')]
  ensemble.clients[leader.id - 1]?.reconfigure(lines.join(','), null)
  await ensemble.until('it is proposed', () => {
    return (follower.peer?.lastSeenConfig.version ?? 0n) > versionOf(follower)
  })
  await ensemble.run(30)
  for (const voter of [leader, follower]) voter.keepOff(false)
  await ensemble.until('the observer looks', () => observer.peer?.phase === 'looking')
  start(leader, follower)
  await ensemble.rest()
}

/** Rule 8 of safety.md. Only one follower has learned of a commit, and it misses the election. */
async function learnerKnowsNewerConfig(ensemble: Ensemble): Promise<void> {
  const former = leaderOf(ensemble)
  const [informed, ...rest] = others(ensemble, former)
  for (const machine of rest) slowLog(machine, 150)
  await propose(ensemble, former, 'participant', informed)
  const { version } = former.peer!.lastSeenConfig
  await ensemble.until('all have it', () =>
    rest.every(({ peer }) => peer?.lastSeenConfig.version === version),
  )
  for (const { id } of rest) ensemble.net.cut(former.id, id)
  await ensemble.until('one knows of the commit', () => versionOf(informed) === version)
  await ensemble.run(50)
  for (const machine of [former, informed]) machine.keepOff(false)
  breakLinks(ensemble, former)
  const isElected = ({ peer }: Machine): boolean => peer?.role === 'leading'
  await ensemble.until('another is elected', () => rest.some(isElected))
  const elected = rest.find(isElected)!
  const slow = rest.find(each => each !== elected)!
  slow.device.hangs = 'everything'
  const closes = listen(elected, 'quorum link closed')
  informed.start()
  await within(ensemble, 1500, 'the learner is refused', () =>
    closes.some(({ reason }) => String(reason).includes('knows a newer configuration')),
  )
  slow.device.hangs = undefined
  slow.end(false)
  await ensemble.rest()
}

/**
 * An observer synchronises while a reconfig is not committed yet. NEWLEADER names the new
 * configuration, but the observer must not report it as the one in force.
 */
async function openReconfigIsNotInForce(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const observer = ensemble.machines.at(-1)!
  const [changed] = others(ensemble, leader, observer)
  observer.keepOff(false)
  for (const machine of others(ensemble, observer)) slowLog(machine, 700)
  const before = versionOf(leader)
  await propose(ensemble, leader, 'observer', changed)
  observer.start()
  await serve(ensemble, observer)
  invariant(versionOf(leader) === before, 'it is open still')
  invariant(versionOf(observer) === before, 'the observer knows what is in force')
  await ensemble.until('it is committed', () => versionOf(observer) > before)
  await ensemble.rest()
}

/**
 * Apache members that synchronise while a reconfig is pending take it for committed, and tell every
 * member that looks for a leader (see `MembershipTracker.hear`). Here a leader dies with a reconfig
 * that no other member has. One member is told that it is in force, and the others begin an epoch
 * without it. They must accept the member that was told, and that member must drop the reconfig.
 */
async function voidReconfigIsTold(ensemble: Ensemble): Promise<void> {
  const { machines, net, world } = ensemble
  const former = leaderOf(ensemble)
  const [listener, ...rest] = others(ensemble, former)
  const before = versionOf(former)
  isolate(ensemble, former)
  slowLog(former, 1000)
  const changed = world.random.pick([machines.slice(-3), machines.slice(-1), [listener]])
  const role = changed.includes(listener) ? 'observer' : 'participant'
  await propose(ensemble, former, role, ...changed)
  const open = former.peer!.lastSeenConfig
  former.keepOff(true)
  breakLinks(ensemble, former)
  net.heal()
  for (const { id } of rest) {
    net.cut(listener.id, id)
    net.cut(id, listener.id)
  }
  await ensemble.until('it looks', () => listener.peer?.phase === 'looking')
  const { lastLogged, currentEpoch, round } = listener.peer!
  const vote = { leader: BigInt(former.id), zxid: lastLogged, round }
  const state = { state: SenderState.looking, peerEpoch: BigInt(currentEpoch), ensembleId: 0n }
  const version = NOTIFICATION_VERSION
  const config = printMembership(open)
  net.vote(former.id, listener.id, encodeNotification({ ...vote, ...state, version, config }))
  const hears = (): boolean => versionOf(listener) === open.version
  await within(ensemble, 100, 'it goes by what it heard while it looks', hears)
  await ensemble.run(200)
  if (world.random.chance(50)) listener.end(false)
  await serve(ensemble, ...rest)
  net.heal()
  await serve(ensemble, listener)
  invariant(versionOf(listener) === before, 'what was never committed is forgotten')
  await ensemble.rest()
}

/**
 * Two reconfigs wait at a member that becomes the leader, and are prepared in the step in which it
 * begins to serve. The second must be refused: it is based on the same configuration as the first,
 * and would replace it in the quorums that the commit of the first needs.
 */
async function twoWaitingReconfigs(ensemble: Ensemble): Promise<void> {
  const former = leaderOf(ensemble)
  // With equal logs, the higher id wins the election.
  const successor = others(ensemble, former).at(-1)!
  const before = versionOf(successor)
  // The reconfigs are forwarded to a leader that never reads them. If the client sent them during
  // the election, they would stay in its socket, and arrive one by one afterwards.
  former.process?.pause()
  const client = ensemble.clients[successor.id - 1]
  for (const { id } of [former, successor]) client?.reconfigure(serverLine(id, 'participant'), null)
  await ensemble.run(200)
  former.keepOff(false)
  await ensemble.until('a reconfig is committed', () => versionOf(successor) > before)
  invariant(leaderOf(ensemble) === successor, 'the member with the reconfigs leads')
  const first = versionOf(successor)
  await ensemble.rest()
  invariant(versionOf(successor) === first, 'only the first reconfig is committed')
}

/**
 * A reconfig leaves two voters. One of them loses its disk and has not stored the reconfig, so it
 * waits for a vote of the demoted member. If none comes, the members ask for a decision, and
 * choosing the survivor must bring them back. In both cases no acknowledged write may be lost.
 */
async function diskLostAfterDemotion(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  const demoted = world.random.pick(others(ensemble, leaderOf(ensemble)))
  const victim = world.random.pick(others(ensemble, demoted))
  const [survivor] = others(ensemble, demoted, victim)
  await propose(ensemble, leaderOf(ensemble), 'observer', demoted)
  await ensemble.rest()
  // An observer repeats no vote from an earlier round than its own, and a restart resets the round.
  for (let election = 0; election < 4; election++) {
    leaderOf(ensemble).keepOff(false)
    await ensemble.run(1000)
    await ensemble.rest()
  }
  survivor.keepOff(false)
  victim.keepOff(true)
  victim.isHarmed = true
  victim.volume.become(new Volume())
  victim.config.forgetReconfigs()
  await ensemble.run(3000)
  start(survivor, victim)
  const isAsking = (): boolean => survivor.peer?.question?.text.includes('zk recover') === true
  await ensemble.until('the members serve or ask', () => victim.serving !== undefined || isAsking())
  if (isAsking()) {
    await recover(ensemble, survivor, [survivor])
    await serve(ensemble, ...machines)
    await recover(ensemble, survivor, [survivor, victim])
  }
  await ensemble.rest()
}

/**
 * Two voters are demoted while they are down. A third misses that commit, is synchronised while
 * they are being promoted again, and crashes. The three are a quorum of the first configuration and
 * of the last, but the other two are a quorum of the one in between, which is in force.
 */
async function skippedConfiguration(ensemble: Ensemble): Promise<void> {
  const { machines, net } = ensemble
  const leader = leaderOf(ensemble)
  const [late, near, ...demoted] = others(ensemble, leader) as [Machine, Machine, Machine, Machine]
  for (const machine of demoted) machine.keepOff(false)
  await ensemble.run(100)
  slowLog(near, 50)
  await propose(ensemble, leader, 'observer', ...demoted)
  const first = leader.peer!.lastSeenConfig.version
  await within(ensemble, 500, 'the follower has the reconfig', () => late.lastLogged >= first)
  const repair = net.add({ from: leader.id, to: late.id, effect: 'drop' })
  await within(ensemble, 500, 'it is committed', () => versionOf(near) === first)
  await ensemble.run(50)
  const before = leader.volume.copy()
  net.add({ from: leader.id, to: near.id, effect: 'drop' })
  slowLog(leader, 20_000)
  await propose(ensemble, leader, 'participant', ...demoted)
  net.breakLinks(leader.id, late.id)
  repair()
  const hasBoth = (): boolean => late.peer?.phase === 'acked' && late.lastLogged > first
  await within(ensemble, 3000, 'the follower has both reconfigs', hasBoth)
  for (const machine of machines) machine.keepOff(machine === leader)
  // A write that is not synced may survive the loss of power, so it is taken back here.
  for (const [path, file] of before.files) {
    if (path.includes('/log.')) leader.volume.files.set(path, file)
  }
  ensemble.heal()
  for (const { id: from } of [late, ...demoted]) {
    for (const { id: to } of [leader, near]) {
      net.cut(from, to)
      net.cut(to, from)
    }
  }
  await serve(ensemble, leader, near)
  await ensemble.run(10_000)
  invariant(late.serving === undefined, 'only the configuration in force serves')
  await ensemble.rest()
}

function skipping(isSnapshot: boolean): Partial<Scene> {
  return {
    size: { ...members(5, 0), timeoutsMs: [30_000] },
    settings: ['tickTime=2000', 'snapCount=1000', `forceSnapshotSync=${isSnapshot}`],
    seeds: 2,
  }
}

const FIVE = { size: members(5, 0) }

export const RECONFIGS: readonly Scene[] = [
  scene('1699: the quorum of a proposed configuration is lost', proposedQuorumLost, FIVE),
  scene('a reconfig that was never logged stays void', voidReconfig, FIVE),
  scene('one of two voters loses its disk after a demotion', diskLostAfterDemotion, { seeds: 6 }),
  scene('a follower is sent two reconfigs, and crashes', skippedConfiguration, skipping(false)),
  scene('a snapshot and an open reconfig, then a crash', skippedConfiguration, skipping(true)),
  scene('two reconfigs wait for a new leader', twoWaitingReconfigs),
  scene('an observer is promoted, and its vote is needed', promotedInNeed, {
    size: members(3, 1),
    settings: ['observerMasterPort=0'],
  }),
  scene('an observer of a follower is promoted, and its vote is needed', promotedInNeed, {
    size: members(3, 1),
    settings: ['observerMasterPort=2889'],
  }),
  scene('an observer is promoted, and all voters restart', promotedInLaterRound, {
    size: members(2, 1),
    settings: ['observerMasterPort=0'],
  }),
  scene('a learner knows a newer configuration than its leader', learnerKnowsNewerConfig, {
    size: members(5, 0),
  }),
  scene('an observer synchronises while a reconfig is open', openReconfigIsNotInForce, {
    size: members(3, 1),
    settings: ['syncLimit=20'],
  }),
  scene('a reconfig that was never committed is announced as committed', voidReconfigIsTold, {
    size: members(5, 3),
  }),
]
