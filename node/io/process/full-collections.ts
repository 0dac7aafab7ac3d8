/**
 * How often V8 collects the whole heap. The tree and the buffers of sockets lie outside the heap,
 * but V8 counts them as its growth, and a small heap may grow by only 8 MB. So a busy member would
 * collect several times a second and free almost nothing, for a tenth of its CPU time.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import type { Timers } from '../../../lib/base/ports.ts'

/** With less, more garbage might not fit beside the tree. */
const SPARE_FROM_BYTES: number = 1 << 30
/** A larger heap gets enough room from V8, and must not grow fourfold. */
const SMALL_HEAP_BYTES: number = 32 << 20
const PERIOD_MS = 1000

/** By how many percent the heap may grow until the next collection. */
const Growth = { loading: 1000, smallHeap: 300, asV8Decides: 0 } as const

/** For the time in which a tree is loaded. Returns the function that ends this time. */
export function collectRarely(limitBytes: number, timers: Pick<Timers, 'every'>): () => void {
  if (limitBytes < SPARE_FROM_BYTES) return () => undefined
  let present: number = Growth.asV8Decides
  const allow = (percent: number): void => {
    if (percent !== present) setFlagsFromString(`--heap-growing-percent=${percent}`)
    present = percent
  }
  const follow = (): void =>
    allow(oldBytes() < SMALL_HEAP_BYTES ? Growth.smallHeap : Growth.asV8Decides)
  allow(Growth.loading)
  return () => {
    follow()
    timers.every(PERIOD_MS, follow)
  }
}

function oldBytes(): number {
  return getHeapSpaceStatistics()
    .filter(space => !space.space_name.startsWith('new_'))
    .reduce((sum, space) => sum + space.space_used_size, 0)
}
