/**
 * Chooses the timeline to restore from (archive.md "Restoring"). If that is ambiguous, the error
 * asks the user to choose.
 */
import { hex } from '../lib/wire/ids.ts'
import {
  type ArchiveCatalog,
  describeRestorableWindow,
  type RestorableWindow,
  type Timeline,
} from './catalog.ts'
import { headTimelines, timelinesOfSameHistory } from './descent.ts'
import { ArchiveError } from './errors.ts'
import { describeRestoreTarget, isAfterTarget, type RestoreTarget, timeText } from './target.ts'

/** The user's options for choosing a timeline. */
export interface TimelineChoice {
  /** The name of the only timeline to consider. */
  readonly timeline?: string | undefined
  /**
   * The ensemble whose timelines are preferred. On Kubernetes, this is the cluster's
   * `namespace/name`. If the archive has timelines of this ensemble, only those timelines and their
   * predecessors are considered.
   */
  readonly owner?: string | undefined
}

/**
 * The maximum number of windows (periods that can be restored) that a message lists. The newest
 * ones are listed.
 */
const LISTED_MAX = 5

export function timelineOwnerText({ header }: Timeline): string {
  const { owner, ensemble, members } = header ?? {}
  if (owner !== undefined) return owner
  if (ensemble === undefined && !members) return 'an unnamed ensemble'
  return ['the ensemble', ensemble, members && `at ${members}`].filter(Boolean).join(' ')
}

function lastWriteTime(window: RestorableWindow | undefined): string {
  if (window === undefined) return 'at an unknown time'
  const lastMs = window.segments.at(-1)?.timeMs
  return lastMs === undefined ? `before ${timeText(window.fromMs)}` : `at ${timeText(lastMs)}`
}

/** Describes a timeline so that a user can tell it from the others. */
export function timelineText(timeline: Timeline): string {
  const { name, bytes, znodes, end, windows } = timeline
  const facts = [
    ...(znodes === undefined ? [] : [`${znodes} znodes in its last copy`]),
    `${bytes} bytes`,
    `last write ${hex(end)} ${lastWriteTime(windows.at(-1))}`,
  ]
  return `${name} of ${timelineOwnerText(timeline)} (${facts.join(', ')})`
}

function question(what: string, timelines: readonly Timeline[]): ArchiveError {
  const how = 'expected the name of one in --timeline (in a ZkCluster: restore.timeline)'
  return new ArchiveError('target', `${what}; ${how}: ${timelines.map(timelineText).join(', or ')}`)
}

/** Returns the timelines to search. Throws ArchiveError if none matches the choice. */
export function matchingTimelines(
  { location, timelines }: ArchiveCatalog,
  { timeline, owner }: TimelineChoice,
): readonly Timeline[] {
  if (timelines.length === 0) throw new ArchiveError('target', `${location} holds no backup`)
  if (timeline === undefined) {
    const owned = timelines.filter(({ header }) => owner !== undefined && header?.owner === owner)
    const lines = new Set(owned.flatMap(each => timelinesOfSameHistory(timelines, each)))
    return lines.size === 0 ? timelines : timelines.filter(each => lines.has(each))
  }
  const found = timelines.filter(({ name }) => name === timeline)
  if (found.length > 0) return found
  throw question(`the archive has no timeline ${timeline}`, timelines)
}

/** Returns the timeline with the newest state. Throws ArchiveError if there isn't exactly one. */
export function newestTimeline(catalog: ArchiveCatalog, choice: TimelineChoice): Timeline {
  const heads = headTimelines(matchingTimelines(catalog, choice))
  const [head] = heads
  if (head === undefined || heads.length > 1) {
    throw question('the archive holds several lines of ensembles', heads)
  }
  const ofAll = headTimelines(catalog.timelines)
  if (choice.timeline !== undefined || ofAll.includes(head)) return head
  throw question(`the archive was taken over from ${timelineOwnerText(head)}`, [head, ...ofAll])
}

function holds(
  { copies, last, momentMs, untilMs }: RestorableWindow,
  target: RestoreTarget,
): boolean {
  if (copies.every(copy => isAfterTarget(target, copy.zxid, momentMs(copy)))) return false
  if (target.kind === 'newest') return true
  return target.kind === 'time' ? target.timeMs <= untilMs : target.zxid <= last
}

/**
 * Returns the window (a period that can be restored) that contains the target. If there is none,
 * throws an ArchiveError that lists the windows.
 */
export function windowForTarget(
  catalog: ArchiveCatalog,
  target: RestoreTarget,
  choice: TimelineChoice = {},
): RestorableWindow {
  const all = matchingTimelines(catalog, choice)
  const timelines = target.kind === 'newest' ? [newestTimeline(catalog, choice)] : all
  const isHolding = (window: RestorableWindow): boolean => holds(window, target)
  const named = 'history' in target ? target.history : undefined
  const holders = timelines.filter(
    ({ history, windows }) => history === (named ?? history) && windows.some(isHolding),
  )
  const what = describeRestoreTarget(target)
  // Two timelines with separate zxid ranges can both contain the requested time only if a clock was
  // wrong. The user then has to choose between them.
  const isAcrossGap =
    target.kind === 'time' && holders.some(a => holders.some(b => a.end < b.start))
  if (isAcrossGap || new Set(holders.map(({ history }) => history)).size > 1) {
    throw question(`several timelines hold ${what}`, holders)
  }
  const found = holders.at(-1)?.windows.findLast(isHolding)
  const isLost = target.kind === 'newest' && timelines.some(({ isEndLost }) => isEndLost)
  if (found !== undefined && !isLost) return found
  const holes = timelines.flatMap(each => each.holes).slice(-LISTED_MAX)
  const restorable = all
    .flatMap(({ windows }) => windows)
    .slice(-LISTED_MAX)
    .map(window => `${describeRestorableWindow(window)} in timeline ${window.timeline}`)
    .join(', and ')
  const fault = isLost ? 'cannot be restored, because objects are lost' : 'is outside the window'
  const message = `${what} ${fault}: the archive holds ${restorable || 'nothing'}`
  throw new ArchiveError(isLost ? 'damaged' : 'target', [message, ...holes].join('; '))
}
