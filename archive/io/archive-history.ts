/** Restores states from an archive, and verifies its chains (archive.md "Restoring"). */
import { hex, type Zxid } from '../../lib/wire/ids.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import { type Chain, chainFrom, chainsTo, timelinesOf, type Window, windowOf } from '../catalog.ts'
import { type ArchiveError, damaged, isDamage } from '../errors.ts'
import type { End, History, Reader, State } from '../history.ts'
import { type Copy, keyOf, type Segment } from '../names.ts'
import { Replay, txnAt } from '../replay.ts'
import { type Scope, WHOLE_TREE } from '../scope.ts'
import { visitEntries } from '../segment-log.ts'
import { placeOf, type Store } from '../store.ts'
import { NEWEST, type Target } from '../target.ts'
import {
  fetchSegment,
  type ReadSegment,
  readCatalog,
  readCopy,
  readManifest,
  sha256,
  unpackSegment,
} from './objects.ts'

/** A chain of one day can have 17,000 small segments, and a request takes tens of milliseconds. */
const FETCHED_AHEAD = 16
const FETCHED_AHEAD_BYTES: number = 16 << 20

/** Errors wait for their turn: a damaged segment beyond the target does not matter. */
async function* segmentsOf(store: Store, all: readonly Segment[]): AsyncGenerator<ReadSegment> {
  const later = <T>(work: Promise<T>): Promise<T> => {
    work.catch(() => undefined)
    return work
  }
  const fetched: Promise<Uint8Array>[] = []
  let [asked, ahead] = [0, 2]
  const unpack = async (index: number): Promise<ReadSegment> => {
    for (; asked < Math.min(all.length, index + ahead); asked++) {
      fetched.push(later(fetchSegment(store, all[asked]!)))
    }
    const packed = await fetched.shift()!
    ahead = Math.min(FETCHED_AHEAD, Math.ceil(FETCHED_AHEAD_BYTES / (packed.length + 1)))
    return await unpackSegment(store, all[index]!, packed)
  }
  // zlib unpacks the next segment on its own thread while this one is applied.
  let next = all.length === 0 ? undefined : unpack(0)
  for (let index = 1; next !== undefined; index++) {
    const segment = await next
    next = index < all.length ? later(unpack(index)) : undefined
    yield segment
  }
}

/** Shows each transaction that follows `after` once, until `take` returns false. */
async function walk(
  store: Store,
  after: Zxid,
  segments: readonly Segment[],
  take: (txn: Txn, place: string) => boolean,
  afterSegment: (place: string) => void = () => {},
): Promise<void> {
  let reached = after
  let reachedSha256: string | undefined
  for await (const { segment, log, place, afterSha256 } of segmentsOf(store, segments)) {
    const isComparable = segment.after === reached && reachedSha256 !== undefined
    if (isComparable && afterSha256 !== undefined && afterSha256 !== reachedSha256) {
      throw damaged(place, `belongs to another history: it follows another ${hex(reached)}`)
    }
    let goesOn = true
    let [lastStart, lastEnd] = [0, 0]
    visitEntries(log, (start, end) => {
      const txn = txnAt(log, start, end, place)
      if (txn.zxid <= reached) return true
      reached = txn.zxid
      lastStart = start
      lastEnd = end
      goesOn = take(txn, place)
      return goesOn
    })
    afterSegment(place)
    if (!goesOn) return
    if (reached !== segment.last) throw damaged(place, `ends at ${hex(reached)}`)
    reachedSha256 = sha256(log.subarray(lastStart, lastEnd))
  }
}

async function replayChain(
  store: Store,
  chain: Chain,
  target: Target,
  scope: Scope = WHOLE_TREE,
): Promise<Replay> {
  const replay = new Replay(await readCopy(store, chain.copy, scope), target, scope)
  if (replay.isDone) return replay
  const take = (txn: Txn, place: string): boolean => replay.take(txn, place) && !replay.isDone
  await walk(store, chain.copy.zxid, chain.segments, take, place => replay.compareDigest(place))
  return replay
}

/**
 * Restores the chain of a copy to its end: to the next copy, whose tree it must equal, or else to
 * the end of the window. Rejects with ArchiveError.
 */
export async function verifyChain(store: Store, window: Window, copy: Copy): Promise<void> {
  const next = window.copies[window.copies.indexOf(copy) + 1]
  const target: Target = next === undefined ? NEWEST : { kind: 'zxid', zxid: next.zxid }
  const { database } = await replayChain(store, chainFrom(window, copy), target)
  // A damaged manifest is the fault of its own chain.
  const manifest = next && (await readManifest(store, next).catch(unlessDamage))
  const digest = hex(database.tree.digest)
  if (next === undefined || manifest === undefined || manifest.digest === digest) return
  const what = `has the digest ${manifest.digest}; expected ${digest}, as the chain before it gives`
  throw damaged(placeOf(store, keyOf(next)), what)
}

export function unlessDamage(error: unknown): undefined {
  if (isDamage(error)) return undefined
  throw error
}

export class ArchiveHistory implements History {
  readonly #store: Store
  readonly #timeline: string | undefined
  readonly #warn: (message: string) => void

  /** `timeline`: only this one counts. */
  constructor(store: Store, timeline: string | undefined, warn: (message: string) => void) {
    this.#store = store
    this.#timeline = timeline
    this.#warn = warn
  }

  async end(): Promise<End> {
    const { last, untilMs } = windowOf(await readCatalog(this.#store), NEWEST, this.#timeline)
    return { zxid: last, untilMs }
  }

  async stateAt(target: Target, scope: Scope = WHOLE_TREE): Promise<State> {
    const store = this.#store
    const window = windowOf(await readCatalog(store), target, this.#timeline)
    let first: ArchiveError | undefined
    for (const chain of chainsTo(window, target)) {
      try {
        const replay = await replayChain(store, chain, target, scope)
        replay.checkTarget()
        if (first !== undefined) this.#warn(`${first.message}; an older full copy was used`)
        const { database, timeMs } = replay
        return { database, timeMs: timeMs || chain.copy.timeMs, timeline: window.timeline }
      } catch (error) {
        if (!isDamage(error)) throw error
        first ??= error
        // An older chain avoids a damaged copy, but has the same segments.
        if (!error.message.includes(`${window.timeline}/copies/`)) break
      }
    }
    throw first
  }

  async read(reader: Reader, sinceMs: number = 0): Promise<void> {
    const timelines = timelinesOf(await readCatalog(this.#store), this.#timeline)
    for (const window of timelines.flatMap(({ windows }) => windows)) {
      const { copy, segments } = chainFrom(window, window.copies[0])
      const at = segments.findIndex(({ timeMs }) => timeMs >= sinceMs)
      const after = at > 0 ? segments[at - 1]!.last : copy.zxid
      if (at < 0 && window.untilMs < sinceMs) continue
      reader.begin(at < 0 ? window.last : after)
      await walk(this.#store, after, at < 0 ? [] : segments.slice(at), txn => {
        reader.take(txn)
        return true
      })
    }
  }
}
