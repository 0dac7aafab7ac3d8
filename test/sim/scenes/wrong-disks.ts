/**
 * Members start with a disk that is not theirs, or with an old copy. Everything that the serving
 * ensemble has acknowledged stays, members that serve never differ, and a disk that does not belong
 * is left alone or set aside.
 *
 * Most scenes here kill processes instead of cutting the power. A member syncs its record of
 * commits only once an epoch (node/storage/metadata/disk-records.ts), and without that record it
 * cannot tell that a disk is old.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import { MARKER_PATH, type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import { replaceDisk } from './disks.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  asks,
  epoch,
  leaderOf,
  listen,
  members,
  others,
  recover,
  scene,
  serve,
  start,
  stopAll,
  write,
} from './shared-steps.ts'

/** Longer than an empty member waits for voters that are silent. */
const LONG_WAIT_MS = 15_000
/** Long enough for every member to record what is committed. */
const RECORDED_MS = 3000

/** Writes transactions in `epochs` new epochs. */
async function grow(ensemble: Ensemble, epochs: number): Promise<void> {
  for (let i = 0; i < epochs; i++) {
    leaderOf(ensemble).end(false)
    await ensemble.rest()
    await write(ensemble, 3)
  }
  await ensemble.rest()
  await ensemble.run(RECORDED_MS)
}

function copies({ machines }: Ensemble): Volume[] {
  return machines.map(({ volume }) => volume.copy())
}

/** Starts the members in random order, up to three seconds apart. */
async function startApart(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  for (const machine of machines) world.after(world.random.int(3000), () => machine.start())
  await ensemble.run(3000)
}

/** The next election includes all members. */
async function startAgain(ensemble: Ensemble): Promise<void> {
  stopAll(ensemble)
  await startApart(ensemble)
  await ensemble.rest()
}

/** The clients create the znodes that they use: this ensemble has none. */
async function createZnodes(ensemble: Ensemble): Promise<void> {
  ensemble.workload.isOn = true
  await ensemble.until('they have znodes', () => ensemble.workload.isReady)
  ensemble.workload.isOn = false
}

/** A new ensemble on members 1 and 2. Their clients know nothing of the former one. */
async function startOver(ensemble: Ensemble, disks: readonly Volume[]): Promise<void> {
  stopAll(ensemble, false)
  ensemble.forget()
  const two = ensemble.machines.slice(0, 2)
  for (const [at, machine] of two.entries()) replaceDisk(machine, disks[at])
  start(...two)
  await serve(ensemble, ...two)
  await createZnodes(ensemble)
  await write(ensemble, 5)
}

/**
 * Two disks are empty or have lost their logs; the third has all data. What was acknowledged stays,
 * because the two hear the third.
 */
async function majorityLost(ensemble: Ensemble, loses: (disk: Volume) => Volume): Promise<void> {
  await grow(ensemble, 1)
  stopAll(ensemble, false)
  const left = ensemble.world.random.pick(ensemble.machines)
  for (const machine of others(ensemble, left)) replaceDisk(machine, loses(machine.volume.copy()))
  await startApart(ensemble)
  await ensemble.rest()
}

const LOGS = /\/log\./
const LOGS_AND_SNAPSHOTS = /\/(log|snapshot)\./

function without(disk: Volume, lost: RegExp): Volume {
  for (const path of disk.files.keys()) if (lost.test(path)) disk.remove(path)
  return disk
}

/**
 * Disks that were copied while the members ran: the record of what is committed is newer than the
 * log. Acknowledged writes are missing, so an administrator has to accept that.
 */
async function copiedWhileRunning(ensemble: Ensemble): Promise<void> {
  await grow(ensemble, 1)
  const old = copies(ensemble)
  await write(ensemble, 3)
  await ensemble.run(RECORDED_MS)
  const record = `${VERSION_DIR}/lastCommitted`
  for (const [at, machine] of ensemble.machines.entries()) {
    const copy = old[at]!
    const { files } = machine.volume
    const newer = files.get(record)
    invariant(newer !== undefined, 'a member records what is committed')
    copy.files.set(record, newer.copy())
    replaceDisk(machine, copy)
  }
  ensemble.forget()
  await startApart(ensemble)
  await asks(ensemble, ...ensemble.machines)
  await recover(ensemble, ensemble.machines[0]!)
  await ensemble.rest()
}

/**
 * Members 1 and 2 started over. Member 3 returns with the disk of the former ensemble: it stays
 * out, says why, and its disk does not change. When all start together, no member leads.
 */
async function ofFormer(ensemble: Ensemble, formerEpochs: number, epochs: number): Promise<void> {
  const [one, two, three] = ensemble.machines as [Machine, Machine, Machine]
  await grow(ensemble, formerEpochs)
  const fresh = new Volume()
  fresh.create(MARKER_PATH).sync()
  await startOver(ensemble, [fresh, fresh])
  for (let i = 0; i < epochs; i++) {
    one.end(false)
    await ensemble.run(1000)
    await serve(ensemble, one, two)
    await write(ensemble, 5)
  }
  const before = three.volume.copy()
  three.isHarmed = true
  three.start()
  await ensemble.run(LONG_WAIT_MS)
  await ensemble.settle([one, two])
  await asks(ensemble, three)
  // The member that stays out does not keep the others from their next election.
  leaderOf(ensemble).end(false)
  await ensemble.settle([one, two])
  stopAll(ensemble, false)
  start(one, two, three)
  await ensemble.run(LONG_WAIT_MS)
  await asks(ensemble, one, two, three)
  const changed = three.volume.differenceFrom(before)
  invariant(changed === undefined, 'a foreign disk is left alone', () => ({ changed }))
  if (ensemble.world.random.chance(50)) replaceDisk(three)
  else await recover(ensemble, two)
  await ensemble.rest()
}

function setEpochs({ volume }: Machine, accepted: number, current: number | undefined): void {
  const names = { acceptedEpoch: accepted, currentEpoch: current }
  for (const [name, value] of Object.entries(names)) {
    if (value === undefined) continue
    const file = volume.create(`${VERSION_DIR}/${name}`)
    file.write(
      Uint8Array.from(String(value), digit => digit.charCodeAt(0)),
      0,
    )
    file.sync()
  }
  volume.syncDir(VERSION_DIR)
}

/** Old data with newer epoch files. The others know everything that is on that disk. */
async function laterEpochFiles(ensemble: Ensemble, isReturning: boolean): Promise<void> {
  const one = ensemble.world.random.pick(ensemble.machines)
  const old = one.volume.copy()
  await grow(ensemble, 2)
  one.keepOff(false)
  await anotherLeads(ensemble, one)
  await write(ensemble, 3)
  const later = epoch(leaderOf(ensemble)) + 9
  replaceDisk(one, old)
  setEpochs(one, later, later)
  if (isReturning) one.start()
  await ensemble.run(isReturning ? LONG_WAIT_MS : RECORDED_MS)
  await startAgain(ensemble)
}

async function lastEpochAccepted(ensemble: Ensemble): Promise<void> {
  const one = ensemble.world.random.pick(ensemble.machines)
  one.keepOff(false)
  one.isHarmed = true
  setEpochs(one, 0x7fff_fffe, undefined)
  for (let i = 0; i < 3; i++) {
    await ensemble.rest()
    await write(ensemble, 3)
    stopAll(ensemble)
  }
  await ensemble.rest()
}

/**
 * A voter has promised a later epoch than the leader's, but the leader has a quorum without it: the
 * voter serves. When another voter is gone it counts again.
 */
async function promisedLater(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [one, other] = others(ensemble, leader) as [Machine, Machine]
  const before = epoch(leader)
  one.keepOff(false)
  setEpochs(one, before + 3, undefined)
  one.start()
  await serve(ensemble, one)
  invariant(epoch(leaderOf(ensemble)) === before, 'no epoch ended for it')
  await write(ensemble, 3)
  other.keepOff(false)
  await write(ensemble, 3)
  await ensemble.rest()
}

/**
 * Two of three members are restored from old copies and serve. The third has newer data, which is
 * set aside once a person has decided so.
 */
async function oldMajority(ensemble: Ensemble, epochs: number): Promise<void> {
  const three = ensemble.machines.at(-1)!
  await grow(ensemble, 1)
  const old = copies(ensemble)
  await grow(ensemble, epochs)
  await write(ensemble, 3)
  await ensemble.run(RECORDED_MS)
  await startOver(ensemble, old)
  const kept = listen(three, 'data is set aside')
  three.isHarmed = true
  three.start()
  await asks(ensemble, three)
  invariant(kept.length === 0, 'no member decides by itself')
  await recover(ensemble, leaderOf(ensemble))
  await ensemble.rest()
  invariant(kept.length > 0, 'what no other member has is set aside')
  await startAgain(ensemble)
}

/**
 * As above, but no client has written since, so the leader's history is a prefix of the third's.
 * Then the learner objects, not the election.
 */
async function idleOldMajority(ensemble: Ensemble): Promise<void> {
  const [one, two, three] = ensemble.machines as [Machine, Machine, Machine]
  await grow(ensemble, 1)
  const old = copies(ensemble)
  await write(ensemble, 3)
  await ensemble.run(RECORDED_MS)
  stopAll(ensemble, false)
  ensemble.forget()
  replaceDisk(one, old[0])
  replaceDisk(two, old[1])
  start(one, two)
  await serve(ensemble, one, two)
  const kept = listen(three, 'data is set aside')
  three.isHarmed = true
  three.start()
  await asks(ensemble, three)
  invariant(kept.length === 0, 'no member decides by itself')
  await recover(ensemble, leaderOf(ensemble))
  await createZnodes(ensemble)
  await ensemble.rest()
}

/** One voter is restored from an old copy: it gets what it lacks, and nothing is set aside. */
async function oldMinority(ensemble: Ensemble): Promise<void> {
  const one = ensemble.world.random.pick(ensemble.machines)
  const old = one.volume.copy()
  await grow(ensemble, 2)
  const kept = listen(one, 'data is set aside')
  replaceDisk(one, old)
  await ensemble.rest()
  invariant(kept.length === 0, 'nothing had to be set aside')
  await startAgain(ensemble)
}

/**
 * Leaves the files that Apache writes too. They do not tell whose data it is, or what was
 * committed.
 */
function asApache(disk: Volume): Volume {
  return without(disk, /\/(ensembleId|lastCommitted|incomplete)$/)
}

/**
 * The disks of an Apache ensemble. All but one lose files. Returns the member with the full disk.
 */
function loseOfApache({ machines, world }: Ensemble, lost: RegExp): Machine {
  const left = world.random.pick(machines)
  for (const machine of machines) {
    const disk = asApache(machine.volume.copy())
    replaceDisk(machine, machine === left ? disk : without(disk, lost))
  }
  return left
}

/** Without records, two members wait for the third, which leads. */
async function majorityOfApacheLost(ensemble: Ensemble, lost: RegExp): Promise<void> {
  await grow(ensemble, 1)
  stopAll(ensemble, false)
  loseOfApache(ensemble, lost)
  await startApart(ensemble)
  await ensemble.rest()
}

/** Two members have only epoch files, which are later than the backup of the third. It leads. */
async function oldBackup(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  const backup = asApache(world.random.pick(machines).volume.copy())
  await grow(ensemble, 2)
  stopAll(ensemble, false)
  replaceDisk(loseOfApache(ensemble, LOGS_AND_SNAPSHOTS), backup)
  ensemble.forget()
  await startApart(ensemble)
  await ensemble.rest()
}

/** Two members have lost everything and serve already. The third keeps a copy of all data. */
async function fullDiskIsLate(ensemble: Ensemble, lost: RegExp): Promise<void> {
  await write(ensemble, 5)
  stopAll(ensemble, false)
  const left = loseOfApache(ensemble, lost)
  ensemble.forget()
  const two = others(ensemble, left)
  start(...two)
  await serve(ensemble, ...two)
  const kept = listen(left, 'data is set aside')
  left.start()
  await ensemble.run(LONG_WAIT_MS, () => left.serving !== undefined)
  if (left.serving === undefined) {
    await asks(ensemble, left)
    await recover(ensemble, leaderOf(ensemble))
  }
  await serve(ensemble, left)
  invariant(kept.length > 0, 'the only copy is set aside')
  await createZnodes(ensemble)
  await ensemble.rest()
}

/**
 * A copy of the ensemble has gone on elsewhere, for more epochs. One of its disks comes back while
 * all members are off. The others do not follow it: that would undo what they have acknowledged.
 */
async function disksOfTwoFutures(
  ensemble: Ensemble,
  change: (disk: Volume) => Volume,
): Promise<void> {
  await grow(ensemble, 1)
  const before = copies(ensemble)
  await grow(ensemble, 3)
  const foreign = ensemble.machines[0]!.volume.copy()
  stopAll(ensemble, false)
  ensemble.forget()
  for (const [at, machine] of ensemble.machines.entries()) replaceDisk(machine, before[at])
  await startApart(ensemble)
  await ensemble.rest()
  await write(ensemble, 5)
  await ensemble.run(RECORDED_MS)
  stopAll(ensemble, false)
  ensemble.forget()
  const harmed = ensemble.world.random.pick(ensemble.machines)
  replaceDisk(harmed, foreign)
  for (const machine of ensemble.machines) machine.volume.become(change(machine.volume.copy()))
  await startApart(ensemble)
  await asks(ensemble, harmed)
  await recover(ensemble, others(ensemble, harmed)[0])
  await ensemble.rest()
  await startAgain(ensemble)
}

/** A disk was emptied, except for epoch files that are later than those of the others. */
async function onlyLaterEpochFiles(ensemble: Ensemble): Promise<void> {
  const one = ensemble.world.random.pick(ensemble.machines)
  replaceDisk(one)
  const later = epoch(await anotherLeads(ensemble, one)) + 9
  setEpochs(one, later, later)
  await ensemble.rest()
  await startAgain(ensemble)
}

export const WRONG_DISKS: readonly Scene[] = [
  scene('two of three disks are empty', ensemble => majorityLost(ensemble, () => new Volume())),
  scene('two of three have lost their logs', ensemble =>
    majorityLost(ensemble, disk => without(disk, LOGS)),
  ),
  scene('a lone voter with an unclean copy', copiedWhileRunning, {
    size: members(1, 0),
    settings: ['standaloneEnabled=false'],
  }),
  scene('every voter with an unclean copy', copiedWhileRunning),
  scene('a former member returns, of a later epoch', ensemble => ofFormer(ensemble, 4, 0)),
  scene('a former member returns, of an earlier epoch', ensemble => ofFormer(ensemble, 0, 4)),
  scene('a former member returns, of any epoch', ensemble => {
    return ofFormer(ensemble, 2, ensemble.world.random.int(4))
  }),
  scene('old data under later epoch files', ensemble => laterEpochFiles(ensemble, true)),
  scene('the same, and all start together', ensemble => laterEpochFiles(ensemble, false)),
  scene('later epoch files and no data', onlyLaterEpochFiles),
  scene('acceptedEpoch is the last but one', lastEpochAccepted),
  scene('a later epoch was promised', promisedLater),
  scene('an old majority, then a newer member', ensemble => oldMajority(ensemble, 2)),
  scene('an old majority, and zxids are used again', ensemble => oldMajority(ensemble, 1)),
  scene('an old majority in the same epoch', ensemble => oldMajority(ensemble, 0)),
  scene('an old majority without new writes', idleOldMajority),
  scene('an old copy in one voter', oldMinority),
  scene('Apache disks: two of three have only epochs', ensemble => {
    return majorityOfApacheLost(ensemble, LOGS_AND_SNAPSHOTS)
  }),
  scene('Apache disks: two of three have lost their logs', ensemble => {
    return majorityOfApacheLost(ensemble, LOGS)
  }),
  scene('Apache disks: a backup in one, later epochs in two', oldBackup),
  scene('Apache disks: two are empty, the full one is late', ensemble => {
    return fullDiskIsLate(ensemble, /./)
  }),
  scene('Apache disks: two have only epochs, the full one is late', ensemble => {
    return fullDiskIsLate(ensemble, LOGS_AND_SNAPSHOTS)
  }),
  scene('a disk of another future', ensemble => disksOfTwoFutures(ensemble, disk => disk), {
    settings: ['forceSnapshotSync=true'],
  }),
  scene('Apache disks of two futures', ensemble => disksOfTwoFutures(ensemble, asApache), {
    settings: ['forceSnapshotSync=true'],
  }),
]
