/**
 * Decides when output may go to a client (docs/internals/sessions.md). Every frame makes the client
 * believe for two thirds of its timeout that it is connected. So output leaves only while no leader
 * can expire the session within that time, and is withheld otherwise.
 */
import type { Config } from '../config/config.ts'
import { provenSilenceMs, sendWindowMs } from '../sessions/lease-times.ts'
import type { Session } from '../sessions/tracker.ts'
import type { Connection } from './connection.ts'
import type { TurnTime } from './turn.ts'

interface GateOwner {
  readonly config: Config
  readonly time: Pick<TurnTime, 'nowMs'>
  /** Restarts the timeout of the session, and calls `SendGate.touched`. */
  touch(connection: Connection, session: Session): void
  /** Asks the leader whether the session lives. If it does, `SendGate.confirmed` follows. */
  askLeader(connection: Connection, session: Session): void
}

export class SendGate {
  readonly #owner: GateOwner
  readonly #tickMs: number
  /** Connections with withheld output. */
  readonly #waiting = new Set<Connection>()
  /** The end of the member's lease. A standalone member needs none. */
  #endMs = Number.POSITIVE_INFINITY
  /** This member is a learner, and its leader confirms sessions. */
  #asksLeader = false

  constructor(owner: GateOwner) {
    this.#owner = owner
    this.#tickMs = owner.config.tickTimeMs
  }

  get #hasLease(): boolean {
    return this.#owner.time.nowMs < this.#endMs
  }

  openUntil(endMs: number, asksLeader: boolean): void {
    const hadLease = this.#hasLease
    this.#endMs = endMs
    this.#asksLeader = asksLeader
    if (!hadLease) for (const connection of this.#waiting) connection.retryOutput()
  }

  close(): void {
    this.#endMs = Number.NEGATIVE_INFINITY
  }

  /** The timeout of the connection's session has restarted on this member. */
  touched(connection: Connection, { timeoutMs }: Session): void {
    const { nowMs } = this.#owner.time
    if (nowMs - connection.touchedAtMs >= provenSilenceMs(timeoutMs)) this.doubt(connection)
    connection.touchedAtMs = nowMs
  }

  /** The leader may expire the session without waiting for this member's next report. */
  doubt(connection: Connection): void {
    connection.doubt = { isAsked: false }
  }

  /** The leader has restarted the timeout. `doubt` was the connection's when the member asked. */
  confirmed(connection: Connection, doubt: Connection['doubt']): void {
    if (connection.doubt !== doubt) return
    connection.doubt = undefined
    connection.retryOutput()
  }

  /** Whether output may leave now. */
  isOpen({ doubt, session, touchedAtMs }: Connection): boolean {
    // Such a session owns no znode.
    if (session === undefined || session.isLocal || session.isGone) return true
    if (!this.#hasLease || (doubt !== undefined && this.#asksLeader)) return false
    return this.#isInWindow(touchedAtMs, session)
  }

  /**
   * Output is withheld: does what can open the gate, and returns whether it is open. A late reply
   * restarts the timeout, because some clients do not ping while they wait. A notification must
   * not, or it would keep the session of a dead client alive. It waits for the next request.
   */
  tryOpen(connection: Connection, hasReply: boolean): boolean {
    const { session } = connection
    if (session !== undefined && this.#hasLease && !this.isOpen(connection)) {
      if (hasReply && !this.#isInWindow(connection.touchedAtMs, session)) {
        this.#owner.touch(connection, session)
      }
      const { doubt, touchedAtMs } = connection
      const mustAsk = this.#asksLeader && doubt?.isAsked === false
      if (mustAsk && this.#isInWindow(touchedAtMs, session)) {
        doubt.isAsked = true
        this.#owner.askLeader(connection, session)
      }
    }
    const isOpen = this.isOpen(connection)
    if (isOpen) this.#waiting.delete(connection)
    else this.#waiting.add(connection)
    return isOpen
  }

  forget(connection: Connection): void {
    this.#waiting.delete(connection)
  }

  #isInWindow(touchedAtMs: number, { timeoutMs }: Session): boolean {
    const { config, time } = this.#owner
    if (time.nowMs - touchedAtMs <= sendWindowMs(timeoutMs, this.#tickMs)) return true
    return !config.sessions.holdsNotifications
  }
}
