/** `zk status --cluster`: a ZkCluster as its members and the operator describe it. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { reportedSplitText } from '../../lib/verdicts/findings/diagnose.ts'
import { type Finding, mergeDiagnoses } from '../../lib/verdicts/findings/finding.ts'
import type { StopVerdicts } from '../../lib/verdicts/ok-to-stop/verdict.ts'
import type { AdminAnswer } from '../../lib/wire/status/admin-answers.ts'
import type { MemberReport } from '../../lib/wire/status/member-report.ts'
import type { Troubles } from '../../lib/wire/status/troubles.ts'
import { formatFinding } from '../doctor/report.ts'
import { formatTable } from '../table.ts'
import { judgeWithSelfChecks } from './ok-to-stop.ts'
import {
  type EnsembleStatus,
  type MemberStatus,
  parseZxid,
  printedReports,
  reportedRole,
  seenRole,
  stateOfMode,
  transactionsBehind,
} from './status.ts'
import { diagnoseStatus } from './status-findings.ts'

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
  /** `--json` prints this copy of `troubles.joinTrouble`. */
  readonly joinProblem?: string
  readonly troubles?: Troubles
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
  answers: ReadonlyMap<string, MemberReport>,
  gap: string | null,
  stopAnswers: readonly AdminAnswer[] = [],
): ClusterStatus {
  const leader = [...answers.values()].find(
    ({ mode }) => mode === 'leader' || mode === 'standalone',
  )
  const [split] = [...answers].flatMap(([pod, { troubles }]) =>
    troubles.split === undefined ? [] : [reportedSplitText(pod, troubles.split)],
  )
  const seen = members.map(({ id, pod, voter }) => {
    const own = answers.get(pod)
    const role = own && reportedRole(own)
    const shown = role === undefined ? undefined : seenRole({ role, state: stateOfMode(role) })
    return { id, isVoter: voter, seen: shown }
  })
  return {
    ...(split === undefined ? {} : { split }),
    ...(answers.size > 0 && { stops: judgeWithSelfChecks(seen, stopAnswers) }),
    summary,
    conditions,
    members: members.map(({ id, pod, role, voter, ready, zxid, lag }) => {
      const own = answers.get(pod)
      const joinProblem = own?.troubles.joinTrouble
      return {
        id,
        pod,
        role: own === undefined ? role : reportedRole(own),
        isVoter: voter,
        isReady: ready,
        zxid: own?.zxid ?? zxid ?? null,
        behind: transactionsBehind(parseZxid(own?.zxid), parseZxid(leader?.zxid)) ?? lag ?? null,
        connections: own?.connections ?? null,
        refusal: own?.refusal ?? null,
        ...(joinProblem === undefined ? {} : { joinProblem }),
        ...(own && { troubles: own.troubles }),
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

/** The members' own answers say the same as these conditions, and are newer. */
const REPEATING = /^(QuorumAvailable|FaultTolerant|MemoryShort|MemberSlow|DataSetAside)$/
const INTENDED = /^(UpgradeInProgress|Paused|Stopped)$/

/** The ZkCluster's members in the form that `zk` has for servers. */
export function asEnsembleStatus(status: ClusterStatus): EnsembleStatus {
  const { members, hasQuorum, split, stops } = status
  const statuses = members.map(({ id, pod, role, isVoter, refusal, troubles }): MemberStatus => {
    const reports = { source: { admin: pod, id }, refusal: refusal ?? undefined, troubles }
    const unknown = { zxid: undefined, behind: undefined, connections: undefined }
    // `unreachable` is the role that a ZkCluster's status has for a member that doesn't answer.
    const state = role === 'unreachable' ? 'silent' : stateOfMode(role)
    return {
      id,
      server: pod,
      pod,
      isVoter,
      role,
      state,
      isServing: state === 'serving',
      ...unknown,
      ...printedReports(reports, id),
    }
  })
  const voters = statuses.filter(({ isVoter }) => isVoter)
  const areAllAsked = members.every(({ isAsked }) => isAsked)
  return {
    members: statuses,
    voters: voters.length,
    servingVoters: voters.filter(({ isServing }) => isServing).length,
    // Believe the members rather than the operator, which may be down.
    hasQuorum: stops !== undefined && areAllAsked ? stops.hasQuorum : hasQuorum,
    margin: stops?.margin,
    gap: undefined,
    ...(stops && { stops }),
    ...(split !== undefined && { split }),
  }
}

export interface ConditionFindings {
  /** What only the operator knows about the data, such as lost disks. It explains the rest. */
  readonly causes: readonly Finding[]
  readonly others: readonly Finding[]
}

/** Turns the conditions into findings, except those that repeat `found` findings or each other. */
export function conditionFindings(
  { conditions, members }: ClusterStatus,
  found: readonly Finding[],
): ConditionFindings {
  // No condition is about refused clients or past crashes, so these findings must hide none.
  const known = found.filter(({ check }) => check !== 'refusals' && check !== 'crashes')
  const isRepeated = ({ type }: ClusterCondition): boolean =>
    known.length > 0 && members.some(({ isAsked }) => isAsked) && REPEATING.test(type)
  const bad = conditions.filter(each => !isGood(each) && !isRepeated(each))
  const telling = bad.filter(each => !isConsequence(each))
  const all = telling.length > 0 || known.length > 0 ? telling : bad
  const shown = all.filter(each => each === mostTelling(all, kindOf(each)))
  const risk = bad.find(({ type }) => type === 'DataAtRisk')
  const isCause = (each: ClusterCondition): boolean => kindOf(each) === (risk && kindOf(risk))
  return {
    causes: shown.filter(isCause).map(asFinding),
    others: shown.filter(each => !isCause(each)).map(asFinding),
  }
}

/** Whether a condition only sums up the others, or follows from the lack of a leader. */
function isConsequence({ type, reason }: ClusterCondition): boolean {
  return type === 'Ready' || (type !== 'QuorumAvailable' && /^(NoLeader|NotSettled)$/.test(reason))
}

/** Conditions with the same reason describe one problem, apart from these two cases. */
function kindOf({ type, reason }: ClusterCondition): string {
  // Both the voters and their volumes can grow.
  if (reason === 'Growing') return type
  return reason === 'DiskLost' ? 'QuorumLost' : reason
}

/** Degraded has the remedy, and `Stopped` says best why the other conditions are unknown. */
function mostTelling(all: readonly ClusterCondition[], kind: string): ClusterCondition | undefined {
  const alike = all.filter(each => kindOf(each) === kind)
  return alike.find(({ type }) => type === 'Degraded' || type === kind) ?? alike[0]
}

function asFinding({
  type,
  status,
  reason,
  message,
  lastTransitionTime,
}: ClusterCondition): Finding {
  const text = `${type} is ${status} since ${lastTransitionTime} (${reason}): ${message}`
  return {
    level: INTENDED.test(type) ? 'warning' : 'problem',
    check: 'kubernetes',
    text,
    remedy: '',
  }
}

/** Whether the members are expected to run. */
export function isMeantToServe({ conditions, members }: ClusterStatus): boolean {
  return members.length > 0 && !conditions.some(each => each.type === 'Stopped' && !isGood(each))
}

export function formatClusterStatus(status: ClusterStatus): string {
  const own = isMeantToServe(status) ? diagnoseStatus(asEnsembleStatus(status)).findings : []
  const { causes, others } = conditionFindings(status, own)
  const { findings } = mergeDiagnoses([{ findings: [...causes, ...own, ...others], unchecked: [] }])
  return clusterOverview(status, findings.map(formatFinding))
}

/** Formats the members and the verdict, with `lines` in between. */
export function clusterOverview(
  { summary, members, conditions, gap }: ClusterStatus,
  lines: readonly string[],
): string {
  const rows = members.map(({ id, pod, role, isVoter, isReady, behind, zxid, connections }) => {
    const cells = [id, pod, role, isVoter ? 'yes' : 'no', isReady ? 'yes' : 'no']
    return [...cells, behind, zxid, connections].map(cell => escapeName(String(cell ?? '-')))
  })
  const head = ['MEMBER', 'POD', 'ROLE', 'VOTER', 'READY', 'BEHIND', 'ZXID', 'CLIENTS']
  const bad = conditions.filter(each => !isGood(each)).map(({ type }) => type)
  const count = `${conditions.length - bad.length} of ${conditions.length} conditions are good`
  const others = bad.length === 0 ? '' : `, but not ${bad.join(', ')}`
  return [
    ...formatTable([head, ...rows]),
    '',
    ...lines,
    escapeName(`${count}${others}. ${summary}`.trim()),
    ...(gap === null
      ? []
      : [escapeName(`Some values come from the operator and may be out of date: ${gap}`)]),
  ].join('\n')
}
