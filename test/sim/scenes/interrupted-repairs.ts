/**
 * A member is interrupted while its files are being repaired or replaced, and then has to start
 * from them. Each scene checks for the harm itself, and not for its cause.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { findMember } from '../../../lib/wire/config-string.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import { listOf } from '../machine/files.ts'
import { type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import {
  asks,
  isolate,
  leaderOf,
  members,
  others,
  recover,
  scene,
  serve,
  start,
  stopAll,
  within,
  write,
} from './shared-steps.ts'

const DIFF = ['forceSnapshotSync=false', 'snapshotSizeFactor=100', 'snapCount=1000']
const LONG = { timeoutsMs: [30_000] }
/** Long enough for every member to record what is committed. */
const RECORDED_MS = 1000

function historyFiles(volume: Volume): readonly string[] {
  return [...listOf(volume, 'snapshot'), ...listOf(volume, 'log')]
}

function hasReceivedSnapshot({ volume }: Machine): boolean {
  return [...volume.files.keys()].some(path => /\/received\..*(?<!\.tmp)$/.test(path))
}

/**
 * A member is killed at each step of the installation of a snapshot. An administrator then replaces
 * its logs and snapshots with those of a backup, and leaves the other files alone.
 */
async function backupBesideReceivedSnapshot(ensemble: Ensemble): Promise<void> {
  for (let steps = 0; ; steps++) {
    const [member] = others(ensemble, leaderOf(ensemble))
    const { volume } = member
    await write(ensemble, 3)
    await ensemble.rest()
    await ensemble.run(100)
    const [backup, backupEnd] = [volume.copy(), member.lastLogged]
    member.keepOff(false)
    await write(ensemble, 3)
    member.start()
    await ensemble.until('it has stored the snapshot', () => hasReceivedSnapshot(member))
    const stopAt = volume.nameChanges + steps
    await ensemble.until('the next step', () => volume.nameChanges >= stopAt)
    if (!hasReceivedSnapshot(member)) return invariant(steps > 1, 'there are several steps')
    member.keepOff(false)
    member.isHarmed = true
    for (const path of historyFiles(volume)) volume.remove(path)
    for (const path of historyFiles(backup)) {
      volume.create(path).writeAndSync(backup.find(path).content, 0)
    }
    volume.syncDir(VERSION_DIR)
    isolate(ensemble, member)
    member.start()
    await ensemble.until('it has started', () => member.peer?.phase === 'looking')
    invariant(member.lastLogged === backupEnd, 'a member starts with the backup that it was given')
    await ensemble.rest()
  }
}

/**
 * Every voter has lost acknowledged writes, so they wait for an administrator. Their files are
 * deleted meanwhile, and they save what they have.
 */
async function saveWithHole(ensemble: Ensemble): Promise<void> {
  const { machines } = ensemble
  await write(ensemble, 10)
  await ensemble.run(RECORDED_MS)
  stopAll(ensemble, false)
  ensemble.forget()
  for (const machine of machines) {
    machine.isHarmed = true
    const log = machine.volume.find(listOf(machine.volume, 'log').at(-1)!)
    // This is in the checksum of the first record.
    log.flip(22, 0)
  }
  start(...machines)
  await asks(ensemble, ...machines)
  for (const { volume } of machines) volume.become(new Volume())
  const views = machines.map(({ server }) => server!.view)
  await ensemble.until('they notice', () => views.every(view => view.lostFiles !== undefined))
  for (const view of views) void view.snapshots.save()
  await ensemble.until('they have saved', () => views.every(view => view.lostFiles === undefined))
  stopAll(ensemble, false)
  // The last commit would show the loss too, but Apache's data has no such record.
  if (ensemble.world.random.chance(50)) {
    for (const { volume } of machines) volume.remove('/data/version-2/lastCommitted')
  }
  start(...machines)
  const isServing = await ensemble.run(15_000, () => machines.some(({ serving }) => serving))
  invariant(!isServing, 'only an administrator gives up acknowledged writes')
  await recover(ensemble, machines[0]!)
  await serve(ensemble, ...machines)
}

/**
 * One voter stays down. The other learner is killed while it stores the history of a recovery,
 * after the chosen member has begun a new epoch. The two are a quorum, and have lost nothing since.
 */
async function neededLearnerOfRecovery(ensemble: Ensemble): Promise<void> {
  const chosen = leaderOf(ensemble)
  const [learner, absent] = others(ensemble, chosen) as [Machine, Machine]
  learner.keepOff(false)
  await write(ensemble, 3)
  absent.keepOff(false)
  await ensemble.until('the quorum is lost', () => chosen.peer?.phase === 'looking')
  await recover(ensemble, chosen)
  learner.start()
  await ensemble.until('the learner stores the history', () => learner.isLogging)
  const stopAt = learner.volume.nameChanges + 2 + ensemble.world.random.int(3)
  await ensemble.until('it has begun', () => learner.volume.nameChanges >= stopAt)
  learner.keepOff(false)
  await ensemble.until('the chosen member gives up', () => chosen.peer?.phase === 'looking')
  learner.start()
  await serve(ensemble, chosen, learner)
  await ensemble.rest()
}

async function commitReconfig(
  ensemble: Ensemble,
  joining: string | null,
  leaving: string | null,
): Promise<bigint> {
  const leader = leaderOf(ensemble)
  const client = ensemble.clients[leader.id - 1]!
  const version = (): bigint => leader.peer!.committedConfig.version
  const before = version()
  await ensemble.until('its client is there', () => client.isConnected)
  client.reconfigure(joining, leaving)
  await ensemble.until('the reconfig is committed', () => version() > before)
  return version()
}

/**
 * A voter is removed and added again while it is down. A leader that doesn't name its committed
 * configuration sends it both reconfigs, and it is killed while it logs them.
 */
async function removedAndAddedAgain(ensemble: Ensemble): Promise<void> {
  const [apache, two, three, four] = ensemble.machines as [Machine, Machine, Machine, Machine]
  const member = ensemble.machines.at(-1)!
  // The Apache member has the lowest id, so it needs the longest log to become the leader.
  for (const machine of [three, four]) machine.keepOff(false)
  await write(ensemble, 3)
  for (const machine of [two, member]) machine.keepOff(false)
  start(three, four)
  await ensemble.until('the Apache member leads', () => apache.isLeading)
  two.start()
  await serve(ensemble, two, three, four)
  await commitReconfig(ensemble, null, String(member.id))
  const added = await commitReconfig(ensemble, serverLine(member.id, 'participant'), null)
  member.start()
  await ensemble.until('it has the history', () => member.peer?.phase === 'acked')
  member.keepOff(false)
  // `read` plays the administrator who mends the zoo.cfg of a member that can't start.
  const files = member.config.volume.copy()
  member.config.read()
  const mended = member.config.volume.differenceFrom(files)
  invariant(mended === undefined, 'a voter can start with its own files', () => ({ mended }))
  member.start()
  await ensemble.until('it votes again', () => member.peer?.role === 'following')
  await serve(ensemble, member)
  const { committedConfig } = member.peer!
  invariant(committedConfig.version === added, 'it has the configuration in force')
  invariant(findMember(committedConfig, member.id)?.role === 'participant', 'it is a voter')
  await ensemble.rest()
}

/**
 * Only the voters know of the reconfig that promotes an observer. They start together with it, and
 * wait a while for a second observer that stays down. The promoted one gives up its leader sooner
 * than that, and begins a new round.
 */
async function coldStartWithPromotion(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [observer, absent] = ensemble.machines.slice(-2) as [Machine, Machine]
  const followers = others(ensemble, leader, observer, absent)
  const { version } = leader.peer!.committedConfig
  ensemble.clients[leader.id - 1]!.reconfigure(serverLine(observer.id, 'participant'), null)
  await ensemble.until('it is proposed', () => leader.peer!.lastSeenConfig.version > version)
  for (const { id } of followers) ensemble.net.cut(id, leader.id)
  await ensemble.run(100)
  stopAll(ensemble, false)
  ensemble.net.heal()
  start(...others(ensemble, absent))
  await within(ensemble, 10_000, 'a member leads', () =>
    ensemble.machines.some(({ isLeading }) => isLeading),
  )
  await ensemble.rest()
}

export const INTERRUPTED_REPAIRS: readonly Scene[] = [
  scene('a backup is copied in beside a received snapshot', backupBesideReceivedSnapshot, {
    size: { ...members(3, 0), ...LONG },
    settings: ['forceSnapshotSync=true', 'snapCount=1000', 'maxSessionTimeout=30000'],
    seeds: 2,
  }),
  scene('members with a hole in their logs save their data', saveWithHole, { settings: DIFF }),
  scene('a learner that a recovery needs crashes while it catches up', neededLearnerOfRecovery),
  ...(['with the data', 'apart'] as const).map(configPlace =>
    scene(`a DIFF removes its learner and adds it again (${configPlace})`, removedAndAddedAgain, {
      size: { ...members(5, 0), ...LONG, hasApache: true },
      settings: DIFF,
      configPlace,
      seeds: 2,
    }),
  ),
  scene('all start together while an observer is being promoted', coldStartWithPromotion, {
    size: members(3, 2),
  }),
]
