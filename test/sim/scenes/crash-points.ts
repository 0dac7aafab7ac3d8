/**
 * A member synchronises with a leader and is stopped at every point of the synchronisation: between
 * any two events that reach one of the two processes, so between any two disk operations, sends and
 * receipts. Then this member and the third one must continue without the leader, and no committed
 * transaction may be missing (ZOOKEEPER-3911, 4643, 4646, 4785, 3023, 2872, 5094, 3642, 2845).
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { addSnapshot } from './disks.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  ask,
  breakLinks,
  connected,
  isolate,
  leaderOf,
  listen,
  others,
  scene,
  serve,
  start,
  write,
} from './shared-steps.ts'

type SyncKind =
  | 'diff'
  | 'trunc'
  | 'snap'
  /** A DIFF that begins in the leader's log on disk. */
  | 'log'
  /**
   * A DIFF with which the joiner completes the quorum of a new epoch. The third member, which has
   * the full history, is down and does not know that epoch (the original case of ZOOKEEPER-4643).
   */
  | 'founding'

type Stop =
  /** The joiner and the leader lose power. */
  | 'crash'
  /** Only the leader loses power. */
  | 'leaderCrash'
  /** The link breaks. The processes continue with their state in memory. */
  | 'linkBreak'

interface Stage {
  readonly joiner: Machine
  readonly leader: Machine
  readonly third: Machine
}

/**
 * The number of events in a synchronisation varies, so a single short one doesn't show that there
 * are no later points.
 */
const FINISHED_IN_A_ROW = 4

/** One ensemble goes through all points, one after the other. */
async function crashPoints(ensemble: Ensemble, kind: SyncKind, stop: Stop): Promise<void> {
  let begun = 0
  let seen = 0
  let at = 0
  for (let finishedInARow = 0; finishedInARow < FINISHED_IN_A_ROW; ) {
    const stage = await prepare(ensemble, kind)
    const { joiner, leader } = stage
    const syncs = listen(leader, 'sync')
    const before = eventsOf(stage)
    await ensemble.until('the next point', () => {
      return joiner.serving !== undefined || eventsOf(stage) - before >= at
    })
    if (joiner.serving === undefined) {
      finishedInARow = 0
      at++
      if (syncs.length > 0) begun++
      if (syncs.some(sync => isOfKind(sync, kind))) seen++
    } else finishedInARow++
    await inflict(ensemble, stage, stop)
    await proceed(ensemble, stage)
  }
  // At the early points, the leader hasn't chosen how to synchronise yet.
  invariant(seen >= 5 && seen > begun / 2, `the way is that of ${kind}`, () => ({ seen, begun }))
  invariant(at > 15, 'there are many points', () => ({ at }))
}

function eventsOf({ joiner, leader }: Stage): number {
  return (joiner.process?.events ?? 0) + (leader.process?.events ?? 0)
}

function isOfKind({ kind, source }: Readonly<Record<string, unknown>>, wanted: SyncKind): boolean {
  if (wanted === 'log') return source === 'log'
  return kind === (wanted === 'founding' ? 'diff' : wanted)
}

/** A leader with history, and a member that follows it and needs `kind`. */
async function prepare(ensemble: Ensemble, kind: SyncKind): Promise<Stage> {
  await connected(ensemble)
  if (kind === 'founding') return prepareFounding(ensemble)
  const joiner = leaderOf(ensemble)
  const hasMore = kind === 'trunc' || (kind === 'snap' && ensemble.world.random.chance(40))
  if (hasMore) {
    // Proposals that reach no other member.
    isolate(ensemble, joiner)
    ask(ensemble, joiner, 3)
    await ensemble.run(10)
  }
  joiner.keepOff(!hasMore)
  if (hasMore) {
    breakLinks(ensemble, joiner)
    // What is truncated must not return from a snapshot with the next start (4837).
    if (ensemble.world.random.chance(30)) await addSnapshot(ensemble, joiner)
  }
  ensemble.net.heal()
  let leader = await anotherLeads(ensemble, joiner)
  // The new epoch stays empty: only then are the joiner's proposals newer than what it gets.
  if (!hasMore) await write(ensemble, 6)
  if (kind === 'log') {
    // A leader that has just started remembers little.
    leader.end(false)
    leader = await anotherLeads(ensemble, joiner)
  }
  const [third] = others(ensemble, joiner, leader)
  await serve(ensemble, third)
  joiner.start()
  if (!hasMore) ask(ensemble, leader, 3)
  await ensemble.until('it follows', () => joiner.peer?.role === 'following')
  return { joiner, leader, third }
}

/**
 * The others commit without the joiner, in two epochs. So a part of what the joiner receives is
 * from an epoch that it was never in (`judgeEpochs`). Then all stop, and the third member stays
 * down.
 */
async function prepareFounding(ensemble: Ensemble): Promise<Stage> {
  const former = leaderOf(ensemble)
  const [joiner, other] = others(ensemble, former) as [Machine, Machine]
  joiner.keepOff(false)
  await write(ensemble, 3)
  former.keepOff(false)
  former.start()
  await serve(ensemble, former, other)
  await write(ensemble, 6)
  const leader = leaderOf(ensemble)
  const [third] = others(ensemble, joiner, leader)
  leader.keepOff(true)
  third.keepOff(true)
  start(leader, joiner)
  // Until the joiner has reached its leader, there is nothing to lose.
  await ensemble.until('it is connected', () => (leader.peer?.learners.length ?? 0) > 0)
  return { joiner, leader, third }
}

async function inflict(ensemble: Ensemble, stage: Stage, stop: Stop): Promise<void> {
  const { joiner, leader } = stage
  if (stop === 'linkBreak') {
    ensemble.net.breakLinks(joiner.id, leader.id)
    await ensemble.run(1)
    return
  }
  leader.keepOff(true)
  if (stop === 'crash') joiner.keepOff(true)
}

async function proceed(ensemble: Ensemble, { joiner, leader, third }: Stage): Promise<void> {
  start(joiner, third)
  if (!leader.isRunning) {
    await serve(ensemble, joiner, third)
    await write(ensemble, 1)
  }
  await ensemble.rest()
}

const SETTINGS: Readonly<Record<SyncKind, readonly string[]>> = {
  diff: ['forceSnapshotSync=false', 'snapshotSizeFactor=-1'],
  trunc: ['forceSnapshotSync=false', 'snapshotSizeFactor=-1'],
  snap: ['forceSnapshotSync=true'],
  log: ['forceSnapshotSync=false', 'snapshotSizeFactor=100'],
  // A leader that has just loaded a snapshot has the history before it only in its log.
  founding: ['forceSnapshotSync=false', 'snapshotSizeFactor=100'],
}
const KINDS: readonly SyncKind[] = ['diff', 'trunc', 'snap', 'log', 'founding']
const STOPS: readonly Stop[] = ['crash', 'leaderCrash', 'linkBreak']

export const CRASH_POINTS: readonly Scene[] = KINDS.flatMap(kind =>
  STOPS.map(stop =>
    scene(
      `${kind}: ${stop} at every point of the synchronisation`,
      ensemble => crashPoints(ensemble, kind, stop),
      { seeds: 1, settings: SETTINGS[kind], ...(kind === 'log' ? { historyCount: 3 } : {}) },
    ),
  ),
)
