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
   * The memory for znodes and ACL lists, including `reserveBytes`. Clients may use what the tree
   * leaves free.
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
   * The memory for transactions that are kept for learners. The replies of one turn of the event
   * loop may use the same amount.
   */
  readonly bufferBytes: number
  /**
   * The memory for the writes in flight in each lane (`node/pipeline/limits/lanes.ts`). The leader
   * holds several copies of the writes in all members' lanes.
   */
  readonly laneBytes: number
  /**
   * The memory for data that the leader has queued for a learner, and that the learner hasn't read
   * yet.
   */
  readonly backlogBytes: number
  /**
   * The memory use that the process should stay below. The rest of the limit is for mapped code and
   * for sudden peaks.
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
    // The data gets three quarters of the memory that the runtime leaves, and clients get half of
    // the rest. The other half is for free blocks and buffers.
    clientBytes: Math.floor(Math.max(CLIENTS_LEAST_BYTES, dataBytes / 6)),
    bufferBytes: Math.floor(Math.min(64 * MIB, limitBytes / 64)),
    // Keep this small, because the writes in flight may be committed together, and all clients wait
    // while they are applied.
    laneBytes: Math.floor(Math.min(8 * MIB, limitBytes / 256)),
    backlogBytes: Math.floor(limitBytes / 8),
    safeBytes: Math.floor(
      limitBytes - Math.max(limitBytes / 12, Math.min(limitBytes / 4, 48 * MIB)),
    ),
  }
}

/** Returns the memory limit that gives a member this many `dataBytes`. */
export function limitFor(dataBytes: number): number {
  return RUNTIME_BYTES + Math.ceil((dataBytes * 4) / 3)
}
