/** Disks that fail, hang, or were lost while members were down. Numbers are ZOOKEEPER tickets. */
import { invariant } from '../../../lib/base/invariant.ts'
import { dataDirs } from '../../../node/storage/file-names.ts'
import { PURGE_RETAIN_MIN, purgeOldFiles } from '../../../node/storage/purge.ts'
import type { Ensemble } from '../ensemble.ts'
import { DATA_DIR, type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  ask,
  breakLinks,
  epoch,
  isolate,
  leaderOf,
  listen,
  members,
  others,
  scene,
  serve,
  slowLog,
  start,
  stopAll,
  write,
} from './shared-steps.ts'

const FOR_EVER_MS = 1e9

/** The member is stopped, and its disk is replaced. */
export function replaceDisk(machine: Machine, volume: Volume = new Volume()): void {
  machine.keepOff(true)
  machine.isHarmed = true
  machine.volume.become(volume)
}

/** A snapshot of everything that the member has loaded. Resolves with its path. */
async function takeSnapshot(ensemble: Ensemble, { server }: Machine): Promise<string> {
  let path = ''
  server?.snapshots.take().then(
    file => {
      path = file.path
    },
    () => undefined,
  )
  await ensemble.until('the snapshot is written', () => path !== '')
  return path
}

/**
 * The member is off and alone. It writes a snapshot of all that it has, even of what was never
 * committed.
 */
export async function addSnapshot(ensemble: Ensemble, machine: Machine): Promise<string> {
  machine.start()
  await ensemble.until('it looks', () => machine.peer?.phase === 'looking')
  const path = await takeSnapshot(ensemble, machine)
  machine.keepOff(false)
  return path
}

/**
 * The member is off and alone. All that it has moves to one snapshot, even what was never
 * committed.
 */
async function moveToSnapshot(ensemble: Ensemble, machine: Machine): Promise<void> {
  const path = await addSnapshot(ensemble, machine)
  const { volume } = machine
  const files = [...volume.files.keys()].filter(name => /\/(log|snapshot)\./.test(name))
  for (const name of files) if (name !== path) volume.remove(name)
  volume.syncDir(VERSION_DIR)
}

/** One member lost its disk: it takes no part in elections and is synchronised (2325, 3056). */
async function lostDisk(ensemble: Ensemble): Promise<void> {
  const lost = leaderOf(ensemble)
  replaceDisk(lost)
  lost.start()
  await ensemble.rest()
  invariant(!lost.isLeading, 'a member that has lost its disk does not lead')
}

/**
 * Two of three lost their disks, and the third is down: committed transactions may be lost. With
 * `db.autocreate=false` the two do not begin anew, however long they wait.
 */
async function lostQuorum(ensemble: Ensemble): Promise<void> {
  const [first, second] = ensemble.machines as [Machine, Machine, Machine]
  stopAll(ensemble)
  replaceDisk(first)
  replaceDisk(second)
  for (const { config } of ensemble.machines) config.add('db.autocreate=false')
  start(first, second)
  ensemble.workload.isOn = true
  await ensemble.run(30_000)
  invariant(!first.isLeading && !second.isLeading, 'no quorum of members with a history')
  stopAll(ensemble)
  for (const { config } of ensemble.machines) config.add('db.autocreate=true')
  await ensemble.rest()
}

/**
 * A leader is cut off before it has proposed anything, and its follower loses the epoch files. The
 * third member has never heard of that epoch. The same epoch must not begin a second time.
 */
async function lostPromise(ensemble: Ensemble): Promise<void> {
  const [forgetful, third, old] = ensemble.machines as [Machine, Machine, Machine]
  stopAll(ensemble, false)
  start(forgetful, old)
  await ensemble.until('it leads', () => old.isLeading && forgetful.serving !== undefined)
  isolate(ensemble, old)
  forgetful.keepOff(false)
  for (const name of ['acceptedEpoch', 'currentEpoch']) {
    forgetful.volume.remove(`${VERSION_DIR}/${name}`)
  }
  forgetful.volume.syncDir(VERSION_DIR)
  start(forgetful, third)
  await anotherLeads(ensemble, old)
  await write(ensemble, 3)
  await ensemble.rest()
}

/**
 * The leader logs `count` proposals that no other member gets, and is stopped after `ms`. Then only
 * a snapshot has them.
 */
async function strandInSnapshot(ensemble: Ensemble, count: number, ms: number): Promise<Machine> {
  const leader = leaderOf(ensemble)
  isolate(ensemble, leader)
  ask(ensemble, leader, count)
  await ensemble.run(ms)
  leader.keepOff(false)
  breakLinks(ensemble, leader)
  await moveToSnapshot(ensemble, leader)
  ensemble.net.heal()
  return leader
}

/**
 * The transactions to truncate are in the only snapshot, so the member asks for a new one (3701,
 * 4837).
 */
async function nothingToCutBackTo(ensemble: Ensemble): Promise<void> {
  const old = await strandInSnapshot(ensemble, 3, 60)
  await anotherLeads(ensemble, old)
  const roles = listen(old, 'role')
  old.start()
  await serve(ensemble, old)
  const isAsked = roles.some(({ reason }) => String(reason).includes('asks for everything'))
  invariant(isAsked, 'the log could not be cut')
  old.end(true)
  await ensemble.rest()
}

/**
 * The same, and live proposals follow the TRUNC at once. They continue a history that this member
 * does not have and must not reach its disk: a restart would read them and the transactions that it
 * could not truncate as one history.
 */
async function refusedCut(ensemble: Ensemble): Promise<void> {
  const { workload } = ensemble
  const stale = await strandInSnapshot(ensemble, 4, 40)
  const syncs = listen(await anotherLeads(ensemble, stale), 'sync')
  slowLog(stale, 15)
  stale.device.slowestMs = 20
  const roles = listen(stale, 'role')
  stale.start()
  await ensemble.until('it is told to cut', () => syncs.some(({ kind }) => kind === 'trunc'))
  workload.everyMs = 5
  workload.isOn = true
  await ensemble.until('it cannot', () =>
    roles.some(({ reason }) => String(reason).includes('cannot be cut')),
  )
  isolate(ensemble, stale)
  await ensemble.run(100)
  stale.keepOff(true)
  await ensemble.rest()
}

/** A write fails on a follower while the others commit it (4882): no gap, no false ack. */
async function failedWrite(ensemble: Ensemble): Promise<void> {
  const [follower] = others(ensemble, leaderOf(ensemble))
  const { process } = follower
  follower.device.errorPercent = 100
  await write(ensemble, 10)
  await ensemble.until('it has stopped', () => follower.process !== process)
  await ensemble.rest()
  follower.end(true)
  await ensemble.rest()
}

/** A write fails on the leader (2247, 4203): it stops, and another member takes over. */
async function failedWriteOfLeader(ensemble: Ensemble): Promise<void> {
  const old = leaderOf(ensemble)
  const before = epoch(old)
  old.device.errorPercent = 100
  ask(ensemble, old, 1)
  await anotherLeads(ensemble, old)
  await ensemble.rest()
  invariant(epoch(leaderOf(ensemble)) > before, 'a new epoch began')
}

/**
 * A follower's disk hangs while the others commit. The follower still answers pings and would count
 * as synchronised, until the other follower restarts and the quorum is lost.
 */
async function hungDisk(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [hung] = others(ensemble, leader)
  slowLog(hung, FOR_EVER_MS)
  ensemble.workload.isOn = true
  await ensemble.until('it no longer counts', () => {
    const learners = leader.peer?.learners ?? []
    return !learners.some(({ id, isSynced }) => id === hung.id && isSynced)
  })
  invariant(leader.isLeading, 'the others go on')
  hung.keepOff(false)
  await ensemble.rest()
}

/**
 * A member was down while the others wrote, took snapshots, removed their logs and started again.
 * None of them remembers where that member's log ends.
 */
async function farBehind(ensemble: Ensemble): Promise<void> {
  const { machines } = ensemble
  const behind = machines.at(-1)!
  behind.keepOff(false)
  for (let i = 0; i < PURGE_RETAIN_MIN + 2; i++) {
    await write(ensemble, 10)
    for (const machine of others(ensemble, behind)) await takeSnapshot(ensemble, machine)
  }
  for (const { disk } of others(ensemble, behind)) {
    if (disk !== undefined)
      purgeOldFiles(disk, dataDirs(DATA_DIR), PURGE_RETAIN_MIN).catch(() => undefined)
  }
  await ensemble.run(100)
  for (const machine of others(ensemble, behind)) machine.end(false)
  const syncs = listen(behind, 'sync')
  await ensemble.rest()
  invariant(
    syncs.some(({ kind }) => kind === 'snap'),
    'it got a snapshot',
  )
}

/**
 * All processes are killed while they write, so a part of that is in their files and was never
 * synced. They start again and go on from there. Then the power is lost.
 */
async function killedThenDark(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  const losses = machines.map(machine => listen(machine, 'the disk has lost transactions'))
  for (let turn = 0; turn < 4; turn++) {
    for (const machine of machines) slowLog(machine, 5)
    for (let i = 0; i < 10; i++) {
      ask(ensemble, leaderOf(ensemble), 3)
      await ensemble.run(world.random.int(4))
    }
    stopAll(ensemble, false)
    await ensemble.rest()
    stopAll(ensemble)
    await ensemble.rest()
  }
  invariant(losses.flat().length === 0, 'no member has lost a part of its log')
}

export const DISKS: readonly Scene[] = [
  scene('2325, 3056: a disk is lost', lostDisk),
  // In ZOOKEEPER-2325, 3056, 3644 and 3781, a member that had lost its snapshots started empty and
  // overwrote the others.
  scene('2325: a quorum of disks is lost', lostQuorum),
  scene('the epoch files are lost', lostPromise),
  // In ZOOKEEPER-4837 and 1549, truncated transactions returned from a snapshot.
  scene('3701, 4837: no snapshot old enough for a truncation', nothingToCutBackTo, {
    settings: ['forceSnapshotSync=false'],
  }),
  scene('a refused TRUNC, followed by live proposals', refusedCut, {
    settings: ['forceSnapshotSync=false'],
  }),
  scene('4882: a write fails on a follower', failedWrite),
  scene('2247: a write fails on the leader', failedWriteOfLeader),
  scene('a follower whose disk hangs', hungDisk),
  scene('processes are killed, and then the power is lost', killedThenDark, {
    settings: ['snapCount=1000'],
  }),
  scene('far behind', farBehind, {
    size: members(3, 1),
    historyCount: 3,
    settings: ['snapCount=10'],
  }),
]
