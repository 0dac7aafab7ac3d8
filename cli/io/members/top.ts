/** `zk top`: shows the load of members, clients and paths once a second until the user ends it. */
import { setTimeout as pause } from 'node:timers/promises'
import { escapedJson } from '../../../lib/base/escape-text.ts'
import {
  LOAD_FIGURES,
  LOAD_MEASURING_MS,
  type LoadFigure,
  type LoadRanking,
  RANKED_CLIENTS_MAX,
} from '../../../lib/wire/status/top.ts'
import { parseIntegerArgument, readChoiceOption } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { formatTopTable, type MemberLoad, type TerminalSize } from '../../status/top.ts'
import { rankingLines } from '../../status/top-ranking.ts'
import type { ToolContext } from '../tool.ts'
import { Screen } from './screen.ts'
import type { TopSource } from './top-sources.ts'

const INTERVAL_S = '1'
const INTERVAL_MAX_S = 3600
const FRAMES_PER_SEARCH = 10
const ROWS = '10'
/**
 * The longest period over which the load per client and per path is measured. If the screen is
 * refreshed less often, each refresh shows the load of only this much time before it.
 */
const MEASURED_MAX_MS: number = LOAD_MEASURING_MS / 2
const ANY_SIZE: TerminalSize = { columns: Number.POSITIVE_INFINITY, rows: Number.POSITIVE_INFINITY }

interface Frame {
  readonly members: readonly MemberLoad[]
  readonly ranking: LoadRanking
  readonly by: LoadFigure
}

export async function runTop(
  { flags, values }: CommandArgs,
  source: TopSource,
  { terminal, wantsJson, isShell }: ToolContext,
): Promise<CommandResult> {
  const seconds = parseIntegerArgument(
    '--interval',
    values.get('interval') ?? INTERVAL_S,
    1,
    INTERVAL_MAX_S,
  )
  const rows = parseIntegerArgument('--rows', values.get('rows') ?? ROWS, 0, RANKED_CLIENTS_MAX)
  let by = readChoiceOption('--by', values.get('by'), LOAD_FIGURES)
  const rank = async (figure: LoadFigure): Promise<LoadRanking> =>
    rows === 0
      ? { isMeasured: true, clients: [], paths: [], missing: [] }
      : await source.ranking(figure, rows)
  const readFrame = async (figure: LoadFigure): Promise<Frame> => {
    const [members, ranking] = await Promise.all([source.loads(), rank(figure)])
    return { members, ranking, by: figure }
  }
  const first = await readFrame(by)
  const next = async (signal?: AbortSignal): Promise<Frame> => {
    const idleMs = seconds * 1000 - MEASURED_MAX_MS
    if (idleMs > 0) {
      await pause(idleMs, undefined, { signal })
      await unlessEnded(rank(by), signal)
    }
    await pause(Math.min(seconds * 1000, MEASURED_MAX_MS), undefined, { signal })
    return await unlessEnded(readFrame(by), signal)
  }
  // In the shell, print only one page, because keystrokes there belong to the next command.
  if (flags.has('once') || isShell) {
    const found = await next()
    return { text: textOf(found, ANY_SIZE), json: jsonOf(found) }
  }
  const screen = new Screen(process.stdin, process.stdout, !wantsJson)
  screen.onKey = key => {
    if (key === 's') by = LOAD_FIGURES[(LOAD_FIGURES.indexOf(by) + 1) % LOAD_FIGURES.length]!
  }
  try {
    if (screen.isFull) screen.show(textOf(first, screen.size))
    for (let count = 0; ; count++) {
      // Look for new members. If that fails, keep showing the members that are already known.
      if (count % FRAMES_PER_SEARCH === 0) source.search(screen.ended).catch(() => undefined)
      const found = await next(screen.ended)
      if (wantsJson)
        terminal.print(escapedJson({ time: new Date().toISOString(), ...jsonOf(found) }, 0))
      else if (screen.isFull) screen.show(textOf(found, screen.size))
      else terminal.print(`${textOf(found, ANY_SIZE)}\n`)
    }
  } catch (error) {
    screen.close()
    if (!screen.ended.aborted) throw error
    // Exit explicitly, because pending requests to unreachable members would keep the process
    // running for seconds.
    process.exit()
  }
}

function textOf({ members, ranking, by }: Frame, size: TerminalSize): string {
  const lines = formatTopTable(members, size).split('\n')
  const more = rankingLines(ranking, by, size.columns, size.rows - lines.length)
  return [...lines, ...more.map(line => line.slice(0, size.columns))].join('\n')
}

function jsonOf({ members, ranking: { clients, users, paths, missing } }: Frame): object {
  return { members, clients, ...(users && { users }), paths, unranked: missing }
}

/** Waits for `work`, but rejects as soon as the signal is aborted. */
function unlessEnded<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work
  return new Promise((resolve, reject) => {
    const end = (): void => reject(signal.reason as Error)
    signal.addEventListener('abort', end, { once: true })
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', end))
  })
}
