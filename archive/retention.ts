/**
 * Decides which objects have expired (archive.md "Retention"). This is the only place that decides
 * it.
 */
import { invariant } from '../lib/base/invariant.ts'
import {
  type ArchiveCatalog,
  CLOCK_SKEW_MS,
  catalogWithoutKeys,
  type RestorableWindow,
  type Timeline,
} from './catalog.ts'
import { continuesTimeline, headTimelines, timelinesOfSameHistory } from './descent.ts'
import { type ArchiveObject, type FullCopy, objectKeyOf, snapshotOfCopy } from './object-names.ts'
import type { HeaderFields } from './records.ts'
import { timeText } from './target.ts'

/**
 * The full copy that will be the oldest one of its timeline once the expired objects are deleted.
 */
export interface OldestKeptCopy {
  readonly timeline: Timeline
  readonly window: RestorableWindow
  readonly copy: FullCopy
}

export interface ExpiredObjects {
  /**
   * The full copies from which restores will start once the older backups are deleted. Before
   * anything is deleted, each of these copies must pass a test restore.
   */
  readonly bases: readonly OldestKeptCopy[]
  /** The keys to delete, in groups that must be deleted one after the other. */
  readonly rounds: readonly (readonly string[])[]
}

/** Returns the time at which a timeline's retention period begins. */
type Since = (timeline: Timeline) => number

/** The retention of a new archive, and of old archivers that didn't record theirs. */
const DEFAULT_RETENTION_MS: number = 7 * 86_400_000

export function recordedRetentionMs(header: HeaderFields | undefined): number {
  return header?.retentionMs ?? DEFAULT_RETENTION_MS
}

/**
 * Returns the longest retention period that an archiver has recorded for `timeline`.
 *
 * Timelines with the same history id (see `TimelineDescent`) form one history. The retention period
 * of a history is read from its last timeline, because changes are recorded only there. This
 * function compares the periods of these histories:
 * - The history that `timeline` belongs to.
 * - Every other history that continues `timeline`, unless its id is `own`.
 */
export function promisedRetentionMs(
  { timelines }: ArchiveCatalog,
  timeline: Timeline,
  own: string | undefined,
): number {
  const lasts = new Map(timelines.map(each => [each.history, each]))
  const covering = [...lasts.values()].filter(
    each =>
      each.history === timeline.history ||
      (each.history !== own && continuesTimeline(each, timeline)),
  )
  return Math.max(...covering.map(({ header }) => recordedRetentionMs(header)))
}

export function oldestCopyMs({ windows }: Timeline): number | undefined {
  return windows.length === 0 ? undefined : Math.min(...windows.map(({ fromMs }) => fromMs))
}

/**
 * Returns a message if the oldest backups of the newest timeline (`head`) have disappeared before
 * they expired. The archiver always keeps the last full copy from before the retention period. So a
 * timeline that is older than that period must have such a copy. If the copy is missing, something
 * other than the archiver has deleted it.
 */
export function lostOldestBackupsText(
  head: Timeline,
  header: HeaderFields | undefined,
  nowMs: number,
): string | undefined {
  const oldestMs = oldestCopyMs(head)
  if (header?.retentionMs === undefined || oldestMs === undefined) return undefined
  const sinceMs = Math.max(nowMs, head.writtenMs) - header.retentionMs
  const dueMs = Math.max(Date.parse(header.keptFrom ?? header.began), sinceMs)
  const advice = 'check the mount of the store, its lifecycle rules, and who may delete there'
  return oldestMs > dueMs
    ? `the backups before ${timeText(oldestMs)} were lost before they expired: ${advice}`
    : undefined
}

/**
 * The order in which the kinds of objects are deleted. This order keeps the archive usable if the
 * deletion is interrupted. Each remaining full copy still has its log segments, and each remaining
 * object still has the owner record of its timeline.
 */
const ROUNDS: readonly (readonly ArchiveObject['kind'][])[] = [
  ['copy'],
  ['data', 'segment', 'mark'],
  ['header'],
  ['owner'],
]

/**
 * Returns the objects that the archiver of the timeline `own` may delete. After the deletion, every
 * moment within a timeline's retention period must still be restorable. As a safeguard, this
 * function checks its result against that rule, and throws InvariantError on a violation. `isSound`
 * must return false for a full copy if the copy or its log segments are known to be damaged.
 */
export function findExpiredObjects(
  catalog: ArchiveCatalog,
  own: Timeline,
  since: Since,
  isSound: (copy: FullCopy) => boolean,
): ExpiredObjects {
  const line = ownLine(catalog, own)
  const candidates = line.flatMap(
    timeline => baseOf(catalog, timeline, since(timeline), isSound) ?? [],
  )
  const bases = new Set<OldestKeptCopy>()
  const expired = line.flatMap(timeline => {
    const sinceMs = since(timeline)
    const isOver = timeline !== own && timeline.untilMs < sinceMs
    const successor = candidates.findLast(
      ({ timeline: later, copy }) =>
        isOver && continuesTimeline(later, timeline) && beganMs(catalog, copy) <= sinceMs,
    )
    const base = successor ?? candidates.find(each => each.timeline === timeline)
    if (base === undefined) return []
    const objects = successor === undefined ? objectsBefore(base, sinceMs) : timeline.objects
    if (objects.length > 0) bases.add(base)
    return objects
  })
  // Also delete timelines that were abandoned. If an archiver is killed while it makes its first
  // full copy, it leaves a timeline with metadata but no backup.
  const abandoned = catalog.unfinished
    .filter(each => each.writtenMs < since(own) && each.header?.owner === own.header?.owner)
    .flatMap(({ objects }) => objects)
  const rounds = ROUNDS.map(kinds =>
    [...expired, ...abandoned].filter(({ kind }) => kinds.includes(kind)).map(objectKeyOf),
  )
  const expiry = { bases: [...bases], rounds }
  if (expired.length > 0) assertHarmless(catalog, own, since, expiry)
  return expiry
}

/**
 * Explains why nothing expires after the clocks of the archiver and the store were set back. A full
 * copy never counts as older than the objects before it, so retention waits for their date. We
 * can't tell whether the clocks were wrong then or are wrong now, and a guess could delete backups.
 */
export function futureDatesText({ windows }: Timeline, nowMs: number): string | undefined {
  const window = windows.at(-1)
  const copy = window?.copies.at(-1)
  if (window === undefined || copy === undefined) return undefined
  const datedMs = window.momentMs(copy)
  if (datedMs <= Math.max(nowMs, copy.timeMs) + CLOCK_SKEW_MS) return undefined
  return futureDatesAdvice(datedMs)
}

export function futureDatesAdvice(datedMs: number): string {
  return (
    `some files in the archive are dated in the future, up to ${timeText(datedMs)}. ` +
    'If the clock is right now, give them the current time with `touch`, or upload them again'
  )
}

/**
 * Returns an upper bound for the time at which the timeline of `copy` began. The bound is the
 * upload time of the timeline's header or of `copy`, whichever is earlier.
 */
function beganMs(catalog: ArchiveCatalog, copy: FullCopy): number {
  const header = { kind: 'header', timeline: copy.timeline } as const
  return Math.min(writtenMs(catalog, header), writtenMs(catalog, copy))
}

function writtenMs({ listed }: ArchiveCatalog, named: ArchiveObject): number {
  return listed.get(objectKeyOf(named))?.writtenMs ?? Number.POSITIVE_INFINITY
}

/**
 * Returns the timelines in which the archiver of `own` may delete objects. These are `own` itself,
 * the timelines that it continues, and the other timelines with the same history id. If a different
 * history also continues one of these timelines, that timeline is left out, unless it is `own`.
 */
function ownLine({ timelines }: ArchiveCatalog, own: Timeline): readonly Timeline[] {
  const others = headTimelines(timelines).filter(({ history }) => history !== own.history)
  const shared = new Set(others.flatMap(head => timelinesOfSameHistory(timelines, head)))
  return timelinesOfSameHistory(timelines, own).filter(each => each === own || !shared.has(each))
}

/**
 * Returns the timeline's last undamaged full copy from before the retention period, which starts at
 * `sinceMs`. Neither the time in the copy's name nor its upload time may be later than `sinceMs`.
 */
function baseOf(
  catalog: ArchiveCatalog,
  timeline: Timeline,
  sinceMs: number,
  isSound: (copy: FullCopy) => boolean,
): OldestKeptCopy | undefined {
  return timeline.windows
    .flatMap(window => window.copies.map(copy => ({ timeline, window, copy })))
    .findLast(
      ({ window, copy }) =>
        Math.max(window.momentMs(copy), writtenMs(catalog, copy)) <= sinceMs && isSound(copy),
    )
}

function objectsBefore(
  { timeline: { objects }, copy }: OldestKeptCopy,
  sinceMs: number,
): readonly ArchiveObject[] {
  const newestMark = objects.findLast(({ kind }) => kind === 'mark')
  return objects.filter(each => {
    if (each.kind === 'header' || each.kind === 'owner') return false
    if (each.kind === 'mark') return each !== newestMark && each.timeMs < copy.timeMs
    if (each.kind === 'segment') return each.last <= copy.zxid && each.timeMs < sinceMs
    return each.zxid < copy.zxid || (each.zxid === copy.zxid && each.timeMs < copy.timeMs)
  })
}

/**
 * Asserts that every moment in the retention windows can still be restored after the deletion. It
 * compares the current archive with what would remain of it.
 */
function assertHarmless(
  catalog: ArchiveCatalog,
  own: Timeline,
  since: Since,
  expiry: ExpiredObjects,
): void {
  const gone = new Set(expiry.rounds.flat())
  const { timelines: remaining } = catalogWithoutKeys(catalog, gone)
  const line = timelinesOfSameHistory(catalog.timelines, own)
  for (const timeline of catalog.timelines) {
    const facts = (): object => ({ timeline: timeline.name })
    const rest = remaining.find(({ name }) => name === timeline.name)
    if (rest?.objects.length === timeline.objects.length) continue
    invariant(line.includes(timeline), 'retention deletes only in its own line', facts)
    const sinceMs = since(timeline)
    const before = timeline.windows.at(-1)
    const after = rest?.windows.at(-1)
    if (before === undefined || (timeline !== own && before.untilMs < sinceMs)) continue
    const isKept = after?.last === before.last && after.fromMs <= Math.max(before.fromMs, sinceMs)
    invariant(isKept, 'retention keeps every moment of the window', facts)
  }
  const isKept = ({ copy }: OldestKeptCopy): boolean =>
    !gone.has(objectKeyOf(copy)) && !gone.has(objectKeyOf(snapshotOfCopy(copy)))
  invariant(expiry.bases.some(isKept), 'retention keeps a chain that it has verified')
}
