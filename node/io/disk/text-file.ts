/** Reads text files as editors save them. */
import { readFileSync } from 'node:fs'
// Despite its name, this entry suits Node.js too. It uses the built-in decoder, and loads fastest.
import { legacyHookDecode } from '@exodus/bytes/encoding-browser.js'

/** Reads a text file. Throws the system's error if it can't be read. */
export function readText(path: string): string {
  return decodeText(readFileSync(path))
}

/**
 * Decodes UTF-8, or what a byte order mark announces. Malformed bytes become U+FFFD, which is
 * harmless in a comment. Parsers refuse it in a value (node/config/encoding.ts).
 */
export function decodeText(bytes: Uint8Array): string {
  return legacyHookDecode(bytes)
}
