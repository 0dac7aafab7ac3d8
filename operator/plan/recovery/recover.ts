/**
 * Carries out `spec.recover`. With that field, an administrator chooses whose data to keep when the
 * members can't decide.
 *
 * The field must contain a token from the status. The token is a hash of the state of the disks, so
 * the operator never acts on a decision that was made about a different state. A recovery gives the
 * chosen member a new ensemble id, which changes the token. `spec.recover` then no longer matches.
 * The operator therefore needs no record of past recoveries, and can safely crash at any time.
 */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { hex, type PeerId } from '../../../lib/wire/ids.ts'
import { contentHash } from '../../api/manifest.ts'
import type { RecoveryStatus } from '../../api/types.ts'
import { voterName } from '../../desired/names.ts'
import { goneMembers, reachedStage } from '../../migration/progress.ts'
import { oldMembersRemedy } from '../../migration/split-remedy.ts'
import type { DiskAnswer } from '../../ports/ensemble-api.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import {
  hasClaims,
  hasOldVoters,
  isInitialized,
  joinWithAnd,
  knownVoters,
  type PlanRule,
  refusedStep,
  voterPods,
} from '../context.ts'
import { quorumSize, servingLeader } from '../gate.ts'
import { isClaimUnmarked, lostDisksText } from '../voters/repair.ts'
import { splitBrainText, TWO_ENSEMBLES_REASON } from './split-brain.ts'

/** The pod of a voter that has reported what its disk holds. */
interface Candidate extends ObservedPod {
  readonly address: string
  readonly disk: DiskAnswer
}

export const applyRequestedRecovery: PlanRule = ({ observed }) => {
  const asked = observed.cluster.spec.recover
  const all = candidates(observed)
  if (asked === undefined || all.length === 0 || asked.token !== tokenOf(observed)) return undefined
  const named = all.find(pod => pod.name === asked.member)
  if (named === undefined) return undefined
  // If the member that `spec.recover` names is serving, use the data of its leader instead. A
  // follower may lack the newest acknowledged writes.
  const member = isServing(named)
    ? all.find(pod => pod.answer?.role === 'leader' && hasSameHistory(pod, named))
    : named
  if (member === undefined) return undefined
  const voters = isServing(member) ? undefined : votersAfter(member, all)
  const left = voters === undefined ? '' : `; voters that remain: ${voters.length}`
  const message = `spec.recover: the ensemble continues with the data of ${diskText(named)}${left}`
  return { step: 'recover', member, voters, token: member.disk.token, message }
}

/**
 * Returns the voters that remain after a recovery, or undefined if the voters don't change. A voter
 * remains only if it is running and has data. That way, the recovered ensemble has a quorum at
 * once. The other members rejoin later, one by one.
 */
function votersAfter(member: Candidate, all: readonly Candidate[]): readonly PeerId[] | undefined {
  const { voters } = member.disk
  const present = all
    .filter(({ id, disk }) => id === member.id || (voters.includes(id) && disk.zxid > 0n))
    .map(pod => pod.id)
  return voters.includes(member.id) && present.length === voters.length ? undefined : present
}

/**
 * Blocks all changes while the members are split into two ensembles. No member is restarted or
 * removed, because it may hold the data that the administrator will choose.
 */
export const haltDuringSplitBrain: PlanRule = ({ observed }) => {
  const message = splitDecision(observed)
  return message === undefined ? undefined : refusedStep(TWO_ENSEMBLES_REASON, message)
}

/**
 * Describes how the members have split into two ensembles, and what to do about it. Returns
 * undefined if there is no split.
 */
export function splitDecision(observed: ObservedState): string | undefined {
  const what = splitBrainText(observed)
  if (what === undefined) return undefined
  const remedy = oldMembersRemedy(observed)
  return remedy === undefined ? `${what}; ${choiceText(observed)}` : `${what}. ${remedy}`
}

/**
 * Waits for an administrator's decision. This rule comes after the rules for repairs that the
 * operator can make by itself.
 */
export const awaitDecision: PlanRule = ({ observed }) => {
  const decision = neededDecision(observed)
  return decision && refusedStep(decision.reason, decision.message)
}

interface Decision {
  readonly reason: 'HistoriesDiffer' | 'QuorumLost' | 'WrongDisk'
  readonly message: string
}

/**
 * Returns the decision that an administrator has to make about whose data to keep. Returns
 * undefined if the ensemble serves clients, or will do so as soon as its members run.
 */
export function neededDecision(observed: ObservedState): Decision | undefined {
  if (!canRecover(observed)) return undefined
  if (servingLeader(observed) !== undefined) {
    const out = candidates(observed).filter(pod => pod.disk.isConflict)
    if (out.length === 0) return undefined
    const what = `the ensemble lacks data of ${joinWithAnd(out.map(pod => pod.name))}`
    return { reason: 'WrongDisk', message: `${what}; ${choiceText(observed)}` }
  }
  const lost = lostQuorum(observed)
  if (lost !== undefined) {
    return {
      reason: 'QuorumLost',
      message: `${lost}, which leaves no quorum; ${choiceText(observed)}`,
    }
  }
  if (!candidates(observed).some(pod => pod.disk.isConflict)) return undefined
  const what = 'the disks differ, and the voters cannot know which is right'
  return { reason: 'HistoriesDiffer', message: `${what}; ${choiceText(observed)}` }
}

/**
 * Returns a message that names the voters that have lost their disks. Returns undefined if the
 * remaining voters are still a quorum.
 */
function lostQuorum(observed: ObservedState): string | undefined {
  if (!hasClaims(observed)) return undefined
  // After a recovery, take the list of voters from the disk of the member whose data was chosen.
  // The list in the ConfigMap still names the former voters. It isn't updated until a leader is
  // serving.
  const [recovered] = candidates(observed)
    .filter(({ disk }) => disk.epochRecovered > 0)
    .toSorted((a, b) => b.disk.epochRecovered - a.disk.epochRecovered)
  const voters = recovered?.disk.voters ?? knownVoters(observed).map(member => member.id)
  const lost = voters.filter(id => {
    const claims = observed.claims.filter(claim => claim.id === id)
    return claims.length === 0 || claims.some(isClaimUnmarked)
  })
  // `voters` is empty if the ZkCluster was recreated with existing disks, and the operator doesn't
  // know its voters yet. That doesn't mean that the quorum is lost.
  if (voters.length === 0 || voters.length - lost.length >= quorumSize(voters.length))
    return undefined
  if (hasOldVoters(observed)) return 'the old voters are gone'
  return lostDisksText(lost.map(id => ({ name: voterName(observed.cluster, id) })))
}

/** Lists each distinct version of the data, with the command that chooses it. */
function choiceText(observed: ObservedState): string {
  const all = candidates(observed)
  const choices = all
    .filter(pod => all.find(each => hasSameHistory(pod, each)) === pod)
    .map(pod => `to keep the data of ${diskText(pod)}: ${commandFor(observed, pod)}`)
  return [ignoreReason(observed) ?? [], choices, 'see docs/troubleshooting/quorum-lost.md']
    .flat()
    .join('; ')
}

/**
 * Checks whether two members have the same transaction history. If both are serving, their zxids
 * aren't compared. Within one ensemble, such zxids differ only because of writes that are still in
 * flight.
 */
function hasSameHistory(a: Candidate, b: Candidate): boolean {
  return historyOf(a) === historyOf(b)
}

function historyOf(pod: Candidate): string {
  const { ensembleId, epochRecovered, voters } = pod.disk
  const end = isServing(pod)
    ? `serves ${voters.toSorted((a, b) => a - b).join()}`
    : zxidText(pod.disk)
  return `${ensembleId} ${epochRecovered} ${end}`
}

function ignoreReason(observed: ObservedState): string | undefined {
  const asked = observed.cluster.spec.recover
  if (asked === undefined) return undefined
  const all = candidates(observed).map(pod => pod.name)
  if (asked.token !== tokenOf(observed)) return 'spec.recover has an outdated token and is ignored'
  if (all.includes(asked.member)) return undefined
  return `spec.recover names ${asked.member}, expected a voter that answers: ${all.join(', ')}`
}

/** The status of a recovery, or undefined while the ensemble serves with all its members. */
export function recoveryStatus(observed: ObservedState): RecoveryStatus | undefined {
  const disks = candidates(observed).map(pod => ({
    member: pod.name,
    serving: isServing(pod),
    znodes: pod.disk.znodes,
    zxid: zxidText(pod.disk),
    ...omitUndefined({ lastWrite: pod.disk.lastWrite }),
    command: commandFor(observed, pod),
  }))
  return disks.length === 0 ? undefined : { token: tokenOf(observed), disks }
}

/**
 * Checks whether a recovery is possible. During a migration, it is impossible while members of the
 * old ensemble vote or lead, because a recovery would have to consider their disks too.
 */
function canRecover(observed: ObservedState): boolean {
  const { migration } = observed
  if (!isInitialized(observed) || oldMembersRemedy(observed) !== undefined) return false
  if (migration === undefined || !hasOldVoters(observed)) return true
  const areGone =
    goneMembers(observed, migration).size === migration.members.length &&
    migration.old.secretProblem === undefined &&
    migration.old.servers.every(({ state }) => state === undefined)
  return (
    areGone && reachedStage(observed, migration) === 'Switching' && !observed.pods.some(isServing)
  )
}

function candidates(observed: ObservedState): readonly Candidate[] {
  if (!canRecover(observed)) return []
  return voterPods(observed).filter(
    (pod): pod is Candidate => pod.disk !== undefined && pod.address !== undefined,
  )
}

/**
 * Computes the token for `spec.recover`. Writes to a serving ensemble don't change the token. The
 * token starts with a letter, so that YAML doesn't read it as a number.
 *
 * An old `spec.recover` must never trigger a second recovery. A hash of the disks isn't enough to
 * prevent that, because the disks may later look the same again. For example, absent members may
 * come back, serve for a while, and leave again. So the token ends with the ZkCluster's
 * `metadata.generation`, taken when the token first appears in the status. Setting `spec.recover`
 * raises the generation, so every later token differs from the one that was used.
 */
function tokenOf(observed: ObservedState): string {
  const { meta, status } = observed.cluster
  const disks = candidates(observed).map(pod => [pod.id, historyOf(pod)])
  const start = `t${contentHash({ cluster: meta.uid, disks })}-`
  const offered = status.recovery?.token
  return offered?.startsWith(start) === true ? offered : `${start}${meta.generation}`
}

function commandFor(observed: ObservedState, { name: member }: Candidate): string {
  const { name, namespace } = observed.cluster.meta
  const patch = JSON.stringify({ spec: { recover: { member, token: tokenOf(observed) } } })
  return `kubectl -n ${namespace} patch zkcluster ${name} --type=merge -p '${patch}'`
}

function diskText(pod: Candidate): string {
  const { znodes, lastWrite } = pod.disk
  const facts = [
    `${znodes} znodes`,
    `zxid ${zxidText(pod.disk)}`,
    `last write ${lastWrite ?? 'none'}`,
  ]
  return `${pod.name} (${isServing(pod) ? 'serves, ' : ''}${facts.join(', ')})`
}

function zxidText({ zxid }: DiskAnswer): string {
  return hex(zxid < 0n ? 0n : zxid)
}

function isServing({ answer }: ObservedPod): boolean {
  return answer?.isServing === true
}
