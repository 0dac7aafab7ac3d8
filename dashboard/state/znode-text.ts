/** Edits the data of znodes as text or hex, without any unintended change of bytes. */

import {
  compactJson,
  decodeIfUtf8,
  guessTextFormat,
  jsonSyntaxProblem,
  prettyPrint,
} from '../../client/values/text.ts'
import { plainUtf8Bytes } from '../../lib/wire/utf8.ts'

/** The content of an editor, and how it is converted back to bytes. */
export type EditorDraft = TypedDraft | FileDraft

export interface TypedDraft {
  /** `indented` is JSON that is stored without whitespace, and only shown with indentation. */
  readonly as: 'text' | 'hex' | 'indented'
  readonly text: string
}

interface FileDraft {
  readonly as: 'file'
  readonly name: string
  readonly bytes: Uint8Array
}

export const NOT_HEX = 'Enter the data as pairs of hex digits.'

const ESCAPE = 0x1b

/**
 * Chooses how a value is edited at first. A small binary number such as `00 00 00 05` is valid
 * UTF-8, so control characters that texts don't use also count as a sign of binary data.
 */
export function draftFromBytes(data: Uint8Array): TypedDraft {
  const isBinary = data.some(byte => byte < 0x09 || (byte > 0x0d && byte < 0x20 && byte !== ESCAPE))
  return (isBinary ? undefined : draftAs('text', data)) ?? { as: 'hex', text: hexOf(data) }
}

/** Returns undefined if text is wanted, but the data isn't valid UTF-8. */
export function draftAs(as: 'text' | 'hex', data: Uint8Array): TypedDraft | undefined {
  const text = as === 'hex' ? hexOf(data) : decodeIfUtf8(data)
  return text === undefined ? undefined : { as, text }
}

/**
 * Indents a draft for editing. That is possible only for JSON without any whitespace, because only
 * then does removing the whitespace restore every part that the user hasn't changed.
 */
export function indentedDraft({ as, text }: TypedDraft): TypedDraft | undefined {
  if (as !== 'text' || guessTextFormat(text) !== 'JSON' || text.includes('\n')) return undefined
  const lines = prettyPrint(text)
  if (lines === undefined || lines === text || compactJson(lines) !== text) return undefined
  return { as: 'indented', text: lines }
}

/** The text that a draft stores. Invalid JSON stays as it is, because its tokens are unclear. */
export function storedText({ as, text }: TypedDraft): string {
  return as === 'indented' && jsonSyntaxProblem(text) === undefined ? compactJson(text) : text
}

/** Converts a draft back to bytes. Returns undefined if it should be hex but isn't valid. */
export function bytesOfDraft(draft: EditorDraft): Uint8Array | undefined {
  if (draft.as === 'file') return draft.bytes
  if (draft.as !== 'hex') return plainUtf8Bytes(storedText(draft))
  const digits = draft.text.replaceAll(/\s/g, '')
  if (digits.length % 2 === 1 || /[^0-9a-f]/i.test(digits)) return undefined
  return Uint8Array.from({ length: digits.length / 2 }, (_, i) =>
    Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16),
  )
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
export const PERMISSION_NAMES: readonly string[] = ['read', 'write', 'create', 'delete', 'admin']

export function permsText(perms: number): string {
  const names = PERMISSION_NAMES.filter((_, bit) => (perms & (1 << bit)) !== 0)
  return names.length === PERMISSION_NAMES.length
    ? 'do everything'
    : names.join(', ') || 'do nothing'
}
