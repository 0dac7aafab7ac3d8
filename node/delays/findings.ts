/** Names the members and links that are to blame for slow requests. */
import type { PeerId } from '../../lib/wire/ids.ts'
import type { DelayFinding } from '../../lib/wire/status/slow-members.ts'
import {
  cpuDelayMs,
  type DelayReports,
  hasHeardRecently,
  hasHeavyTraffic,
  isPortClosed,
  linkBetween,
} from './estimate.ts'

/**
 * A link counts as slow if even its shortest round trip takes longer than this. The distance
 * between two places on earth can't explain such a delay.
 */
const DISTANCE_MOST_MS = 500

/**
 * Returns the members and links that are slow or unreachable at this moment, as member `me` sees
 * them. Only `voters` measure their links to each other.
 */
export function findSlowMembersAndLinks(
  reports: DelayReports,
  voters: readonly PeerId[],
  me: PeerId,
): readonly DelayFinding[] {
  const ids = [...new Set([...voters, ...reports.keys()])].sort((a, b) => a - b)
  const findings: DelayFinding[] = []
  for (const member of ids) {
    const delayMs = cpuDelayMs(reports, member)
    if (delayMs > 0) findings.push({ kind: 'cpu', member, others: [], delayMs })
    const others = ids.filter(id => isPortClosed(reports, id, member))
    if (others.length > 0) findings.push({ kind: 'quorumPort', member, others, delayMs: 0 })
  }
  const ofLinks = linkFindings(measuredLinks(reports, ids), ids, voters)
  findings.push(...ofLinks.filter(finding => !isCausedByTraffic(reports, finding)))
  const slow = findings.filter(({ kind }) => kind === 'cpu' || kind === 'network')
  const others = voters.filter(id => id !== me && !slow.some(({ member }) => member === id))
  return [...findings, ...cutLinks(reports, others, me)]
}

/**
 * Finds pairs of voters that don't hear each other, although `me` hears both. Only a third member
 * can detect this, because a cut link looks like a crashed member from either end.
 */
function cutLinks(
  reports: DelayReports,
  voters: readonly PeerId[],
  me: PeerId,
): readonly DelayFinding[] {
  const running = voters.filter(id => reports.has(id) && hasHeardRecently(reports, me, id))
  return running.flatMap(member =>
    running
      .filter(
        id =>
          id > member &&
          !hasHeardRecently(reports, member, id) &&
          !hasHeardRecently(reports, id, member),
      )
      .map(id => ({ kind: 'link', member, others: [id], delayMs: 0 })),
  )
}

/**
 * Whether the ensemble's own heavy traffic explains why a member's network or a link was found to
 * be slow.
 */
function isCausedByTraffic(reports: DelayReports, { kind, member, others }: DelayFinding): boolean {
  const isFar = others.some(
    other => (linkBetween(reports, member, other)?.distanceMs ?? 0) > DISTANCE_MOST_MS,
  )
  const named = kind === 'link' ? [member, ...others] : [member]
  return !isFar && named.every(id => hasHeavyTraffic(reports, id))
}

interface MeasuredLink {
  readonly ends: readonly [PeerId, PeerId]
  readonly isSlow: boolean
  readonly delayMs: number
}

/**
 * Returns the links whose measurements say something about the network. It leaves out links to
 * silent members, because those members are already shown as down. It also leaves out links to
 * members that are short of CPU, because all their links look slow.
 */
function measuredLinks(reports: DelayReports, ids: readonly PeerId[]): readonly MeasuredLink[] {
  const running = ids.filter(id => cpuDelayMs(reports, id) === 0)
  return running.flatMap((a, i) =>
    running.slice(i + 1).flatMap(b => {
      const link = linkBetween(reports, a, b)
      if (link === undefined || link.isSilent) return []
      const isSlow = link.jitterMs > 0 || link.distanceMs > DISTANCE_MOST_MS
      return [{ ends: [a, b] as const, isSlow, delayMs: link.distanceMs + link.jitterMs }]
    }),
  )
}

function linkFindings(
  links: readonly MeasuredLink[],
  ids: readonly PeerId[],
  voters: readonly PeerId[],
): readonly DelayFinding[] {
  const findings: DelayFinding[] = []
  const hasGoodLink = (id: PeerId): boolean =>
    links.some(({ ends, isSlow }) => !isSlow && ends.includes(id))
  for (const member of ids.filter(id => !hasGoodLink(id))) {
    const own = links.filter(({ ends }) => ends.includes(member))
    const others = own.flatMap(({ ends }) => ends.filter(id => id !== member && hasGoodLink(id)))
    // Blame a voter only if at least two of its links are slow. A single slow link could just as
    // well be a fault on the route between the two members.
    if (others.length < (voters.includes(member) ? 2 : 1)) continue
    const delayMs = Math.min(...own.map(link => link.delayMs))
    findings.push({ kind: 'network', member, others, delayMs })
  }
  const named = findings.map(({ member }) => member)
  for (const { delayMs, ends, isSlow } of links) {
    if (!isSlow || ends.some(id => named.includes(id))) continue
    findings.push({ kind: 'link', member: ends[0], others: [ends[1]], delayMs })
  }
  return findings
}
