/** Reads znode data that is given as text or as Base64. */

import type { DataJson } from '../client/subtree/znode-json.ts'
import { decodeBase64, isBase64 } from '../lib/wire/base64.ts'
import { plainUtf8Bytes } from '../lib/wire/utf8.ts'
import { CommandError } from './errors.ts'

/** Decodes the data. Throws CommandError if it is invalid. */
export function decodeData({ data, base64 }: DataJson): Uint8Array | null {
  if (base64 !== undefined) return bytesOfBase64(base64)
  return typeof data === 'string' ? plainUtf8Bytes(data) : null
}

/** Decodes Base64. Throws CommandError if it is invalid. */
export function bytesOfBase64(text: string): Uint8Array {
  if (!isBase64(text)) {
    throw new CommandError('The data is not valid Base64', 'for instance aGVsbG8=')
  }
  return decodeBase64(text)
}
