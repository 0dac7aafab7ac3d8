/** The interfaces through which the pipeline uses the rest of the member. */
import type { Audit } from '../../lib/base/audit.ts'
import type { Clock, EventLoop, Log, Random, Timers } from '../../lib/base/ports.ts'
import type { Pieces, Slices } from '../../lib/base/slices.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { Session } from '../sessions/tracker.ts'
import type { SystemMemory } from './memory/system-memory.ts'
import type { WriteRequest } from './request.ts'
import type { EnsembleState } from './write-checks.ts'

/**
 * Makes transactions durable and committed, and reports that through `deliver` or `deliverEntry`
 * (`commit.ts`).
 */
export interface Proposals {
  /** Takes a transaction, in the order of zxids; returns the size of its log entry in bytes. */
  propose(request: WriteRequest, config?: Membership): number
  /** Starts writing, at the end of a `Pipeline.turn`. */
  flush(): void
}

/** Connects a learner to its leader, and a leader to its learners. */
export interface EnsemblePort {
  /**
   * Reports that this member's tree differs from the leader's after one of the leader's
   * transactions.
   */
  onWrongTree(): void
  /** Sends a REQUEST or REVALIDATE to the leader. The packet is dropped if there is no leader. */
  forward(packet: QuorumPacket): void
  /** Returns the state of the ensemble that a reconfig needs. */
  state(): EnsembleState
  /**
   * On the leader, whether a silent session may expire, because no learner can still be serving its
   * client.
   */
  mayExpire(session: Session, nowMs: number): boolean
  /** Whether no quorum has confirmed the leader lately, so that a new leader may already exist. */
  readonly isLeaseOverdue?: boolean
  /**
   * True once the member has given up waiting for a lease. Until then, new clients are accepted and
   * wait for the lease, like the connected ones.
   */
  readonly isWithoutLease?: boolean
  /** On the leader, sends an answer to a learner. */
  answer(link: number, packet: QuorumPacket): void
  /**
   * On the leader, asks a quorum to confirm a sync. `link` is undefined for the leader's own
   * clients.
   */
  sync(token: number, link: number | undefined): void
}

/** The result for a four-letter word whose argument has not arrived yet. */
export const ARGUMENT_MISSING = 'argument missing'

export type WordAnswer = Pieces | typeof ARGUMENT_MISSING

export interface PipelinePorts {
  readonly ensemble?: EnsemblePort
  readonly clock: Clock
  readonly timers: Pick<Timers, 'after'>
  /**
   * The event loop whose time the clients share. Without it, requests count as taking no time, so
   * no connection has to wait for its turn in the `FairQueue`.
   */
  readonly loop?: EventLoop
  readonly random: Random
  readonly log: Log
  readonly audit?: Audit
  readonly memory: SystemMemory
  /**
   * Returns the answer to a four-letter word, or undefined if there is no such word. `argument` is
   * the number after the word, undefined until it arrives.
   */
  readonly fourLetterWord: (word: string, argument: bigint | undefined) => WordAnswer | undefined
  /** Runs long answers to monitoring and administrators in slices, between other work. */
  readonly slices: Slices
}
