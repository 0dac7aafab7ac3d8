/** The reasons why a member may not stop, each with its remedy. */
import { formatCount } from '../../base/amounts.ts'
import type { PeerId } from '../../wire/ids.ts'
import type { LinkFailure } from '../../wire/status/failure-kinds.ts'
import { idsText, listText } from '../lists.ts'
import { type EnsembleFacts, hasOldAddress, type NeededConnection } from './facts.ts'

/**
 * - `lastCopy`: the member's memory holds the only copy of the data.
 * - `start`: the member wouldn't start again.
 * - `connection`: a new connection between two members fails.
 * - `disk`: another voter can't write.
 * - `down`: another voter doesn't serve.
 * - `behind`: another voter is still catching up.
 * - `lists`: the members count different voters, or soon will, so the order of the restarts matters.
 * - `size`: even a healthy ensemble with these voters needs the member. This isn't a fault.
 */
export const STOP_REASON_KINDS = [
  'lastCopy',
  'start',
  'connection',
  'disk',
  'down',
  'behind',
  'lists',
  'size',
] as const

export interface StopReason {
  readonly kind: (typeof STOP_REASON_KINDS)[number]
  /** The member that has the fault. For a connection, this is the member that opens it. */
  readonly member: PeerId
  /** For a connection, the member that is called. */
  readonly peer?: PeerId
  /** One or more complete sentences. They may quote text from files, so escape them. */
  readonly text: string
  readonly remedy: string
}

/** A standalone server has the id 0. */
export function stopSubject(id: PeerId, isAlone: boolean): string {
  return isAlone && id === 0 ? 'The server' : `Member ${id}`
}

function subjectOf(facts: EnsembleFacts, id: PeerId): string {
  return stopSubject(id, facts.ids.length === 1)
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`
}

export function lastCopyReason(facts: EnsembleFacts, member: PeerId): StopReason {
  return {
    kind: 'lastCopy',
    member,
    text: `${subjectOf(facts, member)} has lost files, and its memory may hold the last copy of the data.`,
    remedy:
      'Keep it running, and save its data with POST /commands/save on its AdminServer (docs/troubleshooting/deleted-files.md).',
  }
}

export function startReason(facts: EnsembleFacts, member: PeerId, problem: string): StopReason {
  return {
    kind: 'start',
    member,
    text: sentence(`${subjectOf(facts, member)} would not come back: ${problem}`),
    remedy: 'Correct this while it is still running, and ask again.',
  }
}

export function sizeReason(facts: EnsembleFacts, member: PeerId): StopReason {
  const { voters, isHierarchical } = facts.rule
  const shape = isHierarchical
    ? `With these groups and weights, every quorum includes member ${member}.`
    : `The ensemble has only ${voters.length === 1 ? 'one voter' : 'two voters'}.`
  return {
    kind: 'size',
    member,
    text: member === 0 && voters.length === 1 ? 'It runs standalone.' : shape,
    remedy: `Plan for a pause of writes, or ${isHierarchical ? 'change the weights' : 'run three voters'} to avoid it.`,
  }
}

/** Says who counts which voters. It is empty if all agree. */
export function listReasons({ difference }: EnsembleFacts): readonly StopReason[] {
  return (difference?.lists ?? []).map(list => ({
    kind: 'lists',
    member: list.members[0]!,
    text: listText(list),
    remedy:
      'Keep every voter of these lists running, and first restart the followers that still use the old list. If no member may stop, plan for a pause of writes.',
  }))
}

export function unlistedLeaderReason(
  facts: EnsembleFacts,
  member: PeerId,
  leader: PeerId,
): StopReason {
  const unlisted = `the zoo.cfg of member ${member} doesn't list it as a voter`
  if (leader === facts.leader) {
    return {
      kind: 'start',
      member,
      text: `Member ${member} would not come back: member ${leader} leads, but ${unlisted}.`,
      remedy: `Correct the server.N lines. If you are removing member ${leader}, first restart it, so that another member leads.`,
    }
  }
  return {
    kind: 'lists',
    member,
    text: `Member ${leader} may be the next leader, but ${unlisted}.`,
    remedy:
      'If you are removing a voter, restart the followers that stay first, and the leader last. Otherwise correct the server.N lines.',
  }
}

export function missingVotersReason(facts: EnsembleFacts, member: PeerId): StopReason {
  return {
    kind: 'start',
    member,
    text: `Member ${member} would not come back: its zoo.cfg lists the voters ${idsText(facts.nextRuleOf(member).voters)}, and too few of them serve.`,
    remedy: 'Start the new voters first, or correct the server.N lines.',
  }
}

export function unlinkedReason(member: PeerId): StopReason {
  return {
    kind: 'down',
    member,
    text: `Member ${member} does not answer the leader's self-check.`,
    remedy: 'Check whether it is down or frozen, and whether its election port can be reached.',
  }
}

const DISK_REMEDY = 'Repair or enlarge that disk first.'

/** For a member with a `createProblem`. */
export function noNewFileReason(facts: EnsembleFacts, member: PeerId): StopReason {
  const fails =
    facts.rule.voters.length === 1
      ? 'could not write after a restart'
      : 'could not follow a new leader'
  const text = sentence(
    `${subjectOf(facts, member)} ${fails}: ${facts.check(member)?.createProblem}`,
  )
  return { kind: 'disk', member, text, remedy: DISK_REMEDY }
}

/** Why a voter can't make up for another one, or undefined if nothing is known against it. */
export function unfitReason(facts: EnsembleFacts, member: PeerId): StopReason | undefined {
  const name = subjectOf(facts, member)
  const { lostFiles, logProblem, createProblem } = facts.check(member) ?? {}
  if (lostFiles !== undefined) {
    const text = sentence(`${name} has lost files, and accepts no writes. ${lostFiles}`)
    return { kind: 'disk', member, text, remedy: 'Repair that member first.' }
  }
  if (facts.canLog(member) === false) {
    const text = sentence(`${name} cannot write: ${logProblem ?? 'its disk is nearly full'}`)
    return { kind: 'disk', member, text, remedy: DISK_REMEDY }
  }
  if (facts.serves(member) === false) {
    const text = `${name} does not ${facts.isSilent(member) ? 'answer' : 'serve'}.`
    const remedy = facts.mayServeUnseen(member)
      ? 'Start it if it is down. Otherwise ask again from a machine that can reach it.'
      : 'Start or repair it, and wait until it serves.'
    return { kind: 'down', member, text, remedy }
  }
  if (createProblem !== undefined) return noNewFileReason(facts, member)
  const behind = facts.behind(member)
  if (behind === 0) return undefined
  return {
    kind: 'behind',
    member,
    text: `${name} is ${formatCount(behind)} ${behind === 1 ? 'transaction' : 'transactions'} behind.`,
    remedy: 'Wait until it has caught up. If it stays behind, check its disk and its network.',
  }
}

/** Describes the connections that have failed, once for each caller and cause. */
export function connectionReasons(needed: readonly NeededConnection[]): readonly StopReason[] {
  const failed = needed.filter(({ reach }) => typeof reach === 'string')
  return failed.map(connection => {
    const { from, to, port, failure, isToMaster = false } = connection
    const alike = failed.filter(
      other => other.from === from && other.to === to && other.failure === failure,
    )
    const isGeneral = alike.some(other => other.port !== port)
    const said = isGeneral ? alike[0]! : connection
    const portName = isToMaster ? 'observerMasterPort' : `${port} port`
    const target = isGeneral ? `member ${to}` : `the ${portName} of member ${to}`
    return { kind: 'connection', member: from, peer: to, ...connectionTexts(said, target) }
  })
}

function connectionTexts(
  connection: NeededConnection,
  target: string,
): Pick<StopReason, 'text' | 'remedy'> {
  const { from, to, when, reach, failure, worksOtherwise } = connection
  if (hasOldAddress(connection)) {
    return {
      text: `Member ${from} still uses the old address of member ${to}.`,
      remedy:
        'A member reads the new address from its zoo.cfg when it restarts. Restart one at a time, each when `zk ok-to-stop ID` says yes.',
    }
  }
  if (when === 'afterRestart' && worksOtherwise) {
    return {
      text: `After a restart, member ${from} could not connect to ${target}: ${String(reach)}.`,
      remedy:
        remedyOfLinkFailure(failure) ??
        'The present addresses work, so check the server.N lines in its zoo.cfg. If a member is moving, start that one at its new address first.',
    }
  }
  return {
    text: `Member ${from} cannot open a new connection to ${target}: ${String(reach)}.`,
    remedy:
      remedyOfLinkFailure(failure) ??
      'Check the firewall and the addresses, for both ports of the server.N lines. If connections open and then hang, check any proxy and the MTU.',
  }
}

const REMEDIES: Readonly<Partial<Record<LinkFailure, string>>> = {
  tls: 'Renew the certificates, or correct the TLS settings. Running members load renewed files within seconds, unless sslQuorumReloadCertFiles is false.',
  sasl: "Check both members' JAAS files and SASL settings.",
  unresolved: 'Repair DNS, or correct the name in the server.N line.',
}

/** The remedy for a failed connection, if its cause is known. */
export function remedyOfLinkFailure(failure: LinkFailure | undefined): string | undefined {
  return failure && REMEDIES[failure]
}
