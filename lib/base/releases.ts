/**
 * Members, `zk` and the operator work together with this release and with newer ones
 * (docs/reference/versions.md). Stored data has no such limit.
 */
export const OLDEST_SUPPORTED_RELEASE = '0.8.0'

const RELEASE = /^\d+\.\d+\.\d+/

/**
 * Whether programs of this version, such as `0.8.1` or `0.9.0-rc.1`, work together with ours. A
 * text that isn't a version proves nothing, so it counts as supported.
 */
export function isSupportedRelease(version: string): boolean {
  const release = RELEASE.exec(version)?.[0]
  if (release === undefined) return true
  return release.localeCompare(OLDEST_SUPPORTED_RELEASE, 'en', { numeric: true }) >= 0
}
