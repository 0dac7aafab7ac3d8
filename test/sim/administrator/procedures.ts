/**
 * What administrators do to an ensemble. Each procedure begins and ends with all members serving,
 * and says which history they must serve, or that they must ask.
 */

import { zxid } from '../../../lib/wire/ids.ts'
import { isDurable } from '../machine/durable-history.ts'
import { listOf } from '../machine/files.ts'
import { MARKER_PATH, type Machine, VERSION_DIR } from '../machine/machine.ts'
import type { Volume } from '../machine/volume.ts'
import { isolate, leaderOf, others, serve } from '../scenes/shared-steps.ts'
import { Violation } from '../violation.ts'
import { type Administrator, pictureOf } from './administrator.ts'

export interface Procedure {
  readonly name: string
  readonly play: (admin: Administrator) => Promise<void>
  /** Whether it also works in an ensemble with groups and weights. */
  readonly takesWeights?: boolean
}

/** One member is cut off and goes on alone, after an edit of its zoo.cfg. Then all return. */
async function shrinkAndFailBack(admin: Administrator): Promise<void> {
  const { ensemble, random, voters } = admin
  const alone = random.pick(ensemble.machines)
  const rest = voters.filter(voter => voter !== alone)
  const hasQuorum = rest.length * 2 > voters.length
  let theirs: string | undefined
  if (hasQuorum && random.chance(70)) {
    isolate(ensemble, alone)
    alone.keepOff(false)
    await serve(ensemble, ...rest)
    theirs = await admin.work(rest[0]!)
  }
  const isBehind = rest.some(({ lastLogged }) => {
    return !isDurable(alone.volume, VERSION_DIR, zxid(lastLogged))
  })
  admin.kill()
  ensemble.net.heal()
  admin.forget()
  admin.edit(
    [alone],
    [alone],
    [],
    [`standaloneEnabled=${random.chance(50)}`, 'reconfigEnabled=false', 'allowSingleServer=true'],
  )
  alone.start()
  await ensemble.until('it serves', () => alone.server?.pipeline.isServing === true)
  const outage = await admin.work(alone)
  admin.kill()
  admin.forget()
  admin.restoreConfig()
  await admin.startTogether()
  if (theirs === undefined && voters.includes(alone)) {
    // The others may have committed writes that were still on their way to this member.
    if (isBehind && (await admin.isAsked())) await admin.recover(alone)
    return admin.expectTree(outage)
  }
  await admin.expectQuestion(voters)
  if (theirs !== undefined && random.chance(50)) {
    await admin.recover(rest[0]!)
    return admin.expectTree(theirs)
  }
  await admin.recover(alone, voters.includes(alone) ? undefined : [...voters, alone])
  await admin.expectTree(outage)
}

/** A standalone run without writes, in which sessions begin and expire, changes no znode. */
async function inspectStandalone(admin: Administrator): Promise<void> {
  const { ensemble, random } = admin
  const [inspected, ...rest] = random.pick([admin.voters, admin.voters.toReversed()]) as Machine[]
  if (inspected === undefined) return
  let picture = pictureOf(inspected)
  inspected.keepOff(false)
  if (rest.length > 1) {
    await serve(ensemble, ...rest)
    picture = await admin.work(rest[0]!)
  }
  admin.kill()
  admin.forget()
  const before = listOf(inspected.volume, 'snapshot').join()
  admin.edit([inspected], [inspected], [], ['reconfigEnabled=false', 'allowSingleServer=true'])
  inspected.start()
  await ensemble.run(random.pick([500, 8000]))
  admin.kill()
  admin.forget()
  admin.restoreConfig()
  await admin.startTogether()
  // A snapshot does not tell the end of a session from the delete of a client.
  const snapshots = listOf(inspected.volume, 'snapshot').join()
  if (snapshots !== before && (await admin.isAsked())) await admin.recover(rest[0]!)
  await admin.expectTree(picture)
}

/** Most machines die. One voter goes on alone, until they return and get their votes again. */
async function recoverWithFewerVoters(admin: Administrator): Promise<void> {
  const { ensemble, random, voters } = admin
  const chosen = random.pick(voters)
  const dead = others(ensemble, chosen)
  admin.kill(dead)
  await admin.recover(chosen, [chosen])
  await serve(ensemble, chosen)
  const picture = await admin.work(chosen)
  if (random.chance(50)) chosen.end(true)
  await serve(ensemble, chosen)
  await admin.startTogether(dead)
  await admin.expectTree(picture)
  await admin.recover(chosen, voters)
  await admin.expectTree(picture)
}

/**
 * `zk recover` names any member of an ensemble that serves. If the member refuses, the
 * administrator tries again with a list of voters. Whatever it accepts must work.
 */
async function recoverWhileServing(admin: Administrator): Promise<void> {
  const { ensemble, random, voters } = admin
  const chosen = random.pick(voters)
  const picture = await admin.work(chosen)
  for (const named of [undefined, voters, [chosen]]) {
    if (chosen.server?.ensemble?.admin.recoveryRefusal(named?.map(({ id }) => id)) !== undefined)
      continue
    admin.forget()
    await admin.recover(chosen, named)
    await ensemble.until('it has a quorum', () => chosen.serving !== undefined)
    return admin.expectTree(picture)
  }
  throw new Violation('a person decides', `member ${chosen.id} refuses every recovery`)
}

/** Logs and snapshots of a backup replace those of a quorum. The other members return later. */
async function restoreInPlace(admin: Administrator): Promise<void> {
  const { ensemble, random, voters } = admin
  const restored = voters.slice(0, (voters.length >> 1) + 1)
  const away = ensemble.machines.filter(machine => !restored.includes(machine))
  const old = pictureOf(leaderOf(ensemble))
  const backup = leaderOf(ensemble).volume.copy()
  const newer = await admin.work(voters[0]!)
  await ensemble.run(1000)
  admin.kill()
  admin.forget()
  const hasMarker = random.chance(50)
  for (const { volume } of restored) {
    putData(volume, backup)
    if (hasMarker) volume.create(MARKER_PATH).sync()
  }
  await admin.startTogether(restored)
  if (!hasMarker) {
    await admin.expectQuestion(restored)
    await admin.recover(restored[0]!)
  }
  await admin.expectTree(old, restored)
  const since = await admin.work(restored[0]!)
  await admin.startTogether(away)
  // A recovery has decided for the members that were away, too.
  if (!hasMarker || away.length === 0) return admin.expectTree(since)
  await admin.expectQuestion(away)
  const chosen = random.pick([leaderOf(ensemble), ...away.filter(each => voters.includes(each))])
  admin.forget()
  await admin.recover(chosen)
  await ensemble.until('it leads', () => chosen.serving !== undefined)
  if (away.includes(chosen)) {
    await ensemble.until('all follow', () =>
      ensemble.machines.every(each => pictureOf(each) === newer),
    )
    admin.forget()
  }
  await admin.expectTree(away.includes(chosen) ? newer : since)
}

function putData(volume: Volume, backup: Volume): void {
  const result = volume.copy()
  for (const kind of ['log', 'snapshot'] as const) {
    for (const path of listOf(result, kind)) result.remove(path)
    for (const path of listOf(backup, kind)) result.files.set(path, backup.find(path).copy())
  }
  volume.become(result)
}

/** A clone of the ensemble goes on elsewhere. Some of its disks end up in the original. */
async function mixWithClone(admin: Administrator): Promise<void> {
  const { ensemble, random, voters } = admin
  const { machines } = ensemble
  const before = machines.map(({ volume }) => volume.copy())
  admin.kill()
  await admin.startTogether()
  await serve(ensemble, ...machines)
  const cloned = await admin.work(voters[0]!)
  admin.kill()
  admin.forget()
  const clones = machines.map(({ volume }) => volume.copy())
  for (const [at, { volume }] of machines.entries()) volume.become(before[at]!)
  await admin.startTogether()
  await serve(ensemble, ...machines)
  const original = await admin.work(voters[0]!)
  admin.kill()
  admin.forget()
  const mixed = voters.slice(0, random.between(1, voters.length - 1))
  for (const { id, volume } of mixed) volume.become(clones[id - 1]!)
  await admin.startTogether()
  await admin.expectQuestion(voters)
  const chosen = random.pick(voters)
  await admin.recover(chosen)
  await admin.expectTree(mixed.includes(chosen) ? cloned : original)
}

/** A cron job keeps the newest few files of each kind on one voter, and all restart. */
async function pruneFiles(admin: Administrator): Promise<void> {
  const { ensemble, random, voters } = admin
  const picture = await admin.work(voters[0]!)
  admin.kill()
  const pruned = random.pick(voters)
  pruned.isHarmed = true
  const result = pruned.volume.copy()
  const kept = random.between(1, 3)
  for (const kind of ['log', 'snapshot'] as const) {
    for (const path of listOf(result, kind).slice(0, -kept)) result.remove(path)
  }
  pruned.volume.become(result)
  await admin.startTogether()
  await admin.expectTree(picture, ensemble.machines)
}

export const PROCEDURES: readonly Procedure[] = [
  { name: 'shrink by hand and fail back', play: shrinkAndFailBack },
  { name: 'look at the data standalone', play: inspectStandalone },
  { name: 'recover with fewer voters', play: recoverWithFewerVoters },
  { name: 'recover while all serve', play: recoverWhileServing, takesWeights: true },
  { name: 'restore in place', play: restoreInPlace },
  { name: 'mix with a clone', play: mixWithClone },
  { name: 'prune files', play: pruneFiles },
]
