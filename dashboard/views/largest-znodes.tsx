/** Meters for the largest value and the largest list of children. */
import type { JSX } from 'preact'
import { formatBytes } from '../../lib/base/amounts.ts'
import type { Member } from '../../lib/wire/status/live.ts'
import {
  combineSizeReports,
  DEFAULT_MAX_BUFFER,
  SIZE_WARNING_SHARE,
  shareOfLimitText,
} from '../state/sizes.ts'

export function LargestZnodes(props: { readonly members: readonly Member[] }): JSX.Element | null {
  const sizes = combineSizeReports(props.members)
  if (sizes === undefined) return null
  const { maxBufferBytes, valueBytes, childListBytes } = sizes
  return (
    <div class="memory largest" role="group" aria-label="Largest znodes">
      <SizeMeter
        name="Largest value"
        bytes={valueBytes}
        limitBytes={maxBufferBytes}
        limit="the members’ jute.maxbuffer"
      />
      <SizeMeter
        name="Largest list of children"
        bytes={childListBytes}
        limitBytes={DEFAULT_MAX_BUFFER}
        limit="a Java client’s default jute.maxbuffer"
      />
    </div>
  )
}

interface MeterProps {
  readonly name: string
  /** Members report 0 if all znodes are small. */
  readonly bytes: number
  readonly limitBytes: number
  readonly limit: string
}

function SizeMeter({ name, bytes, limitBytes, limit }: MeterProps): JSX.Element {
  const share =
    bytes === 0
      ? `far below ${formatBytes(limitBytes)}`
      : `${formatBytes(bytes)}, ${shareOfLimitText(bytes, limitBytes)}`
  return (
    <label title="zk doctor names the znodes that are close to the limit">
      {name}{' '}
      <span>
        {share} ({limit})
      </span>
      <meter value={bytes / limitBytes} high={SIZE_WARNING_SHARE} />
    </label>
  )
}
