/** Controls how often V8 collects the whole heap. */
import { setFlagsFromString } from 'node:v8'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import { collectAll, isHeapSmall } from './garbage.ts'

/**
 * The memory limit from which collections are made rarer. With less memory, the extra garbage might
 * not fit next to the tree.
 */
const SPARE_FROM_BYTES: number = 1 << 30
/** A tree must have shrunk by at least this much to be worth the pause of a collection. */
const MUCH_DELETED_BYTES: number = 32 << 20
const PERIOD_MS = 1000

/** By how many percent the heap may grow until the next collection. */
const Growth = { loading: 1000, smallHeap: 300, asV8Decides: 0 } as const

/**
 * Makes V8 collect less often. The tree and the buffers of sockets lie outside the heap, but V8
 * counts them as its growth, and a small heap may grow by only 8 MB. So a busy member would collect
 * several times a second and free almost nothing, for a tenth of its CPU time.
 *
 * Call this before a tree is loaded, and the returned function afterwards.
 */
export function collectRarely(limitBytes: number, timers: Pick<Timers, 'every'>): () => void {
  if (limitBytes < SPARE_FROM_BYTES) return () => undefined
  let present: number = Growth.asV8Decides
  const allow = (percent: number): void => {
    if (percent !== present) setFlagsFromString(`--heap-growing-percent=${percent}`)
    present = percent
  }
  // A larger heap gets enough headroom from V8, and must not grow fourfold.
  const follow = (): void => allow(isHeapSmall() ? Growth.smallHeap : Growth.asV8Decides)
  allow(Growth.loading)
  return () => {
    follow()
    timers.every(PERIOD_MS, follow)
  }
}

/**
 * Collects once when the tree has lost half of its size and has stopped shrinking. V8 would keep
 * the heap that it needed for the deletions, and an idle member would never collect again.
 */
export function collectAfterDeletions(
  treeBytes: () => number,
  timers: Pick<Timers, 'every'>,
  log: Pick<Log, 'info'>,
  heap: { collectAll(): void; isHeapSmall(): boolean } = { collectAll, isHeapSmall },
): void {
  let last = treeBytes()
  let peak = last
  timers.every(PERIOD_MS, () => {
    const now = treeBytes()
    const isShrinking = now < last
    last = now
    peak = Math.max(peak, now)
    if (isShrinking || peak - now < Math.max(MUCH_DELETED_BYTES, peak / 2)) return
    peak = now
    if (!heap.isHeapSmall()) return
    const startedMs = performance.now()
    heap.collectAll()
    const durationMs = Math.round(performance.now() - startedMs)
    log.info('garbage collected after deletions', { treeBytes: now, durationMs })
  })
}
