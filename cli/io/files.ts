/** The files that commands read and write. The name `-` is the standard input. */
import { randomBytes } from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { type FileHandle, mkdtemp, open, rename, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline as pipe, type Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { getBOMEncoding } from '@exodus/bytes/encoding-browser.js'
import { escapeName } from '../../lib/base/escape-text.ts'
import { EXPECTED_ENCODING } from '../../node/config/encoding.ts'
import type { FileText } from '../command.ts'
import { CommandError } from '../errors.ts'
import { scratchFolders } from './scratch-folders.ts'

const PART_BYTES = 1 << 20

async function streamOf(path: string): Promise<Readable> {
  if (path === '-') return process.stdin
  if ((await stat(path)).isDirectory()) throw new CommandError(`${escapeName(path)} is a folder`)
  return createReadStream(path)
}

/**
 * Reads a file's raw bytes. If there are more than `firstMaxBytes`, `raise` is asked once for a
 * higher limit. Rejects as soon as the limit is exceeded.
 */
export async function readBytes(
  path: string,
  firstMaxBytes: number,
  raise?: () => Promise<number>,
): Promise<Uint8Array> {
  let maxBytes = firstMaxBytes
  const parts: Buffer[] = []
  let size = 0
  for await (const part of (await streamOf(path)) as AsyncIterable<Buffer>) {
    parts.push(part)
    size += part.length
    if (size > maxBytes && maxBytes === firstMaxBytes) maxBytes = (await raise?.()) ?? maxBytes
    if (size <= maxBytes) continue
    const advice = 'jute.maxbuffer limits a value, on the servers and in CLIENT_JVMFLAGS'
    throw new CommandError(`${escapeName(path)} has more than ${maxBytes} bytes`, advice)
  }
  return Buffer.concat(parts)
}

/**
 * Creates a file that only this user can read. It gets its name only when it is complete, so a
 * process that is killed leaves nothing that looks like a backup.
 */
export async function writeNewFile(path: string, text: AsyncIterable<string>): Promise<void> {
  const claim = (): Promise<void> => writeFile(path, '', { flag: 'wx', mode: 0o600 })
  // Fail before the work if the name is taken.
  await claim()
  await rm(path)
  const partial = `${path}.${randomBytes(4).toString('hex')}.partial`
  try {
    await writeFile(partial, text, { flag: 'wx', mode: 0o600, flush: true })
    await claim()
    await rename(partial, path)
  } finally {
    await rm(partial, { force: true })
  }
}

export interface OpenTextFile {
  readonly text: FileText
  readonly close: () => Promise<void>
}

/**
 * Opens a text file so that it can be read several times. The file may be in UTF-8, or in UTF-16
 * with a byte order mark, and may be compressed with gzip.
 */
export async function openTextFile(path: string): Promise<OpenTextFile> {
  const isFile = path !== '-' && (await stat(path)).isFile()
  const file = isFile ? await open(path) : await spooled(await streamOf(path))
  return { text: () => decoded(unpacked(file), path), close: () => file.close() }
}

/** Copies a stream to a temporary file, because a pipe can be read only once. */
async function spooled(stream: Readable): Promise<FileHandle> {
  const folder = await mkdtemp(join(scratchFolders()[0] ?? tmpdir(), 'zk-'))
  try {
    await pipeline(stream, createWriteStream(join(folder, 'input')))
    return await open(join(folder, 'input'))
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function* partsOf(file: FileHandle): AsyncGenerator<Buffer> {
  for (let at = 0; ; ) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(PART_BYTES), 0, PART_BYTES, at)
    if (bytesRead === 0) return
    at += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}

async function* unpacked(file: FileHandle): AsyncGenerator<Buffer> {
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0)
  const isGzip = buffer[0] === 0x1f && buffer[1] === 0x8b
  // The callback of `pipe` can ignore errors, because they are also thrown to the code that reads
  // the stream.
  yield* isGzip
    ? pipe(partsOf(file), createGunzip({ chunkSize: PART_BYTES }), () => {})
    : partsOf(file)
}

async function* decoded(parts: AsyncIterable<Buffer>, path: string): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined
  try {
    for await (const part of parts) {
      decoder ??= new TextDecoder(getBOMEncoding(part) ?? 'utf-8', { fatal: true })
      yield decoder.decode(part, { stream: true })
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const isText = code !== 'ERR_ENCODING_INVALID_ENCODED_DATA'
    const reason = isText ? message : `expected text in ${EXPECTED_ENCODING}`
    throw new CommandError(`${escapeName(path)} cannot be read: ${reason}`)
  }
}
