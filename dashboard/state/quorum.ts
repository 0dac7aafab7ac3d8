/** Asks `judgeStops` about the members that the page shows. */

import type { EnsembleEvidence, MemberEvidence } from '../../lib/verdicts/ok-to-stop/facts.ts'
import { judgeStops, type StopVerdicts } from '../../lib/verdicts/ok-to-stop/verdict.ts'
import { parseMembership } from '../../lib/wire/config-string.ts'
import type { Member, Role } from '../../lib/wire/status/live.ts'
import { readSelfChecks } from '../../lib/wire/status/self-check.ts'
import { readVoterLists } from '../../lib/wire/voter-list.ts'
import type { LiveEnsembleState } from './live.ts'

const SEEN: Readonly<Record<Role, MemberEvidence['seen']>> = {
  leading: 'leader',
  following: 'follower',
  observing: 'observer',
  looking: 'none',
  down: 'none',
  unknown: 'none',
}

function judge(
  live: LiveEnsembleState,
  evidenceOf: (member: Member) => MemberEvidence,
  { members = [], lists }: Partial<EnsembleEvidence> = {},
): StopVerdicts {
  const text = live.selfChecks?.membership ?? null
  return judgeStops({
    membership: text === null ? undefined : parseMembership(text, true),
    voters: live.members.flatMap(({ id, isVoter }) => (isVoter ? [id] : [])),
    members: [...live.members.map(evidenceOf), ...members],
    lists,
  })
}

export function stopVerdicts(live: LiveEnsembleState): StopVerdicts {
  const checks = readSelfChecks(live.selfChecks)
  const evidenceOf = ({ id, role }: Member): MemberEvidence => {
    // The last self-check of a member that hangs stays with the others until its links close.
    const check = role === 'down' ? undefined : checks.find(each => each.id === id)
    // A member that hides its role from the dashboard has still told the other members.
    return { id, check, seen: role === 'unknown' && check ? undefined : SEEN[role] }
  }
  // Without reconfig, a new voter is missing from the page until this member has restarted.
  const unshown = checks.filter(({ id }) => !live.members.some(member => member.id === id))
  const members = unshown.map(check => ({ id: check.id, check }))
  return judge(live, evidenceOf, { members, lists: readVoterLists(live.selfChecks) })
}

/** Whether the voters apart from `absent` are enough to form a quorum. */
export function wouldBeQuorum(live: LiveEnsembleState, absent: readonly Member[]): boolean {
  return judge(live, member => ({
    id: member.id,
    seen: absent.includes(member) ? 'none' : 'serving',
  })).hasQuorum
}

export interface QuorumCounts {
  readonly voters: number
  /** The number of active voters: the leader and the voters that follow it. */
  readonly active: number
  readonly needed: number
  /** How many voters can fail, in view of hidden faults too. It is negative without a quorum. */
  readonly spare: number
  /** False if some voter hasn't examined itself. */
  readonly isCertain: boolean
}

export function countQuorum(live: LiveEnsembleState): QuorumCounts {
  const voters = live.members.filter(({ isVoter }) => isVoter)
  const active = voters.filter(({ role }) => role === 'leading' || role === 'following')
  const byRoles = judge(live, member => ({
    id: member.id,
    seen: active.includes(member) ? 'serving' : 'none',
  }))
  const { margin, members } = stopVerdicts(live)
  return {
    voters: voters.length,
    active: active.length,
    needed: active.length - byRoles.margin,
    spare: margin,
    isCertain: members.every(
      ({ id, answer }) => answer !== 'unknown' || !active.some(each => each.id === id),
    ),
  }
}

/** The words before the margin. The count alone doesn't explain it if a voter has a hidden fault. */
export function quorumCaption({ voters, active, needed, spare }: QuorumCounts): string {
  const basis = spare === active - needed ? `, ${needed} needed` : '. By their latest self-checks'
  return `${active} of ${voters} voters active${basis}:`
}
