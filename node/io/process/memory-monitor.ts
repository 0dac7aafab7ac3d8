/**
 * Warns before memory runs out. If a tree outgrows the memory of its container or machine, the
 * kernel kills the member without a message. Sessions and watches of clients are on the JavaScript
 * heap, which has its own limit.
 */
import { getHeapStatistics } from 'node:v8'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import { anonymousBytes, maxMemoryBytes } from './process-memory.ts'

/**
 * The interval between checks. It is short, because a starting member may reach its memory limit
 * within a second or two.
 */
const PERIOD_MS = 1000
/**
 * FULL and LOW_USAGE are shares of the memory limit. The member warns when usage reaches FULL, and
 * warns again only after usage has been below LOW_USAGE.
 */
const FULL = 0.9
const LOW_USAGE = 0.8

interface Memory {
  readonly name: 'process' | 'heap'
  readonly limitBytes: () => number
  readonly usedBytes: () => number
}

export function memoryOfProcess(): readonly Memory[] {
  return [
    {
      name: 'process',
      limitBytes: maxMemoryBytes,
      usedBytes: anonymousBytes,
    },
    {
      name: 'heap',
      limitBytes: () => getHeapStatistics().heap_size_limit,
      usedBytes: () => getHeapStatistics().used_heap_size,
    },
  ]
}

export function monitorMemory(memory: Memory, timers: Pick<Timers, 'every'>, log: Log): void {
  let isReported = false
  let limitBytes = memory.limitBytes()
  timers.every(PERIOD_MS, () => {
    const used = memory.usedBytes()
    // Read the memory limit again before warning, because it may have been raised.
    if (used >= limitBytes * LOW_USAGE) limitBytes = memory.limitBytes()
    if (used < limitBytes * LOW_USAGE) isReported = false
    if (used < limitBytes * FULL || isReported) return
    isReported = true
    log.warn('memory is nearly full: the kernel may kill the member', {
      of: memory.name,
      usedBytes: used,
      limitBytes,
    })
  })
}
