/**
 * Builds the view of the ensemble that admin commands and monitoring show. The data comes from this
 * member's consensus state.
 */
import { findMember, type Member, printMembership } from '../../lib/wire/config-string.ts'
import type { StayOutKind } from '../../lib/wire/status/failure-kinds.ts'
import type { QuorumConfig } from '../config/config.ts'
import type { Ensemble } from '../member/ensemble.ts'
import type { AdminQuestion } from '../zab/disks/survey.ts'
import type { PeerDescription } from '../zab/peer-description.ts'
import { possibleSuccessors } from './hand-over.ts'
import type { LeaderView, MemberView, QuorumView, ZabPhase } from './view.ts'

const STAY_OUT_KINDS: Readonly<Record<AdminQuestion['kind'], StayOutKind>> = {
  'stays out': 'staysOut',
  'histories conflict': 'historiesConflict',
  'data is lost': 'dataLost',
  'id is in use': 'idInUse',
}

export function quorumView(
  quorum: QuorumConfig,
  ensemble: Ensemble,
  pendingSyncs: number,
  nowMs: number,
): QuorumView {
  const peer = ensemble.describe()
  const roleForMs = nowMs - ensemble.roleSinceMs
  const { committedConfig } = peer
  const leader = peer.leader === undefined ? undefined : findMember(committedConfig, peer.leader)
  return {
    peerId: peer.id,
    role: peer.role,
    phase: zabPhase(peer),
    initLimit: quorum.initLimitTicks,
    syncLimit: quorum.syncLimitTicks,
    isObserverByConfiguration: quorum.role === 'observer',
    membership: printMembership(committedConfig),
    lastSeenVersion: peer.lastSeenConfig.version,
    members: committedConfig.members.map(memberView),
    leaderId: peer.leader,
    leaderAddress: leader && [...new Set(leader.addresses.map(({ host }) => host))].join('|'),
    isAppointed: peer.isAppointed,
    epoch: peer.epoch,
    observerMasterId: peer.role === 'observing' ? (peer.observerMaster ?? peer.leader) : undefined,
    refusal: peer.question?.text,
    refusalCause: peer.question?.cause,
    refusalKind: peer.question && STAY_OUT_KINDS[peer.question.kind],
    joinProblem: peer.question === undefined ? ensemble.join.problem : undefined,
    roleLosses: ensemble.join.roles,
    awaitsDecision: peer.question !== undefined && peer.question.kind !== 'id is in use',
    split: peer.split,
    splitCause: peer.splitCause,
    isChosen: peer.isChosen,
    isTreeWrong: peer.isTreeWrong,
    recoveryRefusal: ensemble.admin.recoveryRefusal([peer.id]),
    leader: peer.role === 'leading' ? leaderView(peer, pendingSyncs, roleForMs) : undefined,
    observers: ensemble.observers(),
  }
}

function memberView(member: Member): MemberView {
  return {
    id: member.id,
    isParticipant: member.role === 'participant',
    quorumAddresses: member.addresses.map(({ host, quorumPort }) => ({ host, port: quorumPort })),
    electionAddresses: member.addresses.map(({ host, electionPort }) => ({
      host,
      port: electionPort,
    })),
    clientAddress: member.clientAddress,
  }
}

function leaderView(peer: PeerDescription, pendingSyncs: number, roleForMs: number): LeaderView {
  const synced = peer.learners.filter(learner => learner.isSynced)
  const followers = synced.filter(learner => !learner.isObserver)
  const voters = possibleSuccessors(peer)
  return {
    learners: peer.learners.length,
    syncedFollowers: voters.length,
    syncedNonVotingFollowers: followers.length - voters.length,
    syncedObservers: synced.length - followers.length,
    pendingSyncs,
    uptimeMs: Math.floor(roleForMs),
  }
}

function zabPhase(peer: PeerDescription): ZabPhase {
  switch (peer.phase) {
    case 'stopped':
    case 'settling':
    case 'looking':
      return 'election'
    case 'discovery':
    case 'accepting':
    case 'promises':
    case 'connecting':
    case 'registered':
    case 'promising':
    case 'promised':
      return 'discovery'
    case 'entering':
    case 'synchronisation':
    case 'syncing':
    case 'logging':
    case 'acked':
    case 'delivering':
      return 'synchronization'
    case 'established':
    case 'handingOver':
    case 'serving':
      return 'broadcast'
  }
}
