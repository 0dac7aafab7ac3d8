/** Describes the change between two successive values of a znode. */

import { compareValues, type ValueChange } from '../../client/values/change.ts'
import type { DecompressedValue } from '../../client/values/compression.ts'
import type { PastValue } from './history.ts'

export interface PastContent extends Pick<PastValue, 'version'> {
  readonly content: DecompressedValue
}

export function changeBetween(before: PastContent, after: PastContent): ValueChange {
  if (before.content.bytes.length + after.content.bytes.length === 0) {
    if (after.version === null) return 'The znode was deleted. It had no data.'
    if (before.version === null) return 'The znode was created again, without data.'
  }
  return compareValues(before.content, after.content)
}
