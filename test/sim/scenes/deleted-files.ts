/** Files are deleted while their members run, at any moment of an election or a synchronisation. */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import { listOf } from '../machine/files.ts'
import { type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import { breakLinks, isolate, members, others, scene, stopAll, within } from './shared-steps.ts'

const NOTICED_MS = 2000

/** Deletes all files or all snapshots. */
function deleteFiles({ world }: Ensemble, machine: Machine): void {
  const { volume } = machine
  // An acknowledgement that is on its way was true when its write ended.
  machine.isHarmed = true
  const paths = world.random.chance(70) ? [...volume.files.keys()] : listOf(volume, 'snapshot')
  for (const path of paths) volume.remove(path)
  volume.syncDir(VERSION_DIR)
}

function hasLostFiles({ server }: Machine): boolean {
  return server?.view.lostFiles !== undefined
}

/** Lets a member fall behind or get ahead, and returns at some moment of its return. */
async function disturb(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload, world } = ensemble
  workload.isOn = true
  await ensemble.run(world.random.int(500))
  if (world.random.chance(30)) return
  const one = world.random.pick(machines)
  isolate(ensemble, one)
  await ensemble.run(world.random.int(300))
  breakLinks(ensemble, one)
  await ensemble.run(world.random.int(1500))
  net.heal()
  await ensemble.run(world.random.int(400))
}

/** Deletes the files, and returns the members that haven't just written a snapshot instead. */
async function strike(ensemble: Ensemble, victims: readonly Machine[]): Promise<Machine[]> {
  const processes = victims.map(({ process }) => process)
  for (const machine of victims) deleteFiles(ensemble, machine)
  await ensemble.run(NOTICED_MS)
  invariant(
    victims.every(({ process }, i) => process === processes[i]),
    'a member that has lost files keeps running',
  )
  const sick = victims.filter(hasLostFiles)
  for (const machine of others(ensemble).filter(each => !sick.includes(each))) {
    invariant(listOf(machine.volume, 'snapshot').length > 0, 'a member notices its loss')
    machine.isHarmed = false
  }
  invariant(
    sick.every(({ serving }) => serving === undefined),
    'a member that has lost files does not serve',
  )
  return sick
}

/** Saves with the AdminServer's command, or by stopping the member. */
async function save(ensemble: Ensemble, machine: Machine): Promise<void> {
  const { process, server } = machine
  if (ensemble.world.random.chance(50)) {
    machine.stop()
    await ensemble.until('it has stopped', () => machine.process !== process)
  } else {
    void server?.view.snapshots.save()
    await ensemble.until('it has saved its data', () => !hasLostFiles(machine))
  }
  machine.isHarmed = false
}

async function ofOneMember(ensemble: Ensemble): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await disturb(ensemble)
    const victim = ensemble.world.random.pick(ensemble.machines)
    const sick = await strike(ensemble, [victim])
    const { writes } = ensemble
    await within(ensemble, 10_000, 'the others write', () => ensemble.writes > writes + 3)
    for (const machine of sick) await save(ensemble, machine)
    await ensemble.rest()
  }
}

async function ofAllMembers(ensemble: Ensemble): Promise<void> {
  const { machines, world } = ensemble
  await disturb(ensemble)
  const sick = await strike(ensemble, machines)
  const { writes } = ensemble
  await ensemble.run(5000)
  if (sick.length > 1) invariant(ensemble.writes === writes, 'no write is acknowledged')
  for (const machine of sick) await save(ensemble, machine)
  if (world.random.chance(50)) stopAll(ensemble)
  await ensemble.rest()
}

/**
 * The leader has committed writes that its followers have only logged. The leader's copy is then
 * lost, so the followers must have saved more than their trees.
 */
async function withoutLeader(ensemble: Ensemble): Promise<void> {
  const { machines, net, workload } = ensemble
  const leader = machines.find(({ isLeading }) => isLeading)!
  const followers = others(ensemble, leader)
  workload.isOn = true
  const isAhead = (): boolean => {
    const committed = leader.peer?.delivered ?? 0n
    return followers.every(({ peer }) => peer !== undefined && peer.delivered < committed)
  }
  await ensemble.until('the leader has committed more than its followers know', isAhead)
  const committed = leader.peer!.delivered
  isolate(ensemble, leader)
  breakLinks(ensemble, leader)
  for (const machine of followers) {
    machine.isHarmed = true
    machine.volume.become(new Volume())
  }
  await ensemble.until('they notice', () => followers.every(hasLostFiles))
  leader.keepOff(false)
  net.heal()
  for (const machine of followers) await save(ensemble, machine)
  await ensemble.settle(followers)
  const terms = followers[0].server?.view.disks().get(followers[0].id)?.terms ?? []
  invariant(
    terms.some(({ last }) => last >= committed && last >> 32n === committed >> 32n),
    'the followers have everything that the leader has committed',
  )
  await ensemble.rest()
}

const BUSY = { historyCount: 3, settings: ['snapCount=10'] }

export const DELETED_FILES: readonly Scene[] = [
  scene('the files of a running member are deleted', ofOneMember, { ...BUSY, size: members(3, 1) }),
  scene('the files of all running members are deleted', ofAllMembers, BUSY),
  scene('followers save what they have acknowledged but not applied', withoutLeader),
]
