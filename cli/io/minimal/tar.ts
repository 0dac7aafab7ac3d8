/**
 * `tar` for the minimal image. It only writes archives to the standard output, which is what
 * `kubectl cp` needs in order to copy a member's files out of a pod.
 */
import { lstat, open, readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import { TAR_END, tarHeader, tarPadding } from '../../report/tar.ts'

const USAGE = 'this image has only: tar -c[z]f - [-C folder] path...'
const CHUNK_BYTES = 1 << 20

async function* entriesOf(folder: string, path: string): AsyncGenerator<Uint8Array> {
  const source = resolve(folder, path)
  const name = path.replace(/^\/+|\/+$/g, '') || '.'
  const stats = await lstat(source)
  const { size, mtimeMs: wallMs, mode } = stats
  if (stats.isDirectory()) {
    yield tarHeader(`${name}/`, { size: 0, wallMs, mode, isFolder: true })
    for (const child of (await readdir(source)).sort()) yield* entriesOf(folder, join(path, child))
    return
  }
  if (!stats.isFile()) {
    process.stderr.write(`tar: ${path} is left out, because it is not a file\n`)
    return
  }
  await using file = await open(source)
  yield tarHeader(name, { size, wallMs, mode })
  // The member may still be writing, so take exactly as many bytes as the header has announced.
  for (let at = 0; at < size; ) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min(CHUNK_BYTES, size - at)))
    if (bytesRead === 0) throw new Error(`${path} has shrunk while it was read`)
    at += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
  yield tarPadding(size)
}

async function main([letters = '', output, ...rest]: readonly string[]): Promise<void> {
  const [folder = '.', ...paths] = rest[0] === '-C' ? rest.slice(1) : ['.', ...rest]
  const isKnown = /^-?(cz?|zc)f$/.test(letters) && output === '-' && paths.length > 0
  if (!isKnown || paths.some(path => path.startsWith('-'))) throw new Error(USAGE)
  async function* archive(): AsyncGenerator<Uint8Array> {
    for (const path of paths) yield* entriesOf(folder, path)
    yield TAR_END
  }
  if (letters.includes('z')) await pipeline(archive, createGzip(), process.stdout)
  else await pipeline(archive, process.stdout)
}

main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`tar: ${errorMessageOf(error)}\n`)
  process.exitCode = 2
})
