/** `zk undo`: reads the earlier state of a subtree for `cli/transfer/undo.ts`. */

import { toFullPath, toRelativePath } from '../../../client/subtree/export-file.ts'
import { sequenceCounterOf } from '../../../client/subtree/sequence.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { ephemeralsBelow } from '../../disk/snapshot-znodes.ts'
import { CommandError } from '../../errors.ts'
import { atRate } from '../../rate-option.ts'
import { DEFAULT_COUNTER_STEPS_MAX } from '../../transfer/copy-commands.ts'
import { missingParents, unfinishedParent } from '../../transfer/transfer-plan.ts'
import { type PastSubtree, restorePastSubtree } from '../../transfer/undo.ts'
import { memoryGuardedScope } from '../memory-guard.ts'
import { PACE_CLOCK } from '../pace-clock.ts'
import type { ToolContext } from '../tool.ts'
import { foreignHistoryWarning } from './foreign-history.ts'
import { historyLocation, historySourceText, targetFromOptions } from './history-source.ts'
import { lastDeletion, type UndoMoment } from './last-deletion.ts'
import {
  chrootedPathArgument,
  describePointInTime,
  findPastZnode,
  historyFromOptions,
  loadPastState,
  pastZnodeBatches,
  waitMsOf,
} from './past-state.ts'

export async function undoSubtree(given: CommandArgs, world: ToolContext): Promise<CommandResult> {
  const { flags, values } = given
  const paths = chrootedPathArgument(given, world)
  const { path, full, chroot } = paths
  const stepsMax = parseIntegerArgument(
    '--counters',
    values.get('counters') ?? DEFAULT_COUNTER_STEPS_MAX,
    0,
  )
  const named = targetFromOptions(given)
  const waitMs = waitMsOf(given)
  const history = await historyFromOptions(given, world)
  const job = atRate({ ...(await world.job()), clock: PACE_CLOCK }, given)
  const command = (...words: readonly string[]): string => commandText(given, world, words)
  const choice: UndoMoment =
    named === undefined
      ? await lastDeletion(job, history, paths, waitMs, command)
      : { target: named, hints: [] }
  const scope = memoryGuardedScope(full)
  const state = await loadPastState(history, choice.target, scope, waitMs, job.note)
  choice.check?.(state)
  const { tree } = state.database
  if (tree.stat(findPastZnode(state, full)).ephemeralOwner !== 0n) {
    const advice = 'only its own session can create it again; `get --at` shows its data'
    throw new CommandError(`${escapeName(path)} was an ephemeral znode`, advice)
  }
  // If ancestors of `path` were deleted too, they are restored as well, but without their other
  // children. The earlier state of those children isn't available, because only the requested
  // subtree was loaded.
  const [missing = path] = await missingParents(job.zk, path)
  const highest = (await unfinishedParent(job.zk, missing)) ?? missing
  const hints = [...choice.hints]
  if (highest !== path) {
    const what = `${escapeName(highest)} was deleted too, and returns without its other children`
    hints.push(`${what}. For all of them: ${command(highest)}`)
  }
  const warning = await foreignHistoryWarning(job.zk, state, paths)
  if (warning !== undefined) hints.push(warning)
  const past: PastSubtree = {
    top: path,
    creation: each => tree.stat(findPastZnode(state, toFullPath(chroot, each))),
    moment: describePointInTime(state),
    source: historySourceText(historyLocation(given), state),
    znodes: () => pastZnodeBatches(state, scope, toFullPath(chroot, highest), chroot),
    parentSequence: sequenceCounterOf(tree.stat(findPastZnode(state, parentOf(full) || '/'))),
    ephemerals: ephemeralsBelow(state.database, full).map(each => toRelativePath(each, chroot)),
    hints,
  }
  const isRisky = flags.has('overwrite') || flags.has('prune') || warning !== undefined
  const ask = isRisky ? world.demandConsent : world.confirm
  const confirm = flags.has('yes') ? async () => {} : ask
  return await restorePastSubtree({ ...job, confirm }, past, {
    overwrites: flags.has('overwrite'),
    prunes: flags.has('prune'),
    isDry: flags.has('dry-run'),
    stepsMax,
    restartsCounters: flags.has('restart-counters'),
    show: text => void (world.wantsJson || world.terminal.print(text)),
  })
}

/**
 * Builds another `undo` command line that the user can paste. It repeats the current server and the
 * options `--from`, `--logs` and `--timeline`.
 */
function commandText(
  { values }: CommandArgs,
  { isShell, settings }: ToolContext,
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
  return escapeName(all.map(quoted).join(' '))
}
