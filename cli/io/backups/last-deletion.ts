/**
 * Finds the point in time to which `zk undo` goes back if the user gives none. If several points
 * are plausible, the user must choose one.
 */
import { RESTORED_EPOCH_MIN } from '../../../archive/descent.ts'
import type { PastState, PastStateSource } from '../../../archive/history.ts'
import { type RestoreTarget, timeText } from '../../../archive/target.ts'
import type { ZkClient } from '../../../client/client.ts'
import { ignoreErrorCode } from '../../../client/retry.ts'
import { toRelativePath } from '../../../client/subtree/export-file.ts'
import type { SubtreeJob } from '../../../client/subtree/job.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { counterOf, epochOf, hex, zxid } from '../../../lib/wire/ids.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import {
  type ConcurrentWrite,
  type DeletionRun,
  findDeletions,
  SERIES_PAUSE_MS,
} from '../../disk/deletions.ts'
import { CommandError } from '../../errors.ts'
import { hasSequenceSuffix } from '../../transfer/transfer.ts'
import { missingParents, znodeExists } from '../../transfer/transfer-plan.ts'
import { type ChrootedPath, waitForEnd } from './past-state.ts'

export interface UndoMoment {
  readonly target: RestoreTarget
  readonly hints: readonly string[]
  /**
   * Call this after loading the tree as it was at `target`. It throws CommandError if that tree
   * shows that `target` isn't the only plausible point to go back to. The user must then choose
   * one.
   */
  readonly check?: (state: PastState) => void
}

const LISTED_MAX = 10

/** Returns the last LISTED_MAX lines, preceded by a note on how many were left out. */
function lastLines(lines: readonly string[]): readonly string[] {
  const more =
    lines.length > LISTED_MAX
      ? [`  ${lines.length - LISTED_MAX} earlier ones, which \`blame\` shows`]
      : []
  return [...more, ...lines.slice(-LISTED_MAX)]
}

function writesText(writes: readonly ConcurrentWrite[], chroot: string): readonly string[] {
  if (writes.length === 0) return []
  const lastOfEach = new Map(writes.map(each => [toRelativePath(each.path, chroot), each.zxid]))
  const lines = Array.from(lastOfEach, ([path, last]) => `  ${hex(last)}  ${escapeName(path)}`)
  const title =
    'These writes came while the deletion ran, and do NOT return. `get --at` has their data:'
  return [[title, ...lastLines(lines)].join('\n')]
}

/** Returns the moment just before the last deletion of the subtree began. */
export async function lastDeletion(
  { zk, note }: SubtreeJob,
  history: PastStateSource,
  { path, full, chroot }: ChrootedPath,
  waitMs: number,
  command: (...words: readonly string[]) => string,
): Promise<UndoMoment> {
  const needed = await lastPossibleDeletion(zk, path)
  const end = await waitForEnd(history, each => each.zxid >= needed, waitMs, note)
  const found = await findDeletions(history, full, Date.now())
  const { ofTop, before, since, deletedSince, writes, gaps } = found
  const undoing = ({ first }: DeletionRun): string => command('--before', hex(first), path)
  const line = ({ firstMs, first, count, path: last }: DeletionRun): string => {
    const others = count === 1 ? '' : ` and ${count - 1} more`
    return `  ${timeText(firstMs)}  ${hex(first)}  ${escapeName(toRelativePath(last, chroot))}${others}`
  }
  const listed = (title: string, series: readonly DeletionRun[]): readonly string[] => {
    const [oldest] = series
    if (oldest === undefined) return []
    const lines = lastLines(series.map(line))
    const cost =
      'That is the state before the first one, without znodes and values written since. To undo a later one, name its zxid.'
    return [[title, ...lines, `To undo all of them: ${undoing(oldest)}`, cost].join('\n')]
  }
  const known = ofTop && `To undo the one of ${timeText(ofTop.firstMs)}: ${undoing(ofTop)}`
  if (end.zxid < needed) {
    throw new CommandError(
      `The history ends at ${hex(end.zxid)}, before ${hex(needed)}: it may lack the last deletion of ${escapeName(path)}`,
      `check that the archiver of this ensemble runs, or raise --wait${known ? `. ${known}` : ''}`,
    )
  }
  const later = listed('Znodes below it were deleted:', since)
  const gap = gaps.findLast(each => each < needed)
  if (gap !== undefined) {
    const beforeGap = `For the last state before it, which a restore may have discarded: ${command('--at', hex(gap), path)}`
    throw new CommandError(
      `The history has a gap or a restore after ${hex(gap)}: it may lack the last deletion of ${escapeName(path)}`,
      [beforeGap, ...(known ? [known] : []), ...later].join('\n'),
    )
  }
  const hasRestore = gaps.length > 0 || epochOf(end.zxid) > RESTORED_EPOCH_MIN
  if (hasRestore && ofTop !== undefined && ofTop.first > needed) {
    throw new CommandError(
      `The last deletion of ${escapeName(path)} is in a part of the history that this ensemble lacks since a restore`,
      `${known}\n\`blame\` shows earlier ones`,
    )
  }
  if (ofTop === undefined) {
    const advice = later[0] ?? '--at or --before names a moment that `blame` shows'
    throw new CommandError(`The history shows no deletion of ${escapeName(full)}`, advice)
  }
  const question = (when: string): CommandError =>
    new CommandError(
      `${escapeName(path)} was deleted at ${timeText(ofTop.firstMs)}, and znodes below it ${when}`,
      [`To undo the deletion of ${escapeName(path)}: ${undoing(ofTop)}`, ...later].join('\n'),
    )
  if ((since[0]?.firstMs ?? 0) - ofTop.lastMs >= SERIES_PAUSE_MS) throw question('much later')
  const check = (state: PastState): void => {
    if ([...deletedSince].some(each => wouldReturn(state, each))) throw question('again since then')
  }
  const hints = [
    ...listed('These deletions came just before, and are NOT undone:', before),
    ...listed('These deletions came later, and are NOT undone:', since),
    ...writesText(writes, chroot),
  ]
  const target = { kind: 'before', zxid: ofTop.first, history: ofTop.history } as const
  return { target, hints, check }
}

/**
 * Checks whether an undo would bring this znode back. The result is false for sequential znodes,
 * because their names don't identify them. If their parent was created again, the numbering has
 * restarted, and an unrelated znode may have got the same name.
 */
function wouldReturn({ database: { tree } }: PastState, path: string): boolean {
  const id = tree.find(path)
  return id >= 0 && tree.owner(id) === 0n && !hasSequenceSuffix(path)
}

/**
 * Returns a zxid that is at least as high as that of the last deletion in the subtree. Once the
 * stored history has reached this zxid, it is sure to contain that deletion.
 */
async function lastPossibleDeletion(zk: ZkClient, path: string): Promise<bigint> {
  await zk.sync('/')
  const [highest = path] = await missingParents(zk, path)
  const isGone = !(await znodeExists(zk, path))
  const stat = await ignoreErrorCode('noAuth', zk.exists(isGone ? parentOf(highest) || '/' : path))
  // Don't return the client's last zxid if its counter is 0. Such a zxid marks the start of an
  // epoch and belongs to no transaction. The caller waits until the stored history reaches the
  // returned zxid, and would wait in vain.
  if (counterOf(zxid(zk.lastZxid)) === 0) return stat?.pzxid ?? 0n
  const isKnown = stat !== undefined && (isGone || stat.numChildren === 0)
  return isKnown ? stat.pzxid : zk.lastZxid
}
