/** Decides whether an ensemble may write to an archive (archive.md "Ownership"). */
import { epochOf, epochTimeMs, hex, type Zxid } from '../lib/wire/ids.ts'
import { type Catalog, CLOCK_SKEW_MS, type Timeline } from './catalog.ts'
import { ownerText, timelineText } from './choice.ts'
import { hasOwnerRecord, headsOf, replacementOf, timelinesInLine } from './descent.ts'
import type { HeaderFields } from './records.ts'
import { timeText } from './target.ts'

/** The archiver's options that concern the ownership of the archive. */
export interface Claimant {
  /**
   * A name that identifies the ensemble, and also the ensembles that later replace it. On
   * Kubernetes, it is `namespace/name`.
   */
  readonly owner?: string | undefined
  /**
   * Makes the archiver take over the archive from another ensemble. The value is the name of that
   * ensemble's last timeline. After the take-over, that timeline is no longer the last one, so the
   * same value can't cause a second take-over.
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
   * The new timeline may become the successor of `parent`. Before that, the ensemble's tree must be
   * checked to confirm that its data comes from `parent` or from a predecessor of `parent`.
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
 * Checks whether the ensemble seems to have written the timeline. If the ensemble or the timeline
 * has no ensemble id, the result is only a guess from their epochs. The caller must then confirm it
 * from the ensemble's transactions or its tree.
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
export function isElsewhere({ header }: Timeline, members: string): boolean {
  return header?.members?.split(',').every(each => !members.split(',').includes(each)) ?? false
}

function isOpenTo({ header }: Timeline, { owner }: Claimant): boolean {
  return header?.owner === undefined || header.owner === owner
}

function headToReplace({ timelines }: Catalog, { takeOver }: Claimant): Timeline | undefined {
  return headsOf(timelines).find(({ name }) => name === takeOver)
}

/**
 * Returns the timeline that the archiver should try to continue. `known` is the ensemble's
 * identity, or just the members' addresses if no leader has answered yet.
 */
export function ownTimeline(
  catalog: Catalog,
  claimant: Claimant,
  known: EnsembleIdentity | EnsembleIdentity['members'],
): Timeline | undefined {
  if (headToReplace(catalog, claimant) !== undefined) return undefined
  // Consider only the last timeline of each history. If this ensemble matches only an earlier
  // timeline, a later timeline already continues that history with other data. This ensemble's
  // archiver must then not append to the earlier timeline.
  const open = catalog.timelines.filter(
    each => isOpenTo(each, claimant) && !mustLeave(catalog, each.name, claimant),
  )
  if (typeof known === 'string') return open.findLast(each => !isElsewhere(each, known))
  const own = open.filter(each => seemsWrittenBy(each, known))
  return own.findLast(each => !isElsewhere(each, known.members)) ?? own.at(-1)
}

export function entryOf(
  catalog: Catalog,
  claimant: Claimant,
  identity: EnsembleIdentity,
): TimelineEntry {
  const heads = headsOf(catalog.timelines)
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
 * Checks whether the ensemble that wrote the timeline `parent` kept serving after the ensemble
 * described by `identity` was restored. If so, the restored ensemble is a copy of a live ensemble,
 * and not its successor. This is true even if the live ensemble's archiver is down at the moment.
 */
export function hasOutlived(parent: Timeline, identity: EnsembleIdentity, nowMs: number): boolean {
  const uploadedMs = Math.min(parent.untilMs, parent.writtenMs)
  const transactionMs = parent.windows.at(-1)?.segments.at(-1)?.timeMs ?? 0
  // If the upload time lies in the future, use the time of the last transaction instead. When the
  // store is a folder, upload times come from the archiver's clock, which may have been ahead.
  const aliveMs = uploadedMs > nowMs + CLOCK_SKEW_MS ? transactionMs : uploadedMs
  const restoredMs = epochTimeMs(identity.epoch)
  return !seemsWrittenBy(parent, identity) && aliveMs > restoredMs + OVERLAP_TOLERATED_MS
}

/** Explains why an ensemble was refused (`TimelineEntry` with the kind `refused`). */
export function refusalReason(head: Timeline, claimant: Claimant): string {
  if (isOpenTo(head, claimant)) {
    return "but this ensemble's data does not descend from those backups"
  }
  return `but this archiver's ZK_ARCHIVE_OWNER is ${claimant.owner ?? 'not set'}`
}

function takeOverText({ name }: Timeline): string {
  return `--take-over ${name} (in a ZkCluster: backup.takeOver)`
}

export function refusalText(
  { location, timelines }: Catalog,
  owned: Timeline,
  reason: string,
): string {
  // The message must suggest a timeline that has no successor, because only such a timeline can be
  // taken over.
  const heads = headsOf(timelines)
  const head = heads.includes(owned) ? owned : (heads.at(-1) ?? owned)
  return (
    `${location} belongs to ${ownerText(owned)}, ${reason}. This ensemble has no backups. Give it ` +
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
 * timeline continues the same history as `parent`, after a gap.
 */
export function placeAfter(
  { timelines }: Catalog,
  parent: Timeline,
  isGap: boolean,
): TimelinePlacement {
  const window = parent.windows.at(-1)
  const untilMs = window?.untilMs ?? parent.untilMs
  // `time` is the end of the parent timeline. If the parent's objects were deleted, everything that
  // it archived is lost, and no end time is known. Use the start time from its header in that case.
  const time = untilMs === 0 && parent.header ? parent.header.began : timeText(untilMs)
  return {
    cause: isGap ? 'gap' : 'other-history',
    parent: { timeline: parent.name, zxid: hex(window?.last ?? parent.end), time },
    generation: (timelines.at(-1)?.generation ?? 0) + 1,
    history: isGap ? parent.history : undefined,
    follows: endsOf(timelinesInLine(timelines, parent).map(({ name, end }) => [name, end])),
    // Repeat the names of the timelines that an earlier take-over has replaced. The timeline that
    // first recorded those names may expire before the replaced timelines do.
    replaces: timelines.map(({ name }) => name).filter(name => replacementOf(timelines, name)),
  }
}

/**
 * Returns the header fields for a new timeline that takes over the archive and replaces all
 * existing timelines. `own` is an earlier timeline of the same ensemble, if there is one. `own` and
 * its predecessors will still be deleted when they expire. The other replaced timelines are kept.
 */
export function placeInstead(
  catalog: Catalog,
  head: Timeline,
  own: Timeline | undefined,
): TimelinePlacement {
  const { timelines } = catalog
  const placement = placeAfter(catalog, own ?? head, false)
  const replaces = timelines.map(({ name }) => name)
  return { ...placement, follows: own && placement.follows, replaces }
}

/**
 * Returns the content of the `OwnerRecord` to write when this archiver continues an existing
 * timeline. The timeline needn't have had an owner record before.
 */
export function adopted(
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
export function mustLeave({ timelines }: Catalog, name: string, claimant: Claimant): boolean {
  if (replacementOf(timelines, name) !== undefined) return true
  const own = timelines.find(each => each.name === name)
  const last = timelines.findLast(each => each.history === own?.history && isOpenTo(each, claimant))
  return last !== own
}

export interface Fork {
  readonly message: string
  /**
   * True if at least one of the other timelines has an `OwnerRecord`. Timelines without one were
   * written by an older version of the archiver, and their ensembles may have stopped long ago.
   */
  readonly isContested: boolean
}

export function forkOf({ timelines }: Catalog, own: Timeline): Fork | undefined {
  const others = headsOf(timelines).filter(({ history }) => history !== own.history)
  if (others[0] === undefined) return undefined
  const message =
    `the archive also holds ${others.map(timelineText).join(', and ')}. A restore may need the ` +
    `name of a timeline. If this ensemble is the right one, say so with ${takeOverText(others[0])}`
  return { message, isContested: others.some(hasOwnerRecord) }
}
