/**
 * Lets the member trigger garbage collections itself. V8's own collections can come too late,
 * because V8 schedules them based only on the size of its heap. Between collections, unused buffers
 * pile up outside that heap. And once they have piled up, the C library keeps their memory even
 * after they are freed.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/**
 * The size up to which a heap counts as small. A full collection of it takes some tens of
 * milliseconds.
 */
const SMALL_HEAP_BYTES: number = 32 << 20

let collector: NodeJS.GCFunction | undefined = globalThis.gc

/** Collects the young generation, including its buffers. Takes about a millisecond. */
export function collectYoungGeneration(): void {
  collect({ type: 'minor' })
}

/** Frees all garbage. This takes at least ten milliseconds. */
export function collectOldGeneration(): void {
  collect({ type: 'major' })
}

/** Frees all garbage, and returns the spare pages of the heap to the operating system. */
export function collectAllGarbage(): void {
  collect({ type: 'major', flavor: 'last-resort' })
}

export function isHeapSmall(): boolean {
  const old = getHeapSpaceStatistics().filter(space => !space.space_name.startsWith('new_'))
  return old.reduce((sum, space) => sum + space.space_used_size, 0) < SMALL_HEAP_BYTES
}

let mayYoungGrow = true

/**
 * Stops V8's young generation from growing once it has reached `maxBytes`. Call this function
 * regularly.
 */
export function limitYoungGeneration(maxBytes: number): void {
  const young = getHeapSpaceStatistics().find(space => space.space_name === 'new_space')
  const mayGrow = (young?.space_size ?? 0) < maxBytes
  if (mayGrow !== mayYoungGrow) setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`)
  mayYoungGrow = mayGrow
}

function collect(options: NodeJS.GCOptions): void {
  if (collector === undefined) {
    // `--expose-gc` affects only V8 contexts that are created after it is set. So take the `gc`
    // function from a new context.
    setFlagsFromString('--expose-gc')
    collector = runInNewContext('gc') as NodeJS.GCFunction
    setFlagsFromString('--no-expose-gc')
  }
  collector(options)
}
