/**
 * Frees the memory of a large array at once, and leaves the array empty. Otherwise the garbage
 * collector would free the memory much later, or never if the member is idle. Resizable
 * ArrayBuffers can also release memory, but reading them is two to four times slower in V8.
 */
export function freeArrayNow({ buffer }: Uint8Array | Int32Array): void {
  // The `zk` command may run on Node.js 20, which can't free a buffer on demand. There we leave the
  // buffer to the garbage collector.
  if (buffer instanceof ArrayBuffer && buffer.byteLength >= WORTH_BYTES) buffer.transfer?.(0)
}

const WORTH_BYTES: number = 64 << 10
