/** The result of `zk ok-to-stop`, and the verdicts that the other commands show. */
import { escapeName } from '../../lib/base/escape-text.ts'
import type { MemberEvidence } from '../../lib/verdicts/ok-to-stop/facts.ts'
import { reasonLines, stopHeadline } from '../../lib/verdicts/ok-to-stop/text.ts'
import {
  judgeStops,
  type StopVerdict,
  type StopVerdicts,
} from '../../lib/verdicts/ok-to-stop/verdict.ts'
import {
  type Membership,
  parseMembership,
  tryParseMembership,
} from '../../lib/wire/config-string.ts'
import { type AdminAnswer, asNumber, asText } from '../../lib/wire/status/admin-answers.ts'
import { readSelfChecks, type SelfCheck } from '../../lib/wire/status/self-check.ts'
import { readVoterLists, type VoterLists, voterListOf } from '../../lib/wire/voter-list.ts'
import type { CommandResult } from '../command.ts'
import { CommandError } from '../errors.ts'

export interface SeenMember extends Pick<MemberEvidence, 'id' | 'seen'> {
  readonly isVoter: boolean
}

/** Judges the members by what `zk` has seen of them, and by their answers to `ok_to_stop`. */
export function judgeWithSelfChecks(
  seen: readonly SeenMember[],
  answers: readonly AdminAnswer[],
  told: VoterLists = new Map(),
): StopVerdicts {
  const checks = new Map<number, SelfCheck>()
  for (const answer of answers) {
    // What a member says of itself is at least as new as what another one has heard from it.
    for (const check of readSelfChecks(answer)) {
      if (check.id === answer['myid'] || !checks.has(check.id)) checks.set(check.id, check)
    }
  }
  const ids = new Set([...seen.map(({ id }) => id), ...checks.keys()])
  return judgeStops({
    membership: membershipIn(answers),
    lists: listsOf(answers, told),
    voters: seen.flatMap(({ id, isVoter }) => (isVoter ? [id] : [])),
    members: [...ids].map(id => {
      return { id, seen: seen.find(member => member.id === id)?.seen, check: checks.get(id) }
    }),
  })
}

/** The voters that each member counts. `told` is what the members have said on their client ports. */
export function listsOf(answers: readonly AdminAnswer[], told: VoterLists): VoterLists {
  const heard = answers.flatMap(answer => [...readVoterLists(answer)])
  const own = answers.flatMap(answer => {
    const [id, membership] = [
      asNumber(answer['myid']),
      tryParseMembership(asText(answer['membership'])),
    ]
    if (id === undefined || membership === undefined) return []
    return [[id, readVoterLists(answer).get(id) ?? voterListOf(membership)] as const]
  })
  // What a member says of itself is at least as new as what another one has heard from it.
  return new Map([...heard, ...told, ...own])
}

/**
 * The newest configuration that one of the members has in force. Without reconfig, each member has
 * the one from its own zoo.cfg, so those of the members that serve come first.
 */
export function membershipIn(answers: readonly AdminAnswer[]): Membership | undefined {
  const isOut = (answer: AdminAnswer): number =>
    Number(readSelfChecks(answer).find(({ id }) => id === answer['myid'])?.role === 'none')
  return answers
    .toSorted((a, b) => isOut(a) - isOut(b))
    .flatMap(answer => asText(answer['membership']) ?? [])
    .map(text => parseMembership(text, true))
    .sort((a, b) => Number(b.version - a.version))[0]
}

export interface StopResult extends CommandResult {
  readonly exitCode: number
  /** Whether it is worth asking again. Most answers of "unknown" would only stay as they are. */
  readonly mayChange: boolean
}

const EXIT_CODES = { yes: 0, no: 1, unknown: 2 } as const

/**
 * Presents the verdict for the member `id`, or for all members. `gap` says why there are no
 * verdicts, if that is so.
 */
export function okToStopResult(
  stops: StopVerdicts | undefined,
  id: number | undefined,
  gap: string,
): StopResult {
  if (stops === undefined) {
    const text = `It is unknown whether a member may stop.\nNot checked: ${escapeName(gap)}.`
    const json = { answer: 'unknown', members: [], unchecked: [gap] }
    return { text, json, exitCode: EXIT_CODES.unknown, mayChange: false }
  }
  const members = stops.members.filter(member => id === undefined || member.id === id)
  if (members.length === 0) {
    const ids = stops.members.map(member => member.id).join(', ')
    throw new CommandError(`There is no member ${id}`, `the members are ${ids}`)
  }
  const answer =
    (['no', 'unknown'] as const).find(each => members.some(member => member.answer === each)) ??
    'yes'
  const unchecked = [...new Set(members.flatMap(member => member.unchecked))]
  const headline = (member: StopVerdict): string =>
    members.length > 1 && member.answer === 'yes' && stops.absent.includes(member.id)
      ? `Member ${member.id} may stop, because it does not serve anyway.`
      : stopHeadline(member, stops.members.length === 1)
  const reasons = reasonLines(reasonsOf(members))
  const lines = [
    ...members.map(headline),
    // The reasons belong to all answers above them, and not only to the last one.
    ...(members.length > 1 && reasons.length > 0 ? [''] : []),
    ...reasons,
    ...unchecked.map(text => `Not checked: ${text}.`),
  ]
  const text = lines.map(line => escapeName(line)).join('\n')
  const mayChange = answer === 'no' || (answer === 'unknown' && stops.isChanging)
  return { text, json: { answer, members, unchecked }, exitCode: EXIT_CODES[answer], mayChange }
}

function reasonsOf(members: readonly StopVerdict[]): StopVerdict['reasons'] {
  const all = members.flatMap(({ reasons }) => reasons)
  return [...new Map(all.map(reason => [reason.text, reason])).values()]
}
