/**
 * Interprets the options of backup commands that say where the history is stored, and which point
 * in time to use.
 */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { DirectoryHistory } from '../../../archive/directory-history.ts'
import type { PastState, SalvageableSource } from '../../../archive/history.ts'
import { ArchiveHistory } from '../../../archive/io/archive-history.ts'
import { isUrl, openStore } from '../../../archive/io/open-store.ts'
import { TIMELINES_PREFIX } from '../../../archive/object-names.ts'
import { parseDuration, parseRestoreTarget, type RestoreTarget } from '../../../archive/target.ts'
import type { TimelineChoice } from '../../../archive/timeline-choice.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { zlibCompression } from '../../../node/io/disk/gzip.ts'
import type { CommandArgs } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import { fileSizeBytes, LOCAL_DISK } from '../disk/disk-files.ts'

/** The location of the history, from `--from` or else from ZK_ARCHIVE. */
export function historyLocation({ values }: CommandArgs): string {
  const location = values.get('from') ?? process.env['ZK_ARCHIVE']
  if (location) return location
  throw new CommandError(
    'The past is in an archive or in a data directory',
    'name one with --from, or with the variable ZK_ARCHIVE',
  )
}

export function historySourceText(location: string, { origin }: PastState): string {
  return escapeName(origin === undefined ? location : `${location}, ${origin.text}`)
}

/**
 * Returns the name that identifies this ensemble as the owner of its backup archive. An ensemble
 * that later replaces this one uses the same name. The operator passes the name in
 * ZK_ARCHIVE_OWNER.
 */
export function archiveOwner(): string | undefined {
  return process.env['ZK_ARCHIVE_OWNER'] || undefined
}

export function timelineChoiceOf({ values }: Pick<CommandArgs, 'values'>): TimelineChoice {
  return { timeline: values.get('timeline'), owner: archiveOwner() }
}

export function parseDurationOption(what: string, text: string): number {
  const ms = parseDuration(text)
  if (ms !== undefined && ms > 0) return ms
  throw new CommandError(`${what} is ${escapeName(text)}`, 'expected a time such as 5s, 12h or 7d')
}

/** Opens an archive, or a data directory with or without `version-2` in its name. */
export async function openHistory(
  location: string,
  { values }: CommandArgs,
  warn: (line: string) => void,
): Promise<SalvageableSource> {
  const snapshots = isUrl(location) ? undefined : dataIn(location)
  if (snapshots === undefined || existsSync(join(location, TIMELINES_PREFIX))) {
    if (snapshots !== undefined)
      warn(`${location} is read as an archive, without the files of a member in ${snapshots}`)
    return new ArchiveHistory(
      await openStore(location, process.env),
      timelineChoiceOf({ values }),
      warn,
    )
  }
  const apart = values.get('logs')
  const logs = apart === undefined ? snapshots : (dataIn(apart) ?? apart)
  return new DirectoryHistory({
    disk: LOCAL_DISK,
    compression: zlibCompression,
    snapshots,
    logs,
    warn,
  })
}

function dataIn(folder: string): string | undefined {
  if (fileSizeBytes(folder) !== undefined) {
    throw new CommandError(
      `${escapeName(folder)} is a file`,
      'expected an archive or a data directory',
    )
  }
  const inner = join(folder, 'version-2')
  const hasFiles = (path: string): boolean =>
    readdirSync(path).some(name => /^(log|snapshot)\./.test(name))
  const hasLog = (path: string): boolean =>
    existsSync(path) && readdirSync(path).some(name => /^log\.[0-9a-f]+$/.test(name))
  const copies = [folder, inner, join(inner, 'version-2')].filter(hasLog)
  if (copies.length > 1) {
    throw new CommandError(
      `Several folders hold a log: ${escapeName(copies.join(', '))}`,
      'move the files that you mean into a folder of their own',
    )
  }
  if (existsSync(inner)) return inner
  return hasFiles(folder) ? folder : undefined
}

/**
 * Returns the point in time that `--at`, `--to` or `--before` names, or undefined if none of them
 * is given.
 */
export function targetFromOptions({ values }: CommandArgs): RestoreTarget | undefined {
  const [name, other] = ['at', 'to', 'before'].filter(each => values.has(each))
  if (name === undefined) return undefined
  if (other !== undefined) throw new CommandError(`--${name} cannot be combined with --${other}`)
  const target = parseRestoreTarget(values.get(name) ?? '', Date.now())
  if (name !== 'before' || target.kind === 'newest') return target
  if (target.kind === 'time') return { kind: 'time', timeMs: target.timeMs - 1 }
  return { kind: 'before', zxid: target.zxid }
}
