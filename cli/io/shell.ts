/** Reads commands line by line from a user or a script. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { parseIntegerArgument } from '../argument-values.ts'
import { CommandError } from '../errors.ts'
import { splitIntoWords } from '../words.ts'
import { completions } from './completion.ts'
import { HISTORY_MAX, readHistory, saveLine } from './history-file.ts'
import { isTerminal, Keyboard, type StandardStreams } from './keyboard.ts'
import type { CliSession } from './session.ts'
import type { Terminal } from './terminal.ts'

/** Number of commands that `history` shows. */
const SHOWN = 10

/**
 * Runs the shell until the input ends or the user types `quit`. Returns the exit code of the last
 * command. The exception is a script that is run by `zk` rather than zkCli.sh: the result is then
 * the exit code of the first command that failed.
 */
export async function runShell(
  session: CliSession,
  terminal: Terminal,
  streams: StandardStreams,
  historyFile?: string,
): Promise<number> {
  const isUser = isTerminal(streams)
  const history = historyFile === undefined ? [] : readHistory(historyFile)
  const prompt = (): void => {
    const here = (session.here ?? '/') === '/' ? '' : ` ${session.here}`
    keyboard.prompt(
      escapeName(`[zk: ${session.server}(${session.state}) ${history.length}${here}] `),
    )
  }
  const onMany = (count: number): void => {
    terminal.print(`\n${count} znodes match: type more of the name`)
    prompt()
  }
  const keyboard = new Keyboard(streams, () => session.stop(), {
    completer: async (line: string) => await completions(session, line, onMany),
    history: history.toReversed(),
    historySize: HISTORY_MAX,
  })
  session.isShell = true
  if (isUser) session.confirm = (question, signal) => keyboard.confirm(question, signal)
  session.onNote = prompt
  const keepsFailure = !isUser && !session.isClassic
  let exitCode = 0
  for (;;) {
    prompt()
    const line = await keyboard.next()
    // Start a new line, because Ctrl-D leaves the cursor right after the prompt.
    if (line === undefined && isUser) terminal.print('')
    if (line === undefined) break
    const words = splitIntoWords(line)
    if (line.trim() === '') continue
    if (['quit', 'exit'].includes(words[0] ?? '')) break
    history.push(line)
    if (historyFile !== undefined) saveLine(historyFile, line)
    const last = await executeLine(words, session, terminal, history)
    if (exitCode === 0 || !keepsFailure) exitCode = last
    await terminal.drained()
  }
  keyboard.close()
  return exitCode
}

async function executeLine(
  words: readonly string[],
  session: CliSession,
  terminal: Terminal,
  history: string[],
): Promise<number> {
  const [name, word = ''] = words
  if (name === 'history') {
    const first = Math.max(0, history.length - 1 - SHOWN)
    for (const [i, line] of history.slice(first).entries()) terminal.print(`${first + i} - ${line}`)
    return 0
  }
  if (name !== 'redo') return await session.execute(words)
  try {
    const line =
      history[parseIntegerArgument('redo', word, 0, Math.max(0, history.length - 2))] ?? ''
    const again = splitIntoWords(line)
    if (again[0] === 'redo') throw new CommandError('No redoing redos')
    history[history.length - 1] = line
    return await executeLine(again, session, terminal, history)
  } catch (error) {
    return session.fail(error)
  }
}
