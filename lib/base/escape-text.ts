/**
 * Escapes text from other users for display, so that it cannot move the cursor, change colours or
 * reorder a line.
 */

/** Control characters except tab and newline, and characters that change the writing direction. */
const ACTIVE = /(?![\t\n])[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu
const LINE = /[\t\n]/g

const NAMES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r' }

/** Escapes text for display. Tabs and newlines are kept, so the text may have several lines. */
export function escapeText(text: string): string {
  return text.replaceAll(/\r\n/g, '\n').replace(ACTIVE, codeOf)
}

/**
 * Escapes a name for display. Tabs and newlines are escaped too, so that the name stays on one
 * line.
 */
export function escapeName(name: string): string {
  return name.replace(ACTIVE, codeOf).replace(LINE, codeOf)
}

/** Formats JSON, and escapes the control characters that `JSON.stringify` leaves. */
export function escapedJson(value: unknown, indent: number = 2): string {
  const json = JSON.stringify(value, undefined, indent)
  return json.replace(ACTIVE, sign => `\\u${hexOf(sign, 4)}`)
}

function codeOf(sign: string): string {
  return NAMES[sign] ?? (sign < '\u0100' ? `\\x${hexOf(sign, 2)}` : `\\u${hexOf(sign, 4)}`)
}

function hexOf(sign: string, digits: number): string {
  return sign.charCodeAt(0).toString(16).padStart(digits, '0')
}
