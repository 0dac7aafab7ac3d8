/**
 * Triggers garbage collections more often than V8 would, so that the garbage from sockets is freed
 * in smaller portions.
 */
import { collectYoungGeneration } from '../process/garbage.ts'

/**
 * The number of bytes that are read between two garbage collections. Node.js allocates a buffer for
 * each read from a socket, and the data of a write request is copied into one or two more buffers.
 * V8 lets 64 MB or more of this garbage pile up before it collects, and glibc doesn't return that
 * memory to the system.
 *
 * With a smaller value, the buffers of write requests in flight would survive two collections. They
 * would then move to the old generation, and stay there until a full collection.
 */
const COLLECTED_EVERY_BYTES: number = 4 << 20

/**
 * A garbage collection is triggered each time this many sockets have been accepted. In Node.js,
 * even a closed socket survives a collection of the young generation, and V8 has to copy every
 * object that survives. If collections were less frequent, V8 would copy thousands of sockets at
 * once, and all clients would wait tens of milliseconds.
 */
const COLLECTED_EVERY_SOCKETS = 128

/** These counters cover all sockets together, because the sockets share one heap. */
let receivedBytes = 0
let acceptedSockets = 0

/**
 * Counts the bytes of one read from a socket, and may trigger a garbage collection. Call this after
 * the bytes have been handled.
 */
export function countSocketRead(sizeBytes: number): void {
  receivedBytes += sizeBytes
  if (receivedBytes >= COLLECTED_EVERY_BYTES) collect()
}

export function countAcceptedSocket(): void {
  if (++acceptedSockets >= COLLECTED_EVERY_SOCKETS) collect()
}

function collect(): void {
  receivedBytes = 0
  acceptedSockets = 0
  collectYoungGeneration()
}
