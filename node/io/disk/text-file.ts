/** Reads text files in the encodings that editors use. */
import { readFileSync } from 'node:fs'

/** Reads a text file. Throws the system's error if it can't be read. */
export function readText(path: string): string {
  return decodeText(readFileSync(path)).text
}

/**
 * Decodes UTF-8, or UTF-16 as Windows writes it, without the byte order mark. Any other text is
 * read as ISO 8859-1, which is how Java reads zoo.cfg, and `isGuess` is true.
 */
export function decodeText(bytes: Uint8Array): {
  readonly text: string
  readonly isGuess: boolean
} {
  for (const encoding of [wideEncoding(bytes), 'utf-8']) {
    if (encoding === undefined) continue
    try {
      return { text: new TextDecoder(encoding, { fatal: true }).decode(bytes), isGuess: false }
    } catch {
      // Try the next encoding.
    }
  }
  return { text: Buffer.from(bytes).toString('latin1'), isGuess: true }
}

/**
 * Detects UTF-16 by its byte order mark. Text without one is taken for UTF-16 if exactly one of its
 * first two bytes is zero, as in an ASCII character.
 */
function wideEncoding([first, second]: Uint8Array): string | undefined {
  if (first === undefined || second === undefined) return undefined
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be'
  return undefined
}
