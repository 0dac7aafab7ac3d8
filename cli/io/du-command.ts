/** `zk du`: reads the sizes from an ensemble or from a snapshot. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { parseIntegerArgument, readChoiceOption } from '../argument-values.ts'
import type { CommandArgs, CommandResult } from '../command.ts'
import { formatSubtreeUsage, measureSubtree } from '../du.ts'
import { CommandError } from '../errors.ts'
import { type SubtreeSurvey, serverSurvey, treeSurvey } from '../subtree-survey.ts'
import type { ToolContext } from './tool.ts'

const ROWS = '10'
const ROWS_MAX = 10_000

export async function runDu(
  { words: [path = '/'], values }: CommandArgs,
  world: ToolContext,
): Promise<CommandResult> {
  const by = readChoiceOption('--by', values.get('by'), ['memory', 'bytes', 'znodes'])
  const levels = values.get('depth')
  const file = values.get('snapshot')
  const options = {
    by,
    rows: parseIntegerArgument('--rows', values.get('rows') ?? ROWS, 1, ROWS_MAX),
    depth: levels === undefined ? undefined : parseIntegerArgument('--depth', levels, 1),
  }
  const { survey, isWhole } =
    file === undefined
      ? { survey: serverSurvey(await world.job(), path), isWhole: true }
      : await surveySnapshot(file, path, world)
  const usage = await measureSubtree(survey, path, options)
  return { text: formatSubtreeUsage(usage, by), json: usage, exitCode: isWhole ? 0 : 1 }
}

/**
 * Loads a snapshot so that its znodes can be measured. If the snapshot is damaged, only its
 * readable part is measured, and `isWhole` is false.
 */
async function surveySnapshot(
  fileOrFolder: string,
  top: string,
  { terminal }: ToolContext,
): Promise<{ readonly survey: SubtreeSurvey; readonly isWhole: boolean }> {
  const { readNewestSnapshot } = await import('./disk/snapshot-command.ts')
  const { file, database, problem, znodes } = await readNewestSnapshot(fileOrFolder, terminal)
  const { tree } = database
  // Fail if no znode could be read, or if `top` is missing. Looking for `top` isn't enough, because
  // it may be a built-in znode such as `/`, which even an empty tree contains.
  if (znodes === 0 || tree.find(top) < 0)
    throw new CommandError(`${escapeName(file)} has no ${escapeName(top)}`)
  const list = (path: string) => {
    const id = tree.find(path)
    const acl = tree.acl(id).map(({ perms, id: user }) => ({ perms, ...user }))
    return { stat: tree.stat(id), acl, children: tree.childNames(id) }
  }
  return { survey: treeSurvey(list), isWhole: problem === undefined }
}
