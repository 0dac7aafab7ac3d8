/** What three voters report about their delays. */
import type { DelayReport } from '../../../lib/wire/frames/delay-frame.ts'
import type { DelayReports, IsQuorum } from '../estimate.ts'

export const VOTERS: readonly number[] = [1, 2, 3]

/** `links` has the least and the mean round trip of a pair such as `12`. Others take 1 ms. */
export function reportsOf(
  links: Record<string, readonly [number, number]>,
  members: Record<number, Partial<DelayReport>> = {},
): DelayReports {
  const reportOf = (id: number): DelayReport => ({
    cpuMs: 0,
    diskMs: 2,
    answersChecks: true,
    hasYielded: false,
    hasHeavyTraffic: false,
    areAllNear: true,
    links: VOTERS.filter(to => to !== id).map(to => {
      const [leastMs, meanMs] = links[`${Math.min(id, to)}${Math.max(id, to)}`] ?? [1, 1]
      return { to, leastMs, meanMs, isSilent: false, isPortClosed: false }
    }),
    ...members[id],
  })
  return new Map(VOTERS.map(id => [id, reportOf(id)]))
}

export const isQuorum: IsQuorum = has => VOTERS.filter(has).length > 1
