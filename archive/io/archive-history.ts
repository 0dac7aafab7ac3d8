/**
 * Restores past states from an archive (archive.md "Restoring"). It also verifies that a chain,
 * which is a full copy and the segments after it, can be restored.
 */

import { groupBy } from '../../lib/base/node-20.ts'
import { hex, type Zxid } from '../../lib/wire/ids.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import {
  type ArchiveCatalog,
  chainFromCopy,
  chainsToTarget,
  findTimeline,
  type RestorableWindow,
  type RestoreChain,
} from '../catalog.ts'
import { continuesTimeline, timelinesOfSameHistory } from '../descent.ts'
import { ArchiveError, damagedObjectError, isDamageError, rethrowUnlessDamage } from '../errors.ts'
import type {
  HistoryEnd,
  HistoryReader,
  OriginEnsemble,
  PastState,
  SalvageableSource,
} from '../history.ts'
import { type FullCopy, type LogSegment, objectKeyOf, snapshotOfCopy } from '../object-names.ts'
import { decodeTxnAt, TxnReplay } from '../replay.ts'
import { type TreeScope, WHOLE_TREE } from '../scope.ts'
import { visitEntries } from '../segment-log.ts'
import { fullObjectName, type ObjectStore } from '../store.ts'
import { NEWEST_TARGET, type RestoreTarget, timeText } from '../target.ts'
import {
  matchingTimelines,
  newestTimeline,
  type TimelineChoice,
  timelineOwnerText,
  windowForTarget,
} from '../timeline-choice.ts'
import {
  fetchSegment,
  matchesPredecessor,
  type ReadSegment,
  readCopy,
  readManifest,
  unpackSegment,
} from './objects.ts'
import { readCatalog } from './read-catalog.ts'

/**
 * The maximum number of segments that are fetched in advance. Fetching them one by one would be
 * slow: a day's transactions can fill 17,000 small segments, and each request takes tens of
 * milliseconds.
 */
const FETCHED_AHEAD = 16
const FETCHED_AHEAD_BYTES: number = 16 << 20

/**
 * Yields the segments in order, and prefetches the next ones. If fetching a segment fails, the
 * error is thrown only when the caller gets to that segment. A damaged segment after the target of
 * the restore therefore causes no failure.
 */
async function* segmentsOf(
  store: ObjectStore,
  all: readonly LogSegment[],
): AsyncGenerator<ReadSegment> {
  const later = <T>(work: Promise<T>): Promise<T> => {
    work.catch(() => undefined)
    return work
  }
  const fetched: Promise<Uint8Array>[] = []
  let asked = 0
  let ahead = 2
  const unpack = async (index: number): Promise<ReadSegment> => {
    for (; asked < Math.min(all.length, index + ahead); asked++) {
      fetched.push(later(fetchSegment(store, all[asked]!)))
    }
    const packed = await fetched.shift()!
    ahead = Math.min(FETCHED_AHEAD, Math.ceil(FETCHED_AHEAD_BYTES / (packed.length + 1)))
    return await unpackSegment(store, all[index]!, packed)
  }
  // Start decompressing each segment early, so that zlib works on its own thread while the caller
  // applies the previous segment.
  let next = all.length === 0 ? undefined : unpack(0)
  for (let index = 1; next !== undefined; index++) {
    const segment = await next
    next = index < all.length ? later(unpack(index)) : undefined
    yield segment
  }
}

/**
 * Calls `take` exactly once for each transaction that is newer than the zxid `after`. Stops if
 * `take` returns false.
 */
export async function walkTransactions(
  store: ObjectStore,
  after: Zxid,
  segments: readonly LogSegment[],
  take: (txn: Txn, place: string) => boolean,
  afterSegment: (place: string) => void = () => {},
): Promise<void> {
  let reached = after
  let lastEntry: Uint8Array | undefined
  for await (const read of segmentsOf(store, segments)) {
    const { segment, log, place } = read
    if (
      segment.after === reached &&
      lastEntry !== undefined &&
      !matchesPredecessor(read, lastEntry)
    ) {
      throw damagedObjectError(
        place,
        `belongs to another history: it follows another ${hex(reached)}`,
      )
    }
    let goesOn = true
    let lastStart = 0
    let lastEnd = 0
    visitEntries(log, (start, end) => {
      const txn = decodeTxnAt(log, start, end, place)
      if (txn.zxid <= reached) return true
      reached = txn.zxid
      lastStart = start
      lastEnd = end
      goesOn = take(txn, place)
      return goesOn
    })
    afterSegment(place)
    if (!goesOn) return
    if (reached !== segment.last) throw damagedObjectError(place, `ends at ${hex(reached)}`)
    lastEntry = log.slice(lastStart, lastEnd)
  }
}

export async function replayChain(
  store: ObjectStore,
  chain: RestoreChain,
  target: RestoreTarget,
  scope: TreeScope = WHOLE_TREE,
): Promise<TxnReplay> {
  const replay = new TxnReplay(await readCopy(store, chain.copy, scope), target, scope)
  if (replay.isDone) return replay
  const take = (txn: Txn, place: string): boolean => replay.take(txn, place) && !replay.isDone
  await walkTransactions(store, chain.copy.zxid, chain.segments, take, place =>
    replay.compareDigest(place),
  )
  return replay
}

/**
 * Verifies a chain, which is the full copy `copy` and the segments after it, by restoring it. If
 * `window` has a later full copy, the restore stops at that copy's zxid, and the resulting tree
 * must match that copy. Otherwise the restore continues to the last transaction of `window`.
 * Rejects with ArchiveError.
 */
export async function verifyChain(
  store: ObjectStore,
  window: RestorableWindow,
  copy: FullCopy,
  scope: TreeScope = WHOLE_TREE,
): Promise<void> {
  const next = window.copies[window.copies.indexOf(copy) + 1]
  const target: RestoreTarget =
    next === undefined ? NEWEST_TARGET : { kind: 'zxid', zxid: next.zxid }
  const { database } = await replayChain(store, chainFromCopy(window, copy), target, scope)
  // Compare the restored tree with the digest in the manifest of the next full copy. If that
  // manifest is damaged, skip the comparison instead of failing. The chain that is being verified
  // can be restored without that manifest.
  const manifest = next && (await readManifest(store, next).catch(rethrowUnlessDamage))
  const digest = hex(database.tree.digest)
  if (next === undefined || manifest === undefined || manifest.digest === digest) return
  const what = `has the digest ${manifest.digest}; expected ${digest}, as the chain before it gives`
  throw damagedObjectError(fullObjectName(store, objectKeyOf(next)), what)
}

/**
 * How far the time may step back from one transaction to the next without causing an error. Small
 * steps back are normal, because the clocks of two leaders differ.
 */
const STEP_BACK_TOLERATED_MS = 5000

/**
 * Throws if a wrong clock on the leader has made a point-in-time restore stop too early. The
 * restore stops at the first transaction whose timestamp is later than the requested time. But the
 * clock may have been ahead at that transaction, and been set back afterwards. The restore would
 * then silently omit later transactions that happened before the requested time.
 */
function checkClock({ copy, segments }: RestoreChain, { next, nextMs, timeMs }: TxnReplay): void {
  if (next === undefined) return
  const fromMs = timeMs || copy.timeMs
  const untilMs = nextMs - STEP_BACK_TOLERATED_MS
  const later = segments.filter(({ after }) => after >= next)
  if (!later.some(each => fromMs <= each.timeMs && each.timeMs < untilMs)) return
  const what = `the leader's clock went back after ${hex(next)} (${timeText(nextMs)})`
  throw new ArchiveError(
    'target',
    `${what}; expected a zxid in place of a time, as \`blame\` shows it`,
  )
}

function originOf(catalog: ArchiveCatalog, name: string): OriginEnsemble | undefined {
  const timeline = findTimeline(catalog, name)
  if (timeline === undefined) return undefined
  const members = catalog.timelines
    .filter(each => each === timeline || continuesTimeline(each, timeline))
    .flatMap(({ header }) => header?.members?.split(',') ?? [])
  const text = `timeline ${name} of ${timelineOwnerText(timeline)}`
  return { text, owner: timeline.header?.owner, members }
}

export class ArchiveHistory implements SalvageableSource {
  readonly #store: ObjectStore
  readonly #choice: TimelineChoice
  readonly #warn: (message: string) => void

  constructor(store: ObjectStore, choice: TimelineChoice, warn: (message: string) => void) {
    this.#store = store
    this.#choice = choice
    this.#warn = warn
  }

  async end(): Promise<HistoryEnd> {
    const { last, untilMs } = windowForTarget(
      await readCatalog(this.#store),
      NEWEST_TARGET,
      this.#choice,
    )
    return { zxid: last, untilMs }
  }

  async stateAt(target: RestoreTarget, scope: TreeScope = WHOLE_TREE): Promise<PastState> {
    const store = this.#store
    const catalog = await readCatalog(store)
    const window = windowForTarget(catalog, target, this.#choice)
    const origin = originOf(catalog, window.timeline)
    let first: ArchiveError | undefined
    for (const chain of chainsToTarget(window, target)) {
      try {
        const replay = await replayChain(store, chain, target, scope)
        replay.checkTarget()
        if (target.kind === 'time') checkClock(chain, replay)
        if (first !== undefined) this.#warn(`${first.message}; an older full copy was used`)
        const { database, timeMs } = replay
        return { database, timeMs: timeMs || chain.copy.timeMs, timeline: window.timeline, origin }
      } catch (error) {
        if (!isDamageError(error)) throw error
        first ??= error
        // Fall back to an older full copy only if the damaged object is part of this full copy. If
        // a segment is damaged, an older copy doesn't help, because its restore needs the same
        // segment.
        const { object } = error
        if (
          ![chain.copy, snapshotOfCopy(chain.copy)].some(each =>
            object?.endsWith(objectKeyOf(each)),
          )
        )
          break
      }
    }
    throw first
  }

  async salvage(target: RestoreTarget, scope: TreeScope): Promise<PastState> {
    const store = this.#store
    const catalog = await readCatalog(store)
    const windows =
      target.kind === 'newest'
        ? newestTimeline(catalog, this.#choice).windows
        : [windowForTarget(catalog, target, this.#choice)]
    for (const window of windows.toReversed()) {
      for (const { copy, segments } of chainsToTarget(window, target)) {
        const database = await readCopy(store, copy, scope).catch(rethrowUnlessDamage)
        if (database === undefined) continue
        const replay = new TxnReplay(database, target, scope)
        const take = (txn: Txn, place: string): boolean => replay.take(txn, place)
        await walkTransactions(store, copy.zxid, segments, take).catch(rethrowUnlessDamage)
        const { timeline } = window
        const timeMs = replay.timeMs || copy.timeMs
        return { database, timeMs, timeline, origin: originOf(catalog, timeline) }
      }
    }
    const remedy = 'try an earlier timeline, or a snapshot file of the archive with --snapshot'
    throw new ArchiveError('target', `no full copy of the timeline can be read; ${remedy}`)
  }

  /** Reads the transactions of the newest timeline and of its predecessors. */
  async read(reader: HistoryReader, sinceMs: number = 0): Promise<void> {
    const catalog = await readCatalog(this.#store)
    const line = timelinesOfSameHistory(
      matchingTimelines(catalog, this.#choice),
      newestTimeline(catalog, this.#choice),
    )
    for (const [history, timelines] of groupBy(line, each => each.history)) {
      const windows = timelines.flatMap(each => each.windows)
      await this.#readOnce(
        windows.sort((a, b) => Number(a.copies[0].zxid - b.copies[0].zxid)),
        { begin: after => reader.begin(after, history), take: txn => reader.take(txn) },
        sinceMs,
      )
    }
  }

  /**
   * Passes the transactions in `windows` to `reader`, without duplicates. Each window is a period
   * that can be restored, and all of them belong to the same history. Windows can overlap if two
   * archivers have recorded the same transactions in separate timelines.
   */
  async #readOnce(
    windows: readonly RestorableWindow[],
    reader: HistoryReader,
    sinceMs: number,
  ): Promise<void> {
    let reached: Zxid | undefined
    for (const window of windows.filter(({ untilMs }) => untilMs >= sinceMs)) {
      const { copy, segments } = chainFromCopy(window, window.copies[0])
      const at = segments.findIndex(({ timeMs }) => timeMs >= sinceMs)
      const start = at < 0 ? window.last : (segments[at - 1]?.last ?? copy.zxid)
      const after = reached !== undefined && reached >= start ? reached : start
      if (after !== reached) reader.begin(after)
      await walkTransactions(
        this.#store,
        after,
        segments.filter(({ last }) => last > after),
        txn => {
          reader.take(txn)
          return true
        },
      )
      reached = window.last > after ? window.last : after
    }
  }
}
