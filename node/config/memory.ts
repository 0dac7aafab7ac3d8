/** How a member divides the memory that it may use (docs/reference/limits.md). */
import type { Config } from './config.ts'

const MIB: number = 1 << 20
/** Node.js, the compiled code and the young objects of a busy member. */
const RUNTIME_BYTES: number = 96 * MIB
/** With less, a few ordinary requests would not fit. */
const CLIENTS_LEAST_BYTES: number = 8 * MIB

export interface MemoryShares {
  readonly limitBytes: number
  /** For znodes and ACL lists, with `reserveBytes`. Clients may use what the tree leaves free. */
  readonly dataBytes: number
  /** For locks, elections and registrations in a full tree. */
  readonly reserveBytes: number
  /** What sessions, connections, watches, requests and replies have beside a full tree. */
  readonly clientBytes: number
  /** For the transactions that are kept for learners, and as much for the output of a turn. */
  readonly bufferBytes: number
  /** For each lane of writes in flight. The leader holds several copies of all members' lanes. */
  readonly laneBytes: number
  /** For what a learner has not read yet. */
  readonly backlogBytes: number
  /** The process should stay below this. The rest is for mapped code and for sudden needs. */
  readonly safeBytes: number
}

/** `systemBytes`: the memory of the container or machine. */
export function memoryShares({ limits }: Config, systemBytes: number): MemoryShares {
  const limitBytes = Math.min(limits.memoryBytes || systemBytes, systemBytes)
  const dataBytes = Math.floor(Math.max(limitBytes / 8, ((limitBytes - RUNTIME_BYTES) * 3) / 4))
  return {
    limitBytes,
    dataBytes,
    reserveBytes: Math.ceil(dataBytes / 16),
    // Half of the last quarter. The other half is for free blocks and buffers.
    clientBytes: Math.floor(Math.max(CLIENTS_LEAST_BYTES, dataBytes / 6)),
    bufferBytes: Math.floor(Math.min(64 * MIB, limitBytes / 64)),
    // The writes in flight may be committed together, and all clients wait while they are applied.
    laneBytes: Math.floor(Math.min(8 * MIB, limitBytes / 256)),
    backlogBytes: Math.floor(limitBytes / 8),
    safeBytes: Math.floor(
      limitBytes - Math.max(limitBytes / 12, Math.min(limitBytes / 4, 48 * MIB)),
    ),
  }
}

/** The limit with which `dataBytes` are this many. */
export function limitFor(dataBytes: number): number {
  return RUNTIME_BYTES + Math.ceil((dataBytes * 4) / 3)
}
