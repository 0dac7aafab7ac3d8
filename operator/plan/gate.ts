/**
 * The gate is the check that the operator makes before every change of the ensemble. The gate is
 * "open", and allows a change, if the ensemble is settled: it has a stable leader and its voters
 * are in sync. The check uses fresh answers from the members, because a pod that is ready may still
 * lack transactions.
 */

import { DEFAULT_TIMES, PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import {
  isSameMembership,
  type Membership,
  parseMembership,
  votersOf,
} from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { MemberAnswer } from '../ports/ensemble-api.ts'
import { isBehind } from '../ports/lag.ts'
import type { ObservedMember } from '../ports/observed.ts'
import { allMembers, type ObservedPod, type ObservedState } from '../ports/observed.ts'
import { ageMs, isFresh, lastCondition } from './clocks.ts'
import { splitBrainText } from './recovery/split-brain.ts'
import { podNameOf } from './status/pod-names.ts'

export interface OpenGate {
  readonly isSettled: true
  readonly leader: Leader
  readonly committed: Membership
  readonly voters: readonly PeerId[]
}

export type ChangeGate = OpenGate | { readonly isSettled: false; readonly message: string }

/** A member that says that it is the leader. */
export type Leader = ObservedMember & {
  readonly address: string
  readonly answer: MemberAnswer
}

export type LeadingPod = Leader & ObservedPod

/** No change is made until a new leader has led for this many ticks. */
const LEADER_TICKS = 3

const NONE: ReadonlySet<PeerId> = new Set()

/**
 * Checks whether the ensemble is settled, meaning that it has a stable leader and its voters are in
 * sync. The members in `without` are known to be lost, and are left out of the check.
 * Those in `lagging` need not have caught up.
 */
export function checkChangeGate(
  observed: ObservedState,
  without: ReadonlySet<PeerId> = NONE,
  lagging: ReadonlySet<PeerId> = NONE,
): ChangeGate {
  const { committed } = observed
  const split = splitBrainText(observed)
  if (split !== undefined) return closed(split)
  const leader = servingLeader(observed)
  if (leader === undefined) return closed(noLeaderReason(observed))
  if (committed === undefined) return closed(`the configuration of ${leader.name} is unknown`)
  const { lastSeenConfig = committed.version } = leader.answer
  if (lastSeenConfig > committed.version) {
    return closed(`${leader.name} has a reconfiguration in progress`)
  }
  const voters = votersOf(committed).map(each => each.id)
  for (const id of voters) {
    if (without.has(id)) continue
    const message = unsettledReason(observed, id, leader, committed, lagging.has(id))
    if (message !== undefined) return closed(message)
  }
  const others = voters.filter(id => id !== leader.id && !without.has(id)).length
  const synced = syncedFollowers(observed, leader)
  if (synced === undefined) return closed(`${leader.name} does not report its followers`)
  if (synced < others) {
    return closed(`${synced} of ${others} followers are synced with ${leader.name}`)
  }
  const settledMs = LEADER_TICKS * tickMs(observed)
  if ((leader.answer.leader?.leadingForMs ?? settledMs) < settledMs) {
    return closed(`${leader.name} has been the leader for less than ${settledMs / 1000} s`)
  }
  if (1 + others < quorumSize(voters.length)) {
    return closed(`${1 + others} of ${voters.length} voters are present, which is not a quorum`)
  }
  return { isSettled: true, leader, committed, voters }
}

/**
 * Returns the serving leader, or undefined if there is none or more than one. A leader that the
 * voters of the committed configuration didn't elect (a "stray" leader) is ignored.
 */
export function servingLeader(observed: ObservedState): Leader | undefined {
  const found = allMembers(observed).flatMap(pod => {
    const { answer, address } = pod
    if (observed.split?.some(({ name, isStray }) => isStray && name === pod.name)) return []
    return answer?.role === 'leader' && answer.isServing && address !== undefined
      ? [{ ...pod, answer, address }]
      : []
  })
  return found.length === 1 ? found[0] : undefined
}

/**
 * Returns how many voters are in sync with the leader. During a migration, the leader may belong to
 * the old ensemble, and may not answer `mntr`. In that case, this function counts the voters that
 * report the role `follower`. That estimate is good enough, because the old leader checks its
 * followers itself before it accepts a reconfiguration.
 */
export function syncedFollowers(
  observed: ObservedState,
  { old, answer }: Leader,
): number | undefined {
  if (old === undefined) return answer.leader?.syncedFollowers
  const following = allMembers(observed).filter(each => each.answer?.role === 'follower')
  const voters = observed.committed && votersOf(observed.committed)
  return voters?.filter(({ id }) => following.some(each => each.id === id)).length
}

export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/**
 * Returns an explanation if the operator can't reach any voter, although some voter pods are ready
 * and therefore serve clients.
 */
export function unreachableReason({ pods }: ObservedState): string | undefined {
  const voters = pods.filter(pod => pod.isVoter)
  const isClosed = voters.some(pod => pod.isReady) && voters.every(pod => pod.answer === undefined)
  if (!isClosed) return undefined
  const ports = `${PORTS.admin} and ${PORTS.client}`
  const who = 'members are ready, but none answers the operator'
  return `${who}: a NetworkPolicy or a service mesh may block the ports ${ports}, or nodes lack CPU`
}

/**
 * Returns an explanation if the operator can't tell whether there is a leader. That happens when no
 * member says that it is the leader, but a member that didn't answer might be.
 */
export function unknownLeaderReason(observed: ObservedState): string | undefined {
  const voters = allMembers(observed).filter(each => each.old !== undefined || each.isVoter)
  if (voters.some(({ answer }) => answer?.role === 'leader')) return undefined
  const silent = voters.filter(({ answer }) => answer === undefined)
  const isFollowed = voters.some(({ answer }) => answer?.role === 'follower' && answer.isServing)
  const areQuorum = silent.filter(each => each.isReady).length >= quorumSize(voters.length)
  const names = silent.map(each => each.name).join(', ')
  const mayLead = silent.length > 0 && (isFollowed || areQuorum)
  const unknown = mayLead ? `the leader is unknown: ${names} did not answer in time` : undefined
  return unreachableReason(observed) ?? unknown
}

export const HANDING_OVER = {
  reason: 'HandingOver',
  message: 'the leader is handing over to another voter',
} as const

/** A hand-over takes less than a second. After this time it has failed. */
const HAND_OVER_MS = 10_000

/**
 * Whether the ensemble has no leader only because the last one is handing over, either at the
 * operator's request or because its pod is stopping.
 */
export function isHandingOver(observed: ObservedState): boolean {
  const pods = observed.pods.filter(pod => pod.isVoter)
  const staying = pods.filter(pod => pod.answer !== undefined && !pod.isTerminating)
  if (staying.length < quorumSize(observed.cluster.status.voters ?? 0)) return false
  const before = lastCondition(observed, 'QuorumAvailable')
  if (before?.reason === HANDING_OVER.reason) return ageMs(observed, before) < HAND_OVER_MS
  if (before?.status !== 'True') return false
  const leader = pods.find(pod => pod.name === observed.cluster.status.leader)
  return lastCondition(observed, 'Ready')?.reason === 'PassLead' || leader?.isTerminating === true
}

function noLeaderReason(observed: ObservedState): string {
  const unreachable = unknownLeaderReason(observed)
  if (unreachable !== undefined) return unreachable
  const leaders = allMembers(observed).filter(pod => pod.answer?.role === 'leader')
  if (leaders.length > 1)
    return `${leaders.map(pod => pod.name).join(' and ')} both claim to be the leader`
  return isHandingOver(observed) ? HANDING_OVER.message : 'there is no leader'
}

function unsettledReason(
  observed: ObservedState,
  id: PeerId,
  leader: Leader,
  committed: Membership,
  mayLag: boolean,
): string | undefined {
  const pod = allMembers(observed).find(
    each => (each.old !== undefined || each.isVoter) && each.id === id,
  )
  if (pod === undefined) return `the pod ${podNameOf(observed, id)} is missing`
  if (pod.old === undefined && pod.isTerminating)
    return `${pod.name} is stopping${problemSuffix(pod)}`
  const { answer } = pod
  if (answer === undefined) return `${pod.name} does not answer${problemSuffix(pod)}`
  if (!answer.isServing) return `${pod.name} is not serving clients yet`
  if (!pod.isReady) return `${pod.name} is not ready`
  if (!answer.isVoting) return `${pod.name} has not committed a configuration in which it votes yet`
  if (!mayLag && isBehind(answer, leader.answer)) {
    return `${pod.name} is still catching up with ${leader.name}`
  }
  if (!hasSame(answer.membership, committed)) {
    return `${pod.name} has not committed the configuration of ${leader.name} yet`
  }
  const { minReadySeconds } = observed.cluster.spec.update
  return pod.old === undefined && isFresh(observed, pod)
    ? `${pod.name} has been ready for less than ${minReadySeconds} s`
    : undefined
}

function hasSame(text: string | undefined, committed: Membership): boolean {
  return text !== undefined && isSameMembership(parseMembership(text, true), committed)
}

/** Why a pod isn't running, as a suffix that starts with a colon. */
export function problemSuffix(pod: ObservedMember): string {
  return pod.problem === undefined ? '' : `: ${pod.problem}`
}

function tickMs(observed: ObservedState): number {
  const { tickTime } = DEFAULT_TIMES
  const configured = Number(observed.cluster.spec.config['tickTime'] ?? tickTime)
  return Number.isFinite(configured) && configured > 0 ? configured : tickTime
}

function closed(message: string): ChangeGate {
  return { isSettled: false, message }
}
