/** What a leader knows about one learner. There is exactly one such record for each link. */
import { invariant } from '../../../lib/base/invariant.ts'
import { NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { PacketType, type QuorumPacket, readLearnerInfo } from '../../../lib/wire/records/quorum.ts'
import type { LinkId } from '../inputs.ts'
import { SilenceCounter } from '../silence-counter.ts'

export type LearnerHandlePhase =
  /** The learner has connected, but sent nothing. */
  | 'connected'
  /**
   * FOLLOWERINFO or OBSERVERINFO has arrived. The learner is waiting for LEADERINFO, which carries
   * the new epoch.
   */
  | 'registered'
  /** LEADERINFO is sent. */
  | 'offered'
  /** ACKEPOCH has arrived, and the learner waits until the leader's own currentEpoch is durable. */
  | 'promised'
  /** History is being sent, a slice at a time. */
  | 'catchingUp'
  /** The history and NEWLEADER have been sent. New proposals and commits are sent after them. */
  | 'syncing'
  /** NEWLEADER is acknowledged: the learner's history is durable. */
  | 'synced'
  /** UPTODATE is sent. */
  | 'upToDate'

const ORDER: readonly LearnerHandlePhase[] = [
  'connected',
  'registered',
  'offered',
  'promised',
  'catchingUp',
  'syncing',
  'synced',
  'upToDate',
]

/** What a learner says about itself in FOLLOWERINFO or OBSERVERINFO. */
export interface LearnerIntroduction {
  readonly id: PeerId
  readonly isObserver: boolean
  readonly features: number
  /** The id of the ensemble that the learner's data belongs to, or 0 if it is unknown. */
  readonly ensembleId: bigint
  /** A number that distinguishes two processes with the same server id, or 0 if it is unknown. */
  readonly processId: bigint
  /** The version of the configuration that the learner knows. */
  readonly configVersion: bigint
}

const UNKNOWN: LearnerIntroduction = {
  id: -1,
  isObserver: false,
  features: 0,
  ensembleId: 0n,
  processId: 0n,
  configVersion: 0n,
}

/** Reads a learner's first packet. Throws JuteError if it is malformed. */
export function readLearnerIntroduction(
  link: LinkId,
  { type, data }: QuorumPacket,
): LearnerIntroduction {
  const info = data === null ? undefined : readLearnerInfo(data)
  const id = Number(info?.serverId ?? -1n)
  return {
    // An observer without a server id gets a negative id that is derived from its link.
    id: id < 0 || id > 0x7fff_ffff ? -1 - link : id,
    isObserver: type === PacketType.observerInfo,
    features: info?.features ?? 0,
    ensembleId: info?.ensembleId ?? 0n,
    processId: info?.processId ?? 0n,
    configVersion: info?.configVersion ?? 0n,
  }
}

export const ID_IS_CONNECTED = 'another process with its id is connected, or was a moment ago'

/**
 * A learner counts as alive if it was heard within this many half ticks. A healthy learner answers
 * a ping every half tick.
 */
const ALIVE_HALF_TICKS = 2

/** The maximum number of unanswered pings for which we remember the round that they belong to. */
const PINGS_MAX = 1024

/**
 * The leader's record of a learner. A learner passes through every phase in order, which each
 * transition asserts.
 */
export class LearnerHandle {
  readonly link: LinkId
  readonly silence: SilenceCounter
  #phase: LearnerHandlePhase = 'connected'
  #introduction = UNKNOWN
  #lastLogged: Zxid = NO_ZXID
  /**
   * The last zxid that was sent before NEWLEADER. Once the learner acknowledges NEWLEADER, it has
   * everything up to this zxid.
   */
  #syncedTo: Zxid = NO_ZXID
  #acked: Zxid = NO_ZXID
  #hasSpace: boolean | undefined = undefined
  /**
   * These fields detect a learner that has stopped logging proposals. The leader notes the last
   * zxid of its own log in `#awaited`, and waits for the learner to acknowledge it.
   * `#awaitedHalfTicks` is how long the leader has waited so far.
   */
  #awaited: Zxid = NO_ZXID
  #awaitedHalfTicks = 0
  #confirmedRound = 0
  /**
   * Set if another process has connected with this learner's id. The counter `silence.resets` rises
   * whenever this learner is heard from, and `resets` stores its value at that moment. If the
   * counter has risen since, this learner is still alive.
   */
  #rival:
    | { readonly processId: bigint; readonly resets: number; readonly pingsSent: number }
    | undefined = undefined
  /** The number of pings since UPTODATE. It stays 0 on an observer master, which counts none. */
  #pingsSent = 0
  /** The round number of each unanswered ping, oldest first. */
  readonly #pings: number[] = []
  /**
   * The number of unanswered pings that were sent after those in `#pings`. Their round numbers
   * weren't recorded, so their answers don't advance `confirmedRound`.
   */
  #furtherPings = 0

  constructor(link: LinkId, limitTicks: number) {
    this.link = link
    this.silence = new SilenceCounter(limitTicks)
  }

  get phase(): LearnerHandlePhase {
    return this.#phase
  }

  get id(): PeerId {
    return this.#introduction.id
  }

  get isObserver(): boolean {
    return this.#introduction.isObserver
  }

  get features(): number {
    return this.#introduction.features
  }

  get ensembleId(): bigint {
    return this.#introduction.ensembleId
  }

  /** The last zxid in the learner's log, from its ACKEPOCH. */
  get lastLogged(): Zxid {
    return this.#lastLogged
  }

  /**
   * The highest zxid that the learner has acknowledged on this link. All earlier proposals are
   * durable on the learner too.
   */
  get acked(): Zxid {
    return this.#acked
  }

  /** Like `acked`, but includes the history that the learner got in its synchronisation. */
  get logged(): Zxid {
    return this.isAtLeast('synced') && this.#syncedTo > this.#acked ? this.#syncedTo : this.#acked
  }

  /**
   * Whether the learner's disk has space for more writes, which it would need as leader. This is
   * undefined until the learner has answered a ping.
   */
  get hasSpace(): boolean | undefined {
    return this.#hasSpace
  }

  /**
   * The leader numbers its rounds of pings. This is the number of the latest round that the learner
   * has answered.
   */
  get confirmedRound(): number {
    return this.#confirmedRound
  }

  register(introduction: LearnerIntroduction): void {
    this.#enter('registered')
    this.#introduction = introduction
  }

  leaderInfoSent(): void {
    this.#enter('offered')
  }

  epochAcked(lastLogged: Zxid): void {
    this.#enter('promised')
    this.#lastLogged = lastLogged
  }

  beginHistory(): void {
    this.#enter('catchingUp')
  }

  /**
   * Records that NEWLEADER and the history up to `syncedTo` have been sent. The learner has
   * `limitTicks` to acknowledge them.
   */
  newLeaderSent(syncedTo: Zxid, limitTicks: number): void {
    this.#enter('syncing')
    this.#syncedTo = syncedTo
    this.silence.setLimit(limitTicks)
  }

  newLeaderAcked(): void {
    this.#enter('synced')
  }

  /**
   * Records that UPTODATE was sent, and restarts the timer that detects a silent learner. Silence
   * before this point doesn't count, because the learner had nothing to send.
   */
  upToDateSent(limitTicks: number): void {
    this.#enter('upToDate')
    this.silence.setLimit(limitTicks)
  }

  proposalAcked(zxid: Zxid): void {
    invariant(this.isAtLeast('syncing'), 'a learner acknowledges proposals after its history')
    if (zxid > this.#acked) this.#acked = zxid
  }

  /**
   * Checks whether the learner `former`, which has the same id as this learner, is a different
   * process that may still be alive. `former` counts as alive only if it has sent something
   * recently. An open link isn't enough, because the link of a crashed machine stays open too.
   */
  mayBeDuplicateOf(former: LearnerHandle): boolean {
    const { processId } = this.#introduction
    const isOther = processId !== 0n && processId !== former.#introduction.processId
    return isOther && former.silence.halfTicks <= ALIVE_HALF_TICKS
  }

  /**
   * Checks whether this learner has proved to be alive since `rival`, another process with the same
   * id, first connected. Without that proof, `rival` may simply be its restarted process. The
   * leader closes this connection of `rival` in either case. If this learner stays silent, a later
   * connection from `rival` replaces this learner's link.
   */
  isAliveBeside(rival: LearnerHandle): boolean {
    const { processId } = rival.#introduction
    const { resets } = this.silence
    if (this.#rival?.processId !== processId) {
      this.#rival = { processId, resets, pingsSent: this.#pingsSent }
    }
    if (this.#pingsSent === 0) return resets > this.#rival.resets
    // The last packets of a process can arrive after its restart, so only the answer to a later
    // ping proves that it is alive.
    const answered = this.#pingsSent - this.#pings.length - this.#furtherPings
    return answered > this.#rival.pingsSent
  }

  isAtLeast(phase: LearnerHandlePhase): boolean {
    return ORDER.indexOf(this.phase) >= ORDER.indexOf(phase)
  }

  /**
   * Whether the learner counts as having acknowledged `zxid`. Its acks count only once it has
   * acknowledged NEWLEADER, because that ack confirms that it has the earlier history
   * (ZOOKEEPER-4685).
   */
  hasAcked(zxid: Zxid): boolean {
    return (this.phase === 'synced' || this.phase === 'upToDate') && this.acked >= zxid
  }

  /** Whether the learner's log is known to reach `zxid`. */
  hasSynced(zxid: Zxid): boolean {
    return this.isAtLeast('synced') && (this.acked >= zxid || this.#syncedTo >= zxid)
  }

  /**
   * Checks whether the learner is stalled: it answers pings, but has taken longer than `limitTicks`
   * to log a proposal. The learner counts as stalled even if a quorum of other members has
   * committed that proposal (quorum.md "Liveness"). Call this every half tick.
   */
  isStalled(lastLogged: Zxid, limitTicks: number): boolean {
    if (this.isObserver || this.phase !== 'upToDate') return false
    if (this.hasSynced(this.#awaited)) {
      this.#awaited = lastLogged
      this.#awaitedHalfTicks = 0
      return false
    }
    this.#awaitedHalfTicks++
    return this.#awaitedHalfTicks > limitTicks * 2
  }

  pingSent(round: number): void {
    if (this.phase !== 'upToDate') return
    this.#pingsSent++
    // An answer is matched to its ping by its position in `#pings`. When `#pings` is full, further
    // pings are only counted in `#furtherPings`. Don't add to `#pings` again until all counted
    // pings have been answered. Otherwise the answer to a counted ping could be matched to a later
    // ping.
    if (this.#pings.length < PINGS_MAX && this.#furtherPings === 0) this.#pings.push(round)
    else this.#furtherPings++
  }

  pingAnswered(hasSpace: boolean): void {
    invariant(this.#phase === 'upToDate', 'a learner answers the pings after UPTODATE')
    this.#hasSpace = hasSpace
    const round = this.#pings.shift()
    if (round !== undefined) this.#confirmedRound = round
    else if (this.#furtherPings > 0) this.#furtherPings--
  }

  #enter(phase: LearnerHandlePhase): void {
    const former = this.#phase
    const isNext = ORDER.indexOf(phase) === ORDER.indexOf(former) + 1
    invariant(isNext, 'a learner takes its phases in order', () => ({ former, phase }))
    this.#phase = phase
  }
}
