/** Describes the change between two values of a znode, as their application reads them. */
import { isSameBytes } from '../../lib/base/bytes.ts'
import { hexDump } from '../../lib/base/hex-dump.ts'
import type { DecompressedValue } from './compression.ts'
import { addedLines, type DiffLine, diffLines } from './diff.ts'
import { decodeIfUtf8, prettyPrint } from './text.ts'

/** A diff, or a sentence if there is no diff to show. */
export type ValueChange = readonly DiffLine[] | string

/** These limits keep the memory of a comparison at a few hundred megabytes. */
const LINES_MAX = 1_000_000
const BINARY_MAX_BYTES: number = 8 << 20
const TOO_LARGE = 'The values are too large to compare.'

export function compareValues(before: DecompressedValue, after: DecompressedValue): ValueChange {
  if (isSameBytes(before.bytes, after.bytes)) {
    return before.compression === after.compression
      ? 'A client wrote the same data again.'
      : `Only the compression changed, to ${after.compression ?? 'none'}.`
  }
  const fault = after.fault ?? before.fault
  if (fault !== undefined) {
    return `The ${after.fault === undefined ? 'earlier' : 'new'} value ${fault}.`
  }
  const [old, now] = [linesOf(before), linesOf(after)]
  if (old === undefined || now === undefined) return TOO_LARGE
  if (old === now) return 'Only the whitespace changed.'
  return old === '' ? addedLines(now) : diffLines(old, now)
}

/** The text to compare, or undefined if it would be too long. */
function linesOf({ bytes }: DecompressedValue): string | undefined {
  const text = decodeIfUtf8(bytes)
  if (text === undefined) return bytes.length > BINARY_MAX_BYTES ? undefined : hexDump(bytes)
  const lines = prettyPrint(text) ?? text
  let count = 0
  for (let at = lines.indexOf('\n'); at >= 0; at = lines.indexOf('\n', at + 1)) {
    if (++count > LINES_MAX) return undefined
  }
  return lines
}
