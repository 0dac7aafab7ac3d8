/** Formats a znode's stat as the eleven lines that `get -s` prints, or as JSON. */
import { hex } from '../lib/wire/ids.ts'
import type { Stat } from '../lib/wire/records/data.ts'

/**
 * Formats a stat as `name = value` lines. `dateText` formats a time in milliseconds since 1970, as
 * `java.util.Date` does.
 */
export function statText(stat: Stat, dateText: (wallMs: number) => string): string {
  const lines = Object.entries(statJson(stat, dateText)).map(
    ([name, value]) => `${name} = ${value}`,
  )
  return lines.join('\n')
}

/**
 * Converts a stat to JSON. The 64-bit numbers become strings, because many JSON parsers would round
 * them.
 */
export function statJson(
  stat: Stat,
  timeOf: typeof timeJson = timeJson,
): Readonly<Record<string, string | number>> {
  return {
    cZxid: hex(stat.czxid),
    ctime: timeOf(stat.ctime),
    mZxid: hex(stat.mzxid),
    mtime: timeOf(stat.mtime),
    pZxid: hex(stat.pzxid),
    cversion: stat.cversion,
    dataVersion: stat.version,
    aclVersion: stat.aversion,
    ephemeralOwner: hex(stat.ephemeralOwner),
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  }
}

/**
 * Formats a time for JSON. A number that isn't a valid date is kept as it is, because servers store
 * any number.
 */
export function timeJson(wallMs: number): string | number {
  const date = new Date(wallMs)
  return Number.isNaN(date.getTime()) ? wallMs : date.toISOString()
}
