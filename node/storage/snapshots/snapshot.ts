/** Writing and reading snapshot files (disk.md "Snapshots"). */

import { ADLER_START, adler32 } from '../../../lib/base/adler32.ts'
import { unreachable } from '../../../lib/base/invariant.ts'
import type { Timers } from '../../../lib/base/ports.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import { DIGEST_VERSION } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { Database } from '../../tree/database.ts'
import {
  type ByteSink,
  type ByteSource,
  type Compression,
  type Disk,
  fileSource,
  READ_CHUNK_BYTES,
  type SnapshotMethod,
} from '../disk.ts'
import { type SnapshotFile, snapshotName } from '../file-names.ts'
import { ioError, StorageError } from '../storage-error.ts'
import { snappySink, snappySource } from './snappy.ts'
import {
  type DigestPoint,
  GZIP_MAGIC,
  SNAPPY_MAGIC,
  SnapshotParser,
  type SnapshotTrailer,
  writeSnapshotHeader,
  writeTrailer,
} from './snapshot-format.ts'
import { databaseTarget, type TreeTarget, TreeWriter } from './tree-stream.ts'

export interface SnapshotOptions {
  readonly disk: Disk
  /** The folder of the snapshots, `<dataDir>/version-2`. */
  readonly dir: string
  /** Put before the file's name. The caller renames the file to the path that it gets back. */
  readonly prefix?: string
  readonly database: Database
  readonly method: SnapshotMethod
  readonly compression: Compression
  readonly timers: Timers
  /**
   * Whether the tree contains exactly the transactions up to its last zxid. Defaults to true. A
   * tree that the leader has sent in a SNAP may also contain some later changes. It becomes exact
   * when the transactions for those changes have arrived. If this option is false, the snapshot
   * contains no digest. A function is asked when the digest is due, which is at the end of a fuzzy
   * snapshot.
   */
  readonly exact?: boolean | (() => boolean)
  /**
   * Whether the snapshot includes the zxid of its last transaction (see config/keys/storage.ts).
   * Defaults to true.
   */
  readonly serializeLastProcessedZxid?: boolean
  /**
   * If true, the snapshot shows the tree exactly as it was at `startSnapshot`, so it can serve as a
   * backup without the log.
   */
  readonly isStill?: boolean
  /**
   * Resolves when every change in the tree is also in the transaction log. The snapshot file gets
   * its final name only after that. Otherwise, after a crash, the snapshot could contain
   * transactions that are missing from the log. A member that later fell back to an older snapshot
   * would then find a gap in the log. Leave this option out if there is no log.
   */
  readonly untilLogged?: () => Promise<void>
  /**
   * Returns how much memory is available beyond what the current tree uses. If this option is left
   * out, the snapshot's memory use isn't limited.
   */
  readonly spareBytes?: (() => number) | undefined
  /**
   * Whether the caller tries again with `isStill` if a fuzzy snapshot can't be replayed exactly.
   */
  readonly canBeRepeated?: boolean
  /**
   * How many bytes are serialised between two turns of the event loop. The default takes a few
   * milliseconds.
   */
  readonly chunkBytes?: number
  /** Called after each slice has been written. */
  readonly onProgress?: (() => void) | undefined
}

/** Thrown when a snapshot was cancelled on request. No file is left behind. */
export class SnapshotCancelled extends Error {
  constructor() {
    super('the snapshot was cancelled')
    this.name = 'SnapshotCancelled'
  }
}

/**
 * Thrown when so many znodes change during a snapshot that the member would run out of memory.
 * Changes cost memory in both kinds of snapshot:
 * - With the option `isStill`, the member keeps the old values of changed znodes in memory while it
 *   writes the snapshot.
 * - Without it, the snapshot is fuzzy, and contains some values that are newer than its zxid. These
 *   values need extra memory at the member's next start, while it replays the log.
 *
 * With `canBeRepeated`, it is also thrown if a fuzzy snapshot has missed deletions.
 */
export class TooManyChanges extends SnapshotCancelled {
  override readonly message =
    'too much data changed during the snapshot for the memory of this member'
}

/**
 * A snapshot that is being written. Its file is named after the tree's zxid at the call of
 * `startSnapshot`. The file is written in steps of a few milliseconds, and the tree keeps changing
 * between the steps. So the snapshot is fuzzy, unless the option `isStill` is set.
 */
export interface SnapshotWrite {
  readonly zxid: Zxid
  /**
   * Resolves when the file and its directory entry are durable. Apache syncs a snapshot only after
   * a SNAP, so a power loss can leave a log without the snapshot that it builds on
   * (ZOOKEEPER-2872). Rejects with StorageError or SnapshotCancelled. The member can continue to
   * serve after such a failure, since its log is complete without the snapshot (ZOOKEEPER-3082).
   */
  readonly done: Promise<SnapshotFile>
  /**
   * Cancels the snapshot; `done` then rejects soon. Wait for `done` before files are truncated or
   * the member takes a new role.
   */
  cancel(): void
}

/** Starts writing a snapshot. The sessions and the zxid are captured at the moment of the call. */
export function startSnapshot(options: SnapshotOptions): SnapshotWrite {
  return begin(options, (...parts) => writeAll(options, ...parts))
}

/** A snapshot that is being written to something other than a file. */
export interface SnapshotStream extends Omit<SnapshotWrite, 'done'> {
  readonly done: Promise<void>
}

type StreamOptions = Omit<SnapshotOptions, 'compression' | 'dir' | 'disk' | 'method'>

/** Like `startSnapshot`, but writes the uncompressed bytes to `sink`, which stays open. */
export function streamSnapshot(
  options: StreamOptions,
  sink: Pick<ByteSink, 'write'>,
): SnapshotStream {
  return begin(options, (_, tree, trailer, control) =>
    writeStream(options, sink, tree, trailer, control),
  )
}

function begin<T>(
  options: StreamOptions,
  write: (
    zxid: Zxid,
    tree: TreeWriter,
    trailer: () => SnapshotTrailer,
    control: { readonly cancelled: boolean },
  ) => Promise<T>,
): Omit<SnapshotWrite, 'done'> & { readonly done: Promise<T> } {
  const { database, chunkBytes, isStill } = options
  const zxid = database.lastZxid
  // With `isStill`, the old values of changed znodes are saved in a buffer. These values can need
  // three times their own size in memory, because the buffer grows by doubling, and because they
  // are later copied for the output. So limit them to a third of the spare memory.
  const savedMaxBytes = options.spareBytes && options.spareBytes() / 3
  const tree = new TreeWriter(database, { chunkBytes, isStill, savedMaxBytes })
  const ofNow = isStill === true ? trailerOf(options) : undefined
  const trailer = (): SnapshotTrailer => ofNow ?? trailerOf(options)
  const control = { cancelled: false }
  const done = write(zxid, tree, trailer, control).finally(() => tree.close())
  // Mark the rejection as handled. Otherwise, if a caller cancels the snapshot and ignores `done`,
  // the unhandled rejection would crash the process.
  done.catch(() => undefined)
  return {
    zxid,
    done,
    cancel: () => {
      control.cancelled = true
    },
  }
}

async function writeAll(
  options: SnapshotOptions,
  zxid: Zxid,
  tree: TreeWriter,
  trailer: () => SnapshotTrailer,
  control: { readonly cancelled: boolean },
): Promise<SnapshotFile> {
  const { disk, dir, prefix = '' } = options
  const name = snapshotName(zxid, options.method)
  const path = `${dir}/${name}`
  const stored = `${dir}/${prefix}${name}`
  const temporary = `${stored}.tmp`
  let sink: ByteSink | null = null
  try {
    sink = compressing(options, await disk.openForWrite(temporary))
    await writeStream(options, sink, tree, trailer, control)
    await sink.close()
    await options.untilLogged?.()
    if (control.cancelled) throw new SnapshotCancelled()
    await disk.rename(temporary, stored)
    await disk.syncDir(dir)
  } catch (cause) {
    await sink?.abort()
    throw cause instanceof SnapshotCancelled ? cause : ioError(temporary, undefined, cause)
  }
  return { name, path, zxid, method: options.method }
}

async function writeStream(
  options: StreamOptions,
  sink: Pick<ByteSink, 'write'>,
  tree: TreeWriter,
  trailer: () => SnapshotTrailer,
  control: { readonly cancelled: boolean },
): Promise<void> {
  const head = new Writer()
  writeSnapshotHeader(head)
  let sum = adler32(ADLER_START, head.bytes, 0, head.length)
  await sink.write(head.written())
  const tail = new Writer()
  let spareBytes = options.spareBytes?.() ?? Number.POSITIVE_INFINITY
  for (;;) {
    const chunk = tree.next()
    if (chunk === null) break
    spareBytes = Math.min(spareBytes, options.spareBytes?.() ?? spareBytes)
    if (tree.newerBytes > spareBytes || tree.hasOverflowed) throw new TooManyChanges()
    if (tree.hasMissedDeletions && options.canBeRepeated === true) throw new TooManyChanges()
    sum = adler32(sum, chunk, 0, chunk.length)
    // Build the snapshot's trailer right after its last chunk, without an `await` in between. No
    // transaction can then be applied between the two. This ensures that the digest in the trailer
    // matches the tree after the log has been replayed up to the zxid in the trailer.
    if (tree.ended) writeTrailer(tail, sum, trailer())
    await sink.write(chunk)
    if (control.cancelled) throw new SnapshotCancelled()
    options.onProgress?.()
    await new Promise<void>(resolve => options.timers.soon(resolve))
  }
  await sink.write(tail.written())
}

function trailerOf(options: StreamOptions): SnapshotTrailer {
  const { database, exact: isExact = true } = options
  const exact = (typeof isExact === 'function' ? isExact() : isExact) && database.lastZxid > 0n
  const digest: DigestPoint = {
    zxid: (exact ? database.lastZxid : 0n) as Zxid,
    version: DIGEST_VERSION,
    treeDigest: exact ? database.tree.digest : 0n,
  }
  return {
    digest: database.tree.options.digestEnabled ? digest : null,
    lastZxid: (options.serializeLastProcessedZxid ?? true) ? database.lastZxid : null,
  }
}

function compressing(options: SnapshotOptions, file: ByteSink): ByteSink {
  switch (options.method) {
    case 'plain':
      return file
    case 'gz':
      return options.compression.gzip(file)
    case 'snappy':
      return snappySink(file)
    default:
      return unreachable(options.method)
  }
}

/** The uncompressed stream of a snapshot file. */
export function snapshotSource(
  disk: Disk,
  compression: Compression,
  file: SnapshotFile,
): ByteSource {
  return unpacked(fileSource(disk, file.path), file.method, compression)
}

/**
 * Like `snapshotSource`, but reuses its buffer, so each chunk is valid only until the next one is
 * read.
 */
export function borrowedSnapshotSource(
  disk: Disk,
  compression: Compression,
  file: SnapshotFile,
): ByteSource {
  if (file.method !== 'plain') return snapshotSource(disk, compression, file)
  let buffer: Uint8Array | undefined
  let at = 0
  return {
    async next(): Promise<Uint8Array | null> {
      const bytes = await disk.read(file.path, at, READ_CHUNK_BYTES, buffer)
      buffer ??= bytes
      at += bytes.length
      return bytes.length === 0 ? null : bytes
    },
  }
}

function unpacked(
  stored: ByteSource,
  method: SnapshotMethod,
  compression: Compression,
): ByteSource {
  switch (method) {
    case 'plain':
      return stored
    case 'gz':
      return compression.gunzip(stored)
    case 'snappy':
      return snappySource(stored)
    default:
      return unreachable(method)
  }
}

/**
 * Decompresses a snapshot that has no file name, using its first byte to detect the compression.
 */
export async function unnamedSnapshotSource(
  stored: ByteSource,
  compression: Compression,
): Promise<ByteSource> {
  let first = await stored.next()
  while (first?.length === 0) first = await stored.next()
  const method =
    first?.[0] === GZIP_MAGIC[0] ? 'gz' : first?.[0] === SNAPPY_MAGIC[0] ? 'snappy' : 'plain'
  const whole: ByteSource = {
    async next(): Promise<Uint8Array | null> {
      const chunk = first
      first = null
      return chunk ?? stored.next()
    },
  }
  return unpacked(whole, method, compression)
}

/**
 * Fills an empty database from an uncompressed snapshot stream, and verifies all checksums. The
 * AdminServer's restore command also uses this function. The caller must set the database's
 * `lastZxid`. Only the caller knows whether to take that zxid from the file's name or from the
 * trailer at the end of the snapshot. Rejects with JuteError, and the database is then unusable.
 */
export async function readSnapshot(
  source: ByteSource,
  database: Database,
): Promise<SnapshotTrailer> {
  return parse(source, databaseTarget(database))
}

const NOTHING: TreeTarget = {
  session: () => undefined,
  acls: () => undefined,
  node: () => undefined,
  end: () => undefined,
}

/** Checks every checksum of a snapshot without building a tree. Rejects with StorageError. */
export async function checkSnapshot(
  disk: Disk,
  compression: Compression,
  file: SnapshotFile,
): Promise<SnapshotTrailer> {
  try {
    return await parse(borrowedSnapshotSource(disk, compression, file), NOTHING)
  } catch (cause) {
    throw snapshotReadError(file, cause)
  }
}

async function parse(source: ByteSource, target: TreeTarget): Promise<SnapshotTrailer> {
  const parser = new SnapshotParser(target)
  for (;;) {
    const chunk = await source.next()
    if (chunk === null) return parser.finish()
    parser.push(chunk)
  }
}

/** The StorageError for a failed read of a snapshot. */
export function snapshotReadError(file: SnapshotFile, cause: unknown): StorageError {
  if (!(cause instanceof JuteError)) return ioError(file.path, undefined, cause)
  return new StorageError('corrupt', file.path, undefined, cause.message)
}
