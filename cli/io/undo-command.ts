/** `zk undo`: chooses the moment, and says what it does not bring back. */
import type { History, State } from '../../archive/history.ts'
import { type Target, timeText } from '../../archive/target.ts'
import type { ZkClient } from '../../client/client.ts'
import { unless } from '../../client/persist.ts'
import { atTop, belowTop } from '../../client/subtree/export-file.ts'
import type { Job } from '../../client/subtree/job.ts'
import { sequenceOf } from '../../client/subtree/sequence.ts'
import { shownName } from '../../lib/base/shown.ts'
import { counterOf, hex, zxid } from '../../lib/wire/ids.ts'
import { parentOf } from '../../lib/wire/paths.ts'
import type { Given, Result } from '../command.ts'
import { STEPS_MAX } from '../copy-commands.ts'
import { type Deletion, findDeletions, SERIES_PAUSE_MS, type Write } from '../disk/deletions.ts'
import { znodesBelow } from '../disk/snapshot-znodes.ts'
import { CommandError } from '../errors.ts'
import { integerOf } from '../given.ts'
import { isThere, missingParents, unfinishedParent } from '../transfer-plan.ts'
import { type Past, undo } from '../undo.ts'
import { foreignWarning } from './foreign-history.ts'
import { locationOf, sourceText, targetOf } from './history-source.ts'
import { scopeOf } from './memory-guard.ts'
import {
  find,
  historyOf,
  momentText,
  type Paths,
  pathsOf,
  stateAt,
  waitForEnd,
  waitMsOf,
  znodesOf,
} from './past-state.ts'
import type { ToolWorld } from './tool.ts'

interface Choice {
  readonly target: Target
  readonly hints: readonly string[]
}

export async function undoSubtree(given: Given, world: ToolWorld): Promise<Result> {
  const { flags, values } = given
  const paths = pathsOf(given, world)
  const { path, full, chroot } = paths
  const stepsMax = integerOf('--counters', values.get('counters') ?? STEPS_MAX, 0)
  const [named, waitMs] = [targetOf(given), waitMsOf(given)]
  const history = await historyOf(given, world)
  const job = await world.job()
  const command = (...words: readonly string[]): string => commandText(given, world, words)
  const choice: Choice =
    named === undefined
      ? await lastDeletion(job, history, paths, waitMs, command)
      : { target: named, hints: [] }
  const scope = scopeOf(full)
  const state = await stateAt(history, choice.target, scope, waitMs, job.note)
  const { tree, lastZxid } = state.database
  if (tree.stat(find(state, full)).ephemeralOwner !== 0n) {
    const advice = 'only its own session can create it again; `get --at` shows its data'
    throw new CommandError(`${shownName(path)} was an ephemeral znode`, advice)
  }
  // The scope holds no other children of the parents.
  const [missing = path] = await missingParents(job.zk, path)
  const highest = (await unfinishedParent(job.zk, missing)) ?? missing
  const hints = [...choice.hints]
  if (highest !== path) {
    const what = `${shownName(highest)} was deleted too, and returns without its other children`
    hints.push(`${what}. For all of them: ${command(highest)}`)
  }
  const warning = await foreignWarning(job.zk, state, paths)
  if (warning !== undefined) hints.push(warning)
  const past: Past = {
    top: path,
    zxid: lastZxid,
    moment: momentText(state),
    source: sourceText(locationOf(given), state),
    znodes: () => znodesOf(state, scope, atTop(chroot, highest), chroot),
    parentSequence: sequenceOf(tree.stat(find(state, parentOf(full) || '/'))),
    ephemerals: ephemeralsOf(state, paths),
    hints,
  }
  const confirm = flags.has('yes') ? async () => {} : world.confirm
  return await undo({ ...job, confirm }, past, {
    overwrites: flags.has('overwrite'),
    prunes: flags.has('prune'),
    isDry: flags.has('dry-run'),
    stepsMax,
    show: text => void (world.wantsJson || world.terminal.print(text)),
  })
}

function ephemeralsOf({ database }: State, { full, chroot }: Paths): readonly string[] {
  const ephemerals: string[] = []
  for (const { id, path } of znodesBelow(database, full)) {
    if (database.tree.stat(id).ephemeralOwner !== 0n) ephemerals.push(belowTop(path, chroot))
  }
  return ephemerals
}

const LISTED_MAX = 10

/** The last lines of a list. */
function lastLines(lines: readonly string[]): readonly string[] {
  const more =
    lines.length > LISTED_MAX
      ? [`  ${lines.length - LISTED_MAX} earlier ones, which \`blame\` shows`]
      : []
  return [...more, ...lines.slice(-LISTED_MAX)]
}

function writesText(writes: readonly Write[], chroot: string): readonly string[] {
  if (writes.length === 0) return []
  const lastOfEach = new Map(writes.map(each => [belowTop(each.path, chroot), each.zxid]))
  const lines = Array.from(lastOfEach, ([path, last]) => `  ${hex(last)}  ${shownName(path)}`)
  const title =
    'These writes came while the deletion ran, and do NOT return. `get --at` has their data:'
  return [[title, ...lastLines(lines)].join('\n')]
}

/** The moment before the last deletion of the subtree began. */
async function lastDeletion(
  { zk, note }: Job,
  history: History,
  { path, full, chroot }: Paths,
  waitMs: number,
  command: (...words: readonly string[]) => string,
): Promise<Choice> {
  const needed = await lastPossibleDeletion(zk, path)
  const end = await waitForEnd(history, each => each.zxid >= needed, waitMs, note)
  const { ofTop, before, since, writes, gaps } = await findDeletions(history, full, Date.now())
  const undoing = ({ first }: Deletion): string => command('--before', hex(first), path)
  const line = ({ firstMs, first, count, path: last }: Deletion): string => {
    const others = count === 1 ? '' : ` and ${count - 1} more`
    return `  ${timeText(firstMs)}  ${hex(first)}  ${shownName(belowTop(last, chroot))}${others}`
  }
  const listed = (title: string, series: readonly Deletion[]): readonly string[] => {
    const [oldest] = series
    if (oldest === undefined) return []
    const lines = lastLines(series.map(line))
    const cost =
      'That is the state before the first one, without the later writes that `blame` shows.'
    return [[title, ...lines, `To undo all of them: ${undoing(oldest)}`, cost].join('\n')]
  }
  const known = ofTop && `To undo the one of ${timeText(ofTop.firstMs)}: ${undoing(ofTop)}`
  if (end.zxid < needed) {
    throw new CommandError(
      `The history ends at ${hex(end.zxid)}, before ${hex(needed)}: it may lack the last deletion of ${shownName(path)}`,
      `check that the archiver of this ensemble runs, or raise --wait${known ? `. ${known}` : ''}`,
    )
  }
  const later = listed('Znodes below it were deleted:', since)
  const gap = gaps.findLast(each => each < needed)
  if (gap !== undefined) {
    const beforeGap = `For the last state before it, which a restore may have discarded: ${command('--at', hex(gap), path)}`
    throw new CommandError(
      `The history has a gap or a restore after ${hex(gap)}: it may lack the last deletion of ${shownName(path)}`,
      [beforeGap, ...(known ? [known] : []), ...later].join('\n'),
    )
  }
  if (gaps.length > 0 && ofTop !== undefined && ofTop.first > needed) {
    throw new CommandError(
      `The last deletion of ${shownName(path)} is in a part of the history that a restore has discarded`,
      `${known}\n\`blame\` shows earlier ones`,
    )
  }
  if (ofTop === undefined) {
    const advice = later[0] ?? '--at or --before names a moment that `blame` shows'
    throw new CommandError(`The history shows no deletion of ${shownName(full)}`, advice)
  }
  if ((since[0]?.firstMs ?? 0) - ofTop.lastMs >= SERIES_PAUSE_MS) {
    throw new CommandError(
      `${shownName(path)} was deleted at ${timeText(ofTop.firstMs)}, and znodes below it much later`,
      [`To undo the deletion of ${shownName(path)}: ${undoing(ofTop)}`, ...later].join('\n'),
    )
  }
  const hints = [
    ...listed('These deletions came just before, and are NOT undone:', before),
    ...listed('These deletions came later, and are NOT undone:', since),
    ...writesText(writes, chroot),
  ]
  const target = { kind: 'before', zxid: ofTop.first, history: ofTop.history } as const
  return { target, hints }
}

/** No znode of the subtree was deleted after this transaction. */
async function lastPossibleDeletion(zk: ZkClient, path: string): Promise<bigint> {
  await zk.sync('/')
  const [highest = path] = await missingParents(zk, path)
  const isGone = !(await isThere(zk, path))
  const stat = await unless('noAuth', zk.exists(isGone ? parentOf(highest) || '/' : path))
  // The zxid with which an epoch begins is in no history.
  if (counterOf(zxid(zk.lastZxid)) === 0) return stat?.pzxid ?? 0n
  const isKnown = stat !== undefined && (isGone || stat.numChildren === 0)
  return isKnown ? stat.pzxid : zk.lastZxid
}

/** Another `undo` for the same ensemble and history, which the user can paste. */
function commandText(
  { values }: Given,
  { isShell, settings }: ToolWorld,
  words: readonly string[],
): string {
  const server = settings.isNamed === true ? ['-server', settings.server] : []
  const source = ['from', 'logs', 'timeline'].flatMap(name => {
    const value = values.get(name)
    return value === undefined ? [] : [`--${name}`, value]
  })
  const quoted = (word: string): string =>
    /^[\w/.,:@=+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`
  const all = [...(isShell ? [] : ['zk', ...server]), 'undo', ...source, ...words]
  return shownName(all.map(quoted).join(' '))
}
