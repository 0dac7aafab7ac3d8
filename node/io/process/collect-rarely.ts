/** Garbage collection while a member starts. */
import { setFlagsFromString } from 'node:v8'
import { maxMemoryBytes } from './system-info.ts'

/** With less, the garbage of a start might not fit beside the tree. */
const SPARE_FROM_BYTES: number = 1 << 30

/**
 * For the time in which a tree is loaded; returns the function that ends it. The tree lies outside
 * the heap, and V8 would run a full collection after each 20 MB of it. That frees nothing, and
 * takes an eighth of the CPU time of a start.
 */
export function collectRarely(): () => void {
  if (maxMemoryBytes() >= SPARE_FROM_BYTES) setFlagsFromString('--heap-growing-percent=1000')
  return () => setFlagsFromString('--heap-growing-percent=0')
}
