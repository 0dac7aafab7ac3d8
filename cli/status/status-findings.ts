/** Describes a status in the terms of `diagnose`, and lists what `zk` couldn't check. */
import { diagnose, type EnsembleDiagnosis } from '../../lib/verdicts/findings/diagnose.ts'
import { capitalize, joinNames } from '../../lib/verdicts/findings/finding.ts'
import type { EnsembleSigns, MemberSigns } from '../../lib/verdicts/findings/signs.ts'
import type { AdminPlace, EnsembleStatus, MemberStatus, MissedAdmin } from './status.ts'
import { comparisonGaps } from './status-comparison.ts'

/** Why members don't answer, by their `server`, as far as their processes or pods show it. */
export type Explanations = ReadonlyMap<string, string>

export function diagnoseStatus(
  status: EnsembleStatus,
  explanations: Explanations = new Map(),
): EnsembleDiagnosis {
  return { ...diagnose(signsOf(status, explanations)), unchecked: gapsOf(status) }
}

export function signsOf(
  { members, hasQuorum, margin, gap, stops, split, separate, difference }: EnsembleStatus,
  explanations: Explanations = new Map(),
): EnsembleSigns {
  const signs = members.map((member): MemberSigns => {
    const { id, isVoter, state, failure, failureKind, isHeard, server, refusal, troubles } = member
    return {
      ...troubles,
      id,
      name: nameOf(member),
      isVoter,
      state,
      failure,
      failureKind,
      isHeard,
      explanation: explanations.get(server),
      refusal: refusal?.reason,
      warning: member.warning,
      leaderWarning: member.leaderWarning,
    }
  })
  return {
    members: signs,
    hasQuorum,
    margin,
    isComplete: gap === undefined,
    stops,
    split,
    separate,
    difference,
  }
}

type Named = Pick<MemberStatus, 'id' | 'reportedId' | 'pod' | 'server'>

export function nameOf({ id, reportedId = id, pod, server }: Named): string {
  const known = id ?? reportedId
  if (known === undefined) return `the server ${server}`
  return pod === undefined ? `member ${known}` : `member ${known} (${pod})`
}

function gapsOf(status: EnsembleStatus): readonly string[] {
  const { members, gap, stops, hasQuorum, split, sessionFailure } = status
  const silent = members.filter(({ unlisted }) => unlisted?.admin === null)
  const ofStops = (hasQuorum && split === undefined ? (stops?.members ?? []) : [])
    .filter(({ id }) => !silent.some(member => member.id === id))
    .flatMap(({ unchecked }) => unchecked.map(text => `${text}.`))
  const isLeaderUnasked = members.some(({ role, unchecked }) => role === 'leader' && unchecked)
  const gaps = [
    ...(gap === undefined ? [] : [`the list of members; ${gap}.`]),
    ...(sessionFailure === undefined
      ? []
      : [`whether clients can open sessions, because zk could not: ${sessionFailure}.`]),
    ...comparisonGaps(status),
    ...skippedChecks(members),
    ...(isLeaderUnasked && members.every(({ unlisted }) => unlisted === undefined)
      ? ["observers without a server line, because the leader's AdminServer could not be queried."]
      : []),
    ...silent.map(
      ({ id, server }) =>
        `observer ${id}. It is connected from ${server}, but its AdminServer does not answer there; see --admin-port.`,
    ),
    ...ofStops,
  ]
  return [...new Set(gaps)]
}

function skippedChecks(members: readonly MemberStatus[]): readonly string[] {
  const all = members.flatMap(({ unchecked }) => unchecked ?? [])
  return [...new Set(all.map(({ what }) => what))].map(what => {
    const missed = members.flatMap(member =>
      member.unchecked?.what === what ? [{ ...member.unchecked, name: nameOf(member) }] : [],
    )
    return `${what}. ${missedAdminsText(missed)}`
  })
}

/** Says in whole sentences why the AdminServers of these members weren't asked. */
function missedAdminsText(all: readonly (MissedAdmin & { readonly name: string })[]): string {
  const sentences = [...new Set(all.map(({ cause }) => cause))].map(cause => {
    const own = all.filter(each => each.cause === cause)
    const admins = [...new Set(own.map(({ admin }) => admin))].join(', ')
    const names = [...new Set(own.map(({ name }) => name))]
    const failure = own[0]?.httpsFailure
    if (cause === 'off')
      return `${capitalize(joinNames(names))} ${names.length > 1 ? 'run' : 'runs'} no AdminServer. Either admin.enableServer is off, or its port could not be opened at the start, which the log says.`
    if (cause === 'stranger')
      return `The server at ${admins} did not identify itself as ${joinNames(names)}, so zk has ignored it; see --admin-port.`
    return failure === undefined
      ? `No AdminServer answered in time at ${admins}. Unless the member is down or frozen, its AdminServer may be disabled, listen only on localhost, or need --admin-port.`
      : `HTTPS to ${admins} has failed (${failure}). The stores of -client-configuration must fit the ssl.quorum stores, which the AdminServer uses.`
  })
  return sentences.join(' ')
}

/** Like `missedAdminsText`, for those of `members` whose AdminServer wasn't found. */
export function adminGapText(members: readonly (Named & AdminPlace)[]): string {
  return missedAdminsText(
    members.flatMap(member =>
      member.missedAdmin ? [{ ...member.missedAdmin, name: nameOf(member) }] : [],
    ),
  )
}
