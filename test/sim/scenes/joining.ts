/**
 * Known bugs of synchronisation. `crash-points.ts` stops members at every other point of it.
 * Numbers are ZOOKEEPER tickets.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { REGISTERS } from '../clients/workload.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  ask,
  isolate,
  leaderOf,
  listen,
  members,
  others,
  scene,
  serve,
  slowLog,
  start,
  write,
} from './shared-steps.ts'

/**
 * A member with a slow disk synchronises while clients write. It does not lose what is committed
 * between its ack of NEWLEADER and UPTODATE (4394, 1551). Its acks of proposals follow its ack of
 * NEWLEADER (4685). One attempt is enough.
 */
async function joinsUnderWrites(ensemble: Ensemble, kind: string): Promise<void> {
  const { machines, workload } = ensemble
  const leader = leaderOf(ensemble)
  const learner = machines.length > 3 ? machines.at(-1)! : others(ensemble, leader)[0]
  learner.keepOff(false)
  await write(ensemble, 8)
  slowLog(learner, 50)
  learner.device.slowestMs = 50
  const syncs = listen(learner, 'sync')
  learner.start()
  workload.everyMs = 1
  workload.isOn = true
  await serve(ensemble, learner)
  workload.isOn = false
  const kinds = syncs.map(({ kind: way }) => way)
  invariant(kinds.length === 1 && kinds[0] === kind, 'once, and as wanted', () => ({
    kinds: kinds.join(' '),
  }))
  await ensemble.rest()
}

/**
 * A history that only one member has becomes committed by the ack of another, and both stop at that
 * moment. The other must have it on disk, or the third would continue without it (3911, 4646,
 * 3023).
 */
async function acknowledgedIsDurable(ensemble: Ensemble): Promise<void> {
  const { machines, net, world } = ensemble
  const old = leaderOf(ensemble)
  const [second, third] = others(ensemble, old)
  isolate(ensemble, old)
  ask(ensemble, old, 4)
  await ensemble.run(40)
  const { lastLogged } = old
  for (const machine of machines) machine.keepOff(true)
  net.heal()
  start(old, second)
  await ensemble.until('the history is committed', () => old.isLeading)
  await ensemble.run(world.random.int(3))
  old.keepOff(true)
  second.keepOff(true)
  start(second, third!)
  await anotherLeads(ensemble, old)
  const { serving } = second
  const last = serving?.pipeline.database.lastZxid ?? lastLogged
  invariant(last >= lastLogged, 'the committed history stays')
  await ensemble.rest()
}

/**
 * The disk of a follower lags when its leader dies. The follower finishes the writes that it has
 * begun before it votes, and its vote includes them (4712, 4541, 4502, 4409).
 */
async function votesBehindItsDisk(ensemble: Ensemble): Promise<void> {
  const old = leaderOf(ensemble)
  for (const machine of others(ensemble, old)) {
    machine.device.quickestLogMs = 10
    machine.device.slowestLogMs = 30
  }
  for (let i = 0; i < 6; i++) {
    ask(ensemble, old, 1)
    await ensemble.run(5)
  }
  old.keepOff(true)
  await anotherLeads(ensemble, old)
  await ensemble.rest()
}

/**
 * A member also remembers what is committed while it synchronises. As the next leader it sends
 * others a history without gaps (4925).
 */
async function nextLeaderHasNoHole(ensemble: Ensemble): Promise<void> {
  const { workload } = ensemble
  const old = leaderOf(ensemble)
  const [successor, stale] = others(ensemble, old) as [Machine, Machine]
  successor.keepOff(false)
  stale.keepOff(false)
  await write(ensemble, 6)
  slowLog(successor, 40)
  successor.start()
  workload.everyMs = 2
  workload.isOn = true
  await serve(ensemble, successor)
  workload.isOn = false
  await ensemble.run(200)
  old.server?.ensemble?.handOver(successor.id)
  await ensemble.until('it leads', () => successor.isLeading)
  const syncs = listen(stale, 'sync')
  stale.start()
  await serve(ensemble, stale)
  const isDiff = syncs.some(({ kind }) => kind === 'diff')
  invariant(isDiff && successor.isLeading, 'it was fed from the memory of the new leader')
  await ensemble.rest()
}

/**
 * Proposals that were pending when a follower began to serve observers reach the observers too
 * (5088).
 */
async function openUnderObserverMaster(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const observer = ensemble.machines.at(-1)!
  const [master, third] = others(ensemble, leader, observer) as [Machine, Machine]
  master.keepOff(false)
  observer.keepOff(false)
  await ensemble.run(50)
  // Nothing is committed until one of the two slow disks is done.
  slowLog(leader, 700)
  slowLog(third, 700)
  ask(ensemble, leader, 4)
  await ensemble.run(10)
  const last = leader.lastLogged
  master.start()
  await serve(ensemble, master)
  third.keepOff(false)
  observer.start()
  await serve(ensemble, observer)
  const isOpen = (): boolean => (leader.peer?.delivered ?? last) < last
  invariant(isOpen(), 'they are open still')
  invariant(observer.peer?.observerMaster === master.id, 'it hangs on the follower')
  await ensemble.until('they are committed', () => !isOpen())
  await ensemble.run(50)
  invariant((observer.peer?.delivered ?? 0n) >= last, 'the observer has them')
  invariant(observer.peer?.observerMaster === master.id, 'by the same follower')
  await ensemble.rest()
}

/**
 * A follower loses its leader while it applies what UPTODATE has committed (3598). Its next role
 * starts from the current tree, not from where the first role would have ended.
 */
async function leftWhileDelivering(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [follower] = others(ensemble, leader)
  follower.keepOff(false)
  // A turn applies half a megabyte.
  const big = 'x'.repeat(100_000)
  for (let i = 0; i < 12; i++) {
    const path = REGISTERS[i % REGISTERS.length]!
    ensemble.clients[leader.id - 1]?.ask({ kind: 'set', path, value: `${i}${big}` })
  }
  await write(ensemble, 15)
  follower.start()
  await ensemble.until('it applies them', () => follower.peer?.phase === 'delivering')
  ensemble.net.breakLinks(leader.id, follower.id)
  const shown = follower.server?.pipeline.database.lastZxid ?? 0n
  invariant(shown < follower.lastLogged, 'a part of it is applied')
  await ensemble.rest()
}

/**
 * A restarted follower hears only the leader, whose vote still names the zxid of its election. The
 * follower is ahead of that zxid, but its history isn't obsolete, so a DIFF is enough.
 */
async function hearsOnlyItsLeader(ensemble: Ensemble): Promise<void> {
  const [follower, other] = others(ensemble, leaderOf(ensemble)) as [Machine, Machine]
  await write(ensemble, 4)
  follower.keepOff(false)
  await write(ensemble, 4)
  // The leader's disk report names only commits that it has recorded.
  await ensemble.run(2000)
  ensemble.net.cut(other.id, follower.id)
  const syncs = listen(follower, 'sync')
  follower.start()
  await serve(ensemble, follower)
  const kinds = syncs.map(({ kind }) => kind).join(' ')
  invariant(kinds === 'diff', 'the follower catches up without a snapshot', () => ({ kinds }))
  await ensemble.rest()
}

// A slow disk that begins a new log every ten transactions never catches up.
const DIFF = {
  settings: ['forceSnapshotSync=false', 'snapshotSizeFactor=-1', 'snapCount=1000'],
}
const SNAP = { settings: ['forceSnapshotSync=true', 'snapCount=1000'] }
const OBSERVER = { size: members(3, 1) }

export const JOINING: readonly Scene[] = [
  scene(
    '4394, 4685: commits and proposals between NEWLEADER and UPTODATE',
    ensemble => joinsUnderWrites(ensemble, 'diff'),
    DIFF,
  ),
  scene(
    '3104: a snapshot, and what is committed while it is sent',
    ensemble => joinsUnderWrites(ensemble, 'snap'),
    SNAP,
  ),
  scene(
    '1551: an observer synchronises while transactions are committed',
    ensemble => joinsUnderWrites(ensemble, 'diff'),
    { ...DIFF, ...OBSERVER },
  ),
  scene('1551: the same with a snapshot', ensemble => joinsUnderWrites(ensemble, 'snap'), {
    ...SNAP,
    ...OBSERVER,
  }),
  // In ZOOKEEPER-3911, 4646, 4785, 3023 and 2678, NEWLEADER was acknowledged before the history was
  // durable; two crashes lost it.
  scene(
    '3911, 4646, 3023: two stop when the ack of one has committed a history',
    acknowledgedIsDurable,
  ),
  scene('4712, 4541, 4502, 4409: a vote behind a disk that still writes', votesBehindItsDisk),
  scene('4925: the next leader was synchronised while clients wrote', nextLeaderHasNoHole, {
    ...DIFF,
    size: members(5, 0),
  }),
  scene('a restarted follower hears only its leader', hearsOnlyItsLeader, DIFF),
  scene('5088: open proposals under an observer master', openUnderObserverMaster, {
    ...OBSERVER,
    // A write on the event loop takes no simulated time.
    settings: ['observerMasterPort=2889', 'syncLimit=20', 'fsync.quickms=0'],
  }),
  scene(
    '3598: the leader is lost while what it has committed is applied',
    leftWhileDelivering,
    DIFF,
  ),
]
