/**
 * Estimates how long a write would take under each possible leader
 * (docs/internals/decisions/0020-members-measure-their-delays.md). The estimates are used to choose
 * the next leader, to decide whether a slow leader should hand over, and to report slow members to
 * administrators.
 */
import type { DelayReport, LinkReport } from '../../lib/wire/frames/delay-frame.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { meanOf } from './samples.ts'

/** The newest report of each member. */
export type DelayReports = ReadonlyMap<PeerId, DelayReport>

/**
 * A member's CPU delay, which is measured by how late its timers fire, is ignored below this value.
 * Ordinary load can cause such small delays. They are no reason to change the leader, because a
 * leader is always busier than its followers, and its successor would be just as busy.
 */
export const CPU_COUNTS_FROM_MS = 300
/**
 * Jitter below this value is ignored. The value is low enough to detect a link that loses a tenth
 * of its packets, because each retransmission adds 200 ms.
 */
const JITTER_COUNTS_FROM_MS = 50
/**
 * A leader counts as clearly slower than another only if its writes take at least this many
 * milliseconds longer. They must also take at least twice as long.
 */
export const GAIN_LEAST_MS = 20
/**
 * Members whose round trips take at most this long are in one site. That includes the zones of one
 * cloud region.
 */
export const NEAR_MS = 5

export type IsQuorum = (has: (id: PeerId) => boolean) => boolean

export interface LinkDelay {
  /**
   * The link's base round-trip time, without packet loss and without waiting for either process.
   */
  readonly distanceMs: number
  /**
   * The time that packet loss and queueing add to the mean round trip. It is 0 if that time is too
   * small to matter.
   */
  readonly jitterMs: number
  /** True if at least one of the two members reports that it doesn't hear the other. */
  readonly isSilent: boolean
}

/**
 * Returns how long an incoming packet waits until the member's process handles it. Returns 0 if the
 * delay is small enough to come from ordinary load.
 */
export function cpuDelayMs(reports: DelayReports, id: PeerId): number {
  const cpuMs = reports.get(id)?.cpuMs ?? 0
  return cpuMs >= CPU_COUNTS_FROM_MS ? cpuMs : 0
}

/**
 * Returns how long a write to the member's disk takes. This excludes the time that the member's
 * process needs to notice that the write has finished.
 */
export function diskDelayMs(reports: DelayReports, id: PeerId): number {
  const { cpuMs = 0, diskMs = 0 } = reports.get(id) ?? {}
  return Math.max(0, diskMs - 2 * cpuMs)
}

/**
 * Checks whether the member has heavy traffic, such as a snapshot transfer or many writes. Such
 * traffic can delay its links. The member isn't blamed for those delays, because any other member
 * in the same role would have the same traffic.
 */
export function hasHeavyTraffic(reports: DelayReports, id: PeerId): boolean {
  return reports.get(id)?.hasHeavyTraffic === true
}

/**
 * Combines what the members at both ends of a link have measured. Returns undefined if neither has
 * measured it.
 */
export function linkBetween(reports: DelayReports, a: PeerId, b: PeerId): LinkDelay | undefined {
  const sides = [sideOf(reports, a, b), sideOf(reports, b, a)].filter(side => side !== undefined)
  if (sides.length === 0) return undefined
  const distanceMs = Math.min(...sides.map(({ leastMs }) => leastMs))
  const excessMs = meanOf(sides.map(({ meanMs }) => meanMs)) - distanceMs - waitedMs(reports, a, b)
  return {
    distanceMs,
    jitterMs: excessMs >= Math.max(JITTER_COUNTS_FROM_MS, distanceMs / 4) ? excessMs : 0,
    isSilent: sides.some(({ isSilent }) => isSilent),
  }
}

/**
 * Estimates how long a round trip waits for the processes at its two ends, which isn't the link's
 * fault. The lateness of their timers is doubled, because it is only a rough average.
 */
export function waitedMs(reports: DelayReports, a: PeerId, b: PeerId): number {
  return 2 * ((reports.get(a)?.cpuMs ?? 0) + (reports.get(b)?.cpuMs ?? 0))
}

/** Whether `listener` has recently received a ping or an answer from `speaker`. */
export function hasHeardRecently(
  reports: DelayReports,
  listener: PeerId,
  speaker: PeerId,
): boolean {
  return sideOf(reports, listener, speaker)?.isSilent === false
}

/** Whether `from` has found that it can't connect to the quorum port of `to`. */
export function isPortClosed(reports: DelayReports, from: PeerId, to: PeerId): boolean {
  return sideOf(reports, from, to)?.isPortClosed === true
}

/**
 * Returns how long it takes until a quorum has logged a write that `leader` proposes. The result is
 * infinite if the members that are known to reach `leader` don't form a quorum.
 */
export function writeMsUnderLeader(
  leader: PeerId,
  reports: DelayReports,
  isQuorum: IsQuorum,
): number {
  const loggedMs = new Map<PeerId, number>([[leader, diskDelayMs(reports, leader)]])
  for (const id of reports.keys()) {
    const link = id === leader ? undefined : linkBetween(reports, leader, id)
    if (link === undefined || isPortClosed(reports, id, leader)) continue
    const atMemberMs = cpuDelayMs(reports, id) + diskDelayMs(reports, id)
    const jitterMs = hasHeavyTraffic(reports, leader) ? 0 : link.jitterMs
    loggedMs.set(id, link.distanceMs + jitterMs + atMemberMs)
  }
  const enough = [...loggedMs.values()].filter(limitMs =>
    isQuorum(id => (loggedMs.get(id) ?? Number.POSITIVE_INFINITY) <= limitMs),
  )
  return cpuDelayMs(reports, leader) + Math.min(...enough)
}

/** Returns what the members would report if only their distances remained. */
export function reportsWithoutFaults(reports: DelayReports): DelayReports {
  const healed = [...reports].map(([id, report]): [PeerId, DelayReport] => {
    const links = report.links.map(link => ({ ...link, meanMs: link.leastMs }))
    return [id, { ...report, cpuMs: 0, diskMs: 0, links }]
  })
  return new Map(healed)
}

export function isClearlySlower(writeMs: number, thanMs: number): boolean {
  return Number.isFinite(thanMs) && writeMs >= Math.max(2 * thanMs, thanMs + GAIN_LEAST_MS)
}

function sideOf(reports: DelayReports, from: PeerId, to: PeerId): LinkReport | undefined {
  return reports.get(from)?.links.find(link => link.to === to)
}
