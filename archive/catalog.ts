/**
 * Works out what an archive can restore, using only the names of its objects (archive.md
 * "Restoring").
 */
import { hex, type Zxid, zxid } from '../lib/wire/ids.ts'
import { resolveDescent, type TimelineDescent, type TimelineDescription } from './descent.ts'
import {
  type ArchiveObject,
  type FullCopy,
  type LogSegment,
  parseObjectKey,
  TIMELINES_PREFIX,
} from './object-names.ts'
import type { HeaderFields } from './records.ts'
import type { ListedObject } from './store.ts'
import { isAfterTarget, type RestoreTarget, timeText } from './target.ts'

/**
 * A period in which the state at any moment can be restored. The period is covered by one or more
 * full copies, and by an unbroken run of segments that starts at the first copy.
 */
export interface RestorableWindow {
  readonly timeline: string
  /** The full copies, oldest first. */
  readonly copies: readonly [FullCopy, ...FullCopy[]]
  /**
   * Returns the time at which the tree was in the state that a full copy holds. See `momentsOf`.
   */
  readonly momentMs: (copy: FullCopy) => number
  /**
   * The segments, sorted by `after`. They may overlap, because two archivers may write at the same
   * time.
   */
  readonly segments: readonly LogSegment[]
  readonly last: Zxid
  readonly fromMs: number
  readonly untilMs: number
}

interface Contents extends TimelineDescription {
  readonly objects: readonly ArchiveObject[]
  readonly bytes: number
  /**
   * The restorable windows, oldest first. A timeline has more than one only if objects were lost.
   */
  readonly windows: readonly RestorableWindow[]
  /** The newest time in the name of any object. */
  readonly untilMs: number
  /** When an object of the timeline was last written, by the store's clock. */
  readonly writtenMs: number
  /** Descriptions of the objects that are missing. */
  readonly holes: readonly string[]
  /**
   * True if the newest transactions can't be restored, because an earlier segment or the full copy
   * that they depend on is missing.
   */
  readonly isEndLost: boolean
}

export interface Timeline extends Contents, TimelineDescent {
  /**
   * The number of znodes in the timeline's last full copy. It helps the user tell timelines apart,
   * and is fetched only if the user may have to choose between them.
   */
  readonly znodes?: number | undefined
}

export interface ArchiveCatalog {
  readonly location: string
  readonly listed: ReadonlyMap<string, ListedObject>
  /** The timelines that hold data, or once did. Successors come after their predecessors. */
  readonly timelines: readonly Timeline[]
  /** The timelines whose first full copy has not been stored completely. */
  readonly unfinished: readonly Timeline[]
  /**
   * The keys of objects in the store that weren't written by an archiver. Such objects are never
   * read or deleted.
   */
  readonly strays: readonly string[]
}

/** If two clocks differ by more than this, one of them is considered wrong. */
export const CLOCK_SKEW_MS = 300_000

/** A full copy and the segments that follow it, which is what a restore needs. */
export interface RestoreChain {
  readonly copy: FullCopy
  readonly segments: readonly LogSegment[]
}

/**
 * Builds the catalog from a listing of the store. `headers` maps the name of each timeline to its
 * header, if that could be read.
 */
export function buildCatalog(
  location: string,
  objects: readonly ListedObject[],
  headers: ReadonlyMap<string, HeaderFields | undefined>,
): ArchiveCatalog {
  const listed = new Map(objects.map(each => [each.key, each]))
  const byTimeline = new Map<string, Map<ArchiveObject, ListedObject>>()
  const strays: string[] = []
  for (const object of objects.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
    const named = parseObjectKey(object.key)
    if (named === undefined) strays.push(object.key)
    else
      byTimeline.set(
        named.timeline,
        (byTimeline.get(named.timeline) ?? new Map<ArchiveObject, ListedObject>()).set(
          named,
          object,
        ),
      )
  }
  const all = resolveDescent(
    [...byTimeline].map(([name, found]) => contentsOf(location, name, found, headers.get(name))),
  )
  const hasBegun = ({ windows, isEndLost }: Timeline): boolean => windows.length > 0 || isEndLost
  const unfinished = all.filter(each => !hasBegun(each))
  return { location, listed, timelines: all.filter(hasBegun), unfinished, strays }
}

/** Returns the catalog as it would be after these keys were deleted. */
export function catalogWithoutKeys(
  catalog: ArchiveCatalog,
  gone: ReadonlySet<string>,
): ArchiveCatalog {
  const rest = [...catalog.listed.values()].filter(({ key }) => !gone.has(key))
  const headers = new Map(catalog.timelines.map(({ name, header }) => [name, header]))
  return buildCatalog(catalog.location, rest, headers)
}

export function findTimeline({ timelines }: ArchiveCatalog, name: string): Timeline | undefined {
  return timelines.find(each => each.name === name)
}

interface Growing extends RestorableWindow {
  readonly copies: [FullCopy, ...FullCopy[]]
  readonly segments: LogSegment[]
  last: Zxid
  fromMs: number
  untilMs: number
}

/**
 * The objects of one timeline, sorted by key. Objects of the same kind are therefore in zxid order.
 */
type Found = ReadonlyMap<ArchiveObject, ListedObject>

/**
 * Returns the latest point in time that an archive object covers. That is normally the time in the
 * object's name. But a full copy or a mark (the record of an idle period) can't cover any time
 * after its upload. If the time in its name is more than CLOCK_SKEW_MS after the upload, a clock
 * was wrong, so the upload time is returned instead.
 */
function reachMs(named: ArchiveObject, found: Found): number {
  if (named.kind === 'header' || named.kind === 'owner') return 0
  const writtenMs = found.get(named)?.writtenMs || named.timeMs
  const isAhead = named.kind !== 'segment' && named.timeMs > writtenMs + CLOCK_SKEW_MS
  return isAhead ? writtenMs : named.timeMs
}

/**
 * Returns a function that gives the time of the state in a full copy. This is usually the time in
 * the copy's name. But the clock that supplied that time may have been behind. So if a preceding
 * segment or full copy has a later time, that later time is returned. A preceding object counts
 * with the time in its name, or with its upload time if that is earlier.
 */
function momentsOf(
  copies: readonly FullCopy[],
  segments: readonly LogSegment[],
  found: Found,
): RestorableWindow['momentMs'] {
  const earliest = new Map<Zxid, number>()
  let next = 0
  let latestMs = 0
  const pass = (each: FullCopy | LogSegment): void => {
    latestMs = Math.max(latestMs, Math.min(each.timeMs, found.get(each)?.writtenMs || each.timeMs))
  }
  for (const copy of copies) {
    for (let each = segments[next]; each && each.last <= copy.zxid; each = segments[++next]) {
      pass(each)
    }
    if (!earliest.has(copy.zxid)) earliest.set(copy.zxid, latestMs)
    pass(copy)
  }
  return copy => Math.max(copy.timeMs, earliest.get(copy.zxid) ?? 0)
}

function windowsOf(timeline: string, found: Found): readonly RestorableWindow[] {
  const objects = [...found.keys()]
  const segments = objects.filter(each => each.kind === 'segment')
  const copies = objects
    .filter(each => each.kind === 'copy')
    .sort((a, b) => Number(a.zxid - b.zxid) || reachMs(a, found) - reachMs(b, found))
  const momentMs = momentsOf(copies, segments, found)
  const windows: Growing[] = []
  let next = 0
  for (const copy of copies) {
    let window = windows.at(-1)
    if (window !== undefined && copy.zxid <= window.last) window.copies.push(copy)
    else {
      const times = { momentMs, fromMs: momentMs(copy), untilMs: 0 }
      window = { timeline, copies: [copy], segments: [], last: copy.zxid, ...times }
      windows.push(window)
    }
    window.fromMs = Math.min(window.fromMs, momentMs(copy))
    window.untilMs = Math.max(window.untilMs, reachMs(copy, found))
    for (let each = segments[next]; each && each.after <= window.last; each = segments[++next]) {
      if (each.last <= window.copies[0].zxid) continue
      window.segments.push(each)
      window.untilMs = Math.max(window.untilMs, each.timeMs)
      if (each.last > window.last) window.last = each.last
    }
  }
  for (const mark of objects.filter(each => each.kind === 'mark')) {
    const window = windows.find(each => each.copies[0].zxid <= mark.zxid && mark.zxid <= each.last)
    if (window !== undefined) window.untilMs = Math.max(window.untilMs, reachMs(mark, found))
  }
  return windows
}

function contentsOf(
  location: string,
  name: string,
  found: Found,
  header: HeaderFields | undefined,
): Contents {
  const objects = [...found.keys()]
  const listed = [...found.values()]
  const windows = windowsOf(name, found)
  const segments = objects.filter(each => each.kind === 'segment')
  const marks = objects.filter(each => each.kind === 'mark')
  const folder = `${location}/${TIMELINES_PREFIX}${name}`
  const lost = (after: Zxid, upTo: Zxid): string =>
    `${folder}/segments: the transactions after ${hex(after)} up to ${hex(upTo)} are missing`
  // Look for lost transactions. A window is an unbroken run of transactions. If a segment, a mark
  // (the record of an idle period) or another window starts after a window has ended, the
  // transactions in between were lost. So collect the zxids at which those start.
  const starts = [
    ...segments.map(({ after }) => after),
    ...marks.map(mark => mark.zxid),
    ...windows.map(({ copies }) => copies[0].zxid),
  ].sort((a, b) => Number(a - b))
  const resumes = windows.map(({ last }) => starts.find(start => start > last))
  const holes = windows.flatMap(({ last }, i) => {
    const upTo = resumes[i]
    return upTo === undefined ? [] : [lost(last, upTo)]
  })
  const hadCopy = starts.length > 0 || (header?.firstZxid !== undefined && !header.pending)
  const hasNoCopy = windows.length === 0 && hadCopy
  const first = zxid(BigInt(header?.firstZxid ?? 0))
  const zxids = [...starts, ...segments.map(({ last }) => last)]
  return {
    name,
    header,
    start: starts[0] ?? first,
    end: zxids.reduce((most, each) => (each > most ? each : most), first),
    markedMs: marks.reduce((most, each) => Math.max(most, reachMs(each, found)), 0),
    objects,
    bytes: listed.reduce((sum, { bytes }) => sum + bytes, 0),
    writtenMs: listed.reduce((most, { writtenMs }) => Math.max(most, writtenMs), 0),
    windows,
    untilMs: objects.reduce((most, each) => Math.max(most, reachMs(each, found)), 0),
    holes: hasNoCopy ? [`${folder}/copies: the manifest of its full copy is missing`] : holes,
    isEndLost: hasNoCopy || resumes.at(-1) !== undefined,
  }
}

export function describeRestorableWindow({
  copies: [first],
  last,
  fromMs,
  untilMs,
}: RestorableWindow): string {
  return `${timeText(fromMs)} to ${timeText(untilMs)} (${hex(first.zxid)} to ${hex(last)})`
}

/** Returns the chains from which the target can be restored, shortest first. */
export function chainsToTarget(
  window: RestorableWindow,
  target: RestoreTarget,
): readonly RestoreChain[] {
  const copies = window.copies.filter(
    copy => !isAfterTarget(target, copy.zxid, window.momentMs(copy)),
  )
  return copies.toReversed().map(copy => chainFromCopy(window, copy))
}

/** Returns the chain that starts at a copy. Segments that add no new transactions are left out. */
export function chainFromCopy({ segments }: RestorableWindow, copy: FullCopy): RestoreChain {
  let reached = copy.zxid
  const needed = segments.filter(({ last }) => {
    if (last <= reached) return false
    reached = last
    return true
  })
  return { copy, segments: needed }
}
