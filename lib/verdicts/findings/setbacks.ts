/** The findings about members that keep crashing or keep losing their roles. */
import { formatDuration } from '../../base/amounts.ts'
import type { Crash, CrashKind, RoleLoss } from '../../wire/status/setbacks.ts'
import { capitalize, type Finding, inLines, joinNames } from './finding.ts'
import { distinctMembers, type EnsembleSigns, type MemberSigns } from './signs.ts'

/** One or two may be a power failure or a test. The alerts have the same threshold. */
const REPEATED = 3
/** Kubernetes waits up to five minutes before it restarts a container that keeps crashing. */
const CRASH_CURRENT_MS: number = 15 * 60_000
const LOSSES_WITHIN_MS: number = 10 * 60_000

const ENDINGS: Readonly<Record<CrashKind, string>> = {
  killed: 'was killed or aborted',
  internalError: 'stopped with an internal error',
  storage: 'stopped because its disk failed',
  other: 'stopped with an error',
}

const KILLED_REMEDY =
  "Find out what ends the process: the OOM killer (see dmesg, or the pod's last state), a failing liveness probe, or a script."
const LOG_REMEDY = 'Read the log just before the latest start. `zk report` collects it.'

function keepsCrashing(crashes: readonly Crash[]): boolean {
  return crashes.length >= REPEATED && crashes.some(({ agoMs }) => agoMs < CRASH_CURRENT_MS)
}

export function crashFindings(ensemble: EnsembleSigns): readonly Finding[] {
  const members = distinctMembers(ensemble)
  const ofLeaders = ({ crashes = [] }: MemberSigns): Crash[] =>
    crashes.filter(each => each.wasLeader)
  const leaders = members.filter(member => ofLeaders(member).length > 0)
  const isOfLeaders = leaders.length > 1 && keepsCrashing(leaders.flatMap(ofLeaders))
  const crashing = members.filter(
    member => keepsCrashing(member.crashes ?? []) || (isOfLeaders && leaders.includes(member)),
  )
  if (crashing.length === 0) return []
  const names = capitalize(joinNames(crashing.map(({ name }) => name)))
  const head = isOfLeaders
    ? `Each new leader crashes: ${leaders.flatMap(ofLeaders).length} leaders have crashed in the last hour.`
    : `${names} ${crashing.length > 1 ? 'keep' : 'keeps'} crashing.`
  const isKilled = crashing.some(({ crashes }) => crashes?.[0]?.kind === 'killed')
  const remedy = [
    LOG_REMEDY,
    ...(isKilled ? [KILLED_REMEDY] : []),
    ...(isOfLeaders ? ['A request that a client keeps repeating may be the trigger.'] : []),
  ].join(' ')
  return [
    { level: 'warning', check: 'crashes', ...inLines([head, ...crashing.map(crashLine)]), remedy },
  ]
}

function crashLine({ name, crashes = [] }: MemberSigns): string {
  const { kind, agoMs } = crashes[0]!
  const times = crashes.length === 1 ? 'once' : `${crashes.length} times`
  return `${capitalize(name)} has crashed ${times} in the last hour. It last started ${formatDuration(agoMs)} ago, after it ${ENDINGS[kind]}.`
}

export function roleLossFindings(ensemble: EnsembleSigns): readonly Finding[] {
  const members = distinctMembers(ensemble)
  return [...leaderLossFindings(members), ...dropOutFindings(members)]
}

interface Loser {
  readonly name: string
  readonly losses: readonly RoleLoss[]
}

function losersOf(members: readonly MemberSigns[], counts: (loss: RoleLoss) => boolean): Loser[] {
  return members.map(({ name, roleLosses = [] }) => {
    return {
      name,
      losses: roleLosses.filter(each => each.agoMs < LOSSES_WITHIN_MS && counts(each)),
    }
  })
}

/** The member that has seen the most leaders fail is only a witness, so it isn't named. */
function leaderLossFindings(members: readonly MemberSigns[]): readonly Finding[] {
  const witnesses = losersOf(members, ({ wasLeader, cause }) => wasLeader || cause === 'leader')
  const count = Math.max(0, ...witnesses.map(({ losses }) => losses.length))
  if (count < REPEATED) return []
  const head = `The ensemble keeps losing its leader: ${count} times in the last ${formatDuration(LOSSES_WITHIN_MS)}.`
  const lines = losersOf(members, ({ wasLeader }) => wasLeader).flatMap(
    ({ name, losses: [last] }) =>
      last === undefined
        ? []
        : `${capitalize(name)} stopped leading ${formatDuration(last.agoMs)} ago: ${last.reason}.`,
  )
  const remedy = 'Read the logs of the members that have led. `zk report` collects them.'
  return [{ level: 'warning', check: 'crashes', ...inLines([head, ...lines]), remedy }]
}

function dropOutFindings(members: readonly MemberSigns[]): readonly Finding[] {
  const hits = losersOf(
    members,
    ({ wasLeader, cause }) => !wasLeader && cause === undefined,
  ).filter(({ losses }) => losses.length >= REPEATED)
  if (hits.length === 0) return []
  const names = capitalize(joinNames(hits.map(({ name }) => name)))
  const head = `${names} ${hits.length > 1 ? 'keep' : 'keeps'} dropping out of the ensemble.`
  const lines = hits.map(({ name, losses }) => {
    const { agoMs, reason } = losses[0]!
    return `${capitalize(name)} has lost its role ${losses.length} times in the last ${formatDuration(LOSSES_WITHIN_MS)}, most recently ${formatDuration(agoMs)} ago: ${reason}.`
  })
  const remedy =
    'If only one member is affected, check its network, and whether its process pauses. If all are, read the logs of the members that have led. `zk report` collects them.'
  return [{ level: 'warning', check: 'crashes', ...inLines([head, ...lines]), remedy }]
}
