/** A member has evidence that its data is wrong or incomplete, and must not carry on with it. */
import { invariant } from '../../../lib/base/invariant.ts'
import { PLANTED, withPlantedZnode } from '../../../node/storage/testing/wrong-snapshot.ts'
import type { Ensemble } from '../ensemble.ts'
import { listOf } from '../machine/files.ts'
import { MARKER_PATH, type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Scene } from './scene-definition.ts'
import {
  asks,
  leaderOf,
  members,
  others,
  recover,
  scene,
  serve,
  start,
  stopAll,
  write,
} from './shared-steps.ts'

const DIFF = ['forceSnapshotSync=false', 'snapshotSizeFactor=100', 'snapCount=1000']
/** Long enough for every member to record what is committed. */
const RECORDED_MS = 1000

type Three = readonly [Machine, Machine, Machine]

/** Adds a znode to all snapshots of a stopped member, whose checksums stay right. */
async function plant(machine: Machine): Promise<void> {
  machine.isHarmed = true
  for (const path of listOf(machine.volume, 'snapshot')) {
    const file = machine.volume.find(path)
    file.writeAndSync(await withPlantedZnode(file.content), 0)
  }
}

function hasPlanted({ serving }: Machine): boolean {
  return (serving?.pipeline.database.tree.find(PLANTED) ?? -1) >= 0
}

/** Fails as soon as a member serves the planted znode. */
function forbidPlanted({ properties }: Ensemble): void {
  const name = 'no member serves a tree that has failed its digest'
  properties.push({
    name,
    checks: 1,
    afterEvent: machines => {
      const wrong = machines.find(hasPlanted)
      if (wrong !== undefined) throw new Violation(name, `member ${wrong.id} does`)
    },
  })
}

function hasFileIn({ volume }: Machine, folder: string): boolean {
  return [...volume.files.keys()].some(path => path.includes(folder))
}

async function stopAllAtRest(ensemble: Ensemble, running: readonly Machine[]): Promise<void> {
  await write(ensemble, 5)
  await ensemble.settle(running)
  await ensemble.run(RECORDED_MS)
  stopAll(ensemble, false)
}

/** The wrong member has the highest id, so it would win the tie. Its vote is needed. */
async function wrongTreeInTie(ensemble: Ensemble): Promise<void> {
  const [, right, wrong] = ensemble.machines as Three
  await stopAllAtRest(ensemble, ensemble.machines)
  await plant(wrong)
  forbidPlanted(ensemble)
  start(right, wrong)
  await serve(ensemble, right, wrong)
  invariant(hasFileIn(wrong, '/set-aside/'), 'the wrong files are set aside')
  await ensemble.rest()
}

/** Leaves a lagging member and a wrong one waiting, while the only right holder is off. */
async function waitBesideLagging(ensemble: Ensemble): Promise<Three> {
  const [lagging, holder, wrong] = ensemble.machines as Three
  lagging.keepOff(false)
  await stopAllAtRest(ensemble, [holder, wrong])
  await plant(wrong)
  start(lagging, wrong)
  await asks(ensemble, wrong)
  invariant(lagging.serving === undefined, 'a lagging tree does not count')
  return [lagging, holder, wrong]
}

async function wrongTreeBesideLagging(ensemble: Ensemble): Promise<void> {
  forbidPlanted(ensemble)
  await waitBesideLagging(ensemble)
  await ensemble.rest()
}

async function wrongTreeIsAccepted(ensemble: Ensemble): Promise<void> {
  const [lagging, , wrong] = await waitBesideLagging(ensemble)
  // From now on, the right tree at this zxid is another one.
  ensemble.forget()
  await recover(ensemble, wrong)
  // The decision must also hold if the member restarts before it has logged anything.
  wrong.keepOff(true)
  wrong.start()
  await serve(ensemble, lagging, wrong)
  invariant(hasPlanted(lagging), 'the others take the accepted tree before they serve')
  await ensemble.rest()
  invariant(ensemble.machines.every(hasPlanted), 'all have the accepted tree')
}

/** The wrong member led, and has a proposal that no other member got. */
async function wrongTreeAhead(ensemble: Ensemble): Promise<void> {
  const wrong = leaderOf(ensemble)
  await ensemble.run(RECORDED_MS)
  for (const { id } of others(ensemble, wrong)) ensemble.net.cut(wrong.id, id)
  const before = wrong.lastLogged
  ensemble.workload.write(ensemble.clients[wrong.id - 1]!)
  await ensemble.until('it has proposed the write', () => wrong.lastLogged > before)
  await ensemble.run(100)
  stopAll(ensemble, false)
  await plant(wrong)
  forbidPlanted(ensemble)
  await ensemble.rest()
}

/** Every member knows of commits that its log no longer has. */
async function newestLogsDeleted(ensemble: Ensemble): Promise<void> {
  const { machines } = ensemble
  await stopAllAtRest(ensemble, machines)
  ensemble.forget()
  for (const machine of machines) {
    machine.isHarmed = true
    machine.volume.remove(listOf(machine.volume, 'log').at(-1)!)
  }
  start(...machines)
  await asks(ensemble, ...machines)
  await recover(ensemble, machines[0]!)
  await serve(ensemble, ...machines)
}

/**
 * A power loss has kept a later part of a member's last write, but not the beginning. The member
 * can't tell that from damage to an acknowledged write, and another voter is down.
 */
async function tornLastWrite(ensemble: Ensemble): Promise<void> {
  const [, intact, torn] = ensemble.machines as Three
  await stopAllAtRest(ensemble, ensemble.machines)
  torn.isHarmed = true
  const log = torn.volume.find(listOf(torn.volume, 'log').at(-1)!)
  const end = log.content.findLastIndex(byte => byte !== 0)
  log.writeAndSync(new Uint8Array(64).fill(7), end + 100)
  start(intact, torn)
  await asks(ensemble, intact, torn)
  torn.keepOff(false)
  torn.volume.create(MARKER_PATH).sync()
  torn.start()
  await ensemble.settle([intact, torn])
  await ensemble.rest()
}

async function removeByReconfig(ensemble: Ensemble, id: number): Promise<void> {
  const leader = leaderOf(ensemble)
  const client = ensemble.clients[leader.id - 1]!
  await ensemble.until('its client is there', () => client.isConnected)
  client.reconfigure(null, String(id))
  await ensemble.until('the reconfig takes effect', () =>
    leader.peer!.committedConfig.members.every(each => each.id !== id),
  )
}

/** The configuration files outlive the data, and have a version above all new zxids. */
async function reconfigAfterDataWasDeleted(ensemble: Ensemble): Promise<void> {
  const voters = ensemble.machines.slice(0, 3)
  stopAll(ensemble, false)
  await ensemble.rest()
  await removeByReconfig(ensemble, 5)
  await ensemble.run(RECORDED_MS)
  stopAll(ensemble, false)
  ensemble.forget()
  for (const machine of ensemble.machines) {
    machine.isHarmed = true
    const { volume } = machine
    for (const path of volume.files.keys()) if (path.startsWith(VERSION_DIR)) volume.remove(path)
  }
  start(...voters)
  await serve(ensemble, ...voters)
  await removeByReconfig(ensemble, 4)
}

/**
 * The chosen member serves writes with one learner, which is then lost. The other learner is killed
 * at one of the steps with which it stores the recovery. The two that are left are a quorum.
 */
function learnerCrashesAfterRecovery(changes: number): (ensemble: Ensemble) => Promise<void> {
  return async ensemble => {
    const chosen = leaderOf(ensemble)
    const [late, lost] = others(ensemble, chosen) as [Machine, Machine]
    late.keepOff(false)
    await recover(ensemble, chosen)
    await serve(ensemble, chosen, lost)
    await write(ensemble, 3)
    late.start()
    await ensemble.until('the learner stores the history', () => late.isLogging)
    const stopAt = late.volume.nameChanges + changes
    await ensemble.until('it has begun', () => late.volume.nameChanges >= stopAt || !late.isLogging)
    late.keepOff(false)
    lost.keepOff(false)
    await ensemble.until('the chosen member gives up', () => chosen.peer?.phase === 'looking')
    late.start()
    await serve(ensemble, chosen, late)
    await ensemble.rest()
  }
}

/** A deposed leader keeps a copy of the proposal that it has to give up. */
async function tailIsKept(ensemble: Ensemble): Promise<void> {
  const former = leaderOf(ensemble)
  const rest = others(ensemble, former)
  for (const { id } of rest) ensemble.net.cut(former.id, id)
  const before = former.lastLogged
  ensemble.workload.write(ensemble.clients[former.id - 1]!)
  await ensemble.until('it has proposed the write', () => former.lastLogged > before)
  await ensemble.run(100)
  former.keepOff(false)
  await ensemble.settle(rest)
  await ensemble.rest()
  const copy = `/truncated/log.${(before + 1n).toString(16)}`
  invariant(hasFileIn(former, copy), 'what the member has cut off is kept')
  invariant(!hasFileIn(former, '/set-aside/'), 'that raises no alarm')
}

export const KNOWN_WRONG: readonly Scene[] = [
  scene('a wrong tree is in a tie', wrongTreeInTie, { settings: DIFF, seeds: 3 }),
  scene('a wrong tree meets a lagging one', wrongTreeBesideLagging, { settings: DIFF, seeds: 2 }),
  scene('a wrong tree is accepted', wrongTreeIsAccepted, { settings: DIFF, seeds: 2 }),
  scene('a wrong tree is ahead of the quorum', wrongTreeAhead, { settings: DIFF, seeds: 3 }),
  scene('all newest logs are deleted', newestLogsDeleted, { settings: DIFF, seeds: 1 }),
  scene('a last write is torn out of order', tornLastWrite, { settings: DIFF, seeds: 1 }),
  scene('a reconfig after all data was deleted', reconfigAfterDataWasDeleted, {
    size: members(3, 2),
    seeds: 2,
  }),
  ...[3, 4, 5, 6, 7].map(changes =>
    scene(
      `a learner crashes after a recovery, at file change ${changes}`,
      learnerCrashesAfterRecovery(changes),
      { settings: DIFF, seeds: 1 },
    ),
  ),
  scene('a deposed leader keeps what it cuts off', tailIsKept, { seeds: 2 }),
]
