import type { DigestAlgorithm, Hash } from '../base/ports.ts'
import { encodeBase64 } from './base64.ts'
import { decodeUtf8, hasReplacementCharacter, plainUtf8Bytes } from './utf8.ts'

/**
 * Computes `user:base64(hash(user:password))` from the bytes `user:password` (client.md
 * "Authentication and ACLs").
 */
export function digestId(hash: Hash, algorithm: DigestAlgorithm, credentials: Uint8Array): string {
  const text = decodeUtf8(credentials, 0, credentials.length)
  // Apache decodes the credentials as UTF-8 before hashing them, which replaces any malformed
  // bytes. Do the same.
  const bytes = hasReplacementCharacter(text) ? plainUtf8Bytes(text) : credentials
  return `${digestUserName(text)}:${encodeBase64(hash.digest(algorithm, bytes))}`
}

/** The user name in a digest id. */
export function digestUserName(text: string): string {
  const colon = text.indexOf(':')
  return colon < 0 ? text : text.slice(0, colon)
}

/**
 * Checks whether `id` consists of exactly two parts, separated by ':'. As with Java's
 * `String.split`, empty parts at the end don't count.
 */
export function isDigestId(id: string): boolean {
  const parts = id.split(':')
  while (parts.length > 0 && parts.at(-1) === '') parts.pop()
  return parts.length === 2
}
