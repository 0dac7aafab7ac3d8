/** Decompresses and compresses the values of znodes with the browser's own algorithms. */
import { useEffect, useMemo, useState } from 'preact/hooks'
import {
  type CompressedStream,
  type Compression,
  DECOMPRESSED_MAX_BYTES,
  type DecompressedValue,
  findCompressedStream,
  type InflateResult,
  inflatedContent,
  plainContent,
} from '../../client/values/compression.ts'

const FORMATS: Readonly<Record<Compression, CompressionFormat>> = { gzip: 'gzip', zlib: 'deflate' }
/**
 * A browser decompresses each piece of input completely before the limit can be checked. A piece of
 * this size expands to at most 17 MB.
 */
const PIECE_BYTES = 16 << 10
const EMPTY = new Uint8Array(0)

export async function decompress(value: Uint8Array | null): Promise<DecompressedValue> {
  const data = value ?? EMPTY
  const found = findCompressedStream(data)
  if (found === undefined) return plainContent(data)
  return inflatedContent(data, found.compression, await inflate(found))
}

export async function compress(compression: Compression, bytes: Uint8Array): Promise<Uint8Array> {
  const stream = inPieces(bytes).pipeThrough(new CompressionStream(FORMATS[compression]))
  return new Uint8Array(await new Response(stream).arrayBuffer())
}

/**
 * A hook that returns the content of a value. While a compressed value is being decompressed, it
 * returns the previous content, so that the page doesn't flicker, or undefined if there is none.
 */
export function useContent(value: Uint8Array | null): DecompressedValue | undefined {
  const plain = useMemo(
    () =>
      findCompressedStream(value ?? EMPTY) === undefined ? plainContent(value ?? EMPTY) : undefined,
    [value],
  )
  const [decompressed, setDecompressed] = useState<DecompressedValue | undefined>(undefined)
  const [queue] = useState(() => ({ newest: value, done: Promise.resolve() }))
  useEffect(() => {
    // Decompress one value at a time, and skip those that were replaced in the meantime.
    queue.newest = value
    queue.done = queue.done.then(async () => {
      if (queue.newest === value) setDecompressed(await decompress(value))
    })
  }, [value])
  return plain ?? decompressed
}

async function inflate({ compression, stream }: CompressedStream): Promise<InflateResult> {
  const pieces: Uint8Array<ArrayBuffer>[] = []
  let length = 0
  try {
    const reader = inPieces(stream)
      .pipeThrough(new DecompressionStream(FORMATS[compression]))
      .getReader()
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      length += read.value.length
      if (length > DECOMPRESSED_MAX_BYTES) {
        await reader.cancel()
        return 'tooLarge'
      }
      pieces.push(read.value)
    }
  } catch {
    return 'invalid'
  }
  const bytes = new Uint8Array(length)
  let at = 0
  for (const piece of pieces) {
    bytes.set(piece, at)
    at += piece.length
  }
  return bytes
}

function inPieces(bytes: Uint8Array): ReadableStream<BufferSource> {
  let at = 0
  return new ReadableStream({
    pull: controller => {
      if (at >= bytes.length) return controller.close()
      controller.enqueue(bytes.slice(at, at + PIECE_BYTES))
      at += PIECE_BYTES
    },
  })
}
