/** Loads the state that a subtree had at an earlier time, for the commands that read backups. */
import { setTimeout as pause } from 'node:timers/promises'
import { ArchiveError } from '../../../archive/errors.ts'
import type { HistoryEnd, PastState, PastStateSource } from '../../../archive/history.ts'
import type { TreeScope } from '../../../archive/scope.ts'
import { parseDuration, type RestoreTarget, timeText } from '../../../archive/target.ts'
import { parseAddresses } from '../../../client/addresses.ts'
import { type ExportedZnode, toFullPath } from '../../../client/subtree/export-file.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { invalidPathReason } from '../../../lib/wire/paths.ts'
import type { CommandArgs } from '../../command.ts'
import { znodesForExport } from '../../disk/snapshot-znodes.ts'
import { CommandError } from '../../errors.ts'
import type { ToolContext } from '../tool.ts'
import { historyLocation, openHistory } from './history-source.ts'

export interface ChrootedPath {
  /** The path as the user gave it. */
  readonly path: string
  /** The path as it appears in transactions, including the chroot of -server. */
  readonly full: string
  readonly chroot: string
}

export function chrootedPathArgument(
  { words: [path = ''] }: CommandArgs,
  { settings }: ToolContext,
): ChrootedPath {
  const fault = invalidPathReason(path)
  if (fault !== undefined) throw new CommandError(`${escapeName(path)}: ${fault}`)
  const chroot = parseAddresses(settings.server).chroot || '/'
  return { path, full: toFullPath(chroot, path), chroot }
}

export function historyFromOptions(
  given: CommandArgs,
  { terminal }: ToolContext,
): Promise<PastStateSource> {
  return openHistory(historyLocation(given), given, line => terminal.printError(escapeName(line)))
}

/**
 * Parses `--wait`, the time that a command waits for the archiver to upload recent transactions.
 */
export function waitMsOf({ values }: CommandArgs): number {
  const text = values.get('wait') ?? '30s'
  const waitMs = parseDuration(text)
  if (waitMs !== undefined) return waitMs
  throw new CommandError(`--wait is ${escapeName(text)}`, 'expected a time such as 30s')
}

const POLL_MS = 500

/**
 * Polls the end of the history until `isEnough` accepts it, or until `waitMs` has passed. Returns
 * the last end that it saw.
 */
export async function waitForEnd(
  history: PastStateSource,
  isEnough: (end: HistoryEnd) => boolean,
  waitMs: number,
  note: (line: string) => void,
): Promise<HistoryEnd> {
  const untilMs = performance.now() + waitMs
  for (let isFirst = true; ; isFirst = false) {
    const end = await history.end()
    if (isEnough(end) || performance.now() >= untilMs) return end
    if (isFirst) note(`Waiting for the history, which ends at ${hex(end.zxid)}`)
    await pause(POLL_MS)
  }
}

/**
 * Returns the state at a point in time. If a running archiver hasn't yet uploaded the transactions
 * up to that time, waits for them.
 */
export async function loadPastState(
  history: PastStateSource,
  target: RestoreTarget,
  scope: TreeScope,
  waitMs: number,
  note: (line: string) => void,
): Promise<PastState> {
  const startMs = Date.now()
  try {
    return await history.stateAt(target, scope)
  } catch (error) {
    if (!(error instanceof ArchiveError) || error.kind !== 'target') throw error
    if (target.kind === 'newest' || (target.kind === 'time' && target.timeMs > startMs)) throw error
    const isEnough = ({ zxid, untilMs }: HistoryEnd): boolean =>
      target.kind === 'time' ? untilMs >= target.timeMs : zxid >= target.zxid
    const end = await history.end().catch(() => undefined)
    if (end === undefined) throw error
    // The missing transactions may have been uploaded since the first call of `stateAt` failed. So
    // wait only if they are still missing, but call `stateAt` again in both cases.
    if (!isEnough(end)) {
      if (end.untilMs < startMs - waitMs) throw error
      await waitForEnd(history, isEnough, waitMs, note)
    }
    return await history.stateAt(target, scope)
  }
}

export function describePointInTime({ database, timeMs }: PastState): string {
  return `${hex(database.lastZxid)}${timeMs === 0 ? '' : ` (${timeText(timeMs)})`}`
}

/** Returns the id of the znode in that state. Throws CommandError if it doesn't exist there. */
export function findPastZnode(state: PastState, full: string): number {
  const id = state.database.tree.find(full)
  if (id >= 0) return id
  const advice = `it did not exist at ${describePointInTime(state)}; \`blame\` shows when it did`
  throw new CommandError(`Node does not exist: ${escapeName(full)}`, advice)
}

/** Yields the znodes of the subtree at `top` in batches. Their paths are relative to `chroot`. */
export function* pastZnodeBatches(
  { database }: PastState,
  scope: TreeScope,
  top: string,
  chroot: string,
): Generator<readonly ExportedZnode[]> {
  for (const batch of znodesForExport(database, top, chroot)) {
    scope.checkMemory()
    yield batch
  }
}
