/** The members and links that are to blame for slow requests, as `zabstate` reports them. */
import type { PeerId } from '../ids.ts'

/**
 * The kinds of problems that a `DelayFinding` can report about a member:
 * - `cpu`: the member's process pauses, or gets too little CPU.
 * - `network`: all of the member's links lose or delay packets, while the other members reach each
 *   other well.
 * - `link`: the member's link to `others[0]` loses or delays packets.
 * - `quorumPort`: the members in `others` can't connect to the member's quorum port.
 */
export const DELAY_KINDS = ['cpu', 'network', 'link', 'quorumPort'] as const

export interface DelayFinding {
  readonly kind: (typeof DELAY_KINDS)[number]
  readonly member: PeerId
  readonly others: readonly PeerId[]
  /**
   * The mean CPU delay for a `cpu` finding, and otherwise the mean round-trip time. It is 0 for a
   * closed quorum port, and for a link on which nothing arrives.
   */
  readonly delayMs: number
}

/** Whether the finding is about a link on which nothing arrives at all. */
export function isCutLink({ kind, delayMs }: DelayFinding): boolean {
  return kind === 'link' && delayMs === 0
}

/**
 * Returns a key that identifies a finding. It stays the same over time, and is the same on all
 * members that report the finding.
 */
export function findingKeyOf({ kind, member, others }: DelayFinding): string {
  return `${kind} ${member} ${kind === 'link' ? others.join() : ''}`
}

/**
 * Combines the findings of several members. A `link` finding is dropped if the member at either end
 * has a `cpu` or `network` finding, which already explains the slow link. Observers report such
 * redundant findings, because they see only their own links and can't tell that a member is the
 * cause.
 */
export function mergedFindings(reported: readonly DelayFinding[]): readonly DelayFinding[] {
  const all = [...new Map(reported.map(finding => [findingKeyOf(finding), finding])).values()]
  const slow = all.filter(({ kind }) => kind === 'cpu' || kind === 'network')
  const isExplained = ({ kind, member, others }: DelayFinding): boolean =>
    kind === 'link' && slow.some(each => [member, ...others].includes(each.member))
  return all.filter(finding => !isExplained(finding))
}

/**
 * Decides whether clients should be on this member. They should not if its process or one of its
 * links is slow. A member may send its clients away only if this is false. The operator, `zk` and
 * the dashboard neither start nor recommend a rebalancing while it is false for any member, because
 * a disconnected client chooses its next member at random. The operator makes one exception, for
 * members that their own clients overload (operator/plan/clients/rebalance.ts).
 */
export function shouldHaveClients(id: PeerId, findings: readonly DelayFinding[]): boolean {
  return !findings.some(finding => {
    const { kind, member, others } = finding
    if (kind === 'quorumPort' || isCutLink(finding)) return false
    return member === id || (kind === 'link' && others.includes(id))
  })
}

/**
 * Describes a finding in one sentence without numbers, so the text doesn't change with each
 * measurement.
 */
export function delayFindingSummary({ kind, member, others }: DelayFinding): string {
  if (kind === 'cpu') return `Member ${member} keeps pausing, or gets too little CPU.`
  if (kind === 'network') return `The network of member ${member} loses or delays packets.`
  if (kind === 'link') {
    return `The link between members ${member} and ${others.join()} loses or delays packets.`
  }
  const callers = `${others.length === 1 ? 'member' : 'members'} ${others.join(', ')}`
  return `The quorum port of member ${member} can't be reached from ${callers}.`
}

/** Like `delayFindingSummary`, with a second sentence that says how bad it is. */
export function describeDelayFinding(finding: DelayFinding): string {
  const ms = `${Math.round(finding.delayMs)} ms`
  const effects = {
    cpu: `Its work waits ${ms} on average.`,
    network: `Its round trips to the other members take ${ms} or more.`,
    link: isCutLink(finding)
      ? "These two members can't reach each other at all."
      : `A round trip takes ${ms} on average.`,
    quorumPort:
      'That port is needed to follow it, so elections take longer, and may fail if a voter is down.',
  }
  return `${delayFindingSummary(finding)} ${effects[finding.kind]}`
}

export const DELAY_REMEDIES: Readonly<Record<DelayFinding['kind'], string>> = {
  cpu: "Check the member's CPU limit, and whether its machine is overloaded or swaps.",
  network: 'Check the network interface of that machine, its switch port, and what else it sends.',
  link: 'Check the route and the firewalls between these two machines.',
  quorumPort: 'Open the first port of its server.N line, usually 2888, for all other members.',
}
