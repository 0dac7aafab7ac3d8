/** How a member divides the memory that it may use (docs/reference/limits.md). */
import type { Config } from './config.ts'

const MIB: number = 1 << 20
/** The memory for Node.js, the compiled code and the short-lived objects of a busy member. */
const RUNTIME_BYTES: number = 96 * MIB
/** The minimum memory for clients. With less, a few ordinary requests wouldn't fit. */
const CLIENTS_LEAST_BYTES: number = 8 * MIB

export interface MemoryShares {
  readonly limitBytes: number
  /**
   * The memory for znodes and ACL lists, including `reserveBytes`. Any part that the tree doesn't
   * use is available for serving clients.
   */
  readonly dataBytes: number
  /**
   * The part of `dataBytes` that is reserved so that locks, elections and registrations still work
   * in a full tree.
   */
  readonly reserveBytes: number
  /**
   * The memory that is guaranteed for sessions, connections, watches, requests and replies, even if
   * the tree is full.
   */
  readonly clientBytes: number
  /**
   * The memory for recent transactions, which are kept for synchronising learners. The same value
   * separately limits the replies that are buffered while one I/O event is handled.
   */
  readonly bufferBytes: number
  /**
   * The memory limit for the writes in flight. It applies separately to light writes and to heavy
   * writes, so that heavy writes don't block light ones. The two groups are called lanes
   * (`node/pipeline/limits/lanes.ts`). The limit is per member, but the leader has to hold several
   * copies of the writes from all members.
   */
  readonly laneBytes: number
  /**
   * The memory for data that the leader has queued for a learner, and that the learner hasn't read
   * yet.
   */
  readonly backlogBytes: number
  /**
   * The process should keep its memory use below this value. The rest of `limitBytes` is left for
   * memory-mapped program code and for sudden peaks.
   */
  readonly safeBytes: number
}

/** Divides the memory. `systemBytes` is the memory of the container or machine. */
export function memoryShares({ limits }: Config, systemBytes: number): MemoryShares {
  const limitBytes = Math.min(limits.memoryBytes || systemBytes, systemBytes)
  const dataBytes = Math.floor(Math.max(limitBytes / 8, ((limitBytes - RUNTIME_BYTES) * 3) / 4))
  return {
    limitBytes,
    dataBytes,
    reserveBytes: Math.ceil(dataBytes / 16),
    // After `RUNTIME_BYTES` is subtracted, six eighths of the memory go to znodes (`dataBytes`) and
    // one eighth goes to clients, which is `dataBytes / 6`. The last eighth is left for buffers,
    // and for memory that is allocated but unused.
    clientBytes: Math.floor(Math.max(CLIENTS_LEAST_BYTES, dataBytes / 6)),
    bufferBytes: Math.floor(Math.min(64 * MIB, limitBytes / 64)),
    // Keep this limit small. All writes in flight may be committed at once, and later writes wait
    // until the member has applied them.
    laneBytes: Math.floor(Math.min(8 * MIB, limitBytes / 256)),
    backlogBytes: Math.floor(limitBytes / 8),
    safeBytes: Math.floor(
      limitBytes - Math.max(limitBytes / 12, Math.min(limitBytes / 4, 48 * MIB)),
    ),
  }
}

/** Returns the memory limit that a member needs in order to have `dataBytes` for its znodes. */
export function memoryLimitForData(dataBytes: number): number {
  return RUNTIME_BYTES + Math.ceil((dataBytes * 4) / 3)
}

/** Returns the memory limit at which a tree of this size is full, apart from its reserve. */
export function memoryLimitForTree(treeBytes: number): number {
  const dataBytes = Math.ceil((treeBytes * 16) / 15)
  return Math.min(dataBytes * 8, memoryLimitForData(dataBytes))
}
