import type { DigestAlgorithm, Hash } from '../base/ports.ts'
import { decodeUtf8, hasReplacement, plainUtf8Bytes } from './utf8.ts'

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

export function base64(bytes: Uint8Array): string {
  const codes = new Uint8Array(4 * Math.ceil(bytes.length / 3)).fill('='.charCodeAt(0))
  for (let i = 0, at = 0; i < bytes.length; i += 3, at += 4) {
    const word = (bytes[i]! << 16) | ((bytes[i + 1] ?? 0) << 8) | (bytes[i + 2] ?? 0)
    codes[at] = ALPHABET.charCodeAt(word >>> 18)
    codes[at + 1] = ALPHABET.charCodeAt((word >>> 12) & 63)
    if (i + 1 < bytes.length) codes[at + 2] = ALPHABET.charCodeAt((word >>> 6) & 63)
    if (i + 2 < bytes.length) codes[at + 3] = ALPHABET.charCodeAt(word & 63)
  }
  return decodeUtf8(codes, 0, codes.length)
}

/**
 * `user:base64(hash(user:password))` from the bytes `user:password` (client.md "auth requests").
 */
export function digestId(hash: Hash, algorithm: DigestAlgorithm, credentials: Uint8Array): string {
  const text = decodeUtf8(credentials, 0, credentials.length)
  // Apache hashes the decoded text, in which malformed bytes have been replaced.
  const bytes = hasReplacement(text) ? plainUtf8Bytes(text) : credentials
  return `${beforeColon(text)}:${base64(hash.digest(algorithm, bytes))}`
}

/** The user name in a digest id. */
export function beforeColon(text: string): string {
  const colon = text.indexOf(':')
  return colon < 0 ? text : text.slice(0, colon)
}

/**
 * Whether the text has exactly two parts, split at ':' like Java: trailing empty parts are dropped.
 */
export function isDigestId(id: string): boolean {
  const parts = id.split(':')
  while (parts.length > 0 && parts.at(-1) === '') parts.pop()
  return parts.length === 2
}
