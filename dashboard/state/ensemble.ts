/** Interprets the state of the members: quorum, lag, and advice. */

import { escapeText } from '../../lib/base/escape-text.ts'
import { imbalanceText } from '../../lib/base/rebalance.ts'
import { capitalize, joinNames } from '../../lib/verdicts/findings/finding.ts'
import type { Member } from '../../lib/wire/status/live.ts'
import {
  type DelayFinding,
  mergedFindings,
  shouldHaveClients,
} from '../../lib/wire/status/slow-members.ts'
import { headlineOf, isChangingRole, liveFindings, memberNameOf } from './findings.ts'
import type { LiveEnsembleState } from './live.ts'
import { countQuorum } from './quorum.ts'

export function findLeader(members: readonly Member[]): Member | undefined {
  return members.find(({ role }) => role === 'leading')
}

/**
 * The number of transactions that a member may lag behind, on top of the lag that the write rate
 * explains. Opening or closing a session is a transaction too, but isn't included in the write
 * rate.
 */
const UNCOUNTED = 10

/**
 * Returns how many of the leader's transactions the member lacks. Members report at different
 * moments, so the result is 0 if the lag amounts to no more than about two seconds of writes.
 * Returns undefined if the lag is unknown, or if the member is in another epoch.
 */
export function transactionsBehindLeader(
  member: Member,
  members: readonly Member[],
): number | undefined {
  const zxid = findLeader(members)?.zxid
  if (typeof zxid !== 'string' || member.zxid === null) return undefined
  const [own, first] = [BigInt(member.zxid), BigInt(zxid)]
  if (own >> 32n !== first >> 32n) return undefined
  const behind = Number(first - own)
  const perSecond = members.reduce((sum, each) => sum + (each.writesPerSecond ?? 0), 0)
  return behind <= perSecond * 2 + UNCOUNTED ? 0 : behind
}

export interface EnsembleAdvice {
  readonly tone: 'good' | 'busy' | 'warn' | 'bad'
  /** A description of the problem, or of the healthy state. */
  readonly text: string
  /** What the administrator can do. */
  readonly action: string | undefined
}

const FAR_BEHIND = 1000

const OTHER_ADDRESS =
  'Check what answers at that address, and whether it needs HTTPS. To use another address, set dashboard.members in zoo.cfg.'

/** Returns the first finding, or else describes the state of the ensemble. */
export function mostUrgentAdvice(live: LiveEnsembleState): EnsembleAdvice {
  const { link, members, awaited } = live
  if (members.length === 0) return advice('busy', 'Waiting for data from this member.')
  if (link === 'lost') {
    const action = 'The data below is outdated, and the present state of the ensemble is unknown.'
    return advice('warn', 'This member is not responding.', action)
  }
  if (awaited.length > 0) {
    return advice('busy', `Waiting for ${joinNames(awaited.map(memberNameOf))} to answer.`)
  }
  const { findings, isOutage } = liveFindings(live)
  if (findings[0] !== undefined) {
    const [text, action] = headlineOf(findings[0])
    return advice(isOutage ? 'bad' : 'warn', escapeText(text), escapeText(action) || undefined)
  }
  return (
    electing(live) ?? unseen(members) ?? behind(members) ?? withImbalance(healthy(live), members)
  )
}

function electing(live: LiveEnsembleState): EnsembleAdvice | undefined {
  const { members } = live
  if (findLeader(members) !== undefined) {
    if (!members.some(member => isChangingRole(member, live))) return undefined
    const action = 'This usually takes less than a second.'
    return advice('busy', 'Some members are looking for a leader.', action)
  }
  const down = members.filter(({ isVoter, role }) => isVoter && role === 'down')
  const who = down.length === 0 ? 'The members' : `${subject(down)} down. The others`
  return advice(
    'busy',
    `${who} are electing a leader.`,
    'Writes are paused during the election, which usually takes less than a second.',
  )
}

/** Says what the page can't check. */
function unseen(members: readonly Member[]): EnsembleAdvice | undefined {
  const member = members.find(({ refusal }) => refusal !== null)
  if (member !== undefined) {
    const reason = escapeText(member.refusal ?? '')
    return advice('warn', `No metrics from member ${member.id}: ${reason}.`, OTHER_ADDRESS)
  }
  const unknown = members.filter(({ role }) => role === 'unknown')
  if (unknown.length === 0) return undefined
  const text = `${subject(unknown)} running, but no role is reported.`
  return advice('warn', text, 'Enable the AdminServer there, or allow the four-letter word srvr.')
}

/** Returns the slow members and links, combining the findings of all members. */
export function delayFindingsOf(members: readonly Member[]): readonly DelayFinding[] {
  return mergedFindings(members.flatMap(member => member.slow ?? []))
}

function behind(members: readonly Member[]): EnsembleAdvice | undefined {
  const late = members.filter(member => {
    return !member.isSynced || (transactionsBehindLeader(member, members) ?? 0) > FAR_BEHIND
  })
  if (late.length === 0) return undefined
  return advice(
    'busy',
    `${subject(late)} behind the leader.`,
    'This is usually temporary. If it continues, check the disk and the network.',
  )
}

function healthy(live: LiveEnsembleState): EnsembleAdvice {
  const { members } = live
  const { spare: margin, voters, isCertain } = countQuorum(live)
  if (voters === 1) {
    const action = 'To tolerate a failure, you need three voters.'
    return advice('good', 'The only voter is running.', action)
  }
  const can =
    margin === 0
      ? 'cannot tolerate the failure of a voter'
      : `can tolerate the failure of ${margin} ${margin === 1 ? 'voter' : 'voters'}`
  return advice(
    'good',
    `All ${members.length} members are running and in sync.`,
    `The ensemble ${can}${isCertain || margin === 0 ? '' : ', as far as could be checked'}.`,
  )
}

/**
 * Adds a note to the advice if clients are spread unevenly over the members. The note isn't a
 * warning, because the imbalance may be intended. For example, clients may be meant to use only the
 * observers.
 */
function withImbalance(good: EnsembleAdvice, members: readonly Member[]): EnsembleAdvice {
  const text = imbalanceText(
    members.flatMap(({ id, connections }) => (connections === null ? [] : [{ id, connections }])),
  )
  const delays = delayFindingsOf(members)
  if (text === undefined || !members.every(({ id }) => shouldHaveClients(id, delays))) return good
  return {
    ...good,
    action: `${good.action} ${text} To spread the clients evenly, run \`zk rebalance\`.`,
  }
}

function advice(tone: EnsembleAdvice['tone'], text: string, action?: string): EnsembleAdvice {
  return { tone, text, action }
}

/** Begins a sentence, as in `Member 1 is` or `Members 1 and 2 are`. */
function subject(members: readonly Member[]): string {
  const names = joinNames(members.map(({ id }) => memberNameOf(id)))
  return `${capitalize(names)} ${members.length === 1 ? 'is' : 'are'}`
}

/**
 * Returns the members to whose dashboard the page can redirect if its own member fails, starting
 * with the leader. Only http and https addresses are accepted, because the browser will open them.
 */
export function fallbackMembers({ members, self }: LiveEnsembleState): readonly Member[] {
  return members
    .filter(({ id, role, admin }) => {
      return id !== self && role !== 'down' && /^https?:\/\//.test(admin ?? '')
    })
    .sort((a, b) => Number(b.role === 'leading') - Number(a.role === 'leading'))
}
