/** `zk status --cluster`: a ZkCluster as its members and the operator describe it. */

import { escapeName } from '../lib/base/escape-text.ts'
import { type AdminAnswer, type AdminAnswers, readZabState } from '../lib/wire/admin-answers.ts'
import { reasonLines, refusalSummary } from '../lib/wire/ok-to-stop/text.ts'
import type { StopVerdicts } from '../lib/wire/ok-to-stop/verdict.ts'
import { reportedRole, reportedZxid } from './admin-answers.ts'
import { judgeWithSelfChecks } from './ok-to-stop.ts'
import { hiddenFaults, seenRole, transactionsBehind } from './status.ts'
import { formatTable } from './table.ts'

/** The part of a ZkCluster's status that is printed (docs/reference/custom-resources.md). */
export interface ClusterReport {
  readonly summary?: string
  readonly conditions?: readonly ClusterCondition[]
  readonly members?: readonly ReportedMember[]
}

export interface ClusterCondition {
  readonly type: string
  readonly status: string
  readonly reason: string
  readonly message: string
  readonly lastTransitionTime: string
}

export interface ReportedMember {
  readonly id: number
  readonly pod: string
  readonly role: string
  readonly voter: boolean
  readonly ready: boolean
  readonly zxid?: string
  readonly lag?: number
}

export interface ClusterMember {
  readonly id: number
  readonly pod: string
  readonly role: string
  readonly isVoter: boolean
  readonly isReady: boolean
  readonly zxid: string | null
  readonly behind: number | null
  readonly connections: number | null
  /** Why the member refuses to serve with the data on its disk, or null if it doesn't refuse. */
  readonly refusal: string | null
  /** The connection that keeps the member from joining the ensemble. */
  readonly joinProblem?: string
  /**
   * True if the member itself answered. Otherwise the values come from the ZkCluster's status, as
   * the operator reported them.
   */
  readonly isAsked: boolean
}

export interface ClusterStatus {
  /**
   * If any members have detected a second ensemble (a split brain), this is the message from the
   * first of them.
   */
  readonly split?: string
  readonly summary: string
  readonly members: readonly ClusterMember[]
  readonly conditions: readonly ClusterCondition[]
  readonly hasQuorum: boolean
  /** Which members may stop, by their latest self-checks. Absent if no member has answered. */
  readonly stops?: StopVerdicts
  /** Why some members could not be queried, or null if there was no such problem. */
  readonly gap: string | null
}

/**
 * Combines the operator's report with the AdminServers' answers. `answers` has an entry for each
 * pod that could be queried.
 */
export function clusterStatus(
  { summary = '', conditions = [], members = [] }: ClusterReport,
  answers: ReadonlyMap<string, AdminAnswers>,
  gap: string | null,
  stopAnswers: readonly AdminAnswer[] = [],
): ClusterStatus {
  const leader = [...answers.values()].find(each =>
    ['leader', 'standalone'].includes(reportedRole(each)),
  )
  const leaderZxid = leader && reportedZxid(leader)
  const [split] = [...answers].flatMap(([pod, { zabState }]) => {
    const text = readZabState(zabState).split
    return text === undefined ? [] : [`${pod} says: ${text}`]
  })
  const seen = members.map(({ id, pod, voter }) => {
    const own = answers.get(pod)
    return { id, isVoter: voter, seen: own && seenRole(reportedRole(own)) }
  })
  return {
    ...(split === undefined ? {} : { split }),
    ...(answers.size > 0 && { stops: judgeWithSelfChecks(seen, stopAnswers) }),
    summary,
    conditions,
    members: members.map(({ id, pod, role, voter, ready, zxid, lag }) => {
      const own = answers.get(pod)
      const ownZxid = own && reportedZxid(own)
      const connections = own?.monitor['num_alive_connections']
      const { refusal, joinProblem } = readZabState(own?.zabState ?? {})
      return {
        id,
        pod,
        role: own === undefined ? role : reportedRole(own),
        isVoter: voter,
        isReady: ready,
        zxid: ownZxid === undefined ? (zxid ?? null) : `0x${ownZxid.toString(16)}`,
        behind: transactionsBehind(ownZxid, leaderZxid) ?? lag ?? null,
        connections: typeof connections === 'number' ? connections : null,
        refusal: refusal ?? null,
        ...(joinProblem === undefined ? {} : { joinProblem }),
        isAsked: own !== undefined,
      }
    }),
    hasQuorum: conditions.some(
      ({ type, status }) => type === 'QuorumAvailable' && status === 'True',
    ),
    gap,
  }
}

/** The condition types for which the status False is the healthy one. */
const BAD: ReadonlySet<string> = new Set([
  'UpgradeInProgress',
  'DataAtRisk',
  'Degraded',
  'Paused',
  'DataSetAside',
  'MemoryShort',
  'MemberSlow',
  'BudgetConflict',
  'Stopped',
])

function isGood({ type, status }: ClusterCondition): boolean {
  return status === (BAD.has(type) ? 'False' : 'True')
}

/** Describes the conditions that aren't healthy. */
export function conditionTexts(conditions: readonly ClusterCondition[]): readonly string[] {
  const bad = conditions.filter(condition => !isGood(condition))
  return bad.map(({ type, status, reason, message, lastTransitionTime }) => {
    return `${type} is ${status} since ${lastTransitionTime} (${reason}): ${message}`
  })
}

/** Formats the status. Healthy conditions are only counted, not listed. */
export function formatClusterStatus({
  summary,
  members,
  conditions,
  gap,
  split,
  stops,
}: ClusterStatus): string {
  const rows = members.map(({ id, pod, role, isVoter, isReady, behind, zxid, connections }) => {
    const cells = [id, pod, role, isVoter ? 'yes' : 'no', isReady ? 'yes' : 'no']
    return [...cells, behind, zxid, connections].map(cell => escapeName(String(cell ?? '-')))
  })
  const head = ['MEMBER', 'POD', 'ROLE', 'VOTER', 'READY', 'BEHIND', 'ZXID', 'CLIENTS']
  const refusals = members.flatMap(({ pod, refusal, joinProblem }) => {
    if (joinProblem !== undefined) return [`${pod} cannot join: ${joinProblem}.`]
    return refusal === null ? [] : [`${pod} stays out because of its disk: ${refusal}`]
  })
  const faults = stops === undefined ? [] : hiddenFaults(stops, [])
  const stopLines =
    stops && faults.length > 0 ? [reasonLines(faults), refusalSummary(stops) ?? []].flat() : []
  const notes = conditionTexts(conditions)
  const good = conditions.length - notes.length
  return [
    ...formatTable([head, ...rows]),
    '',
    ...[split ?? [], refusals, stopLines, notes].flat().map(escapeName),
    `${good} of ${conditions.length} conditions are good.${summary === '' ? '' : ` ${escapeName(summary)}`}`,
    ...(gap === null
      ? []
      : [escapeName(`Some values come from the operator and may be out of date: ${gap}`)]),
  ].join('\n')
}
