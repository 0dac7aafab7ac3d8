/** Decides whether an ensemble may write to an archive (archive.md "Ownership"). */
import { epochOf, epochTimeMs, hex, type Zxid } from '../lib/wire/ids.ts'
import { type ArchiveCatalog, CLOCK_SKEW_MS, type Timeline } from './catalog.ts'
import {
  findReplacingTimeline,
  hasOwnerRecord,
  headTimelines,
  timelinesOfSameHistory,
} from './descent.ts'
import type { HeaderFields } from './records.ts'
import { timeText } from './target.ts'
import { timelineOwnerText, timelineText } from './timeline-choice.ts'

/** The archiver's options that concern the ownership of the archive. */
export interface OwnershipOptions {
  /**
   * A name that identifies the ensemble, and also the ensembles that later replace it. On
   * Kubernetes, it is `namespace/name`.
   */
  readonly owner?: string | undefined
  /**
   * Makes the archiver take over the archive from another ensemble. The value must be the name of
   * that ensemble's last timeline. A take-over adds a newer timeline, so the same value can't cause
   * a second take-over.
   */
  readonly takeOver?: string | undefined
}

/** What a leader says about its ensemble. */
export interface EnsembleIdentity {
  /** The ensemble's quorum addresses, separated by commas as in a timeline's header. */
  readonly members: string
  /** The ensemble's id. Apache's ensembles have none. */
  readonly ensemble: string | undefined
  readonly epoch: number
}

/** How a new timeline would relate to the timelines that are already in the archive. */
export type TimelineEntry =
  | { readonly kind: 'first' }
  | { readonly kind: 'take-over' | 'refused'; readonly head: Timeline }
  /**
   * The new timeline can become the successor of `parent`, but only after a check of the ensemble's
   * tree. The check must confirm that the data comes from `parent` or from one of its predecessors.
   */
  | { readonly kind: 'successor'; readonly parent: Timeline }

/**
 * We assume that at most this many leader elections happen during a pause in archiving. If the
 * ensemble's epoch has risen by more, the ensemble must have been restored from a backup. A restore
 * causes such a jump, because it derives the new epoch from the current time in seconds.
 */
const ELECTIONS_MAX = 100
/**
 * The tolerance for comparing the time of a restore with the times in the archive. Even
 * synchronised clocks differ a little. And the time of a restore is derived from the restored
 * ensemble's epoch, so it is rounded to whole seconds.
 */
const OVERLAP_TOLERATED_MS = 5000

export function hasIdentity({ header }: Timeline, { ensemble }: EnsembleIdentity): boolean {
  return ensemble !== undefined && header?.ensemble === ensemble
}

/**
 * Checks whether the ensemble seems to have written the timeline. If both have an ensemble id, the
 * ids are compared. Otherwise the result is only a guess, based on their epochs. The caller must
 * confirm such a guess by checking the ensemble's transactions or its tree.
 */
export function seemsWrittenBy(timeline: Timeline, identity: EnsembleIdentity): boolean {
  if (identity.ensemble !== undefined && timeline.header?.ensemble !== undefined) {
    return hasIdentity(timeline, identity)
  }
  const elections = identity.epoch - epochOf(timeline.end)
  return elections >= 0 && elections < ELECTIONS_MAX
}

/**
 * Whether the ensemble that wrote the timeline has no address in common with `members`. This
 * detects an ensemble that runs on cloned disks. Such a clone has the same ensemble id and zxids as
 * the original, so only its addresses differ.
 */
export function hasNoAddressInCommon({ header }: Timeline, members: string): boolean {
  return header?.members?.split(',').every(each => !members.split(',').includes(each)) ?? false
}

function isOpenTo({ header }: Timeline, { owner }: OwnershipOptions): boolean {
  return header?.owner === undefined || header.owner === owner
}

function headToReplace(
  { timelines }: ArchiveCatalog,
  { takeOver }: OwnershipOptions,
): Timeline | undefined {
  return headTimelines(timelines).find(({ name }) => name === takeOver)
}

/**
 * Returns the timeline that the archiver should try to continue. `known` is the ensemble's
 * identity, or just the members' addresses if no leader has answered yet.
 */
export function ownTimeline(
  catalog: ArchiveCatalog,
  claimant: OwnershipOptions,
  known: EnsembleIdentity | EnsembleIdentity['members'],
): Timeline | undefined {
  if (headToReplace(catalog, claimant) !== undefined) return undefined
  // Timelines that record the same sequence of transactions form a history. Consider only the last
  // timeline of each history. This ensemble may match an earlier timeline, but its archiver must
  // not append to that one, because a later timeline already continues the history with other data.
  const open = catalog.timelines.filter(
    each => isOpenTo(each, claimant) && !mustLeaveTimeline(catalog, each.name, claimant),
  )
  if (typeof known === 'string') return open.findLast(each => !hasNoAddressInCommon(each, known))
  const own = open.filter(each => seemsWrittenBy(each, known))
  return own.findLast(each => !hasNoAddressInCommon(each, known.members)) ?? own.at(-1)
}

export function timelineEntryOf(
  catalog: ArchiveCatalog,
  claimant: OwnershipOptions,
  identity: EnsembleIdentity,
): TimelineEntry {
  const heads = headTimelines(catalog.timelines)
  const named = headToReplace(catalog, claimant)
  const head = heads.at(-1)
  if (head === undefined) return { kind: 'first' }
  if (named !== undefined) return { kind: 'take-over', head: named }
  const own = ownTimeline(catalog, claimant, identity)
  if (own !== undefined) return { kind: 'successor', parent: own }
  const owned = heads.some(hasOwnerRecord) ? heads.filter(hasOwnerRecord) : heads
  const [parent, other] = owned.filter(each => isOpenTo(each, claimant))
  const wasReplaced = catalog.timelines.some(each => hasIdentity(each, identity))
  if (parent === undefined || other !== undefined || wasReplaced) return { kind: 'refused', head }
  return { kind: 'successor', parent }
}

/**
 * Checks whether the original ensemble kept serving after a new ensemble was restored from its
 * backups. `parent` is the original's timeline, and `identity` describes the restored ensemble. If
 * the original kept serving, the restored ensemble is only a copy, and not its successor. That
 * holds even if the original's archiver is down at the moment.
 */
export function hasServedAfterRestore(
  parent: Timeline,
  identity: EnsembleIdentity,
  nowMs: number,
): boolean {
  const uploadedMs = Math.min(parent.untilMs, parent.writtenMs)
  const transactionMs = parent.windows.at(-1)?.segments.at(-1)?.timeMs ?? 0
  // If the time of the last upload lies in the future, use the time of the last transaction
  // instead. This can happen when the store is a folder. Upload times then come from the archiver's
  // clock, which may have been ahead.
  const aliveMs = uploadedMs > nowMs + CLOCK_SKEW_MS ? transactionMs : uploadedMs
  const restoredMs = epochTimeMs(identity.epoch)
  return !seemsWrittenBy(parent, identity) && aliveMs > restoredMs + OVERLAP_TOLERATED_MS
}

/** Explains why an ensemble was refused (`TimelineEntry` with the kind `refused`). */
export function refusalReason(head: Timeline, claimant: OwnershipOptions): string {
  if (isOpenTo(head, claimant)) {
    return "but this ensemble's data does not descend from those backups"
  }
  return `but this archiver's ZK_ARCHIVE_OWNER is ${claimant.owner ?? 'not set'}`
}

function takeOverText({ name }: Timeline): string {
  return `--take-over ${name} (in a ZkCluster: backup.takeOver)`
}

export function refusalText(
  { location, timelines }: ArchiveCatalog,
  owned: Timeline,
  reason: string,
): string {
  // The message suggests a timeline to take over. Choose one that has no successor, because other
  // timelines can't be taken over.
  const heads = headTimelines(timelines)
  const head = heads.includes(owned) ? owned : (heads.at(-1) ?? owned)
  return (
    `${location} belongs to ${timelineOwnerText(owned)}, ${reason}. This ensemble has no backups. Give it ` +
    `another archive, restore it from this one, or take this one over with ${takeOverText(head)}`
  )
}

function endsOf(ends: Iterable<readonly [string, Zxid]>): Record<string, string> {
  return Object.fromEntries(Array.from(ends, ([name, end]) => [name, hex(end)]))
}

/** The fields of a timeline's header that say how it relates to the other timelines. */
export type TimelinePlacement = Omit<HeaderFields, 'began'>

/**
 * Returns the header fields for a timeline that follows `parent`. `isGap` is true if the new
 * timeline continues the same sequence of transactions as `parent`, but some transactions between
 * the two weren't archived.
 */
export function placementAfterParent(
  { timelines }: ArchiveCatalog,
  parent: Timeline,
  isGap: boolean,
): TimelinePlacement {
  const window = parent.windows.at(-1)
  const untilMs = window?.untilMs ?? parent.untilMs
  // `time` is the time at which the parent timeline ends. If the parent's objects were deleted,
  // that time is unknown, and nothing that the parent archived is left. In that case, use the start
  // time from the parent's header.
  const time = untilMs === 0 && parent.header ? parent.header.began : timeText(untilMs)
  return {
    cause: isGap ? 'gap' : 'other-history',
    parent: { timeline: parent.name, zxid: hex(window?.last ?? parent.end), time },
    generation: (timelines.at(-1)?.generation ?? 0) + 1,
    history: isGap ? parent.history : undefined,
    follows: endsOf(timelinesOfSameHistory(timelines, parent).map(({ name, end }) => [name, end])),
    // If an earlier take-over has replaced some timelines, list their names in this header again.
    // The header that first listed them may be deleted while the replaced timelines still exist.
    replaces: timelines
      .map(({ name }) => name)
      .filter(name => findReplacingTimeline(timelines, name)),
  }
}

/**
 * Returns the header fields for a new timeline that takes over the archive and replaces all
 * existing timelines. `own` is an earlier timeline of the ensemble that takes over, if it has one.
 * Replaced timelines are normally kept. The exceptions are `own` and its predecessors, which will
 * still be deleted when they expire.
 */
export function placementForTakeOver(
  catalog: ArchiveCatalog,
  head: Timeline,
  own: Timeline | undefined,
): TimelinePlacement {
  const { timelines } = catalog
  const placement = placementAfterParent(catalog, own ?? head, false)
  const replaces = timelines.map(({ name }) => name)
  return { ...placement, follows: own && placement.follows, replaces }
}

/**
 * Returns the content of the `OwnerRecord` that this archiver writes when it continues an existing
 * timeline. This also works for a timeline that has no owner record yet.
 */
export function adoptedOwnerRecord(
  timeline: Timeline,
  { owner, intervalMs }: Pick<HeaderFields, 'owner' | 'intervalMs'>,
): HeaderFields {
  const { generation, history, follows, start, windows } = timeline
  const began = timeText(windows[0]?.fromMs ?? 0)
  const header = timeline.header ?? { cause: 'first', began }
  const descent = { generation, history, follows: endsOf(follows), firstZxid: hex(start) }
  return { ...header, ...descent, owner, intervalMs, pending: undefined }
}

/**
 * Whether the archiver must stop writing this timeline. It must stop if a user has taken over the
 * archive, or if another archiver has begun a later timeline.
 */
export function mustLeaveTimeline(
  { timelines }: ArchiveCatalog,
  name: string,
  claimant: OwnershipOptions,
): boolean {
  if (findReplacingTimeline(timelines, name) !== undefined) return true
  const own = timelines.find(each => each.name === name)
  const last = timelines.findLast(each => each.history === own?.history && isOpenTo(each, claimant))
  return last !== own
}

export interface TimelineFork {
  readonly message: string
  /**
   * True if at least one timeline of another history has an `OwnerRecord`. A timeline without an
   * `OwnerRecord` was written by an older version of the archiver, so its ensemble may have stopped
   * long ago.
   */
  readonly isContested: boolean
}

export function findTimelineFork(
  { timelines }: ArchiveCatalog,
  own: Timeline,
): TimelineFork | undefined {
  const others = headTimelines(timelines).filter(({ history }) => history !== own.history)
  if (others[0] === undefined) return undefined
  const message =
    `the archive also holds ${others.map(timelineText).join(', and ')}. A restore may need the ` +
    `name of a timeline. If this ensemble is the right one, say so with ${takeOverText(others[0])}`
  return { message, isContested: others.some(hasOwnerRecord) }
}
