/** Decompresses the values of znodes with Node.js. */
import { gunzipSync, inflateSync } from 'node:zlib'
import {
  type CompressedStream,
  type Content,
  compressedIn,
  DECOMPRESSED_MAX_BYTES,
  type Inflated,
  inflatedContent,
  plainContent,
} from '../../client/values/compression.ts'

export function decompress(data: Uint8Array): Content {
  const found = compressedIn(data)
  if (found === undefined) return plainContent(data)
  return inflatedContent(data, found.compression, inflate(found))
}

function inflate({ compression, stream }: CompressedStream): Inflated {
  const run = compression === 'gzip' ? gunzipSync : inflateSync
  try {
    return run(stream, { maxOutputLength: DECOMPRESSED_MAX_BYTES })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return code === 'ERR_BUFFER_TOO_LARGE' ? 'tooLarge' : 'invalid'
  }
}
