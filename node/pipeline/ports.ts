/** The interfaces through which the pipeline uses the rest of the member. */
import type { AuditRecorder } from '../../lib/base/audit.ts'
import type { Clock, EventLoop, Log, Random, Timers } from '../../lib/base/ports.ts'
import type { TextPieces, TimeSlicer } from '../../lib/base/time-slicer.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import type { SessionId } from '../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { PasswordStage } from '../sessions/password-rule.ts'
import type { Session } from '../sessions/tracker.ts'
import type { SystemMemory } from './memory/system-memory.ts'
import type { WriteRequest } from './requests/request.ts'
import type { EnsembleState } from './writes/write-checks.ts'

/**
 * Logs and commits transactions. Each committed transaction is reported through `deliverUpTo` or
 * `deliverEntry` (`commit.ts`).
 */
export interface ProposalPort {
  /**
   * Proposes a transaction, and returns the size of its log entry in bytes. Transactions must be
   * passed in zxid order.
   */
  propose(request: WriteRequest, config?: Membership): number
  /** Starts writing the proposed transactions. It is called at the end of a `Pipeline.cycle`. */
  flush(): void
}

/** Connects a learner to its leader, and a leader to its learners. */
export interface EnsemblePort {
  /**
   * Reports that this member's tree differs from the leader's tree, because their digests don't
   * match.
   */
  onWrongTree(): void
  /** Sends a REQUEST or REVALIDATE to the leader. The packet is dropped if there is no leader. */
  forward(packet: QuorumPacket): void
  /** Returns the state of the ensemble that a reconfig needs. */
  state(): EnsembleState
  /**
   * Checks whether the leader may expire a session whose client has gone silent. It may do so only
   * if no learner can still be serving that client.
   */
  mayExpire(session: Session, nowMs: number): boolean
  /**
   * True if no quorum has confirmed the leader recently, which means that a new leader may already
   * exist.
   */
  readonly isLeaseOverdue?: boolean
  /**
   * A member may serve clients only while it has a lease, which is a time-limited permission from
   * its leader. This is true if the member has given up waiting for a lease, and therefore refuses
   * new clients. Until it gives up, it accepts new clients, and they wait like the connected ones.
   */
  readonly isWithoutLease?: boolean
  /** On the leader, sends an answer to a learner. */
  answer(link: number, packet: QuorumPacket): void
  /**
   * Asks a quorum to confirm a sync. Only the leader calls this. `link` is undefined if the sync
   * comes from one of the leader's own clients.
   */
  sync(token: number, link: number | undefined): void
}

/** The result for a four-letter word whose argument has not arrived yet. */
export const ARGUMENT_MISSING = 'argument missing'

export type FourLetterAnswer = TextPieces | typeof ARGUMENT_MISSING

/** Gives out and checks the passwords of sessions. */
export interface PasswordPort {
  readonly stage: PasswordStage
  of(id: SessionId): Uint8Array
  matches(id: SessionId, given: Uint8Array): boolean
}

export interface PipelinePorts {
  readonly passwords: PasswordPort
  readonly ensemble?: EnsemblePort
  readonly clock: Clock
  readonly timers: Pick<Timers, 'after'>
  /**
   * The event loop, whose time the `FairQueue` divides among the clients. If this field is
   * undefined, requests count as taking no time, so no connection ever has to wait in that queue.
   */
  readonly loop?: EventLoop
  readonly random: Random
  readonly log: Log
  readonly audit?: AuditRecorder
  readonly memory: SystemMemory
  /**
   * Returns the answer to a four-letter word, or undefined if there is no such word. `argument` is
   * the number that follows the word. It is undefined if that number hasn't arrived yet.
   */
  readonly fourLetterWord: (
    word: string,
    argument: bigint | undefined,
  ) => FourLetterAnswer | undefined
  /** Whether the whitelist allows a four-letter word. */
  readonly allowsWord?: (word: string) => boolean
  /**
   * Produces long answers, such as those for monitoring tools and administrators, a slice at a time
   * between other work.
   */
  readonly slices: TimeSlicer
}
