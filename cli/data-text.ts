/** Reads znode data that is given as text or as Base64. */

import type { DataJson } from '../client/subtree/znode-json.ts'
import { decodeBase64, isBase64 } from '../lib/wire/base64.ts'
import { pooledCopyOf } from '../lib/wire/byte-pool.ts'
import { encodeUtf8, plainUtf8Bytes, utf8MaxLength } from '../lib/wire/utf8.ts'
import { CommandError } from './errors.ts'

/** Decodes the data. Throws CommandError if it is invalid. */
export function decodeData({ data, base64 }: DataJson): Uint8Array | null {
  if (base64 !== undefined) return bytesOfBase64(base64)
  return typeof data === 'string' ? bytesOfText(data) : null
}

/** Short values are encoded here, because allocating an array for each would take much longer. */
const SCRATCH = new Uint8Array(12 << 10)

function bytesOfText(text: string): Uint8Array {
  // `encodeUtf8` writes Jute's encoding, which differs from UTF-8 only in surrogates.
  const isSimple = utf8MaxLength(text) <= SCRATCH.length && !/[\ud800-\udfff]/.test(text)
  return isSimple ? pooledCopyOf(SCRATCH, 0, encodeUtf8(text, SCRATCH, 0)) : plainUtf8Bytes(text)
}

/** Decodes Base64. Throws CommandError if it is invalid. */
export function bytesOfBase64(text: string): Uint8Array {
  if (!isBase64(text)) {
    throw new CommandError('The data is not valid Base64', 'for instance aGVsbG8=')
  }
  return decodeBase64(text)
}
