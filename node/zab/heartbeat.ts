/**
 * What a leader's pings tell its learners (`leader-watch.ts`): how long the leader may be silent,
 * and whether it is stuck. A leader that can send but not receive, or that reaches only voters
 * whose disks hang, would otherwise keep its followers until syncLimit.
 */
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import { withNotes } from '../../lib/wire/records/ping-notes.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { Core } from './core.ts'
import { AlarmName } from './inputs.ts'
import type { LearnerHandle } from './learner-handle.ts'
import { isQuorumOfAll } from './quorum.ts'

/** Learners begin to doubt their leader after two missed pings, and give up after four. */
const PINGS_IN_TIMEOUT = 4
/** A leader is stuck when a whole half tick has passed without an answer or a commit. */
const STUCK_HALF_TICKS = 2

export class Heartbeat {
  readonly #core: Core
  readonly #handles: ReadonlyMap<PeerId, LearnerHandle>
  #isStuck = false
  /**
   * The zxid of the last commit at the previous half tick, if there were uncommitted proposals
   * then. If it is unchanged at the next half tick, commits are stuck.
   */
  #waitingAt: Zxid | undefined = undefined

  constructor(core: Core, handles: ReadonlyMap<PeerId, LearnerHandle>) {
    this.#core = core
    this.#handles = handles
  }

  get isStuck(): boolean {
    return this.#isStuck
  }

  /**
   * Schedules an extra ping if needed, and is called after each ping. With a short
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

  /** Adds the notes to a PING or to UPTODATE. */
  noted(packet: QuorumPacket): QuorumPacket {
    const { isReporting, options } = this.#core
    if (!isReporting || options.leaderTimeoutMs === 0) return packet
    const stated = { 'leader-timeout': options.leaderTimeoutMs }
    return withNotes(packet, this.#isStuck ? { ...stated, stuck: 1 } : stated)
  }
}
