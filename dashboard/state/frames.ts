import { intAt } from '../../lib/wire/reader.ts'

/** The WebSocket `/zk` limits the size of a message, but lets a request span several messages. */
export const MESSAGE_MAX_BYTES: number = 1 << 20

/** Splits a batch of length-prefixed requests into messages, each with at most one request. */
export function splitIntoMessages(bytes: Uint8Array): readonly Uint8Array[] {
  const frames: Uint8Array[] = []
  for (let at = 0; at < bytes.length; ) {
    const end = at + 4 + intAt(bytes, at)
    for (; at < end; at += MESSAGE_MAX_BYTES) {
      frames.push(bytes.subarray(at, Math.min(end, at + MESSAGE_MAX_BYTES)))
    }
    at = end
  }
  return frames
}
