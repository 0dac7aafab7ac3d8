/** Interprets the state of the members: quorum, lag, and advice. */

import { escapeText } from '../../lib/base/escape-text.ts'
import { imbalanceText } from '../../lib/base/rebalance.ts'
import { type Member, NO_ADMIN_SERVER } from '../../lib/wire/live.ts'
import { refusalSummary } from '../../lib/wire/ok-to-stop/text.ts'
import {
  DELAY_REMEDIES,
  type DelayFinding,
  describeDelayFinding,
  mergedFindings,
  shouldHaveClients,
} from '../../lib/wire/slow-members.ts'
import type { ChartSample, LiveEnsembleState } from './live.ts'
import { formatFigure, formatShare } from './load.ts'
import { countQuorum, stopVerdicts, wouldBeQuorum } from './quorum.ts'
import { sizeWarning } from './sizes.ts'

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

const SLOW_FSYNC_MS = 100
/** How many samples, at one per second, are used to judge a disk's flush time. */
const FSYNC_SAMPLES = 10
/**
 * The page warns when this fraction of the memory is in use. The alert ZkMemoryFillsUp has the same
 * threshold.
 */
export const MEMORY_WARNING_SHARE = 0.8
const SLOW_LOOP_MS = 200
const FAR_BEHIND = 1000
const LITTLE_DISK_BYTES: number = 2 ** 30

const OTHER_ADDRESS =
  'The member may be busy. If its AdminServer uses a different address, set dashboard.members in zoo.cfg.'

/** Returns the most serious problem of the ensemble, with advice on what to do about it. */
export function mostUrgentAdvice(live: LiveEnsembleState): EnsembleAdvice {
  const { link, members } = live
  if (members.length === 0) return advice('busy', 'Waiting for data from this member.')
  if (link === 'lost') {
    const action = 'The data below is from its last report.'
    return advice('warn', 'This member is not responding.', action)
  }
  return (
    splitBrainAdvice(members) ??
    lostQuorumAdvice(live) ??
    electing(members) ??
    problemAdvice(members) ??
    restartAdvice(live) ??
    delayAdvice(live) ??
    missing(live) ??
    slow(live) ??
    sizeAdvice(members) ??
    withImbalance(healthy(live), members)
  )
}

/** Returns the advice for a split brain, if a member has detected a second ensemble. */
export function splitBrainAdvice(members: readonly Member[]): EnsembleAdvice | undefined {
  const witness = members.find(({ split }) => split !== undefined)
  if (witness === undefined) return undefined
  const action = `Member ${witness.id} reports: ${escapeText(witness.split ?? '')}.`
  return advice('bad', 'Split brain: there are two ensembles.', action)
}

/** Returns the members that have themselves reported a reason for not serving. */
export function waitingMembers(members: readonly Member[]): readonly Member[] {
  return members.filter(({ refusal }) => refusal !== null && !refusal.startsWith(NO_ADMIN_SERVER))
}

/**
 * An election is reported as a problem after this many samples of the ensemble's state, which are
 * taken once a second.
 */
const ELECTION_SAMPLES = 5

/**
 * Returns the advice for a lost quorum. Returns undefined if the ensemble can write, if it is only
 * in a short election, or if its state is unknown.
 */
export function lostQuorumAdvice(live: LiveEnsembleState): EnsembleAdvice | undefined {
  const { link, members, samples } = live
  if (link !== 'live' || members.length === 0) return undefined
  const { voters, needed } = countQuorum(live)
  const hasLeader = findLeader(members) !== undefined
  // While there is a leader, a voter that appears to be down doesn't count as absent, because it
  // may just be behind a firewall. If too many voters had really failed, the leader would have
  // stepped down. A hung voter does count as absent, because the leader doesn't notice it until
  // syncLimit has passed.
  const absent = members.filter(({ isVoter, role, isHung }) => {
    return isVoter && (hasLeader ? isHung === true : role === 'down' || role === 'unknown')
  })
  const up = voters - absent.length
  const waiting = waitingMembers(members).filter(({ isVoter }) => isVoter)
  if (!wouldBeQuorum(live, absent)) {
    const counts = `${up} of ${voters} voters ${up === 1 ? 'is' : 'are'} responding, but ${needed} are needed`
    const isStopped = absent.every(({ role, isHung }) => role === 'down' && isHung !== true)
    const remedy = isStopped
      ? `Start ${named(absent, 'or')}.`
      : `Check ${named(absent, 'and')} for a hung process, machine, disk or network.`
    return advice('bad', `No quorum: ${counts}.`, `Clients cannot write. ${remedy}`)
  }
  if (hasLeader) return undefined
  if (!wouldBeQuorum(live, [...absent, ...waiting])) {
    const text = `No quorum: ${named(waiting, 'and')} ${waiting.length === 1 ? 'refuses' : 'refuse'} to join.`
    return advice(
      'bad',
      text,
      'Clients cannot write. The messages from these members explain what to do.',
    )
  }
  const last = samples.slice(-ELECTION_SAMPLES)
  const isLeaderless = ({ members }: ChartSample): boolean =>
    members.length > 0 && !findLeader(members)
  if (last.filter(isLeaderless).length < ELECTION_SAMPLES) return undefined
  const action = 'Clients cannot write. Read the logs, and check the ports between the members.'
  return advice(
    'bad',
    `No quorum: ${up} voters are running, but they cannot elect a leader.`,
    action,
  )
}

function electing(members: readonly Member[]): EnsembleAdvice | undefined {
  if (findLeader(members) !== undefined) return undefined
  const down = members.filter(({ isVoter, role }) => isVoter && role === 'down')
  const text = `${down.length === 0 ? 'The members' : `${downText(down)} The others`} are electing a leader.`
  return advice(
    'busy',
    text,
    'Writes are paused during the election, which usually takes less than a second.',
  )
}

/** Returns the disk and memory problems that the members report. */
export function memberProblems(
  members: readonly Member[],
): readonly { readonly title: string; readonly reason: string }[] {
  return members.flatMap(({ id, diskTrouble, memoryTrouble }) => {
    const problems = [
      ['has a disk problem', diskTrouble],
      ['is short of memory', memoryTrouble],
    ] as const
    return problems.flatMap(([what, reason]) => {
      return reason === undefined
        ? []
        : [{ title: `${capitalize(memberNameOf(id))} ${what}`, reason }]
    })
  })
}

/**
 * Returns the advice for disk and memory problems. This advice takes precedence over advice about a
 * member's role, because a disk problem can be the cause: a member that waits for its disk doesn't
 * look for a leader.
 */
function problemAdvice(members: readonly Member[]): EnsembleAdvice | undefined {
  const [first] = memberProblems(members)
  return first && advice('warn', `${first.title}.`, 'See the message above for details.')
}

/** Returns the advice for a fault that would only show at the next restart or crash. */
function restartAdvice(live: LiveEnsembleState): EnsembleAdvice | undefined {
  const stops = stopVerdicts(live)
  // The roles and the lag of the members are newer than the self-checks, and have their own advice.
  const fault = stops.members
    .flatMap(({ reasons }) => reasons)
    .find(({ kind }) => !['down', 'behind', 'size'].includes(kind))
  const summary = refusalSummary(stops)
  if (fault === undefined || summary === undefined) return undefined
  return advice('warn', summary, escapeText(`${fault.text} ${fault.remedy}`))
}

function missing(live: LiveEnsembleState): EnsembleAdvice | undefined {
  const { members } = live
  const down = members.filter(({ role }) => role === 'down')
  if (down.length > 0) {
    const text = downText(down)
    const start = `Check the logs, and start ${down.length === 1 ? 'it' : 'them'} again.`
    if (!down.some(({ isVoter }) => isVoter)) return advice('warn', text, start)
    const isLast = countQuorum(live).spare <= 0
    const margin = isLast
      ? 'If one more voter fails, the ensemble stops.'
      : 'The ensemble still has a quorum.'
    return advice('warn', text, `${margin} ${start}`)
  }
  const [waiting] = waitingMembers(members)
  if (waiting !== undefined) {
    return advice(
      'warn',
      `Member ${waiting.id} is not ready.`,
      'See the message above for details.',
    )
  }
  const unseen = members.find(({ refusal }) => refusal !== null)
  if (unseen !== undefined) {
    const reason = escapeText(unseen.refusal ?? '')
    return advice('warn', `No metrics from member ${unseen.id}: ${reason}.`, OTHER_ADDRESS)
  }
  const looking = members.filter(({ role }) => role === 'looking')
  if (looking.length === 0) return silent(members)
  const text = `${capitalize(named(looking, 'and'))} ${looking.length === 1 ? 'is' : 'are'} looking for the leader.`
  return advice(
    'warn',
    text,
    'If this continues, check the quorum and election ports between the members.',
  )
}

function downText(down: readonly Member[]): string {
  return `${capitalize(named(down, 'and'))} ${down.length === 1 ? 'is' : 'are'} down.`
}

function silent(members: readonly Member[]): EnsembleAdvice | undefined {
  const unknown = members.filter(({ role }) => role === 'unknown')
  if (unknown.length === 0) return undefined
  const verb = unknown.length === 1 ? 'is running, but does' : 'are running, but do'
  const text = `${capitalize(named(unknown, 'and'))} ${verb} not report a role.`
  return advice('warn', text, 'Enable the AdminServer there, or allow the four-letter word srvr.')
}

/** Returns the slow members and links, combining the findings of all members. */
export function delayFindingsOf(members: readonly Member[]): readonly DelayFinding[] {
  return mergedFindings(members.flatMap(member => member.slow ?? []))
}

function delayAdvice(live: LiveEnsembleState): EnsembleAdvice | undefined {
  const all = delayFindingsOf(live.members)
  const finding = all.find(({ kind }) => kind !== 'quorumPort') ?? all[0]
  // An unreachable quorum port does no harm until its member becomes the leader. So skip this
  // advice if there is a more urgent problem, such as a member that is down.
  if (finding === undefined || (finding.kind === 'quorumPort' && missing(live))) return undefined
  return advice('warn', describeDelayFinding(finding), DELAY_REMEDIES[finding.kind])
}

function slow({ members, samples }: LiveEnsembleState): EnsembleAdvice | undefined {
  const behind = members.filter(member => {
    return !member.isSynced || (transactionsBehindLeader(member, members) ?? 0) > FAR_BEHIND
  })
  if (behind.length > 0) {
    const verb = behind.length === 1 ? 'is' : 'are'
    const text = `${capitalize(named(behind, 'and'))} ${verb} behind the leader.`
    return advice(
      'busy',
      text,
      'This is usually temporary. If it continues, check the disk and the network.',
    )
  }
  const onFullDisk = members.find(isShortOfDisk)
  if (onFullDisk !== undefined) {
    const { id, disk } = onFullDisk
    const text = `The disk of ${memberNameOf(id)} is nearly full: ${formatFigure(disk.freeBytes, 'bytes')} left.`
    return advice(
      'warn',
      text,
      'Free some space. When the disk is full, this member rejects writes.',
    )
  }
  for (const { id, memory } of members) {
    if (memory === undefined || memory.treeBytes < memory.treeMaxBytes * MEMORY_WARNING_SHARE)
      continue
    const text = `The znodes use ${formatShare(memory.treeBytes, memory.treeMaxBytes)} on ${memberNameOf(id)}.`
    return advice(
      'warn',
      text,
      'At the limit, new data is rejected. Run zk du to find the largest subtrees.',
    )
  }
  for (const member of members) {
    const flushMs = recentFlushMs(member, samples)
    if (flushMs <= SLOW_FSYNC_MS) continue
    const text = `The disk of ${memberNameOf(member.id)} is slow: a flush takes ${formatFigure(flushMs, 'ms')}.`
    return advice(
      'warn',
      text,
      'Every write waits for a flush. Consider a dedicated disk for dataLogDir.',
    )
  }
  const late = members.find(({ eventLoopMs }) => (eventLoopMs.p99 ?? 0) > SLOW_LOOP_MS)
  if (late === undefined) return undefined
  const text = `${capitalize(memberNameOf(late.id))} is short of CPU: requests are delayed by ${formatFigure(late.eventLoopMs.p99, 'ms')}.`
  return advice('warn', text, 'Give it more CPU, or move clients to other members.')
}

/**
 * Returns the median of a member's recent flush times, or 0 if there were no flushes. The median
 * ignores a single slow flush on a busy disk.
 */
function recentFlushMs(member: Member, samples: readonly ChartSample[]): number {
  const earlier = samples.slice(-FSYNC_SAMPLES).flatMap(({ members }) => members)
  const reports = new Set([member, ...earlier.filter(({ id }) => id === member.id)])
  const times = [...reports].flatMap(({ fsyncMs }) => fsyncMs.recent ?? []).sort((a, b) => a - b)
  return times[(times.length - 1) >> 1] ?? 0
}

/**
 * Checks whether a disk is getting full. This becomes true well before the member refuses writes.
 * On small volumes, the threshold for free space is lower.
 */
function isShortOfDisk({ disk: { freeBytes, sizeBytes } }: Member): boolean {
  if (freeBytes === null || sizeBytes === null) return false
  return freeBytes < Math.min(LITTLE_DISK_BYTES, sizeBytes / 8)
}

function sizeAdvice(members: readonly Member[]): EnsembleAdvice | undefined {
  const warning = sizeWarning(members)
  return warning && advice('warn', warning.text, warning.action)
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
    action: `${good.action} ${text} To spread the clients evenly, run zk rebalance.`,
  }
}

function advice(tone: EnsembleAdvice['tone'], text: string, action?: string): EnsembleAdvice {
  return { tone, text, action }
}

/** Returns a member's name. A standalone server has the id 0. */
export function memberNameOf(id: number): string {
  return id === 0 ? 'this server' : `member ${id}`
}

/** Names members, as in `member 1` or `members 1, 2 and 3`. */
function named(members: readonly Member[], word: 'and' | 'or'): string {
  const ids = members.map(({ id }) => String(id))
  const last = ids.pop() ?? ''
  if (ids.length === 0) return `member ${last}`
  return `${word === 'or' ? 'member' : 'members'} ${ids.join(', ')} ${word} ${last}`
}

export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1)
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
