/** What Tab completes in the shell. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { spelledOptions } from '../help.ts'
import { resolvePath } from '../working-path.ts'
import { COMMAND_NAMES, formsOfCommand } from './command-catalog.ts'
import type { CliSession } from './session.ts'

const ANSWER_MS = 2000
const SHOWN_MAX = 100

/**
 * Completes commands, options and paths. If there are too many paths, `onMany` is called with their
 * number.
 */
export async function completions(
  session: CliSession,
  line: string,
  onMany: (count: number) => void,
): Promise<[string[], string]> {
  const word = /\S*$/.exec(line)?.[0] ?? ''
  if (word === line.trimStart()) return [COMMAND_NAMES.filter(name => name.startsWith(word)), word]
  if (word.startsWith('-')) {
    const [command = ''] = line.trim().split(/\s/)
    return [
      [...spelledOptions(formsOfCommand(command)).keys()].filter(name => name.startsWith(word)),
      word,
    ]
  }
  const folder = word.slice(0, word.lastIndexOf('/') + 1)
  const parent = resolvePath(session.here, folder.replace(/(?<=.)\/$/, '') || '.')
  const signal = AbortSignal.timeout(ANSWER_MS)
  const found = await session.zk?.getChildren(parent, { signal }).catch(() => undefined)
  const paths = (found?.children ?? [])
    .map(name => folder + name)
    // Leave out paths with spaces or escaped characters, because the shell wouldn't read such a
    // completion as the same path.
    .filter(path => path.startsWith(word) && path === escapeName(path) && !/\s/.test(path))
    .sort()
  if (paths.length <= SHOWN_MAX) return [paths, word]
  const [first = '', last = ''] = [paths[0], paths.at(-1)]
  let length = word.length
  while (length < first.length && first[length] === last[length]) length++
  if (length > word.length) return [[first.slice(0, length)], word]
  onMany(paths.length)
  return [[], word]
}
