/** A description of the member's state, for example for four-letter words, metrics and tests. */
import type { Membership } from '../../lib/wire/config-string.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { AdminQuestion } from './disks/survey.ts'
import type { Role } from './effects.ts'
import type { LearnerPhase } from './following/learner-phase.ts'
import type { LinkId } from './inputs.ts'
import type { LeaderPhase } from './leading/leader-phase.ts'

export interface PeerDescription {
  readonly id: PeerId
  readonly role: Role
  readonly phase: 'stopped' | 'settling' | 'looking' | LeaderPhase | LearnerPhase
  readonly leader: PeerId | undefined
  /** True if the previous leader appointed this one, in a hand-over or a reconfiguration. */
  readonly isAppointed: boolean
  readonly isServing: boolean
  /**
   * The epoch in which this member leads, follows or observes. It is -1 until that role is
   * established.
   */
  readonly epoch: number
  readonly acceptedEpoch: number
  readonly currentEpoch: number
  readonly round: bigint
  readonly lastLogged: Zxid
  readonly delivered: Zxid
  readonly committedConfig: Membership
  readonly lastSeenConfig: Membership
  /**
   * True if another member has reported a change of the voters, but this member's own transactions
   * don't confirm that change yet (see the class `MembershipTracker`).
   */
  readonly hasUnprovenVoters: boolean
  /** The id of the ensemble that the data belongs to, or 0 if none is known. */
  readonly ensembleId: bigint
  /**
   * True if the log has lost transactions that this member had acknowledged. It stays true until a
   * leader has sent those transactions again.
   */
  readonly hasHole: boolean
  /** True if the tree has failed its digest, and nothing has replaced it yet. */
  readonly isTreeWrong: boolean
  /**
   * Set if this member is waiting for an administrator. It gives the reason, and what the
   * administrator can do.
   */
  readonly question: AdminQuestion | undefined
  /**
   * Set if this member and a second ensemble are both serving clients (a split brain). The text
   * tells the administrator what to do.
   */
  readonly split: string | undefined
  /** `split` without its advice. */
  readonly splitCause?: string | undefined
  /**
   * Whether an administrator has chosen this member's data with `zk recover`, and no leader has
   * been established with that data yet.
   */
  readonly isChosen: boolean
  /** The voter that serves this observer in the leader's place. */
  readonly observerMaster: PeerId | undefined
  /** Learners of a leader, or observers of an observer master. */
  readonly learners: readonly LearnerDescription[]
}

export interface LearnerDescription {
  readonly link: LinkId
  readonly id: PeerId
  readonly isObserver: boolean
  readonly isSynced: boolean
  /** Whether the learner's disk has free space. Undefined until it has answered a ping. */
  readonly hasSpace: boolean | undefined
  /** The newest transaction that the learner has acknowledged, or got in its synchronisation. */
  readonly acked: Zxid
}
