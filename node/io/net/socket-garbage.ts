/**
 * Triggers garbage collections more often than V8 would, so that the garbage from sockets is freed
 * in smaller portions.
 */
import { collectYoung } from '../process/garbage.ts'

/**
 * How many bytes are read between two collections. Node.js allocates a buffer for each read from a
 * socket, and a write is copied into one or two more. V8 lets 64 MB or more of such garbage pile up
 * before it collects, and glibc doesn't return that memory to the system.
 *
 * With a smaller value, the writes in flight would survive two collections, move to the old
 * generation, and stay there until a full collection.
 */
const COLLECTED_EVERY_BYTES: number = 4 << 20

/**
 * How many sockets are accepted between two collections. In Node.js a socket survives young
 * collections even after it has closed. If collections were rarer, V8 would copy thousands at once,
 * and all clients would wait tens of milliseconds.
 */
const COLLECTED_EVERY_SOCKETS = 128

/** One count for all sockets, because they share one heap. */
let receivedBytes = 0
let acceptedSockets = 0

/** Counts a read. Call this once its bytes have been handled. */
export function countRead(sizeBytes: number): void {
  receivedBytes += sizeBytes
  if (receivedBytes >= COLLECTED_EVERY_BYTES) collect()
}

export function countAccept(): void {
  if (++acceptedSockets >= COLLECTED_EVERY_SOCKETS) collect()
}

function collect(): void {
  receivedBytes = 0
  acceptedSockets = 0
  collectYoung()
}
