/**
 * Frees the memory of a large array at once, and leaves the array empty. The garbage collector
 * would free it only much later, or never if the member is idle. Resizable ArrayBuffers would free
 * it too, but V8 reads them two to four times as slowly.
 */
export function giveBack({ buffer }: Uint8Array | Int32Array): void {
  // On Node.js 20, where `zk` may run, the garbage collector frees the buffer later.
  if (buffer instanceof ArrayBuffer && buffer.byteLength >= WORTH_BYTES) buffer.transfer?.(0)
}

const WORTH_BYTES: number = 64 << 10
