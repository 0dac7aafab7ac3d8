/** The values of a znode since the page began to watch it. */

export interface PastValue {
  readonly atMs: number
  /** The znode's version, or null if it was deleted. */
  readonly version: number | null
  readonly mzxid: bigint
  readonly data: Uint8Array | null
}

const COUNT_MAX = 50
const BYTES_MAX = 8 << 20

/**
 * Adds a value to the front of the history. A change of only the ACL or the children adds nothing.
 */
export function addToHistory(past: readonly PastValue[], now: PastValue): readonly PastValue[] {
  const [last] = past
  if (last !== undefined && last.mzxid === now.mzxid && last.version === now.version) return past
  let bytes = 0
  return [now, ...past].slice(0, COUNT_MAX).filter(({ data }, at) => {
    bytes += data?.length ?? 0
    // Always keep the two newest values, whatever their size, because users compare them.
    return at < 2 || bytes <= BYTES_MAX
  })
}
