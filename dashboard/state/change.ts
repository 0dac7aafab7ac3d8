/** Describes the change between two successive values of a znode. */

import { type Change, changeOf } from '../../client/values/change.ts'
import type { Content } from '../../client/values/compression.ts'
import type { Past } from './history.ts'

export interface PastContent extends Pick<Past, 'version'> {
  readonly content: Content
}

export function changeBetween(before: PastContent, after: PastContent): Change {
  if (before.content.bytes.length + after.content.bytes.length === 0) {
    if (after.version === null) return 'The znode was deleted. It had no data.'
    if (before.version === null) return 'The znode was created again, without data.'
  }
  return changeOf(before.content, after.content)
}
