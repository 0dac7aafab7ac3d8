/** Keeps the operator's heap close to the size of what it holds. */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

const YOUNG_MAX_BYTES = 8 << 20

/**
 * Left alone, V8 lets the heap grow to four times its live objects between collections, and keeps
 * enlarging the young generation under load. With a large cache, most memory would then be garbage.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--heap-growing-percent=40')
  // The limit of the young generation is fixed when V8 starts, but its growth can be stopped.
  let factor = 2
  setInterval(() => {
    const young = getHeapSpaceStatistics().find(space => space.space_name === 'new_space')
    const wanted = (young?.space_size ?? 0) < YOUNG_MAX_BYTES ? 2 : 1
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`)
    factor = wanted
  }, 250).unref()
}
