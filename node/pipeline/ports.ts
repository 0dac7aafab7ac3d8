/** What a pipeline needs of the member around it. */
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
  /** The turn is over: start writing. */
  flush(): void
}

/** Connects a learner to its leader, and a leader to its learners. */
export interface EnsemblePort {
  /** After a transaction of the leader, the tree here differs from the leader's. */
  onWrongTree(): void
  /** REQUEST or REVALIDATE for the leader; dropped when there is none. */
  forward(packet: QuorumPacket): void
  /** What a reconfig needs to know. */
  state(): EnsembleState
  /** Leader: whether no learner can still serve the client of this silent session. */
  mayExpire(session: Session, nowMs: number): boolean
  /** Whether no quorum has confirmed the leader lately, so that it may have a successor. */
  readonly isLeaseOverdue?: boolean
  /** The member has waited in vain for a lease. Until then, new clients wait with the others. */
  readonly isWithoutLease?: boolean
  /** Leader: an answer to a learner. */
  answer(link: number, packet: QuorumPacket): void
  /** Leader: a sync of its own client (no link) or of a learner's client. */
  sync(token: number, link: number | undefined): void
}

/** The answer depends on a number that has not arrived yet. */
export const ARGUMENT_MISSING = 'argument missing'

export type WordAnswer = Pieces | typeof ARGUMENT_MISSING

export interface PipelinePorts {
  readonly ensemble?: EnsemblePort
  readonly clock: Clock
  readonly timers: Pick<Timers, 'after'>
  /** Absent: requests take no time, so none waits for its turn. */
  readonly loop?: EventLoop
  readonly random: Random
  readonly log: Log
  readonly audit?: Audit
  readonly memory: SystemMemory
  /**
   * The answer to a four-letter word; undefined: no such word. `argument` is the number after the
   * word, undefined until it arrives.
   */
  readonly fourLetterWord: (word: string, argument: bigint | undefined) => WordAnswer | undefined
  /** Shares out the time for answers to monitoring and administrators. */
  readonly slices: Slices
}
