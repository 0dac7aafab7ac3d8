/** Reads znode data that is given as text or as Base64. */

import type { DataJson } from '../client/subtree/znode-json.ts'
import { plainUtf8Bytes } from '../lib/wire/utf8.ts'
import { CommandError } from './errors.ts'

/** Throws CommandError. */
export function dataOf({ data, base64 }: DataJson): Uint8Array | null {
  if (base64 !== undefined) return bytesOfBase64(base64)
  return typeof data === 'string' ? plainUtf8Bytes(data) : null
}

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const VALUES = Uint8Array.from({ length: 128 }, (_, code) => {
  return Math.max(0, ALPHABET.indexOf(String.fromCharCode(code)))
})

/** Throws CommandError. */
export function bytesOfBase64(text: string): Uint8Array {
  const length = text.length - (/=?=$/.exec(text.slice(-2))?.[0].length ?? 0)
  if (/[^A-Za-z0-9+/]/.test(text.slice(0, length)) || length % 4 === 1) {
    throw new CommandError('The data is not valid Base64', 'for instance aGVsbG8=')
  }
  const bytes = new Uint8Array(Math.floor((length * 3) / 4))
  let [word, bits, count] = [0, 0, 0]
  for (let at = 0; at < length; at++) {
    word = ((word << 6) | (VALUES[text.charCodeAt(at)] ?? 0)) & 0xffff
    bits += 6
    if (bits < 8) continue
    bits -= 8
    bytes[count++] = word >>> bits
  }
  return bytes
}
