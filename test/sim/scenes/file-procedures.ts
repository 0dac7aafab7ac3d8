/**
 * Every procedure in which a member changes more than one file. Each is first played with all of
 * its crash points (`CrashPoints`). It is then repeated with a failure of its first file operation,
 * of its second, and so on. After each failure, the member must come back by itself.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import type { ConfigPlace } from '../machine/config-files.ts'
import type { Machine } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  ask,
  breakLinks,
  connected,
  isolate,
  leaderOf,
  members,
  others,
  scene,
  serve,
  slowLog,
  write,
} from './shared-steps.ts'

/**
 * Prepares the ensemble, calls `begin` with the member whose files are about to change, and starts
 * the procedure. It needn't wait for the end.
 */
type Procedure = (ensemble: Ensemble, begin: (member: Machine) => void) => Promise<void>

/** Long enough for each procedure, after the member serves. */
const AFTERMATH_MS = 60

async function sweep(ensemble: Ensemble, procedure: Procedure): Promise<void> {
  const { crashPoints, workload } = ensemble
  // In the first round, nothing fails.
  for (let failsAfter = -1; ; failsAfter++) {
    await connected(ensemble)
    let member: Machine | undefined
    await procedure(ensemble, machine => {
      member = machine
      machine.device.failsAfter = failsAfter < 0 ? undefined : failsAfter
      crashPoints.only = [machine]
      // A failure mostly leaves one of the states of the first round.
      crashPoints.share = failsAfter < 0 ? 1 : 0.1
    })
    invariant(member !== undefined, 'the procedure has begun')
    const { device } = member
    await serve(ensemble, member)
    await ensemble.run(AFTERMATH_MS)
    const hasFailed = failsAfter >= 0 && device.failsAfter === undefined
    if (hasFailed) member.end(ensemble.world.random.chance(50))
    crashPoints.share = 0
    workload.isOn = true
    await ensemble.rest()
    member.isHarmed = false
    if (failsAfter < 0) invariant(crashPoints.tried > 3, 'crash points were tried')
    else if (!hasFailed) return invariant(failsAfter > 3, 'several operations have failed')
  }
}

function followerOf(ensemble: Ensemble): Machine {
  return others(ensemble, leaderOf(ensemble)).find(({ peer }) => peer?.role === 'following')!
}

/** Proposes the same members again, which is a reconfig like any other. */
async function propose(ensemble: Ensemble, leader: Machine): Promise<bigint> {
  const seen = (): bigint => leader.peer?.lastSeenConfig.version ?? 0n
  const before = seen()
  ensemble.clients[leader.id - 1]?.reconfigure(serverLine(1, 'participant'), null)
  await ensemble.until('a reconfig is proposed', () => seen() > before)
  return seen()
}

async function reconfigure(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  await ensemble.until('its client is there', () => ensemble.clients[leader.id - 1]!.canAsk)
  const version = await propose(ensemble, leader)
  await ensemble.until('it is committed', () => leader.peer?.committedConfig.version === version)
}

function reconfigAt(choose: (ensemble: Ensemble) => Machine): Procedure {
  return async (ensemble, begin) => {
    begin(choose(ensemble))
    await propose(ensemble, leaderOf(ensemble))
    await ensemble.run(AFTERMATH_MS)
  }
}

const catchUpOnReconfigs: Procedure = async (ensemble, begin) => {
  const member = followerOf(ensemble)
  member.keepOff(false)
  await reconfigure(ensemble)
  await write(ensemble, 3)
  await reconfigure(ensemble)
  begin(member)
  member.start()
}

/**
 * A leader logs a reconfig that reaches no other member, and returns after the others have gone on.
 */
function dropOwnReconfig(writes: number): Procedure {
  return async (ensemble, begin) => {
    const member = leaderOf(ensemble)
    isolate(ensemble, member)
    ask(ensemble, member, 2)
    await propose(ensemble, member)
    await ensemble.run(30)
    member.keepOff(false)
    breakLinks(ensemble, member)
    ensemble.net.heal()
    await anotherLeads(ensemble, member)
    if (writes > 0) await write(ensemble, writes)
    begin(member)
    member.start()
  }
}

const refill: Procedure = async (ensemble, begin) => {
  const member = followerOf(ensemble)
  await write(ensemble, 3)
  await ensemble.run(20)
  member.keepOff(true)
  member.isHarmed = true
  member.isEmptied = true
  member.volume.become(new Volume())
  begin(member)
  member.start()
}

/**
 * A member's only snapshot has proposals that are never committed, and an older one replaces it.
 */
function replaceNewerSnapshot(firstTry: 'snapshot' | 'TRUNC'): Procedure {
  return async (ensemble, begin) => {
    const former = leaderOf(ensemble)
    for (const machine of ensemble.machines) {
      machine.config.add(`forceSnapshotSync=${machine === former || firstTry === 'snapshot'}`)
    }
    const [member, ...rest] = others(ensemble, former)
    isolate(ensemble, former)
    ask(ensemble, former, 3)
    await ensemble.run(30)
    for (const machine of ensemble.machines) machine.keepOff(false)
    ensemble.net.heal()
    // The third member of the quorum promises, but never gets the history.
    const promiser = rest[0]!
    for (const machine of [former, member, promiser]) machine.start()
    await ensemble.until('a quorum has promised', () => former.peer?.phase === 'entering')
    promiser.keepOff(false)
    await ensemble.until('it has the snapshot', () => member.peer?.phase === 'acked')
    for (const machine of [former, member]) machine.keepOff(false)
    for (const machine of rest) machine.start()
    await serve(ensemble, ...rest)
    begin(member)
    member.start()
    if (firstTry === 'snapshot') return
    // The member still needs a snapshot when it makes its promise to the next leader.
    const leader = leaderOf(ensemble)
    await ensemble.until('it is sent TRUNC', () => member.isLogging)
    leader.end(false)
  }
}

/** `zk recover` with the same voters. The administrator repeats it if the member ends meanwhile. */
async function recover(ensemble: Ensemble, chosen: Machine): Promise<void> {
  for (;;) {
    let isDone = false
    await ensemble.until('it runs', () => (chosen.peer?.phase ?? 'stopped') !== 'stopped')
    const { process } = chosen
    void chosen.server?.ensemble?.admin.recover(undefined).then(() => {
      isDone = true
    })
    await ensemble.until('it answers', () => isDone || chosen.process !== process)
    if (isDone) return
  }
}

const beChosen: Procedure = async (ensemble, begin) => {
  const member = leaderOf(ensemble)
  begin(member)
  await recover(ensemble, member)
}

/** A recovery chooses a member that has missed writes, so the others lose snapshots and logs. */
const yieldToOlderDisk: Procedure = async (ensemble, begin) => {
  const chosen = followerOf(ensemble)
  const rest = others(ensemble, chosen)
  chosen.keepOff(false)
  await write(ensemble, 25)
  // The member that gets a snapshot loses its older files.
  rest[0].end(false)
  await ensemble.settle(rest)
  for (const machine of rest) machine.keepOff(false)
  ensemble.forget()
  for (const machine of ensemble.machines) machine.isHarmed = true
  chosen.start()
  await recover(ensemble, chosen)
  begin(rest[0])
  for (const machine of rest) machine.start()
  await serve(ensemble, ...ensemble.machines)
  ensemble.forget()
}

/** The files of a follower are deleted while a reconfig is open, and it saves them again. */
const saveWithOpenReconfig: Procedure = async (ensemble, begin) => {
  const member = followerOf(ensemble)
  const rest = others(ensemble, member)
  for (const machine of rest) slowLog(machine, 20_000)
  const version = await propose(ensemble, leaderOf(ensemble))
  await ensemble.until('it has the reconfig', () => member.lastLogged >= version)
  await ensemble.run(30)
  for (const machine of rest) machine.keepOff(false)
  member.isHarmed = true
  member.volume.become(new Volume())
  const { view } = member.server!
  await ensemble.until('it notices', () => view.lostFiles !== undefined)
  begin(member)
  const { process } = member
  let isSaved = false
  const save = (): void => {
    view.snapshots.save().then(() => {
      isSaved = true
    }, save)
  }
  save()
  await ensemble.until('it has saved', () => isSaved || member.process !== process)
  member.isHarmed = !isSaved
  await ensemble.run(AFTERMATH_MS)
  for (const machine of rest) {
    slowLog(machine, 0)
    machine.start()
  }
}

const snapshotAndPurge: Procedure = async (ensemble, begin) => {
  const member = followerOf(ensemble)
  await write(ensemble, 3)
  begin(member)
  member.server?.snapshots.take().catch(() => undefined)
  await ensemble.run(AFTERMATH_MS)
  // A start purges.
  member.stop()
  await ensemble.run(AFTERMATH_MS)
}

const DIFF = ['forceSnapshotSync=false', 'snapshotSizeFactor=100', 'snapCount=1000']
const SNAP = ['forceSnapshotSync=true', 'snapCount=1000']

function swept(
  name: string,
  procedure: Procedure,
  settings: readonly string[],
  configPlace: ConfigPlace,
  size: Scene['size'] = members(3, 0),
): Scene {
  return scene(`every file operation: ${name}`, ensemble => sweep(ensemble, procedure), {
    settings,
    configPlace,
    // Sessions that outlive each round cause no transactions of their own.
    size: { ...size, timeoutsMs: [4000] },
    historyCount: 3,
    seeds: 1,
  })
}

const observerOf = ({ machines }: Ensemble): Machine => machines.at(-1)!

export const FILE_PROCEDURES: readonly Scene[] = [
  swept('a leader commits a reconfig', reconfigAt(leaderOf), DIFF, 'with the data'),
  swept('a follower logs a reconfig', reconfigAt(followerOf), DIFF, 'apart'),
  swept('an observer logs a reconfig', reconfigAt(observerOf), DIFF, 'read-only', members(3, 1)),
  swept('a DIFF has two reconfigs', catchUpOnReconfigs, DIFF, 'apart'),
  swept('a snapshot hides two reconfigs', catchUpOnReconfigs, SNAP, 'with the data'),
  swept('TRUNC removes a reconfig', dropOwnReconfig(0), DIFF, 'apart'),
  swept('a shorter snapshot removes a reconfig', dropOwnReconfig(0), SNAP, 'read-only'),
  swept('a longer snapshot removes a reconfig', dropOwnReconfig(3), SNAP, 'with the data'),
  swept(
    'a snapshot replaces a newer one',
    replaceNewerSnapshot('snapshot'),
    SNAP,
    'with the data',
    members(5, 0),
  ),
  swept('TRUNC cannot cut a snapshot', replaceNewerSnapshot('TRUNC'), DIFF, 'apart', members(5, 0)),
  swept('a DIFF fills an emptied disk', refill, DIFF, 'apart'),
  swept('a snapshot fills an emptied disk', refill, SNAP, 'apart'),
  swept('a recovery chooses the member', beChosen, DIFF, 'apart'),
  swept(
    'a recovery chooses an older disk',
    yieldToOlderDisk,
    ['forceSnapshotSync=true', 'snapCount=10'],
    'with the data',
  ),
  swept('deleted files are saved during a reconfig', saveWithOpenReconfig, DIFF, 'read-only'),
  swept(
    'a snapshot, a stop and a purge',
    snapshotAndPurge,
    [...DIFF, 'autopurge.purgeInterval=1'],
    'with the data',
  ),
]
