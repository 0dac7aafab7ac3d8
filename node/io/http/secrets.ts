/** Compares passwords and tokens. */
import { createHash, timingSafeEqual } from 'node:crypto'

/**
 * Compares two secrets in constant time. Both are hashed first, which gives them the same length.
 */
export function isSameSecret(a: string, b: string): boolean {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(hash(a), hash(b))
}
