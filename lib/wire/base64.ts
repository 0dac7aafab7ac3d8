/**
 * Base64 for code that is compiled without platform types, and so can use neither `Buffer` nor
 * `atob`.
 */
import { decodeUtf8 } from './utf8.ts'

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const VALUES = Uint8Array.from({ length: 128 }, (_, code) => {
  return Math.max(0, ALPHABET.indexOf(String.fromCharCode(code)))
})

export function encodeBase64(bytes: Uint8Array): string {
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

/** Whether a text is valid Base64, with or without padding. */
export function isBase64(text: string): boolean {
  const length = unpaddedLength(text)
  return !/[^A-Za-z0-9+/]/.test(text.slice(0, length)) && length % 4 !== 1
}

/** Expects valid text: check a user's input with `isBase64` first. */
export function decodeBase64(text: string): Uint8Array {
  const length = unpaddedLength(text)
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

/** Decodes Base64 into one character for each byte, like `atob`. */
export function textOfBase64(text: string): string {
  return Array.from(decodeBase64(text), byte => String.fromCharCode(byte)).join('')
}

function unpaddedLength(text: string): number {
  return text.length - (/=?=$/.exec(text.slice(-2))?.[0].length ?? 0)
}
