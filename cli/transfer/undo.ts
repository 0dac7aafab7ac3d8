/** Brings an earlier state of a subtree back into the live ensemble. */

import { ignoreErrorCode } from '../../client/retry.ts'
import { deleteUnchanged } from '../../client/subtree/delete.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { readSubtree, subtreePaths } from '../../client/subtree/paths.ts'
import { isIncludedInCopy } from '../../client/subtree/read.ts'
import { ignoreDeletedZnode, mapConcurrently } from '../../client/subtree/requests.ts'
import { sequenceCounterOf } from '../../client/subtree/sequence.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { parentOf } from '../../lib/wire/paths.ts'
import type { CommandContext, CommandResult } from '../command.ts'
import { CommandError } from '../errors.ts'
import type { WritingJob } from '../request-size.ts'
import { checkWritable, hasSequenceSuffix, writeBesideClients } from './transfer.ts'
import { parentOrRoot, planTransfer, type TransferPlan, type ZnodeSource } from './transfer-plan.ts'
import {
  breaksSequenceOrder,
  type CounterChange,
  counterChanges,
  DRY_RUN_REFUSAL,
  describeCounterChanges,
  refuseBrokenOrder,
  verifySequenceOrder,
} from './undo-counters.ts'

/** A subtree in its earlier state. */
export interface PastSubtree {
  readonly top: string
  /** Returns the zxid and the time at which a znode in `znodes` was created. */
  readonly creation: (path: string) => { readonly czxid: bigint; readonly ctime: number }
  /** The point in time of the earlier state, as text for the user. */
  readonly moment: string
  readonly source: string
  /** The znodes of the subtree, plus any ancestors of the subtree that no longer exist. */
  readonly znodes: ZnodeSource
  /** The sequence counter that the subtree's parent had in the earlier state. */
  readonly parentSequence: number
  /** The ephemeral znodes, which aren't restored because they belonged to sessions. */
  readonly ephemerals: readonly string[]
  /** Warnings for the user, and notes on what else isn't restored. */
  readonly hints: readonly string[]
}

export interface UndoOptions {
  /**
   * If true, znodes whose data or ACL has changed since the earlier state get their earlier data
   * and ACL back.
   */
  readonly overwrites: boolean
  /** If true, znodes that didn't exist in the earlier state are deleted. */
  readonly prunes: boolean
  readonly isDry: boolean
  readonly stepsMax: number
  /**
   * True if the undo may proceed even if it can't raise a parent's sequence counter above the
   * numbers of the restored znodes. New entries of a queue will then sort before the restored
   * entries.
   */
  readonly restartsCounters: boolean
  /** Shows the plan before the user is asked to confirm it. */
  readonly show: (text: string) => void
}

/** The changes that the undo plans to make. With --json, this object is also the output. */
interface Changes extends Pick<PastSubtree, 'ephemerals' | 'hints'> {
  created: readonly string[]
  taken: readonly string[]
  readonly changed: readonly string[]
  readonly deleted: readonly string[]
  readonly keptChanged: readonly string[]
  readonly keptNewer: readonly string[]
  readonly counters: readonly CounterChange[]
}

/**
 * The maximum number of znodes that are printed for each kind of change. A dry run prints all of
 * them.
 */
const LISTED_MAX = 20

const TAKEN = '  (a new znode has its name: `export --at` has the earlier one)'

export async function restorePastSubtree(
  world: WritingJob & Pick<CommandContext, 'confirm'>,
  past: PastSubtree,
  { overwrites, prunes, isDry, stepsMax, restartsCounters, show }: UndoOptions,
): Promise<CommandResult> {
  const { top, ephemerals, hints } = past
  const whole = await planTransfer(world, past.znodes)
  const { states } = whole
  const different = states.having('otherData', 'otherAcl', 'otherBoth')
  const reused = withDescendants(whole, await reusedNames(world, overwrites ? [] : different, past))
  const orphans = new Set([...reused].filter(path => reused.has(parentOf(path))))
  const znodes = without(past.znodes, orphans)
  const found = await withParentCounter(
    world,
    orphans.size === 0 ? whole : await planTransfer(world, znodes),
    past,
  )
  const newer = states.get(top) === 'missing' ? [] : await newerZnodes(world, top, states)
  if (found.parents.length > 0) {
    throw new CommandError(
      `A parent of ${escapeName(top)} has just been deleted`,
      'repeat the command',
    )
  }
  const plan: Changes = {
    created: found.states.having('missing', 'unfinished'),
    changed: overwrites ? different : [],
    deleted: prunes ? newer.map(({ path }) => path) : [],
    keptChanged: overwrites ? [] : different.filter(path => !reused.has(path)),
    keptNewer: prunes ? [] : newer.map(({ path }) => path),
    taken: [...reused, ...found.states.having('ephemeral')],
    ephemerals,
    counters: counterChanges(found, world.zk.chroot, stepsMax),
    hints,
  }
  show(planText(past, plan, isDry ? Number.POSITIVE_INFINITY : LISTED_MAX))
  await checkWritable(world, found, znodes, { overwrites, isDry })
  if (!isDry) {
    if (!restartsCounters) refuseBrokenOrder(plan.counters)
    await confirmPlan(world, plan)
    const taken = await writeBesideClients(world, found, znodes, {
      overwrites,
      isDry,
      stepsMax,
    })
    if (taken.size > 0) {
      show(lines(LISTED_MAX, 'leave out', [...taken], TAKEN).join('\n'))
      plan.created = plan.created.filter(path => !taken.has(path))
      plan.taken = [...plan.taken, ...taken]
    }
    if (prunes) await prune(world, newer)
    if (!restartsCounters)
      await verifySequenceOrder(world, plan.counters, 'with --at and the zxid of this plan')
  } else if (!restartsCounters && plan.counters.some(breaksSequenceOrder)) {
    show(DRY_RUN_REFUSAL)
  }
  return { text: summaryText(plan, isDry), json: plan }
}

async function confirmPlan(world: Pick<CommandContext, 'confirm'>, plan: Changes): Promise<void> {
  const changed = plan.changed.length
  const deleted = plan.deleted.length
  const created = plan.created.length
  if (created + changed + deleted > 0) {
    await world.confirm(`Create ${created}, change ${changed} and delete ${deleted} znodes?`)
  } else if (plan.counters.some(each => each.isRaised)) {
    await world.confirm('Raise the sequence counters?')
  }
}

function summaryText(plan: Changes, isDry: boolean): string {
  const would = isDry ? 'would be ' : ''
  const leftOut = plan.taken.length + plan.ephemerals.length
  const counts = [
    `${plan.created.length} ${would}created`,
    `${plan.changed.length} ${would}changed`,
    `${plan.deleted.length} ${would}deleted`,
    `${plan.keptChanged.length + plan.keptNewer.length} later changes kept`,
    ...(leftOut === 0 ? [] : [`${leftOut} left out`]),
  ]
  return counts.join(', ')
}

function lines(max: number, verb: string, paths: readonly string[], reason: string = ''): string[] {
  const more = paths.length > max ? [`${paths.length - max} more`] : []
  return [...paths.slice(0, max).map(path => escapeName(path)), ...more].map(
    what => `${verb} ${what}${reason}`,
  )
}

function planText({ top, moment, source }: PastSubtree, plan: Changes, max: number): string {
  return [
    `${escapeName(top)} as it was at ${moment}`,
    `from ${source}`,
    ...lines(max, 'create', plan.created),
    ...lines(max, 'change', plan.changed),
    ...lines(max, 'delete', plan.deleted),
    ...lines(max, 'keep', plan.keptChanged, '  (changed since: --overwrite changes it back)'),
    ...lines(max, 'keep', plan.keptNewer, '  (created since: --prune deletes it)'),
    ...lines(max, 'leave out', plan.taken, TAKEN),
    ...lines(max, 'leave out', plan.ephemerals, '  (ephemeral)'),
    ...describeCounterChanges(plan.counters, max),
    ...plan.hints,
  ].join('\n')
}

/**
 * If the root of the subtree is a sequential znode, adds the sequence counter of its parent to the
 * plan. The parent may have been deleted and recreated, which resets that counter. The undo must
 * then raise the counter, or a later sequential znode could get the same number as the restored
 * root.
 */
async function withParentCounter(
  { zk }: SubtreeJob,
  plan: TransferPlan,
  past: PastSubtree,
): Promise<TransferPlan> {
  const parent = parentOrRoot(past.top)
  if (!hasSequenceSuffix(past.top) || plan.states.has(parent)) return plan
  const stat = await ignoreErrorCode('noAuth', zk.exists(parent))
  if (stat === undefined) return plan
  const counter = { wanted: past.parentSequence, reached: sequenceCounterOf(stat), isKnown: true }
  return { ...plan, counters: new Map(plan.counters).set(parent, counter) }
}

/**
 * Finds the sequential znodes of the earlier state whose name now belongs to a different znode.
 * Znodes are compared by creation time as well as by creation zxid, because an ensemble that has
 * lost writes may use the same zxids again.
 */
async function reusedNames(
  { zk }: SubtreeJob,
  paths: readonly string[],
  past: PastSubtree,
): Promise<ReadonlySet<string>> {
  const numbered = paths.filter(hasSequenceSuffix)
  const stats = await mapConcurrently(numbered, path => zk.exists(path))
  const isReused = (path: string, i: number): boolean => {
    const now = stats[i]
    const earlier = past.creation(path)
    return now !== undefined && (now.czxid !== earlier.czxid || now.ctime !== earlier.ctime)
  }
  return new Set(numbered.filter(isReused))
}

/**
 * Returns the paths in `tops` together with their descendants. The undo doesn't restore a znode
 * whose name now belongs to a new znode. It must skip that znode's descendants too, or they would
 * appear below the new znode.
 */
function withDescendants({ states }: TransferPlan, tops: ReadonlySet<string>): ReadonlySet<string> {
  if (tops.size === 0) return tops
  const paths = new Set(tops)
  for (const path of states.paths) if (paths.has(parentOf(path))) paths.add(path)
  return paths
}

function without(source: ZnodeSource, paths: ReadonlySet<string>): ZnodeSource {
  if (paths.size === 0) return source
  return async function* () {
    for await (const batch of source()) yield batch.filter(({ path }) => !paths.has(path))
  }
}

interface Newer {
  readonly path: string
  readonly version: number
}

/**
 * Finds the live znodes that didn't exist in the earlier state, parents first. Ephemeral znodes and
 * their ancestors are left out, because ephemeral znodes belong to live sessions.
 */
async function newerZnodes(
  job: SubtreeJob,
  top: string,
  past: TransferPlan['states'],
): Promise<readonly Newer[]> {
  const live = subtreePaths(await readSubtree(job, top))
  const paths = live.filter(path => !past.has(path) && isIncludedInCopy(path, top))
  const stats = await mapConcurrently(paths, path => ignoreDeletedZnode(job.zk.exists(path)))
  const inUse = new Set<string>()
  for (const [i, path] of paths.entries()) {
    if ((stats[i]?.ephemeralOwner ?? 0n) === 0n) continue
    for (let each = path; each !== ''; each = parentOf(each)) inUse.add(each)
  }
  return paths.flatMap((path, i) => {
    const version = stats[i]?.version
    return version === undefined || inUse.has(path) ? [] : [{ path, version }]
  })
}

/**
 * Deletes the znodes that didn't exist in the earlier state. Each delete checks the znode's
 * version, to protect what other clients have written since the plan was shown.
 */
async function prune(job: SubtreeJob, znodes: readonly Newer[]): Promise<void> {
  await deleteUnchanged(
    job,
    znodes,
    deleted =>
      `the earlier znodes are back, and ${deleted} of ${znodes.length} newer ones are deleted`,
    'repeat the command to continue',
  )
}
