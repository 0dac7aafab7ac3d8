/**
 * Hands the leadership over from one zkcluster member to another. The leader pings its followers,
 * and keeps serving until a successor has answered. Then it stops proposing, and waits until
 * everything is committed and the successor has logged all of it. Finally it tells all learners who
 * the successor is, and steps down. The learners connect directly to the successor. Discovery and
 * synchronisation then run as they do after an election, so safety doesn't depend on which member
 * was appointed.
 *
 * Apache members only see their connection to the leader close, and start an election. The former
 * leader is a candidate in that election only if no other leader is found. It is never a candidate
 * if it is shutting down.
 */
import { hex, type PeerId } from '../../../lib/wire/ids.ts'
import {
  encodeDesignatedLeader,
  PacketType,
  ProtocolFeature,
} from '../../../lib/wire/records/quorum.ts'
import { type PeerCore, quorumPacket } from '../core.ts'
import { AlarmName, type HandOverRequest } from '../inputs.ts'
import type { LearnerHandle } from './learner-handle.ts'

/** How long the leader waits for the successor that it prefers. */
const SUCCESSOR_WAIT_MS = 1000

function understands(handle: LearnerHandle): boolean {
  return (handle.features & ProtocolFeature.handOver) !== 0 && handle.phase === 'upToDate'
}

export class HandOver {
  /** The requested successor. */
  readonly to: PeerId | undefined
  /** See `HandOverRequest.extraWaitMs`. */
  readonly extraWaitMs: number
  readonly #core: PeerCore
  readonly #handles: ReadonlyMap<PeerId, LearnerHandle>
  readonly #round: number
  readonly #preferred: readonly PeerId[]
  readonly #waitMs: number
  readonly #isOwnDecision: boolean
  #isOverdue = false

  /**
   * `round` is the number of the ping that the leader sent to its followers when the hand-over was
   * requested. A member must answer that ping before it can become the successor.
   */
  constructor(
    core: PeerCore,
    handles: ReadonlyMap<PeerId, LearnerHandle>,
    { extraWaitMs, preferred = [], to }: HandOverRequest,
    round: number,
  ) {
    this.#core = core
    this.#handles = handles
    this.to = to
    this.#round = round
    this.#preferred = preferred
    this.extraWaitMs = extraWaitMs ?? 0
    this.#waitMs = SUCCESSOR_WAIT_MS + this.extraWaitMs
    this.#isOwnDecision = extraWaitMs !== undefined
    core.emit({ do: 'setAlarm', name: AlarmName.handOver, afterMs: this.#waitMs })
  }

  /**
   * Whether the leader may stop proposing. That is allowed when a possible successor has answered
   * the leader's ping. It is also allowed if there is no possible successor to wait for.
   *
   * A leader that hands over by its own decision has chosen a voter with disk space. But disks
   * often fill up together, so the answer must confirm that. A successor that can't store its epoch
   * would leave the ensemble without a leader.
   */
  get mayBegin(): boolean {
    const candidates = this.#candidates()
    const isSuitable = (handle: LearnerHandle): boolean =>
      this.#hasAnswered(handle) && !(this.#isOwnDecision && handle.hasSpace === false)
    return candidates.length === 0 || candidates.some(isSuitable)
  }

  /**
   * Called when the leader stops proposing. If the hand-over is to a specific voter, this method
   * restarts the timeout for that voter. The voter may be far away, and may need another round trip
   * to acknowledge the last proposal.
   */
  onLastProposal(): void {
    if (this.to === undefined) return
    this.#core.emit({ do: 'setAlarm', name: AlarmName.handOver, afterMs: this.#waitMs })
  }

  /**
   * Called when the time limit for waiting for a successor has passed. From now on, only voters
   * that could take over immediately are candidates.
   */
  onAlarm(): void {
    this.#isOverdue = true
  }

  /**
   * Gives up the leadership if all proposals are committed and a successor is ready. If no voter
   * can be the successor, the leader steps down anyway and an election follows.
   */
  tryFinish(): void {
    const core = this.#core
    const { history } = core
    if (history.undelivered > 0) return
    const candidates = this.#candidates()
    if (this.#isOwnDecision && !core.failedLeaders.has(core.me)) core.failedLeaders.add(core.me)
    if (candidates.length === 0) {
      core.voting.resign()
      core.leave('hands over by an election')
      return
    }
    const next = candidates.findLast(handle => this.#isReady(handle))
    if (next === undefined) return
    const recipients = [...this.#handles.values()].filter(understands).map(({ link }) => link)
    const data = encodeDesignatedLeader(next.id, undefined)
    core.send(recipients, quorumPacket(PacketType.handOver, history.last, data))
    core.leave(`hands over to ${next.id} at ${hex(history.last)}`, next.id)
  }

  #candidates(): readonly LearnerHandle[] {
    const { members } = this.#core
    const all = members.voters
      .filter(id => members.isCommittedVoter(id) && members.mayLead(id))
      .filter(id => this.to === undefined || this.to === id)
      .map(id => this.#handles.get(id))
      .filter(handle => handle !== undefined)
      .filter(handle => understands(handle) && (!this.#isOverdue || this.#isReady(handle)))
    const preferred = all.filter(({ id }) => this.#preferred.includes(id))
    return preferred.length > 0 ? preferred : all
  }

  #isReady(handle: LearnerHandle): boolean {
    return this.#hasAnswered(handle) && handle.hasSynced(this.#core.history.last)
  }

  /**
   * Whether a voter has answered the ping that began the hand-over, which proves that it is alive.
   * Being up to date doesn't prove that, because in an idle ensemble a dead voter stays up to date.
   */
  #hasAnswered(handle: LearnerHandle): boolean {
    return handle.confirmedRound >= this.#round
  }
}
