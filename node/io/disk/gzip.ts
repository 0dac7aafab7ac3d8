/** gzip for snapshots, using zlib streams with back-pressure. */
import { once } from 'node:events'
import { createGunzip, createGzip, type Gunzip } from 'node:zlib'
import type { ByteSink, ByteSource, Compression } from '../../storage/disk.ts'

export const zlibCompression: Compression = {
  gzip: gzipSink,
  gunzip: from => gunzipSource(from, createGunzip()),
}

function gzipSink(into: ByteSink): ByteSink {
  const stream = createGzip()
  /** Forwards compressed bytes until the stream ends. Rejects if the stream or `into` fails. */
  const pumped = (async (): Promise<void> => {
    for await (const chunk of stream) await into.write(chunk as Uint8Array)
  })()
  // Ignore a failure here. The next call of write or close reports it.
  pumped.catch(() => undefined)
  return {
    async write(bytes: Uint8Array): Promise<void> {
      // The caller may reuse its buffer, so wait until zlib has consumed it.
      const taken = new Promise<void>((resolve, reject) => {
        stream.write(bytes, error => (error ? reject(error) : resolve()))
      })
      await Promise.race([taken, pumped])
      await taken
    },
    async close(): Promise<void> {
      stream.end()
      await pumped
      await into.close()
    },
    async abort(): Promise<void> {
      stream.destroy()
      await pumped.catch(() => undefined)
      await into.abort()
    },
  }
}

export function gunzipSource(from: ByteSource, stream: Gunzip): ByteSource {
  const fed = (async (): Promise<void> => {
    for (;;) {
      const chunk = await from.next()
      if (chunk === null) break
      if (!stream.write(chunk)) await once(stream, 'drain')
    }
    stream.end()
  })()
  fed.catch((error: unknown) => stream.destroy(error as Error))
  const chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>
  return {
    async next(): Promise<Uint8Array | null> {
      const result = await chunks.next()
      return result.done === true ? null : result.value
    },
  }
}
