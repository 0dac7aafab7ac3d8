/**
 * Conversion between text and bytes. Jute has rules of its own: strings are written one UTF-16 unit
 * at a time (a supplementary character becomes two 3-byte sequences) and read as ordinary UTF-8
 * with replacement (client.md "Primitive types").
 */

const REPLACEMENT = 0xfffd

/**
 * For long text, TextDecoder and TextEncoder are many times faster than a loop. They do no I/O, so
 * they are allowed even in code that must be free of I/O. We still need our own loops, because
 * these classes differ from Jute in special cases such as surrogate pairs.
 */
const { TextDecoder, TextEncoder } = globalThis as unknown as {
  TextDecoder: new (
    label: string,
    options: { ignoreBOM: boolean },
  ) => { decode(bytes: Uint8Array): string }
  TextEncoder: new () => { encodeInto(text: string, out: Uint8Array): { read: number } }
}
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const encoder = new TextEncoder()

/** Up to this length, a loop is faster than a call of TextDecoder or TextEncoder. */
const SHORT_MAX_BYTES = 48
/** Scratch arrays for the character codes of a short text, one array for each length. */
const shortCodes: number[][] = Array.from({ length: SHORT_MAX_BYTES + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
)

/** Decodes bytes[start, end). Malformed sequences become U+FFFD, as Java's decoder makes them. */
export function decodeUtf8(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start
  if (length <= SHORT_MAX_BYTES && length > 0) {
    const codes = shortCodes[length]!
    let all = 0
    for (let i = 0; i < length; i++) {
      const byte = bytes[start + i]!
      codes[i] = byte
      all |= byte
    }
    // `fromCharCode` is faster than concatenation here, because V8 would have to flatten a
    // concatenated string before reading it.
    if (all < 0x80) return String.fromCharCode.apply(null, codes)
  }
  if (length <= 0) return ''
  const text = decoder.decode(bytes.subarray(start, end))
  return hasReplacementCharacter(text) ? decodeAsJava(bytes, start, end) : text
}

const PART_LENGTH = 4096

/**
 * Decodes UTF-8 with Java's rules for malformed bytes. The text is built from a few long parts,
 * because each concatenation takes 32 bytes of memory until V8 flattens the string.
 */
function decodeAsJava(bytes: Uint8Array, start: number, end: number): string {
  let text = ''
  for (let at = start; at < end; ) {
    const codes: number[] = []
    while (at < end && codes.length < PART_LENGTH) {
      const lead = bytes[at]!
      const length = lead < 0x80 ? 1 : sequenceLength(bytes, at, end)
      const code = length === 1 ? lead : length < 0 ? REPLACEMENT : codePoint(bytes, at, length)
      if (code < 0x10000) codes.push(code)
      else codes.push(0xd7c0 + (code >> 10), 0xdc00 + (code & 0x3ff))
      at += Math.abs(length)
    }
    text += String.fromCharCode.apply(null, codes)
  }
  return text
}

/**
 * Returns the length of the UTF-8 sequence at `at`. For a malformed sequence, the result is
 * negative: minus the number of bytes that one U+FFFD replaces.
 */
function sequenceLength(bytes: Uint8Array, at: number, end: number): number {
  const lead = bytes[at]!
  if (lead < 0xc2 || lead > 0xf4) return -1
  const length = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4
  for (let i = 1; i < length; i++) {
    if (at + i >= end) return -i
    const next = bytes[at + i]!
    const low = i === 1 ? (lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80) : 0x80
    const high = i === 1 && lead === 0xf4 ? 0x8f : 0xbf
    if (next < low || next > high) return -i
  }
  // Three bytes that encode half of a surrogate pair are malformed. Java replaces all three with a
  // single U+FFFD.
  return lead === 0xed && bytes[at + 1]! > 0x9f ? -length : length
}

function codePoint(bytes: Uint8Array, at: number, length: number): number {
  const lead = bytes[at]!
  if (length === 2) return ((lead & 0x1f) << 6) | (bytes[at + 1]! & 0x3f)
  const second = bytes[at + 1]! & 0x3f
  const third = bytes[at + 2]! & 0x3f
  if (length === 3) return ((lead & 0x0f) << 12) | (second << 6) | third
  return ((lead & 0x07) << 18) | (second << 12) | (third << 6) | (bytes[at + 3]! & 0x3f)
}

/** Returns the maximum number of bytes that `text` can take in Jute's encoding. */
export function utf8MaxLength(text: string): number {
  return text.length * 3
}

/**
 * Encodes `text` into `out` at `at`, one UTF-16 unit at a time, and returns the end. The caller
 * provides space for `utf8MaxLength(text)`.
 */
export function encodeUtf8(text: string, out: Uint8Array, at: number): number {
  if (text.length > SHORT_MAX_BYTES) {
    // For ASCII text, TextEncoder produces the same bytes as Jute. To find out whether the text is
    // ASCII, give the encoder only one byte of room per UTF-16 unit. Any other text won't fit.
    const end = at + text.length
    if (encoder.encodeInto(text, out.subarray(at, end)).read === text.length) return end
  }
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit < 0x80) {
      out[at++] = unit
    } else if (unit < 0x800) {
      out[at++] = 0xc0 | (unit >> 6)
      out[at++] = 0x80 | (unit & 0x3f)
    } else {
      out[at++] = 0xe0 | (unit >> 12)
      out[at++] = 0x80 | ((unit >> 6) & 0x3f)
      out[at++] = 0x80 | (unit & 0x3f)
    }
  }
  return at
}

/** `text` as a new array in Jute's encoding. */
export function utf8Bytes(text: string): Uint8Array {
  const out = new Uint8Array(utf8MaxLength(text))
  return out.slice(0, encodeUtf8(text, out, 0))
}

/** `text` in ordinary UTF-8, which Java uses everywhere except in Jute. */
export function plainUtf8Bytes(text: string): Uint8Array {
  // The two encodings differ only in surrogates, and the loop below is slow for megabytes.
  if (!/[\ud800-\udfff]/.test(text)) return utf8Bytes(text)
  const out = new Uint8Array(utf8MaxLength(text))
  let end = 0
  for (const character of text) {
    const code = character.codePointAt(0)!
    if (code < 0x10000) {
      end = encodeUtf8(character, out, end)
      continue
    }
    out[end++] = 0xf0 | (code >> 18)
    out[end++] = 0x80 | ((code >> 12) & 0x3f)
    out[end++] = 0x80 | ((code >> 6) & 0x3f)
    out[end++] = 0x80 | (code & 0x3f)
  }
  return out.slice(0, end)
}

/**
 * Checks whether `text` contains U+FFFD, which decoders insert for malformed bytes. Paths with that
 * character are refused.
 */
export function hasReplacementCharacter(text: string): boolean {
  return text.includes(String.fromCharCode(REPLACEMENT))
}
