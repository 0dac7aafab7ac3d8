/** Describes the change between two successive values of a znode. */

import { isSameBytes } from '../../lib/base/bytes.ts'
import { hexDump } from '../../lib/base/hex-dump.ts'
import { type DiffLine, diffOf } from './diff.ts'
import type { Past } from './history.ts'
import { prettyJson, textOf } from './znode-text.ts'

const EMPTY = new Uint8Array(0)

/**
 * Returns the diff between two values. If they look the same, it returns a sentence that says what
 * has changed.
 */
export function changeOf(before: Past, after: Past): readonly DiffLine[] | string {
  const [old, now] = [linesOf(before), linesOf(after)]
  if (old !== now) return diffOf(old, now)
  if (after.version === null) return 'The znode was deleted. It had no data.'
  if (before.version === null) return 'The znode was created again, without data.'
  return isSameBytes(before.data ?? EMPTY, after.data ?? EMPTY)
    ? 'A client wrote the same data again.'
    : 'Only the whitespace in the JSON changed.'
}

function linesOf({ data }: Past): string {
  const text = textOf(data ?? EMPTY)
  return text === undefined ? hexDump(data ?? EMPTY) : (prettyJson(text) ?? text)
}
