import { intAt } from '../../lib/wire/reader.ts'

/**
 * Splits a batch of length-prefixed requests, because the WebSocket `/zk` accepts only one request
 * per message.
 */
export function framesOf(bytes: Uint8Array): readonly Uint8Array[] {
  const frames: Uint8Array[] = []
  for (let at = 0; at < bytes.length; ) {
    const end = at + 4 + intAt(bytes, at)
    frames.push(bytes.subarray(at, end))
    at = end
  }
  return frames
}
