/**
 * Writes and reads the objects of an archive (archive.md "Objects"). Every read verifies the
 * object.
 */
import { createHash } from 'node:crypto'
import { pipeline, Readable } from 'node:stream'
import { promisify } from 'node:util'
import { createGunzip, createGzip, gunzip, gzipSync } from 'node:zlib'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { hex } from '../../lib/wire/ids.ts'
import { matchesAnyTxnForm, txnHeaderOf } from '../../lib/wire/records/txn-identity.ts'
import { dataViewOf } from '../../lib/wire/views.ts'
import { SnapshotParser } from '../../node/storage/snapshots/snapshot-format.ts'
import type { Database } from '../../node/tree/database.ts'
import { ArchiveError, damagedObjectError, WriteRefusal } from '../errors.ts'
import {
  type FullCopy,
  type LogSegment,
  type OwnerRecord,
  objectKeyOf,
  snapshotOfCopy,
  type TimelineHeader,
} from '../object-names.ts'
import {
  type CopyFields,
  encodeRecord,
  type HeaderFields,
  parseRecord,
  type SegmentFields,
} from '../records.ts'
import { newDatabase } from '../replay.ts'
import { type TreeScope, WHOLE_TREE } from '../scope.ts'
import type { SegmentLog } from '../segment-log.ts'
import { snapshotBytes } from '../snapshot-bytes.ts'
import { type ByteChunks, fullObjectName, type ObjectStore } from '../store.ts'

/**
 * Use a low compression level, because higher levels take twice as long and save only a few
 * percent.
 */
const GZIP = { level: 2, chunkSize: 256 << 10 } as const
const NEWLINE = 0x0a

export function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}

async function readAll(store: ObjectStore, key: string): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for await (const chunk of store.read(key)) chunks.push(chunk)
  return Buffer.concat(chunks)
}

async function sha256OfChunks(chunks: ByteChunks): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of chunks) hash.update(chunk)
  return hash.digest('hex')
}

/**
 * Writes an object, also if an earlier attempt has stored it although it seemed to fail. An
 * immutable bucket refuses the repetition, which is harmless if the bucket has the same bytes.
 */
async function writeRepeatably(
  store: ObjectStore,
  key: string,
  content: () => ByteChunks,
): Promise<void> {
  try {
    await store.write(key, content())
  } catch (error) {
    if (!(error instanceof WriteRefusal)) throw error
    const stored = await sha256OfChunks(store.read(key)).catch(() => undefined)
    if (stored === undefined || stored !== (await sha256OfChunks(content()))) throw error
  }
}

/** Writes an object and reads it back, because a store may acknowledge data that it hasn't kept. */
export async function writeAndReadBack(
  store: ObjectStore,
  key: string,
  bytes: Uint8Array,
): Promise<void> {
  await writeRepeatably(store, key, () => [bytes])
  const found = await readAll(store, key).catch((error: unknown) => {
    throw new ArchiveError('store', `${errorMessageOf(error)}, just after the store confirmed it`)
  })
  if (found.equals(bytes)) return
  throw new ArchiveError('store', `${fullObjectName(store, key)}: the store has kept other bytes`)
}

/**
 * Writes a timeline's header, or its duplicate (the owner record). Unlike other objects, these two
 * aren't read back for verification, because a second archiver may overwrite them with different
 * content. If the store loses the write, the next listing of the store's objects reveals the loss.
 */
export function writeHeader(
  store: ObjectStore,
  named: TimelineHeader | OwnerRecord,
  fields: HeaderFields,
): Promise<void> {
  return writeRepeatably(store, objectKeyOf(named), () => [encodeRecord(named, fields)])
}

/**
 * Writes an owner record that may exist already. An immutable bucket keeps the earlier record,
 * which still names the owner, so archiving can continue. In that case, the result is the store's
 * refusal.
 */
export async function updateOwnerRecord(
  store: ObjectStore,
  timeline: string,
  fields: HeaderFields,
): Promise<WriteRefusal | undefined> {
  const named = { kind: 'owner', timeline } as const
  try {
    await store.write(objectKeyOf(named), [encodeRecord(named, fields)])
    return undefined
  } catch (error) {
    if (!(error instanceof WriteRefusal)) throw error
    if (await readHeader(store, named).catch(() => undefined)) return error
    throw error
  }
}

export async function readHeader(
  store: ObjectStore,
  named: TimelineHeader | OwnerRecord,
): Promise<HeaderFields> {
  return parseRecord(
    named,
    await readAll(store, objectKeyOf(named)),
    fullObjectName(store, objectKeyOf(named)),
  )
}

/** Compresses a segment. `before` is the transaction that the segment follows, if it is known. */
export function packSegment(
  segment: LogSegment,
  log: SegmentLog,
  before: Uint8Array | undefined,
): Uint8Array {
  const sums = {
    sha256: sha256(log.bytes),
    afterSha256: before && sha256(before),
    afterHeaderSha256: before && sha256(txnHeaderOf(before)),
  }
  const record = encodeRecord(segment, { transactions: log.count, ...sums })
  // Copy the result, because a small one would keep zlib's whole output buffer alive.
  return new Uint8Array(gzipSync(Buffer.concat([record, log.bytes]), GZIP))
}

/**
 * Checks whether `before` is the transaction that the segment names as its predecessor. The same
 * transaction can be encoded in several ways, and two archivers of one timeline may have received
 * different encodings. So any encoding is accepted.
 */
export function matchesPredecessor(fields: SegmentFields, before: Uint8Array): boolean {
  const { afterHeaderSha256, afterSha256 } = fields
  if (afterHeaderSha256 !== undefined && afterHeaderSha256 !== sha256(txnHeaderOf(before))) {
    return false
  }
  if (afterSha256 === undefined) return true
  return matchesAnyTxnForm(before, form => sha256(form) === afterSha256) !== false
}

export interface ReadSegment extends SegmentFields {
  readonly segment: LogSegment
  readonly log: Uint8Array
  readonly place: string
}

export function fetchSegment(store: ObjectStore, segment: LogSegment): Promise<Uint8Array> {
  return readAll(store, objectKeyOf(segment))
}

export async function unpackSegment(
  store: ObjectStore,
  segment: LogSegment,
  packed: Uint8Array,
): Promise<ReadSegment> {
  const place = fullObjectName(store, objectKeyOf(segment))
  const bytes = await promisify(gunzip)(packed, { chunkSize: unpackingChunkBytes(packed) }).catch(
    (error: unknown) => {
      throw damagedObjectError(place, `cannot be unpacked: ${errorMessageOf(error)}`)
    },
  )
  const start = bytes.indexOf(NEWLINE) + 1
  const fields = parseRecord(segment, bytes.subarray(0, start), place)
  const log = new Uint8Array(bytes.buffer, bytes.byteOffset + start, bytes.length - start)
  checkSum(place, sha256(log), fields.sha256)
  return { ...fields, segment, log, place }
}

/**
 * A gzip file ends with the size of its content. A chunk of that size saves zlib from allocating
 * and joining several. The size may be damaged, so it is only a hint.
 */
function unpackingChunkBytes(packed: Uint8Array): number {
  const stated = packed.length < 4 ? 0 : dataViewOf(packed).getUint32(packed.length - 4, true)
  return Math.min(stated + 1024, 8 << 20)
}

function checkSum(place: string, found: string, expected: string): void {
  if (found !== expected)
    throw damagedObjectError(place, `has the SHA-256 ${found}; expected ${expected}`)
}

/** Passes the chunks through, while `sum` computes their size and checksum. */
function summed(chunks: ByteChunks) {
  const sum = { hash: createHash('sha256'), bytes: 0 }
  async function* passing(): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      sum.hash.update(chunk)
      sum.bytes += chunk.length
      yield chunk
    }
  }
  return { chunks: passing(), sum }
}

/**
 * Pipes the chunks through a stream. An error in the source or in the stream is thrown to the code
 * that reads the result.
 */
function through(chunks: ByteChunks, transform: NodeJS.ReadWriteStream): AsyncIterable<Uint8Array> {
  const source = Readable.from(chunks, { objectMode: false })
  return pipeline(source, transform, () => undefined) as AsyncIterable<Uint8Array>
}

/**
 * Writes a full copy. The manifest is written last, because readers ignore a snapshot without one.
 */
export async function writeCopy(
  store: ObjectStore,
  copy: FullCopy,
  database: Database,
): Promise<CopyFields> {
  let written = summed([])
  await writeRepeatably(store, objectKeyOf(snapshotOfCopy(copy)), () => {
    written = summed(through(snapshotBytes(database), createGzip(GZIP)))
    return written.chunks
  })
  const { sum } = written
  const { digest, nodeCount: znodes } = database.tree
  const fields = { digest: hex(digest), znodes, bytes: sum.bytes, sha256: sum.hash.digest('hex') }
  await writeAndReadBack(store, objectKeyOf(copy), encodeRecord(copy, fields))
  return fields
}

export async function readManifest(store: ObjectStore, copy: FullCopy): Promise<CopyFields> {
  return parseRecord(
    copy,
    await readAll(store, objectKeyOf(copy)),
    fullObjectName(store, objectKeyOf(copy)),
  )
}

/** Verifies a snapshot against the checksum in its manifest, without building its tree. */
export async function checkSnapshot(
  store: ObjectStore,
  copy: FullCopy,
  manifest: CopyFields,
): Promise<void> {
  const key = objectKeyOf(snapshotOfCopy(copy))
  checkSum(fullObjectName(store, key), await sha256OfChunks(store.read(key)), manifest.sha256)
}

export async function readCopy(
  store: ObjectStore,
  copy: FullCopy,
  scope: Pick<TreeScope, 'isWhole' | 'loader'> = WHOLE_TREE,
): Promise<Database> {
  const manifest = await readManifest(store, copy)
  const key = objectKeyOf(snapshotOfCopy(copy))
  const place = fullObjectName(store, key)
  const { chunks, sum } = summed(store.read(key))
  // There is no digest to compare with that of a part of the tree.
  const database = newDatabase(scope.isWhole)
  const parser = new SnapshotParser(scope.loader(database))
  try {
    for await (const chunk of through(chunks, createGunzip(GZIP))) {
      parser.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length))
    }
    parser.finish()
  } catch (error) {
    // A damaged object can make the parser fail in any way, so every error of the parser counts as
    // damage.
    throw error instanceof ArchiveError
      ? error
      : damagedObjectError(place, `is damaged: ${errorMessageOf(error)}`)
  }
  checkSum(place, sum.hash.digest('hex'), manifest.sha256)
  const digest = hex(database.tree.digest)
  if (scope.isWhole && digest !== manifest.digest) {
    throw damagedObjectError(place, `has the digest ${digest}; expected ${manifest.digest}`)
  }
  database.lastZxid = copy.zxid
  return database
}
