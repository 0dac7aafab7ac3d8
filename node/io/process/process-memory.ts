/** The memory of this process and its limit, as the operating system sees them. */
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { ControlGroup, readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { SocketQueues, SystemMemory } from '../../pipeline/memory/system-memory.ts'
import { collectAll, collectOld, collectYoung, limitYoung } from './garbage.ts'
import { socketBytesByPeer } from './socket-table.ts'

/**
 * Garbage is collected once the process has reached this share of `safeBytes`, the size that it can
 * safely have.
 */
const NEAR: number = 7 / 8
/**
 * After a collection, the next one waits until the process has grown by this share of its size.
 * While the process is above the safe size, half of that growth is enough, and a collection also
 * runs once AGAIN_MS has passed.
 */
const GROWN: number = 1 / 32
const AGAIN_MS = 10_000
/**
 * V8 keeps unused heap pages in a pool, and only the slowest kind of collection releases them. We
 * run that collection once those pages take this share of the safe size.
 */
const POOLED: number = 1 / 12
/** Roughly the share of the limit that V8 would give to young objects if it knew the limit. */
const YOUNG: number = 1 / 64

const group = new ControlGroup()

/** The smallest limit of the control groups, or the memory of the machine. */
export function maxMemoryBytes(): number {
  return Math.min(group.limitBytes(), totalmem())
}

export class ProcessMemory implements SystemMemory {
  readonly heapLimitBytes: number = getHeapStatistics().heap_size_limit
  /** The smallest size of the process since the last full collection. */
  #leastBytes = 0
  #collectedAtMs = 0
  /** The largest heap since V8 has last returned its spare pages. */
  #heapMostBytes = 0

  limitBytes(): number {
    return maxMemoryBytes()
  }

  /**
   * Measures the process, and collects garbage first if it is near the limit. V8 only looks at its
   * own heap, and doesn't know how little memory is left next to a large tree.
   */
  usedBytes(safeBytes: number): number {
    // V8 may have sized its heap without knowing this limit.
    limitYoung(this.heapLimitBytes > safeBytes ? safeBytes * YOUNG : Number.POSITIVE_INFINITY)
    const bytes = anonymousBytes()
    this.#leastBytes = Math.min(this.#leastBytes, bytes)
    this.#heapMostBytes = Math.max(this.#heapMostBytes, heapBytes())
    if (!this.#isCollectionDue(bytes, safeBytes)) return bytes
    collectOld()
    // Collect a second time. V8 frees dead buffers on another thread, and the second collection
    // waits for that thread, which makes the measurement below accurate.
    collectYoung()
    // V8 keeps the pages of a heap that has shrunk in a pool, where the tree cannot use them.
    if (this.#heapMostBytes - heapBytes() > safeBytes * POOLED && anonymousBytes() > safeBytes) {
      collectAll()
      this.#heapMostBytes = 0
    }
    this.#collectedAtMs = performance.now()
    this.#leastBytes = anonymousBytes()
    return this.#leastBytes
  }

  socketBytes(): number {
    return group.socketBytes()
  }

  socketBytesByPeer(): ReadonlyMap<string, SocketQueues> {
    return socketBytesByPeer()
  }

  #isCollectionDue(bytes: number, safeBytes: number): boolean {
    if (bytes < safeBytes * NEAR) return false
    if (bytes - this.#leastBytes > bytes * (bytes > safeBytes ? GROWN / 2 : GROWN)) return true
    return bytes > safeBytes && performance.now() - this.#collectedAtMs > AGAIN_MS
  }
}

function heapBytes(): number {
  return getHeapStatistics().total_heap_size
}

/** The process's anonymous memory. Pages of files don't count, because the kernel can drop them. */
export function anonymousBytes(): number {
  const kibibytes = /^RssAnon:\s*(\d+)/m.exec(readSystemFile('/proc/self/status'))?.[1]
  return kibibytes === undefined ? process.memoryUsage.rss() : Number(kibibytes) * 1024
}
