/** `zk undo`: reads the earlier state of a subtree for `cli/undo.ts`. */
import type { PastState } from '../../../archive/history.ts'
import { atTop, belowTop } from '../../../client/subtree/export-file.ts'
import { sequenceOf } from '../../../client/subtree/sequence.ts'
import { shownName } from '../../../lib/base/shown.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import type { CommandArgs, Result } from '../../command.ts'
import { STEPS_MAX } from '../../copy-commands.ts'
import { znodesBelow } from '../../disk/snapshot-znodes.ts'
import { CommandError } from '../../errors.ts'
import { integerOf } from '../../given.ts'
import { missingParents, unfinishedParent } from '../../transfer-plan.ts'
import { type PastSubtree, undo } from '../../undo.ts'
import { scopeOf } from '../memory-guard.ts'
import type { ToolWorld } from '../tool.ts'
import { foreignWarning } from './foreign-history.ts'
import { locationOf, sourceText, targetOf } from './history-source.ts'
import { lastDeletion, type UndoMoment } from './last-deletion.ts'
import {
  find,
  historyOf,
  momentText,
  type Paths,
  pathsOf,
  stateAt,
  waitMsOf,
  znodesOf,
} from './past-state.ts'

export async function undoSubtree(given: CommandArgs, world: ToolWorld): Promise<Result> {
  const { flags, values } = given
  const paths = pathsOf(given, world)
  const { path, full, chroot } = paths
  const stepsMax = integerOf('--counters', values.get('counters') ?? STEPS_MAX, 0)
  const named = targetOf(given)
  const waitMs = waitMsOf(given)
  const history = await historyOf(given, world)
  const job = await world.job()
  const command = (...words: readonly string[]): string => commandText(given, world, words)
  const choice: UndoMoment =
    named === undefined
      ? await lastDeletion(job, history, paths, waitMs, command)
      : { target: named, hints: [] }
  const scope = scopeOf(full)
  const state = await stateAt(history, choice.target, scope, waitMs, job.note)
  choice.check?.(state)
  const { tree } = state.database
  if (tree.stat(find(state, full)).ephemeralOwner !== 0n) {
    const advice = 'only its own session can create it again; `get --at` shows its data'
    throw new CommandError(`${shownName(path)} was an ephemeral znode`, advice)
  }
  // If ancestors of `path` were deleted too, they are restored as well, but without their other
  // children. The earlier state of those children isn't available, because only the requested
  // subtree was loaded.
  const [missing = path] = await missingParents(job.zk, path)
  const highest = (await unfinishedParent(job.zk, missing)) ?? missing
  const hints = [...choice.hints]
  if (highest !== path) {
    const what = `${shownName(highest)} was deleted too, and returns without its other children`
    hints.push(`${what}. For all of them: ${command(highest)}`)
  }
  const warning = await foreignWarning(job.zk, state, paths)
  if (warning !== undefined) hints.push(warning)
  const past: PastSubtree = {
    top: path,
    creation: each => tree.stat(find(state, atTop(chroot, each))),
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
    restartsCounters: flags.has('restart-counters'),
    show: text => void (world.wantsJson || world.terminal.print(text)),
  })
}

function ephemeralsOf({ database }: PastState, { full, chroot }: Paths): readonly string[] {
  const ephemerals: string[] = []
  for (const { id, path } of znodesBelow(database, full)) {
    if (database.tree.stat(id).ephemeralOwner !== 0n) ephemerals.push(belowTop(path, chroot))
  }
  return ephemerals
}

/**
 * Builds another `undo` command line that the user can paste. It repeats the current server and the
 * options `--from`, `--logs` and `--timeline`.
 */
function commandText(
  { values }: CommandArgs,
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
