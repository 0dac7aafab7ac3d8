/** Explains to the administrator why an election finds no leader. */
import type { PeerId } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import type { PeerCore } from '../core.ts'
import {
  adminQuestionText,
  duplicateIdText,
  memberListText,
  otherVotersText,
  wrongTreeText,
} from '../disks/disk-text.ts'
import type { AdminQuestion } from '../disks/survey.ts'
import type { DiskVerdict } from '../disks/verdict.ts'
import type { LogFacts } from '../effects.ts'

/**
 * A member's status in an election. These strings appear as keys in the log line `no leader yet`.
 */
export type ElectionStatus =
  | 'agree'
  /** The member votes for another member, or in another round. */
  | 'disagree'
  /** The member is a follower or a leader, but it isn't known to be part of a quorum. */
  | 'withLeader'
  /** The member's disk is empty or incomplete. */
  | 'withoutVote'
  /** The member's disk lacks acknowledged changes, or a recovery has replaced its history. */
  | 'unfit'
  /** A member of another ensemble answers at its address. */
  | 'ofAnotherEnsemble'
  /** There is no connection to the member's election port. */
  | 'unreachable'
  | 'notHeard'

export type ElectionStatuses = ReadonlyMap<PeerId, ElectionStatus>

/**
 * Lists the members by status for the log. `agree`, `withoutVote` and `notHeard` are always
 * included.
 */
export function statusFacts({ me, members }: PeerCore, statuses: ElectionStatuses): LogFacts {
  const facts: Record<string, string> = { agree: 'none', withoutVote: 'none', notHeard: 'none' }
  for (const [status, members] of Map.groupBy(statuses, ([, each]) => each)) {
    facts[status] = members.map(([id]) => id).join(' ')
  }
  const there = members.voters.filter(id => isThere(statuses, id))
  if (isQuorumOfAll(members.rules, id => there.includes(id)) || !there.includes(me)) return facts
  // This member can't tell whether the others are down, or are serving without it.
  const remedy =
    'start the other voters, or check the network to them. If they are lost for good, see ' +
    'docs/troubleshooting/quorum-lost.md'
  return { ...facts, remedy }
}

const MISSING_LOG =
  'Acknowledged writes are missing from the transaction log of every member that was heard. If ' +
  'dataLogDir was changed or removed in zoo.cfg, put it back and restart the members. If the ' +
  'volume of dataLogDir was replaced, as after `docker compose down`, stop the members and reattach ' +
  'the old volumes (docs/troubleshooting/startup.md#the-transaction-log-is-missing). Otherwise ' +
  'restore a backup, or accept the loss with `zk recover`'

interface ElectionContext {
  /** True if another process has this member's id, and is leading a quorum. */
  readonly isLed: boolean
  /**
   * True in the first seconds of an election. Members that were started together with this one may
   * not be up yet.
   */
  readonly isEarly: boolean
  /**
   * The members that have sent a new disk report since this member last changed its decision on
   * which members may lead (`DiskVerdict`).
   */
  readonly confirming: ReadonlySet<PeerId>
}

/**
 * Returns the problem that only an administrator can resolve. Returns undefined if there is no such
 * problem, and the members just need to reach each other.
 */
export function adminQuestionOf(
  core: PeerCore,
  { inConflict, unfit }: DiskVerdict,
  statuses: ElectionStatuses,
  { isLed, isEarly, confirming }: ElectionContext,
): AdminQuestion | undefined {
  const areQuorum = (has: (id: PeerId) => boolean): boolean =>
    isQuorumOfAll(core.members.rules, has)
  const ask = (kind: AdminQuestion['kind'], what: string): AdminQuestion => {
    return { kind, ...adminQuestionText(what, core.disks()) }
  }
  if (isLed) return { kind: 'id is in use', text: duplicateIdText(core.me) }
  // Report a conflict between histories only if one of the members involved blocks the election.
  // Another member doesn't block the election if it has reported that it refuses to join the
  // ensemble (`staysOut`). Besides, that member's disk may have been emptied since the report.
  const holdsUp = (id: PeerId): boolean => id === core.me || !core.survey.reports.get(id)?.staysOut
  if ([...inConflict].some(holdsUp)) {
    const ids = [...inConflict].sort((a, b) => a - b).join(', ')
    const what = `members ${ids} each hold acknowledged changes that another one lacks`
    return ask('histories conflict', `no leader is elected: ${what}`)
  }
  const fit = [...core.disks().keys()].filter(id => !unfit.has(id))
  const away = core.members.voters.filter(id => !isThere(statuses, id))
  // Checks whether a member's data is available to the ensemble. A member that already has a leader
  // isn't a candidate in this election, but its data counts as available too. That data is in use,
  // and we merely haven't been able to join that member's leader.
  const stands = (id: PeerId): boolean =>
    ['agree', 'disagree', 'withoutVote', 'withLeader'].includes(statuses.get(id) ?? '')
  const isStillUnfit = (id: PeerId): boolean =>
    unfit.has(id) && (id === core.me || (confirming.has(id) && !away.includes(id)))
  if (areQuorum(isStillUnfit) && ![core.me, ...fit].some(stands)) {
    const what = `the newest data is that of ${memberListText(fit)}, and no voter in this election has it`
    // A voter that no longer answers may have received the newest data after it sent its last disk
    // report. So tell the administrator to start such voters first.
    const silent = core.members.voters.filter(
      id => away.includes(id) || (unfit.has(id) && !isStillUnfit(id)),
    )
    if (silent.length === 0) return ask('histories conflict', `no leader is elected: ${what}`)
    // If this member's own network is bad, the others may be serving, and we have heard only their
    // delayed votes from an earlier election. Newer messages need some time to arrive.
    if (isEarly) return undefined
    return ask(
      'data is lost',
      `no leader is elected: ${what}. Start ${memberListText(silent)} first`,
    )
  }
  if (isEarly) return undefined
  const { ignored } = core.otherVoters
  if (ignored.length > 0) {
    return { kind: 'stays out', text: otherVotersText(ignored, core.members.voters) }
  }
  const isHere = (id: PeerId): boolean => isThere(statuses, id)
  if (
    core.disk.isTreeWrong &&
    !core.isObserver &&
    areQuorum(isHere) &&
    ![...statuses.values()].includes('withLeader')
  ) {
    const first = away.length === 0 ? '' : `. Start ${memberListText(away)} first`
    return ask('data is lost', `no leader is elected: ${wrongTreeText(core.me)}${first}`)
  }
  const lost = [...statuses].filter(([, status]) => status === 'withoutVote').map(([id]) => id)
  if (!areQuorum(isHere) || areQuorum(id => isHere(id) && !lost.includes(id))) return undefined
  const holder =
    away.length === 0 ? '' : `, and ${memberListText(away)} may hold newer data but cannot be heard`
  const what = `the data of ${memberListText(lost)} is missing or incomplete${holder}`
  if (core.disk.hasHoleBeyond([...core.disks().values()].map(({ last }) => last))) {
    return ask('data is lost', `no leader is elected: ${what}. ${MISSING_LOG}`)
  }
  const marker =
    'Such a member votes anyway if it finds a file `initialize` in dataLogDir at its start'
  return ask('data is lost', `no leader is elected: ${what}. ${marker}`)
}

function isThere(statuses: ElectionStatuses, id: PeerId): boolean {
  return !['notHeard', 'unreachable', 'ofAnotherEnsemble'].includes(statuses.get(id) ?? 'notHeard')
}
