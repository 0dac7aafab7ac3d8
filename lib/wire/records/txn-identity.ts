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
import { readTxn, type Txn } from './txn.ts'

const HEADER_BYTES = 32
const DIGEST_BYTES = 12
/**
 * Matches characters that Apache may change, or may already have changed. Apache encodes each half
 * of a surrogate pair separately, and decodes the result as U+FFFD.
 */
const UNSTABLE_CHARACTER = /[\ud800-\udfff\ufffd]/

export function txnHeaderOf(entry: Uint8Array): Uint8Array {
  return entry.subarray(0, HEADER_BYTES)
}

/**
 * Returns the Adler-32 checksum of the transaction's header as a signed 32-bit number, which is the
 * form that members send to each other.
 */
export function headerChecksumOf(entry: Uint8Array): number {
  const header = txnHeaderOf(entry)
  return adler32(ADLER_START, header, 0, header.length) | 0
}

export function isSameTxn(a: Uint8Array, b: Uint8Array): boolean {
  if (isSameBytes(a, b)) return true
  if (!isSameBytes(txnHeaderOf(a), txnHeaderOf(b))) return false
  return formsOf(a) === undefined || formsOf(b) === undefined
}

/**
 * Checks whether `matches` accepts any of the encodings that the transaction in `entry` can have.
 * Archives from before 0.3.0 need this, because their hashes cover the whole entry and so
 * depend on its encoding. Returns undefined if `entry` itself doesn't match and we can't work out
 * its other encodings.
 */
export function matchesAnyTxnForm(
  entry: Uint8Array,
  matches: (form: Uint8Array) => boolean,
): boolean | undefined {
  return matches(entry) || formsOf(entry)?.some(matches)
}

/**
 * Checks whether the checksum from an ANCESTRY packet matches `entry`. Returns undefined if that
 * can't be determined.
 */
export function matchesAncestry(
  entry: Uint8Array | undefined,
  checksum: number,
): boolean | undefined {
  return entry === undefined || checksum === 0 ? undefined : checksum === headerChecksumOf(entry)
}

/**
 * Returns the other encodings that Apache can give this transaction. Returns undefined if we can't
 * work them out. That happens if Apache changes the content of this kind of transaction. It also
 * happens if Apache may already have removed a part of `entry`, such as the digest.
 */
function formsOf(entry: Uint8Array): readonly Uint8Array[] | undefined {
  const txn = parse(entry)
  if (txn === undefined) return []
  const { body, digest } = txn
  if (digest === null) return undefined
  const withoutDigest = entry.subarray(0, -DIGEST_BYTES)
  if (body.type === OpCode.closeSession) {
    if (body.paths === null) return undefined
    // A closeSession transaction ends with a list of paths and a digest. With
    // closeSessionTxn.enabled=false, Apache doesn't expect the list. It mistakes the first bytes of
    // the list for the digest, and drops the rest.
    return [withoutDigest, txnHeaderOf(entry), entry.subarray(0, HEADER_BYTES + DIGEST_BYTES)]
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
