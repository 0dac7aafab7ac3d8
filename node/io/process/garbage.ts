/**
 * Lets the member trigger garbage collections itself. V8 schedules collections based only on the
 * size of its own heap. Between collections, unused buffers pile up outside that heap. Even after
 * they are freed, the C library doesn't return their memory to the system.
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
export function collectYoung(): void {
  collect({ type: 'minor' })
}

/** Frees all garbage. This takes at least ten milliseconds. */
export function collectOld(): void {
  collect({ type: 'major' })
}

/** Frees all garbage, and returns the spare pages of the heap to the operating system. */
export function collectAll(): void {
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
export function limitYoung(maxBytes: number): void {
  const young = getHeapSpaceStatistics().find(space => space.space_name === 'new_space')
  const mayGrow = (young?.space_size ?? 0) < maxBytes
  if (mayGrow !== mayYoungGrow) setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`)
  mayYoungGrow = mayGrow
}

function collect(options: NodeJS.GCOptions): void {
  if (collector === undefined) {
    // The flag affects only contexts that are created afterwards, so `gc` has to be taken from a
    // new context.
    setFlagsFromString('--expose-gc')
    collector = runInNewContext('gc') as NodeJS.GCFunction
    setFlagsFromString('--no-expose-gc')
  }
  collector(options)
}
