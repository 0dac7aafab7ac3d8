/**
 * Works out which timelines in an archive continue which earlier ones, without relying on clocks
 * (archive.md "Descent").
 */
import { epochOf, type Zxid, zxid } from '../lib/wire/ids.ts'
import type { HeaderFields } from './records.ts'

/** The data about a timeline that is needed to work out which timelines it continues. */
export interface TimelineDescription {
  readonly name: string
  /** The timeline's header, or undefined if it is lost or unreadable. */
  readonly header: HeaderFields | undefined
  /** The lowest and the highest zxid in the names of the timeline's stored objects. */
  readonly start: Zxid
  readonly end: Zxid
  /** The time of the timeline's last mark (the record of an idle period), or 0 if it has none. */
  readonly markedMs: number
}

export interface TimelineDescent extends TimelineDescription {
  /**
   * A number that orders timelines by when they began. A new timeline gets a higher generation than
   * every timeline that is already in the archive.
   */
  readonly generation: number
  /**
   * The id of the history that the timeline belongs to. Timelines have the same id if they record
   * parts of the same sequence of transactions, even if some transactions between them weren't
   * archived. Within one history, the same zxid always means the same transaction.
   */
  readonly history: string
  /**
   * The earlier timelines that this timeline continues, by name. The value is the last zxid that
   * the earlier timeline had when this one began.
   */
  readonly follows: ReadonlyMap<string, Zxid>
}

/** Only a restore or a recovery produces an epoch this high. */
export const RESTORED_EPOCH_MIN = 10_000
/**
 * An archiver writes marks to record that its ensemble is idle. Shortly after a new timeline has
 * begun, a second archiver may still write a mark to the parent timeline. So for this long after
 * the new timeline begins, a mark doesn't prove that the parent's ensemble kept serving.
 */
const LATE_MARK_MS = 15_000

/**
 * Checks whether the timeline has an `OwnerRecord`, which older archivers didn't write. Those
 * archivers stored only the name of a parent timeline, and that parent may belong to another
 * ensemble.
 */
export function hasOwnerRecord({ header }: TimelineDescription): boolean {
  return header?.generation !== undefined
}

/**
 * Returns the timelines with the fields of `TimelineDescent` added, which say how each timeline
 * relates to the others. In the result, a timeline comes after the timelines that it continues.
 */
export function resolveDescent<T extends TimelineDescription>(
  timelines: readonly T[],
): readonly (T & TimelineDescent)[] {
  const waiting = new Map(timelines.map(each => [each.name, each]))
  const placed = new Map<string, T & TimelineDescent>()
  const place = (name: string): TimelineDescent | undefined => {
    const timeline = waiting.get(name)
    if (waiting.delete(name) && timeline !== undefined) {
      const parent = place(timeline.header?.parent?.timeline ?? '')
      placed.set(name, { ...timeline, ...descentOf(timeline, parent) })
    }
    return placed.get(name)
  }
  for (const { name } of timelines) place(name)
  return [...placed.values()].sort(compare)
}

/**
 * Compares two timelines for sorting. Two archivers of one ensemble must agree on which timeline is
 * the last. So the order must be the same for both archivers, even while their timelines keep
 * growing.
 */
function compare(a: TimelineDescent, b: TimelineDescent): number {
  return (
    a.generation - b.generation ||
    Number(hasOwnerRecord(a)) - Number(hasOwnerRecord(b)) ||
    (hasOwnerRecord(a) ? 0 : Number(a.end - b.end)) ||
    (a.name < b.name ? -1 : 1)
  )
}

function descentOf(
  timeline: TimelineDescription,
  parent: TimelineDescent | undefined,
): Omit<TimelineDescent, keyof TimelineDescription> {
  const { name, header } = timeline
  const history = header?.history ?? `${header?.ensemble ?? name}/${header?.parent?.timeline ?? ''}`
  if (header?.generation !== undefined) {
    const ends = Object.entries(header.follows ?? {})
    const follows = new Map(ends.map(([each, end]) => [each, zxid(BigInt(end))]))
    return { generation: header.generation, history, follows }
  }
  if (header?.parent === undefined || parent === undefined) {
    return { generation: 0, history, follows: new Map() }
  }
  const end = zxid(BigInt(header.parent.zxid))
  const isGap = header.cause === 'gap' && timeline.start >= end
  const isSame = header.ensemble !== undefined && header.ensemble === parent.header?.ensemble
  const isRestored = epochOf(timeline.start) > Math.max(epochOf(end), RESTORED_EPOCH_MIN)
  return {
    generation: parent.generation + 1,
    history: isGap && isSame ? parent.history : history,
    follows: new Map(isGap || isSame || isRestored ? [...parent.follows, [parent.name, end]] : []),
  }
}

/**
 * Checks whether the timeline `later` continues the timeline `earlier`. If both have the same
 * `history` id, the timeline that reaches the higher zxid continues the other. If the ids differ,
 * `later.follows` must list `earlier`, and `earlier` must not have grown beyond the zxid that is
 * listed there.
 */
export function continuesTimeline(later: TimelineDescent, earlier: TimelineDescent): boolean {
  const owner = earlier.header?.owner
  if (later === earlier || (owner !== undefined && owner !== (later.header?.owner ?? owner)))
    return false
  if (later.history !== earlier.history) {
    return earlier.end <= (later.follows.get(earlier.name) ?? -1n) && !overlaps(later, earlier)
  }
  return later.end === earlier.end ? compare(later, earlier) > 0 : later.end > earlier.end
}

/**
 * Checks whether the ensemble of a parent timeline (second argument) kept serving after the child
 * timeline (first argument) began. While an ensemble is idle, its archiver keeps writing records
 * called marks. So the time of the parent's last mark shows that its ensemble was still serving
 * then.
 */
function overlaps({ header }: TimelineDescent, { name, markedMs }: TimelineDescent): boolean {
  if (header?.parent?.timeline !== name) return false
  return (
    markedMs > Math.max(Date.parse(header.parent.time), Date.parse(header.began)) + LATE_MARK_MS
  )
}

/**
 * Returns the timeline that replaced the timeline `name`. Timelines are replaced when a user lets
 * an ensemble take over the archive.
 */
export function findReplacingTimeline<T extends TimelineDescent>(
  all: readonly T[],
  name: string,
): T | undefined {
  return all.findLast(({ header }) => header?.replaces?.includes(name))
}

/**
 * Returns the timelines that no other timeline continues or replaces. If there are several, the
 * archive holds backups that are independent of each other.
 */
export function headTimelines<T extends TimelineDescent>(all: readonly T[]): readonly T[] {
  const replaced = new Set(all.flatMap(({ header }) => header?.replaces ?? []))
  const open = all.filter(({ name }) => !replaced.has(name))
  return open.filter(each => !open.some(other => continuesTimeline(other, each)))
}

/** Returns `last`, its predecessors, and all other timelines with the same `history` id. */
export function timelinesOfSameHistory<T extends TimelineDescent>(
  all: readonly T[],
  last: T,
): readonly T[] {
  return all.filter(each => each.history === last.history || continuesTimeline(last, each))
}
