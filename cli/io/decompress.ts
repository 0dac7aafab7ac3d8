/** Decompresses the values of znodes with Node.js. */
import { gunzipSync, inflateSync } from 'node:zlib'
import {
  type CompressedStream,
  DECOMPRESSED_MAX_BYTES,
  type DecompressedValue,
  findCompressedStream,
  type InflateResult,
  inflatedContent,
  plainContent,
} from '../../client/values/compression.ts'

export function decompress(data: Uint8Array): DecompressedValue {
  const found = findCompressedStream(data)
  if (found === undefined) return plainContent(data)
  return inflatedContent(data, found.compression, inflate(found))
}

function inflate({ compression, stream }: CompressedStream): InflateResult {
  const run = compression === 'gzip' ? gunzipSync : inflateSync
  try {
    return run(stream, { maxOutputLength: DECOMPRESSED_MAX_BYTES })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return code === 'ERR_BUFFER_TOO_LARGE' ? 'tooLarge' : 'invalid'
  }
}
