/** Shows and edits data of znodes as text, JSON or hex, without any unintended change of bytes. */

import { isSameBytes } from '../../lib/base/bytes.ts'
import { decodeUtf8, plainUtf8Bytes } from '../../lib/wire/utf8.ts'

/** Decodes the data, or returns undefined if it isn't valid UTF-8. */
export function textOf(data: Uint8Array): string | undefined {
  const text = decodeUtf8(data, 0, data.length)
  return isSameBytes(plainUtf8Bytes(text), data) ? text : undefined
}

const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g

/**
 * Formats JSON with one value per line. It works on the text, so that numbers, strings and the
 * order of keys stay unchanged. `JSON.parse` would round a number such as 12345678901234567890.
 * Returns undefined if the text isn't valid JSON.
 */
export function prettyJson(text: string): string | undefined {
  try {
    JSON.parse(text)
  } catch {
    return undefined
  }
  const tokens = text.match(TOKEN) ?? []
  const parts: string[] = []
  let depth = 0
  for (const [i, token] of tokens.entries()) {
    const isOpening = token === '{' || token === '['
    const isClosing = token === '}' || token === ']'
    const isEmpty = isClosing && ['{', '['].includes(tokens[i - 1] ?? '')
    if (isClosing) depth--
    if (isClosing && !isEmpty) parts.push(newLine(depth))
    parts.push(token === ':' ? ': ' : token)
    if (isOpening) depth++
    const isNextClosing = ['}', ']'].includes(tokens[i + 1] ?? '')
    if (token === ',' || (isOpening && !isNextClosing)) parts.push(newLine(depth))
  }
  return parts.join('')
}

/**
 * The deepest level of indentation. Without a limit, a megabyte of `[` would be formatted into a
 * huge text.
 */
const INDENT_MAX = 40

function newLine(depth: number): string {
  return `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`
}

/**
 * The content of an editor. A browser's text field uses only `\n`, so `lineEnd` records which line
 * break the data has.
 */
export interface Draft {
  readonly as: 'text' | 'hex'
  readonly text: string
  readonly lineEnd: '\n' | '\r\n'
}

/**
 * Converts data to a draft for the editor. Text with mixed line breaks is edited as hex, because a
 * text field would make them all the same.
 */
export function draftOf(data: Uint8Array | null): Draft {
  const text = textOf(data ?? new Uint8Array(0))
  if (text !== undefined) {
    if (!text.includes('\r')) return { as: 'text', text, lineEnd: '\n' }
    const plain = text.replaceAll('\r\n', '\n')
    if (plain.replaceAll('\n', '\r\n') === text) return { as: 'text', text: plain, lineEnd: '\r\n' }
  }
  return { as: 'hex', text: hexOf(data ?? new Uint8Array(0)), lineEnd: '\n' }
}

/** Converts a draft back to bytes. Returns undefined if it should be hex but isn't valid. */
export function bytesOfDraft({ as, text, lineEnd }: Draft): Uint8Array | undefined {
  if (as === 'text') return plainUtf8Bytes(text.replaceAll('\n', lineEnd))
  const digits = text.replaceAll(/\s/g, '')
  if (!/^(?:[0-9a-f]{2})*$/i.test(digits)) return undefined
  return Uint8Array.from(digits.match(/../g) ?? [], pair => Number.parseInt(pair, 16))
}

function hexOf(data: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < data.length; at += 16) {
    const row = Array.from(data.subarray(at, at + 16), byte => byte.toString(16).padStart(2, '0'))
    lines.push(row.join(' '))
  }
  return lines.join('\n')
}

/** The names of the permissions, in the order of their bits in `perms`. */
export const PERMS: readonly string[] = ['read', 'write', 'create', 'delete', 'admin']

export function permsText(perms: number): string {
  const names = PERMS.filter((_, bit) => (perms & (1 << bit)) !== 0)
  return names.length === PERMS.length ? 'do everything' : names.join(', ') || 'do nothing'
}
