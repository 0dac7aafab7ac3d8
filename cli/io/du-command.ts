/** `zk du`: reads the sizes from an ensemble or from a snapshot. */

import { shownName } from '../../lib/base/shown.ts'
import type { Given, Result } from '../command.ts'
import { UsageVisitor, usageText } from '../du.ts'
import { CommandError } from '../errors.ts'
import { choiceOf, integerOf } from '../given.ts'
import { type Size, surveyServer, surveyTree, type Visitor } from '../survey.ts'
import type { ToolWorld } from './tool.ts'

const ROWS = '10'
const ROWS_MAX = 10_000

export async function du(
  { words: [path = '/'], values }: Given,
  world: ToolWorld,
): Promise<Result> {
  const by = choiceOf('--by', values.get('by'), ['bytes', 'znodes'])
  const [levels, file] = [values.get('depth'), values.get('snapshot')]
  const visitor = new UsageVisitor({
    by,
    rows: integerOf('--rows', values.get('rows') ?? ROWS, 1, ROWS_MAX),
    depth: levels === undefined ? undefined : integerOf('--depth', levels, 1),
  })
  const { size, isWhole } =
    file === undefined
      ? { size: await surveyServer(await world.job(), path, visitor), isWhole: true }
      : await surveySnapshot(file, path, visitor, world)
  const usage = visitor.usage(path, size)
  return { text: usageText(usage, by), json: usage, exitCode: isWhole ? 0 : 1 }
}

/** Of a damaged snapshot, the readable part counts. */
async function surveySnapshot(
  fileOrFolder: string,
  top: string,
  visitor: Visitor,
  { terminal }: ToolWorld,
): Promise<{ readonly size: Size; readonly isWhole: boolean }> {
  const { readNewest } = await import('./snapshot-command.ts')
  const { file, database, problem, znodes } = await readNewest(fileOrFolder, terminal)
  const { tree } = database
  // A tree that has loaded nothing still has the built-in znodes.
  if (znodes === 0 || tree.find(top) < 0)
    throw new CommandError(`${shownName(file)} has no ${shownName(top)}`)
  const list = (path: string) => {
    const id = tree.find(path)
    return { stat: tree.stat(id), children: tree.childNames(id) }
  }
  return { size: surveyTree(list, top, visitor), isWhole: problem === undefined }
}
