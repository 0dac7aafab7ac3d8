/** Turns an observation into the evidence for `judgeStops`, which says whether a voter may stop. */

import type { EnsembleEvidence, MemberEvidence } from '../../../lib/verdicts/ok-to-stop/facts.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { SelfCheck } from '../../../lib/wire/status/self-check.ts'
import {
  allMembers,
  type ObservedMember,
  type ObservedPod,
  type ObservedState,
} from '../../ports/observed.ts'
import { knownVoters, voterPods } from '../context.ts'

/** `startsAnew` says whether a voter's present start problems end with its pod. */
export function stopEvidence(
  observed: ObservedState,
  startsAnew: (id: PeerId) => boolean = () => false,
): EnsembleEvidence {
  const voters = knownVoters(observed).map(({ id }) => id)
  const members = voters.map(id => ({ ...evidenceOf(observed, id), startsAnew: startsAnew(id) }))
  return { membership: observed.committed, voters, members }
}

function evidenceOf(observed: ObservedState, id: PeerId): MemberEvidence {
  const member = voterOf(observed, id)
  if (member === undefined || (member.old === undefined && member.isTerminating)) {
    return { id, seen: 'none' }
  }
  const { answer, isReady } = member
  // A member that is ready but doesn't answer may just be busy, or closed to the operator.
  if (answer === undefined) {
    return isReady ? { id, check: heardCheck(observed, id) } : { id, seen: 'none' }
  }
  const seen = answer.role === 'looking' ? 'none' : answer.role
  return { id, seen, check: ownCheck(member) }
}

export function voterOf(observed: ObservedState, id: PeerId): ObservedMember | undefined {
  return allMembers(observed).find(each => each.id === id && (each.old ?? each.isVoter) !== false)
}

/** Whether Kubernetes shows the voter as present, so that its budget counts on it. */
export function looksHealthy(member: ObservedMember | undefined): boolean {
  return member?.isReady === true && (member.old !== undefined || !member.isTerminating)
}

export function ownCheck({ id, answer }: ObservedMember): SelfCheck | undefined {
  return answer?.checks?.find(check => check.id === id)
}

function heardCheck({ pods }: ObservedState, id: PeerId): SelfCheck | undefined {
  return pods.flatMap(({ answer }) => answer?.checks ?? []).find(check => check.id === id)
}

/** Whether the member says that its disk is full, hangs or is read-only. */
export function hasDiskFault(member: ObservedMember): boolean {
  const { logProblem, createProblem } = ownCheck(member) ?? {}
  return (logProblem ?? createProblem) !== undefined
}

/** Counts the new connections from and to a voter that fail. */
export function failedConnections(observed: ObservedState, { id }: ObservedMember): number {
  return voterPods(observed).flatMap(pod =>
    (ownCheck(pod)?.peers ?? [])
      .filter(({ now }) => typeof now.election === 'string' || typeof now.quorum === 'string')
      .filter(peer => pod.id === id || peer.id === id),
  ).length
}

/** Keeps the voters that are fittest to lead: by their connections, and then by their disks. */
export function fittestToLead(
  observed: ObservedState,
  pods: readonly ObservedPod[],
): readonly ObservedPod[] {
  const flaws = (pod: ObservedPod): number =>
    2 * failedConnections(observed, pod) + Number(hasDiskFault(pod))
  const fewest = Math.min(...pods.map(flaws))
  return pods.filter(pod => flaws(pod) === fewest)
}
