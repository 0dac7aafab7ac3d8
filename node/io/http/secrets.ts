/** Compares passwords and tokens. */
import { createHash, timingSafeEqual } from 'node:crypto'

/** Takes the same time wherever the texts differ. Hashing gives both the same length. */
export function isSameSecret(a: string, b: string): boolean {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(hash(a), hash(b))
}
