/**
 * Node.js allocates a buffer for each read from a socket, and a write is copied into one or two
 * more. V8 lets 64 MB and more of them die before it collects, and glibc keeps that memory.
 */
import { collectYoung } from '../process/garbage.ts'

/** With less, the writes in flight would survive two collections, and stay until a full one. */
const COLLECTED_EVERY_BYTES: number = 4 << 20

/** One count for all sockets, because they share one heap. */
let receivedBytes = 0

/** Call this when the bytes of a read have been handled. */
export function countRead(sizeBytes: number): void {
  receivedBytes += sizeBytes
  if (receivedBytes < COLLECTED_EVERY_BYTES) return
  receivedBytes = 0
  collectYoung()
}
