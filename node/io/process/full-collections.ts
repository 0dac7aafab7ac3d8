/** Controls how often V8 collects the whole heap. */
import { setFlagsFromString } from 'node:v8'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import { collectAllGarbage, isHeapSmall } from './garbage.ts'

/**
 * `makeFullGcRarer` takes effect only if the memory limit is at least this large. With less memory,
 * there might be no room for both the tree and the extra garbage.
 */
const SPARE_FROM_BYTES: number = 1 << 30
/**
 * A full collection pauses the member, so it is worthwhile only if the tree has shrunk by at least
 * this much.
 */
const MUCH_DELETED_BYTES: number = 32 << 20
const PERIOD_MS = 1000

/** How much the heap may grow before the next full collection, in percent. */
const Growth = { loading: 1000, smallHeap: 300, asV8Decides: 0 } as const

/**
 * Makes V8 run full garbage collections less often. The tree and the socket buffers lie outside the
 * heap, but V8 counts them as heap growth. If the heap is small, V8 starts a collection after only
 * 8 MB of growth. So a busy member would collect several times a second, and spend a tenth of its
 * CPU time freeing almost nothing.
 *
 * Call this function before the tree is loaded. After loading, call the function that it returns.
 */
export function makeFullGcRarer(limitBytes: number, timers: Pick<Timers, 'every'>): () => void {
  if (limitBytes < SPARE_FROM_BYTES) return () => undefined
  let present: number = Growth.asV8Decides
  const allow = (percent: number): void => {
    if (percent !== present) setFlagsFromString(`--heap-growing-percent=${percent}`)
    present = percent
  }
  // Let a small heap grow fourfold between collections, but leave a larger heap to V8's own rules.
  // V8 already gives a larger heap enough headroom, and growing it fourfold would use too much
  // memory.
  const follow = (): void => allow(isHeapSmall() ? Growth.smallHeap : Growth.asV8Decides)
  allow(Growth.loading)
  return () => {
    follow()
    timers.every(PERIOD_MS, follow)
  }
}

/**
 * Runs one full garbage collection after the tree has lost half of its size and has stopped
 * shrinking. The heap grows while the deletions are processed. V8 wouldn't release that memory by
 * itself, because an idle member never triggers another collection.
 */
export function collectAfterDeletions(
  treeBytes: () => number,
  timers: Pick<Timers, 'every'>,
  log: Pick<Log, 'info'>,
  heap: { collectAll(): void; isHeapSmall(): boolean } = {
    collectAll: collectAllGarbage,
    isHeapSmall,
  },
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
