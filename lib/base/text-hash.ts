/**
 * A short hash of a text, the same on every platform: two FNV-1a hashes of 32 bits, as ten letters
 * and digits. It is good enough to tell different versions of a text apart, but it isn't
 * cryptographically secure.
 */
export function textHash(text: string): string {
  let low = 0x811c9dc5
  let high = 0x9747b28c
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    low = Math.imul(low ^ unit, 0x01000193)
    high = Math.imul(high ^ unit, 0x85ebca6b)
  }
  return digits(high) + digits(low)
}

function digits(word: number): string {
  return (word >>> 0).toString(36).padStart(7, '0').slice(-5)
}
