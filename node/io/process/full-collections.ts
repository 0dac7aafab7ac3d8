/** Controls how often V8 collects the whole heap. */
import { setFlagsFromString } from 'node:v8'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import { collectAll, isHeapSmall } from './garbage.ts'

/**
 * Collections are made rarer only if the memory limit is at least this. With less memory, the extra
 * garbage might not fit next to the tree.
 */
const SPARE_FROM_BYTES: number = 1 << 30
/** A tree must have shrunk by at least this much to be worth the pause of a collection. */
const MUCH_DELETED_BYTES: number = 32 << 20
const PERIOD_MS = 1000

/** How much the heap may grow before the next full collection, in percent. */
const Growth = { loading: 1000, smallHeap: 300, asV8Decides: 0 } as const

/**
 * Makes V8 collect less often. The tree and the buffers of sockets lie outside the heap, but V8
 * counts them as growth of the heap, and a small heap may grow by only 8 MB. So a busy member would
 * collect several times a second and spend a tenth of its CPU time on freeing almost nothing.
 *
 * Call this function before the tree is loaded, and call the function that it returns afterwards.
 */
export function collectRarely(limitBytes: number, timers: Pick<Timers, 'every'>): () => void {
  if (limitBytes < SPARE_FROM_BYTES) return () => undefined
  let present: number = Growth.asV8Decides
  const allow = (percent: number): void => {
    if (percent !== present) setFlagsFromString(`--heap-growing-percent=${percent}`)
    present = percent
  }
  // Allow the extra growth only for a small heap. V8 already gives a larger heap enough headroom,
  // and letting it grow fourfold would use too much memory.
  const follow = (): void => allow(isHeapSmall() ? Growth.smallHeap : Growth.asV8Decides)
  allow(Growth.loading)
  return () => {
    follow()
    timers.every(PERIOD_MS, follow)
  }
}

/**
 * Runs one full collection when the tree has lost half of its size and has stopped shrinking.
 * Otherwise V8 would keep the heap that it needed for the deletions, and an idle member would never
 * collect again.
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
