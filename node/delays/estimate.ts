/**
 * Estimates how long a write would take under each possible leader (decision 20). The choice of a
 * successor, the automatic hand-over and the findings for administrators all use these functions.
 */
import type { DelayReport, LinkReport } from '../../lib/wire/delay-frame.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { meanOf } from './samples.ts'

/** The newest report of each member. */
export type Reports = ReadonlyMap<PeerId, DelayReport>

/**
 * CPU delays below this are ignored. Ordinary load also makes a member's timers late, and a leader
 * is always busier than its followers. Any other member would be just as busy once it leads, so
 * only delays that ordinary load doesn't cause are counted.
 */
const CPU_COUNTS_FROM_MS = 300
/**
 * Jitter below this is ignored. A link that loses a tenth of its packets has more jitter than this,
 * because each retransmission takes 200 ms.
 */
const JITTER_COUNTS_FROM_MS = 50
/**
 * One leader is clearly slower than another if its writes take at least twice as long, and also at
 * least this much longer.
 */
const GAIN_LEAST_MS = 20

export interface Link {
  /** The round trip when nothing is lost and neither process waits. */
  readonly distanceMs: number
  /**
   * The time that lost or queued packets add to the mean round trip. It is 0 if that time is too
   * small to matter.
   */
  readonly jitterMs: number
  /** Neither member hears the other. */
  readonly isSilent: boolean
}

/**
 * Returns how long a packet waits for the member's process to get to it. Returns 0 if ordinary load
 * explains the delay.
 */
export function cpuDelayMs(reports: Reports, id: PeerId): number {
  const cpuMs = reports.get(id)?.cpuMs ?? 0
  return cpuMs >= CPU_COUNTS_FROM_MS ? cpuMs : 0
}

/**
 * How long the member's disk takes for a write. The time that its process needs to notice the end
 * of the write is subtracted.
 */
export function diskDelayMs(reports: Reports, id: PeerId): number {
  const { cpuMs = 0, diskMs = 0 } = reports.get(id) ?? {}
  return Math.max(0, diskMs - 2 * cpuMs)
}

/**
 * Whether the member's own traffic, such as a snapshot or many writes, may cause the queues on its
 * links. Any other member in its place would have the same traffic, so the member isn't blamed for
 * those queues.
 */
export function hasHeavyTraffic(reports: Reports, id: PeerId): boolean {
  return reports.get(id)?.hasHeavyTraffic === true
}

/**
 * Combines what the members at both ends of a link have measured. Returns undefined if neither has
 * measured it.
 */
export function linkBetween(reports: Reports, a: PeerId, b: PeerId): Link | undefined {
  const sides = [sideOf(reports, a, b), sideOf(reports, b, a)].filter(side => side !== undefined)
  if (sides.length === 0) return undefined
  const distanceMs = Math.min(...sides.map(({ leastMs }) => leastMs))
  // Subtract the time that packets wait for the processes at both ends. That wait is about as long
  // as the delay of the processes' timers. We subtract twice that delay, because it is only a rough
  // average.
  const waitedMs = 2 * ((reports.get(a)?.cpuMs ?? 0) + (reports.get(b)?.cpuMs ?? 0))
  const excessMs = meanOf(sides.map(({ meanMs }) => meanMs)) - distanceMs - waitedMs
  return {
    distanceMs,
    jitterMs: excessMs >= Math.max(JITTER_COUNTS_FROM_MS, distanceMs / 4) ? excessMs : 0,
    isSilent: sides.some(({ isSilent }) => isSilent),
  }
}

/** Whether `listener` has recently received a ping or an answer from `speaker`. */
export function hears(reports: Reports, listener: PeerId, speaker: PeerId): boolean {
  return sideOf(reports, listener, speaker)?.isSilent === false
}

/** Whether `from` has found that it can't connect to the quorum port of `to`. */
export function isPortClosed(reports: Reports, from: PeerId, to: PeerId): boolean {
  return sideOf(reports, from, to)?.isPortClosed === true
}

/**
 * The time until a quorum has logged a write that `leader` proposes. It is infinite if no quorum is
 * known to reach that member.
 */
export function writeMsUnder(
  leader: PeerId,
  reports: Reports,
  isQuorum: (has: (id: PeerId) => boolean) => boolean,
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

export function isClearlySlower(writeMs: number, thanMs: number): boolean {
  return Number.isFinite(thanMs) && writeMs >= Math.max(2 * thanMs, thanMs + GAIN_LEAST_MS)
}

function sideOf(reports: Reports, from: PeerId, to: PeerId): LinkReport | undefined {
  return reports.get(from)?.links.find(link => link.to === to)
}
