/** Says whether members may stop, through the AdminServer and as metrics. */

import type { EnsembleEvidence } from '../../lib/verdicts/ok-to-stop/facts.ts'
import { STOP_REASON_KINDS } from '../../lib/verdicts/ok-to-stop/reasons.ts'
import { stopHeadline } from '../../lib/verdicts/ok-to-stop/text.ts'
import { judgeStops, type StopVerdict } from '../../lib/verdicts/ok-to-stop/verdict.ts'
import { printMembership } from '../../lib/wire/config-string.ts'
import { selfCheckFields } from '../../lib/wire/status/self-check.ts'
import { type MemberListFields, voterListsFields } from '../../lib/wire/voter-list.ts'
import type { QueryParameters } from './command.ts'
import type { JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

export const OK_TO_STOP_COMMAND = 'ok_to_stop'

/** The members examine themselves first, unless the query has `cached=true`. */
export async function okToStopFields(view: AdminView, query: QueryParameters): Promise<JsonObject> {
  if (query.get('cached') !== 'true') await view.selfChecks.refresh()
  const evidence = view.selfChecks.evidence()
  const { members, canCommit, margin } = judgeStops(evidence)
  const myid = view.configuration().serverId
  const verdicts = members.map(verdict => verdictFields(verdict, members.length === 1))
  return {
    myid,
    answer: members.find(({ id }) => id === myid)?.answer ?? 'unknown',
    can_commit: canCommit,
    margin,
    members: verdicts,
    ...evidenceFields(evidence),
  }
}

/** The facts behind the verdicts, so that a tool can combine those of several members. */
export function evidenceFields({ membership, members, lists = new Map() }: EnsembleEvidence): {
  readonly membership: string | null
  readonly checks: readonly JsonObject[]
  readonly lists: readonly MemberListFields[]
} {
  return {
    membership: membership === undefined ? null : printMembership(membership),
    checks: members.flatMap(({ check }) => (check ? [selfCheckFields(check)] : [])),
    lists: voterListsFields(lists),
  }
}

function verdictFields(verdict: StopVerdict, isAlone: boolean): JsonObject {
  const { id, answer, reasons, unchecked } = verdict
  const summary = stopHeadline(verdict, isAlone)
  return { id, answer, summary, reasons: reasons.map(reason => ({ ...reason })), unchecked }
}

export const STOP_GAUGES = {
  zkcluster_ok_to_stop:
    'Whether this member may stop, as `zk ok-to-stop` says: 1 for yes, 0 for no, and -1 if that is unknown.',
  zkcluster_stop_obstacle:
    '1 for each reason why this member may not stop, and 0 for the others. The label `kind` is `lastCopy`, `start`, `connection`, `disk`, `down`, `behind`, `lists` or `size`.',
  zkcluster_voter_lists_differ:
    '1 while this member and those connected to it count different voters, weights or groups. With the label `quorums="overlapping"`, this is a step of adding or removing a voter. With `quorums="disjoint"`, a partition could give two leaders.',
} as const

interface StopSample {
  readonly name: keyof typeof STOP_GAUGES
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

const ANSWER_VALUES = { yes: 1, no: 0, unknown: -1 } as const

/** Uses the latest periodic self-checks, so a scrape opens no file and no connection. */
export function readStopGauges(view: AdminView): readonly StopSample[] {
  const myid = view.configuration().serverId
  const { members, difference } = judgeStops(view.selfChecks.evidence())
  const own = members.find(({ id }) => id === myid)
  return [
    { name: 'zkcluster_ok_to_stop', labels: {}, value: ANSWER_VALUES[own?.answer ?? 'unknown'] },
    ...STOP_REASON_KINDS.map((kind): StopSample => {
      const value = Number(own?.reasons.some(reason => reason.kind === kind) === true)
      return { name: 'zkcluster_stop_obstacle', labels: { kind }, value }
    }),
    ...(['overlapping', 'disjoint'] as const).map((quorums): StopSample => {
      const value = Number(difference?.doQuorumsOverlap === (quorums === 'overlapping'))
      return { name: 'zkcluster_voter_lists_differ', labels: { quorums }, value }
    }),
  ]
}
