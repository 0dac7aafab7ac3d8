/**
 * Members that go down in the middle of a recovery, or that start with files which an earlier
 * process has left behind. Each scene checks for the harm itself, and not for its cause.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { type Membership, printMembership, votersOf } from '../../../lib/wire/config-string.ts'
import { decodeUtf8, utf8Bytes } from '../../../lib/wire/utf8.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  breakLinks,
  isolate,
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

const LONG = { timeoutsMs: [30_000] }
const DIFF = ['forceSnapshotSync=false', 'snapshotSizeFactor=100', 'snapCount=1000']

function textOf(volume: Volume, path: string): string {
  const content = volume.files.get(path)?.content ?? new Uint8Array()
  return decodeUtf8(content, 0, content.length)
}

function hasFile({ volume }: Machine, start: string): boolean {
  return [...volume.files.keys()].some(path => path.startsWith(start))
}

function voterIdsOf({ peer }: Machine): string {
  return votersOf(peer!.committedConfig)
    .map(({ id }) => id)
    .join()
}

/**
 * Kills each learner when it has reached a point, and then the member that the recovery has chosen.
 * The learners return without that member. If they elect a leader, it must know of the recovery.
 */
async function interruptRecovery(
  ensemble: Ensemble,
  chosen: Machine,
  learners: readonly Machine[],
  hasReached: (learner: Machine) => boolean,
): Promise<void> {
  const waiting = new Set(learners)
  start(...learners)
  await ensemble.until('the learners have reached the point', () => {
    for (const learner of waiting) {
      if (!learner.isLogging || !hasReached(learner)) continue
      learner.keepOff(false)
      waiting.delete(learner)
    }
    return waiting.size === 0 || (waiting.size === 1 && chosen.isLeading)
  })
  stopAll(ensemble, false)
  start(...learners)
  await expectNoUndecidedLeader(ensemble, learners)
  chosen.start()
  await serve(ensemble, chosen, ...learners)
}

async function expectNoUndecidedLeader(
  ensemble: Ensemble,
  learners: readonly Machine[],
): Promise<void> {
  if (!(await ensemble.run(10_000, () => learners.some(({ isLeading }) => isLeading)))) return
  const { id, server } = leaderOf(ensemble)
  const { recovery } = server!.ensemble!.disks().get(id)!
  invariant(recovery !== undefined, "a leader with a recovery's voters or history has its decision")
}

/** Five voters shrink to three, of which only the chosen one has the newest writes. */
async function shrink(ensemble: Ensemble): Promise<readonly [Machine, readonly Machine[]]> {
  const chosen = leaderOf(ensemble)
  const rest = others(ensemble, chosen)
  const learners = rest.slice(0, 2)
  for (const machine of learners) machine.keepOff(false)
  await write(ensemble, 5)
  await ensemble.run(50)
  for (const machine of rest.slice(2)) machine.keepOff(false)
  await ensemble.until('the quorum is lost', () => chosen.peer?.phase === 'looking')
  await recover(ensemble, chosen, [chosen, ...learners])
  return [chosen, learners]
}

async function votersBeforeHistory(ensemble: Ensemble): Promise<void> {
  const [chosen, learners] = await shrink(ensemble)
  await interruptRecovery(ensemble, chosen, learners, ({ volume }) =>
    textOf(volume, '/data/membership').includes('observer'),
  )
}

/** The learners have heard of the new voters in a vote, and of nothing else. */
async function votersHeardOnly(ensemble: Ensemble): Promise<void> {
  const [chosen, learners] = await shrink(ensemble)
  const repair = ensemble.net.add({ to: chosen.id, port: 'quorum', effect: 'reject' })
  start(...learners)
  await ensemble.run(3000, () => learners.every(({ peer }) => peer?.hasUnprovenVoters === true))
  chosen.keepOff(false)
  repair()
  await expectNoUndecidedLeader(ensemble, learners)
  chosen.start()
  await serve(ensemble, chosen, ...learners)
}

async function historyBeforeDecision(ensemble: Ensemble): Promise<void> {
  const [chosen] = others(ensemble, leaderOf(ensemble))
  await ensemble.run(50)
  chosen.keepOff(false)
  await write(ensemble, 8)
  await ensemble.run(50)
  stopAll(ensemble, false)
  chosen.start()
  await recover(ensemble, chosen)
  const snapshot = `/data/version-2/snapshot.${chosen.lastLogged.toString(16)}`
  await interruptRecovery(
    ensemble,
    chosen,
    others(ensemble, chosen),
    learner => hasFile(learner, snapshot) && !hasFile(learner, '/data/version-2/log.'),
  )
}

/** zoo.cfg is read-only, so only the data directory has the voters of the recovery. */
async function saveAfterRecovery(ensemble: Ensemble): Promise<void> {
  const [chosen, learners] = await shrink(ensemble)
  const member = learners[0]!
  start(...learners)
  await serve(ensemble, chosen, ...learners)
  await write(ensemble, 3)
  member.end(false)
  await ensemble.run(100)
  await serve(ensemble, member)
  const voters = voterIdsOf(member)
  member.isHarmed = true
  member.volume.become(new Volume())
  const { view } = member.server!
  await ensemble.until('the member notices', () => view.lostFiles !== undefined)
  let isSaved = false
  void view.snapshots.save().then(() => {
    isSaved = true
  })
  await ensemble.until('the member has saved its data', () => isSaved)
  await serve(ensemble, member)
  await ensemble.run(500)
  member.keepOff(false)
  isolate(ensemble, member)
  member.start()
  await ensemble.until('the member has started', () => member.peer?.phase === 'looking')
  invariant(voterIdsOf(member) === voters, 'the saved data has the voters of the recovery')
  ensemble.net.heal()
}

function leaveProposal({ config }: Machine, proposal: Membership): void {
  const file = config.volume.create('/data/conf/zoo.cfg.dynamic.next')
  file.writeAndSync(utf8Bytes(printMembership(proposal)), 0)
  config.volume.syncDir('/data/conf')
}

/** Release 0.7.0 leaves such a file if it crashes just after it has installed a snapshot. */
async function voidProposalBelowSnapshot(ensemble: Ensemble): Promise<void> {
  const member = leaderOf(ensemble)
  const { version } = member.peer!.committedConfig
  isolate(ensemble, member)
  const lines = others(ensemble, member)
    .slice(0, 1)
    .map(({ id }) => serverLine(id, 'observer'))
  ensemble.clients[member.id - 1]!.reconfigure(lines.join(), null)
  await ensemble.until('the reconfig is open', () => member.peer!.lastSeenConfig.version > version)
  const proposal = member.peer!.lastSeenConfig
  await ensemble.run(30)
  member.keepOff(false)
  breakLinks(ensemble, member)
  ensemble.net.heal()
  await anotherLeads(ensemble, member)
  await write(ensemble, 3)
  member.start()
  await serve(ensemble, member)
  await ensemble.run(100)
  member.keepOff(false)
  invariant(hasFile(member, '/data/version-2/snapshot.2'), 'the member has got a snapshot')
  leaveProposal(member, proposal)
  // Without its lineage, the member can learn only from its leader that the reconfig is void.
  if (ensemble.world.random.chance(50)) member.volume.remove('/data/version-2/lineage')
  member.isHarmed = true
  member.start()
  await serve(ensemble, member)
  await ensemble.run(500)
  invariant(member.peer!.lastSeenConfig.version === version, 'the void reconfig is forgotten')
}

/** The member has done the steps of docs/servers/reconfig.md up to the reconfig that adds it. */
async function join(ensemble: Ensemble): Promise<Machine> {
  const member = ensemble.machines.at(-1)!
  const leader = leaderOf(ensemble)
  const { version } = leader.peer!.committedConfig
  member.keepOff(false)
  ensemble.clients[leader.id - 1]!.reconfigure(null, String(member.id))
  await ensemble.until('it is removed', () => leader.peer!.committedConfig.version > version)
  member.volume.become(new Volume())
  member.config.forgetReconfigs()
  member.isHarmed = true
  member.start()
  await serve(ensemble, member)
  await ensemble.run(200)
  const zooCfg = textOf(member.config.volume, '/conf/zoo.cfg')
  invariant(zooCfg.includes(`server.${member.id}=`), 'a joining member can start again')
  return member
}

/** The only voter can neither commit the reconfig nor lead again without the new member. */
async function neededJoinerRestarts(ensemble: Ensemble): Promise<void> {
  const member = await join(ensemble)
  const leader = leaderOf(ensemble)
  const { version } = leader.peer!.committedConfig
  ensemble.clients[leader.id - 1]!.reconfigure(serverLine(member.id, 'participant'), null)
  await ensemble.until('the reconfig is open', () => leader.peer!.lastSeenConfig.version > version)
  await ensemble.run(ensemble.world.random.int(8))
  member.keepOff(false)
  await ensemble.run(5000)
  member.start()
  await serve(ensemble, leader, member)
}

/** A sole voter's lease has no end. Its disk hangs, so it can't begin its next role. */
async function soleVoterIsReplaced(ensemble: Ensemble): Promise<void> {
  const member = await join(ensemble)
  const leader = leaderOf(ensemble)
  const { version } = leader.peer!.committedConfig
  const line = serverLine(member.id, 'participant')
  ensemble.clients[leader.id - 1]!.reconfigure(line, String(leader.id))
  await ensemble.until('it is committed', () => leader.peer!.committedConfig.version > version)
  leader.device.hangs = 'everything'
  await ensemble.until('the new voter leads', () => member.isLeading)
  invariant(Number.isFinite(leader.server!.ensemble!.leases.endMs), 'the former lease ends')
  leader.end(false)
}

const ONE = { size: members(1, 1), settings: [...DIFF, 'standaloneEnabled=false'] }
const FIVE = { size: { ...members(5, 0), ...LONG }, settings: DIFF }

export const LEFTOVERS: readonly Scene[] = [
  scene('learners crash with the voters of a recovery', votersBeforeHistory, {
    ...FIVE,
    configPlace: 'apart',
  }),
  scene('learners only hear of the voters of a recovery', votersHeardOnly, FIVE),
  scene('learners crash with the history of a recovery', historyBeforeDecision, {
    size: { ...members(3, 0), ...LONG },
    settings: ['forceSnapshotSync=true', 'snapCount=1000', 'maxSessionTimeout=30000'],
  }),
  scene('a member saves its data after a recovery', saveAfterRecovery, {
    ...FIVE,
    configPlace: 'read-only',
  }),
  scene('a void reconfig lies below the snapshot', voidProposalBelowSnapshot, {
    settings: DIFF,
    configPlace: 'with the data',
  }),
  scene('a joining member restarts while its reconfig is open', neededJoinerRestarts, {
    ...ONE,
    configPlace: 'apart',
  }),
  scene('a joining member replaces the only voter', soleVoterIsReplaced, {
    ...ONE,
    configPlace: 'apart',
  }),
]
