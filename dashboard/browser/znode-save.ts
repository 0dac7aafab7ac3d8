/** Checks an edited value, and turns it into the bytes to store. */
import type { DecompressedValue } from '../../client/values/compression.ts'
import { decodeIfUtf8, guessTextFormat } from '../../client/values/text.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import { isSameBytes } from '../../lib/base/bytes.ts'
import { plainUtf8Bytes } from '../../lib/wire/utf8.ts'
import { bytesOfDraft, type EditorDraft } from '../state/znode-text.ts'
import { compressLike } from './compression.ts'

/** The value that an edit replaces. */
export interface ReplacedValue {
  readonly data: Uint8Array | null
  readonly content: DecompressedValue
}

/** The parts of a setData request other than the path and the data. */
const REQUEST_BYTES = 20

/** Returns a warning if the draft would replace valid JSON or XML with something invalid. */
export async function syntaxWarning(
  old: DecompressedValue,
  draft: EditorDraft,
): Promise<string | undefined> {
  const before = decodeIfUtf8(old.bytes) ?? ''
  const format = guessTextFormat(before)
  if (format === undefined || draft.as === 'hex') return undefined
  const { syntaxFault } = await import('./code-editor.ts')
  const fault = syntaxFault(format, draft.text)
  if (fault === undefined || syntaxFault(format, before) !== undefined) return undefined
  return `The znode contains valid ${format}, but your text is not valid ${format} (${fault}).`
}

/** Returns the bytes to store, compressed like the old value. Throws if the draft is invalid. */
export async function dataToSave(
  { data, content }: ReplacedValue,
  draft: EditorDraft,
): Promise<Uint8Array | null> {
  const bytes = bytesOfDraft(draft)
  if (bytes === undefined) throw new Error('Enter the data as pairs of hex digits.')
  // This also keeps null data, which servers distinguish from empty data.
  if (isSameBytes(bytes, content.bytes)) return data
  if (data === null || content.compression === undefined) return bytes
  return await compressLike(data, content.compression, bytes)
}

/** Throws if the members would refuse the write for its size. */
export function checkSize(path: string, data: Uint8Array | null, requestMaxBytes: number): void {
  const maxBytes = requestMaxBytes - REQUEST_BYTES - plainUtf8Bytes(path).length
  if (data === null || data.length <= maxBytes) return
  throw new Error(
    `The value was not saved. It has ${formatCount(data.length)} bytes, but the lowest ` +
      `jute.maxbuffer of the members leaves room for ${formatCount(maxBytes)}.`,
  )
}
