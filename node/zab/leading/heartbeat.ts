/**
 * Adds two things to the leader's pings: how long learners should wait for a silent leader, and
 * whether the leader is stuck (see `leader-monitor.ts`). For example, a leader is stuck if it can
 * send but not receive, or if it reaches only voters whose disks hang. Followers that weren't told
 * would stay with a stuck leader until syncLimit has passed.
 */
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import { withPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import type { QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { PeerCore } from '../core.ts'
import { AlarmName } from '../inputs.ts'
import type { LearnerHandle } from './learner-handle.ts'

/**
 * The minimum number of pings within `leader.timeoutMs`. Learners suspect that their leader has
 * failed after two missed pings, and give up after four.
 */
const PINGS_IN_TIMEOUT = 4
/**
 * A leader counts as stuck if it hasn't heard from a quorum for this many half ticks. Before it is
 * established, it counts as stuck if it has made no progress for this long.
 */
const STUCK_HALF_TICKS = 2

export class Heartbeat {
  readonly #core: PeerCore
  readonly #handles: ReadonlyMap<PeerId, LearnerHandle>
  #isStuck = false
  /**
   * The zxid of the newest commit, as `checkBroadcast` last saw it. It is undefined if no proposal
   * was waiting to be committed then. If this is still the newest commit at the next check, half a
   * tick later, the leader is stuck.
   */
  #waitingAt: Zxid | undefined = undefined

  constructor(core: PeerCore, handles: ReadonlyMap<PeerId, LearnerHandle>) {
    this.#core = core
    this.#handles = handles
  }

  get isStuck(): boolean {
    return this.#isStuck
  }

  /**
   * Schedules an extra ping if one is needed. Call this after each ping. With a short
   * `leader.timeoutMs`, the regular ping every half tick isn't frequent enough.
   */
  planNext(): void {
    const afterMs = this.#extraPingMs
    if (afterMs !== undefined) this.#core.emit({ do: 'setAlarm', name: AlarmName.ping, afterMs })
  }

  stop(): void {
    if (this.#extraPingMs !== undefined) this.#core.clearAlarms(AlarmName.ping)
  }

  get #extraPingMs(): number | undefined {
    const { leaderTimeoutMs, tickTimeMs } = this.#core.options
    const everyMs = leaderTimeoutMs / PINGS_IN_TIMEOUT
    return everyMs > 0 && everyMs < tickTimeMs / 2 ? everyMs : undefined
  }

  /** Called every half tick while the leader has no quorum yet. */
  checkSetUp(halfTicksWithoutProgress: number): void {
    this.#isStuck = halfTicksWithoutProgress >= STUCK_HALF_TICKS
  }

  /** Called every half tick once the leader is established. */
  checkBroadcast(): void {
    const { history, me, members } = this.#core
    const isHeard = isQuorumOfAll(members.rules, id => {
      const handle = this.#handles.get(id)
      return id === me || (handle !== undefined && handle.silence.halfTicks < STUCK_HALF_TICKS)
    })
    this.#isStuck = !isHeard || this.#waitingAt === history.delivered
    this.#waitingAt = history.undelivered > 0 ? history.delivered : undefined
  }

  /**
   * Adds extra fields to a PING or UPTODATE packet: the leader's timeout, and whether the leader is
   * stuck.
   */
  noted(packet: QuorumPacket): QuorumPacket {
    const { isReporting, options } = this.#core
    if (!isReporting || options.leaderTimeoutMs === 0) return packet
    const stated = { 'leader-timeout': options.leaderTimeoutMs }
    return withPingNotes(packet, this.#isStuck ? { ...stated, stuck: 1 } : stated)
  }
}
