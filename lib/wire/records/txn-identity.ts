/**
 * Decides whether two log entries are the same transaction. Their bytes may differ, because Apache
 * parses each transaction and serializes it again for its log and for its learners (quorum.md
 * "Forms of one transaction"). Only the header is the same on every route: session, cxid, zxid,
 * time and type.
 */
import { ADLER_START, adler32 } from '../../base/adler32.ts'
import { isSameBytes } from '../../base/bytes.ts'
import { OpCode } from '../opcodes.ts'
import { JuteError, Reader } from '../reader.ts'
import { Feature } from './quorum.ts'
import { readTxn, type Txn } from './txn.ts'

const HEADER_BYTES = 32
const DIGEST_BYTES = 12
/** Apache writes each half of a surrogate pair separately, and reads that back as U+FFFD. */
const UNSTABLE_CHARACTER = /[\ud800-\udfff\ufffd]/

export function headerOf(entry: Uint8Array): Uint8Array {
  return entry.subarray(0, HEADER_BYTES)
}

/** Adler-32, as the signed number that members exchange. */
export function checksumOf(bytes: Uint8Array): number {
  return adler32(ADLER_START, bytes, 0, bytes.length) | 0
}

export function isSameTxn(a: Uint8Array, b: Uint8Array): boolean {
  if (isSameBytes(a, b)) return true
  if (!isSameBytes(headerOf(a), headerOf(b))) return false
  return formsOf(a) === undefined || formsOf(b) === undefined
}

/**
 * Whether `matches` accepts any of the encodings that the transaction in `entry` can have. This is
 * needed for the checksums of versions before 0.3.0, which cover the whole entry and so depend on
 * its encoding. Returns undefined if no encoding matches, but there may be others that can't be
 * derived from `entry`.
 */
export function matchesAnyForm(
  entry: Uint8Array,
  matches: (form: Uint8Array) => boolean,
): boolean | undefined {
  return matches(entry) || formsOf(entry)?.some(matches)
}

/** The checksum in ANCESTRY, or 0 for none. `features` are those that both sides have. */
export function ancestryChecksum(entry: Uint8Array | undefined, features: number): number {
  if (entry === undefined) return 0
  if ((features & Feature.headerChecksum) !== 0) return checksumOf(headerOf(entry))
  // Send no checksum if the transaction may have other encodings that we can't list. If an older
  // learner had the transaction in such an encoding, the checksums would differ, and it would
  // wrongly conclude that it has a different history.
  return formsOf(entry) === undefined ? 0 : checksumOf(entry)
}

/** Whether the checksum in ANCESTRY is that of `entry`. Undefined if that cannot be determined. */
export function matchesAncestry(
  entry: Uint8Array | undefined,
  checksum: number,
  features: number,
): boolean | undefined {
  if (entry === undefined || checksum === 0) return undefined
  if ((features & Feature.headerChecksum) !== 0) return checksum === checksumOf(headerOf(entry))
  return matchesAnyForm(entry, form => checksumOf(form) === checksum)
}

/**
 * Returns the other encodings that Apache can give this transaction. Returns undefined if the
 * encodings can't be listed. That is the case if Apache rewrites this kind of transaction, or may
 * already have removed a part of this entry.
 */
function formsOf(entry: Uint8Array): readonly Uint8Array[] | undefined {
  const txn = parse(entry)
  if (txn === undefined) return []
  const { body, digest } = txn
  if (digest === null) return undefined
  const withoutDigest = entry.subarray(0, -DIGEST_BYTES)
  if (body.type === OpCode.closeSession) {
    if (body.paths === null) return undefined
    // With closeSessionTxn.enabled=false, Apache mistakes the start of the path list for the
    // digest.
    return [withoutDigest, headerOf(entry), entry.subarray(0, HEADER_BYTES + DIGEST_BYTES)]
  }
  const isRewritten =
    body.type === OpCode.multi
      ? body.txns.some(({ type }) => type === OpCode.error)
      : 'acl' in body && body.acl.some(({ id }) => UNSTABLE_CHARACTER.test(id.id ?? ''))
  return isRewritten ? undefined : [withoutDigest]
}

function parse(entry: Uint8Array): Txn | undefined {
  try {
    return readTxn(new Reader(entry))
  } catch (error) {
    if (error instanceof JuteError) return undefined
    throw error
  }
}
