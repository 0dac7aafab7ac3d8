/** Compresses a text as Solr's ZLibCompressor does. */
import { deflateSync } from 'node:zlib'

export function solrCompressed(text: string): Buffer {
  const size = Buffer.byteLength(text)
  const trailer = Buffer.alloc(8)
  trailer.writeInt32BE(size)
  trailer.writeInt32BE(size ^ 2_018_370_979, 4)
  return Buffer.concat([deflateSync(text, { level: 1 }), trailer])
}
