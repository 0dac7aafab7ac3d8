/**
 * Writes and reads the objects of an archive (archive.md "Objects"). Every read verifies the
 * object.
 */
import { createHash } from 'node:crypto'
import { pipeline, Readable } from 'node:stream'
import { promisify } from 'node:util'
import { createGunzip, createGzip, gunzip, gzipSync } from 'node:zlib'
import { messageOf } from '../../lib/base/error-message.ts'
import { hex } from '../../lib/wire/ids.ts'
import { headerOf, matchesAnyForm } from '../../lib/wire/records/txn-identity.ts'
import { SnapshotParser } from '../../node/storage/snapshot-format.ts'
import type { Database } from '../../node/tree/database.ts'
import { ArchiveError, damaged } from '../errors.ts'
import {
  type Copy,
  type Header,
  keyOf,
  type OwnerRecord,
  type Segment,
  snapshotOfCopy,
} from '../names.ts'
import {
  type CopyFields,
  encodeRecord,
  type HeaderFields,
  parseRecord,
  type SegmentFields,
} from '../records.ts'
import { newDatabase } from '../replay.ts'
import { type Scope, WHOLE_TREE } from '../scope.ts'
import type { SegmentLog } from '../segment-log.ts'
import { snapshotBytes } from '../snapshot-bytes.ts'
import { type Chunks, fullObjectName, type Store } from '../store.ts'

/**
 * Use a low compression level, because higher levels take twice as long and save only a few
 * percent.
 */
const GZIP = { level: 2, chunkSize: 256 << 10 } as const
const NEWLINE = 0x0a

export function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}

async function readAll(store: Store, key: string): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for await (const chunk of store.read(key)) chunks.push(chunk)
  return Buffer.concat(chunks)
}

/** Writes an object and reads it back, because a store may acknowledge data that it hasn't kept. */
export async function writeChecked(store: Store, key: string, bytes: Uint8Array): Promise<void> {
  await store.write(key, [bytes])
  const found = await readAll(store, key).catch((error: unknown) => {
    throw new ArchiveError('store', `${messageOf(error)}, just after the store confirmed it`)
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
  store: Store,
  named: Header | OwnerRecord,
  fields: HeaderFields,
): Promise<void> {
  return store.write(keyOf(named), [encodeRecord(named, fields)])
}

export async function readHeader(store: Store, named: Header | OwnerRecord): Promise<HeaderFields> {
  return parseRecord(named, await readAll(store, keyOf(named)), fullObjectName(store, keyOf(named)))
}

/** Compresses a segment. `before` is the transaction that the segment follows, if it is known. */
export function packSegment(
  segment: Segment,
  log: SegmentLog,
  before: Uint8Array | undefined,
): Uint8Array {
  const sums = {
    sha256: sha256(log.bytes),
    afterSha256: before && sha256(before),
    afterHeaderSha256: before && sha256(headerOf(before)),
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
export function mayFollow(fields: SegmentFields, before: Uint8Array): boolean {
  const { afterHeaderSha256, afterSha256 } = fields
  if (afterHeaderSha256 !== undefined && afterHeaderSha256 !== sha256(headerOf(before))) {
    return false
  }
  if (afterSha256 === undefined) return true
  return matchesAnyForm(before, form => sha256(form) === afterSha256) !== false
}

export interface ReadSegment extends SegmentFields {
  readonly segment: Segment
  readonly log: Uint8Array
  readonly place: string
}

export function fetchSegment(store: Store, segment: Segment): Promise<Uint8Array> {
  return readAll(store, keyOf(segment))
}

export async function unpackSegment(
  store: Store,
  segment: Segment,
  packed: Uint8Array,
): Promise<ReadSegment> {
  const place = fullObjectName(store, keyOf(segment))
  const bytes = await promisify(gunzip)(packed, GZIP).catch((error: unknown) => {
    throw damaged(place, `cannot be unpacked: ${messageOf(error)}`)
  })
  const start = bytes.indexOf(NEWLINE) + 1
  const fields = parseRecord(segment, bytes.subarray(0, start), place)
  const log = new Uint8Array(bytes.buffer, bytes.byteOffset + start, bytes.length - start)
  checkSum(place, sha256(log), fields.sha256)
  return { ...fields, segment, log, place }
}

function checkSum(place: string, found: string, expected: string): void {
  if (found !== expected) throw damaged(place, `has the SHA-256 ${found}; expected ${expected}`)
}

/** Passes the chunks through, while `sum` computes their size and checksum. */
function summed(chunks: Chunks) {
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
function through(chunks: Chunks, transform: NodeJS.ReadWriteStream): AsyncIterable<Uint8Array> {
  const source = Readable.from(chunks, { objectMode: false })
  return pipeline(source, transform, () => undefined) as AsyncIterable<Uint8Array>
}

/**
 * Writes a full copy. The manifest is written last, because readers ignore a snapshot without one.
 */
export async function writeCopy(store: Store, copy: Copy, database: Database): Promise<CopyFields> {
  const { chunks, sum } = summed(through(snapshotBytes(database), createGzip(GZIP)))
  await store.write(keyOf(snapshotOfCopy(copy)), chunks)
  const { digest, nodeCount: znodes } = database.tree
  const fields = { digest: hex(digest), znodes, bytes: sum.bytes, sha256: sum.hash.digest('hex') }
  await writeChecked(store, keyOf(copy), encodeRecord(copy, fields))
  return fields
}

export async function readManifest(store: Store, copy: Copy): Promise<CopyFields> {
  return parseRecord(copy, await readAll(store, keyOf(copy)), fullObjectName(store, keyOf(copy)))
}

/** Verifies a snapshot against the checksum in its manifest, without building its tree. */
export async function checkSnapshot(store: Store, copy: Copy, manifest: CopyFields): Promise<void> {
  const key = keyOf(snapshotOfCopy(copy))
  const hash = createHash('sha256')
  for await (const chunk of store.read(key)) hash.update(chunk)
  checkSum(fullObjectName(store, key), hash.digest('hex'), manifest.sha256)
}

export async function readCopy(
  store: Store,
  copy: Copy,
  scope: Pick<Scope, 'isWhole' | 'loader'> = WHOLE_TREE,
): Promise<Database> {
  const manifest = await readManifest(store, copy)
  const key = keyOf(snapshotOfCopy(copy))
  const place = fullObjectName(store, key)
  const { chunks, sum } = summed(store.read(key))
  const database = newDatabase()
  const parser = new SnapshotParser(scope.loader(database))
  try {
    for await (const chunk of through(chunks, createGunzip(GZIP))) {
      parser.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length))
    }
    parser.finish()
  } catch (error) {
    // A damaged object can make the parser fail in any way, so every error of the parser counts as
    // damage.
    throw error instanceof ArchiveError ? error : damaged(place, `is damaged: ${messageOf(error)}`)
  }
  checkSum(place, sum.hash.digest('hex'), manifest.sha256)
  const digest = hex(database.tree.digest)
  if (scope.isWhole && digest !== manifest.digest) {
    throw damaged(place, `has the digest ${digest}; expected ${manifest.digest}`)
  }
  database.lastZxid = copy.zxid
  return database
}
