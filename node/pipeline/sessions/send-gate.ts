/**
 * Decides when output may go to a client (docs/internals/leases.md). Each time a client receives
 * a frame, it considers itself connected for another two thirds of its session timeout, and may
 * rely on its locks. So the member sends output only if no leader can expire the session within
 * that time. Otherwise the member withholds the output. A session without ephemeral znodes can't
 * hold a lock, so it gets its output for as long as the member serves clients.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Config } from '../../config/config.ts'
import { provenSilenceMs, sendWindowMs } from '../../sessions/lease-times.ts'
import { ENDING_TIMEOUT_MS, type Session, type SessionTracker } from '../../sessions/tracker.ts'
import type { Database } from '../../tree/database.ts'
import type { Connection } from '../connections/connection.ts'
import type { CycleTime } from '../scheduling/cycle.ts'

interface GateOwner {
  readonly config: Config
  readonly connections: Iterable<Connection>
  readonly database: Database
  readonly sessions: { readonly global: SessionTracker }
  readonly time: Pick<CycleTime, 'nowMs'>
  /** Restarts the timeout of the session, and calls `SendGate.touched`. */
  touch(connection: Connection, session: Session): void
  /**
   * Asks the leader whether the session is alive. If it is, `SendGate.confirmed` is called later.
   */
  askLeader(connection: Connection, session: Session): void
}

export class SendGate {
  readonly #owner: GateOwner
  readonly #tickMs: number
  /** Connections with withheld output. */
  readonly #waiting = new Set<Connection>()
  /**
   * The connections whose last ping arrived in time, that is, before the member had to withhold
   * their output. The Java client normally pings early enough.
   */
  readonly #punctual = new WeakSet<Connection>()
  /**
   * For each connection, the time of its last assumed ping. When a client's real ping is late, the
   * member may assume a ping, which means that it acts as if one had arrived (see `#assumePing`).
   */
  readonly #assumedPingMs = new WeakMap<Connection, number>()
  /**
   * The time at which the member's lease ends (leases.md "The lease"). A standalone server needs
   * no lease.
   */
  #endMs = Number.POSITIVE_INFINITY
  /**
   * The time until which the member keeps serving the sessions for which it needs no lease. Most
   * sessions without ephemeral znodes are of that kind (see `needsLease`).
   */
  #serviceEndMs = Number.POSITIVE_INFINITY
  /**
   * True if this member is a learner, and can ask its leader to confirm that a session is still
   * alive.
   */
  #asksLeader = false

  constructor(owner: GateOwner) {
    this.#owner = owner
    this.#tickMs = owner.config.tickTimeMs
  }

  get #hasLease(): boolean {
    return this.#owner.time.nowMs < this.#endMs
  }

  openUntil(endMs: number, asksLeader: boolean, serviceEndMs: number = endMs): void {
    invariant(endMs <= serviceEndMs, 'a member serves for as long as its lease lasts')
    const hadLease = this.#hasLease
    const hasLapsed = !hadLease && Number.isFinite(this.#endMs)
    this.#endMs = endMs
    this.#serviceEndMs = serviceEndMs
    this.#asksLeader = asksLeader
    // If this member's lease had lapsed and is now renewed, the leader must confirm every session
    // again. The leader may have expired some sessions during the lapse. It doesn't wait for a
    // member without a lease to report which sessions are active.
    if (hasLapsed && this.#hasLease) for (const each of this.#owner.connections) this.doubt(each)
    if (!hadLease) for (const connection of this.#waiting) connection.retryOutput()
  }

  close(): void {
    this.#endMs = Number.NEGATIVE_INFINITY
    this.#serviceEndMs = Number.NEGATIVE_INFINITY
  }

  /**
   * Checks whether this member must hold its lease (leases.md "The lease") in order to send
   * output to the session. That is the case if the client may believe that it holds a lock. Such a
   * client must notice a disconnection before it loses the lock.
   */
  needsLease({ id, isClosing }: Session): boolean {
    const { config, database } = this.#owner
    if (!config.sessions.hasLockGuarantee) return false
    // If the session is ending, the member needs the lease even when no ephemeral znodes are left.
    // The znodes may have been deleted in batches before the closeSession transaction. The client
    // may then still believe that it holds a lock.
    if (isClosing || database.sessions.get(id) === ENDING_TIMEOUT_MS) return true
    return database.tree.ephemerals.countOf(id) > 0
  }

  /**
   * Records whether a ping has arrived in time. Call this before restarting the session's timeout
   * for that ping.
   */
  pinged(connection: Connection, session: Session): void {
    const isInWindow = this.#isInWindow(connection.touchedAtMs, session)
    if (isInWindow && !this.#isPingAssumed(connection)) this.#punctual.add(connection)
    else this.#punctual.delete(connection)
  }

  /**
   * The member may act as if a late ping had arrived on time (see `#assumePing`). This method
   * returns how long ago that ping was due. It returns 0 if no ping was assumed, or if the client
   * has been heard from since.
   */
  assumedPingAgoMs(connection: Connection): number {
    if (!this.#isPingAssumed(connection)) return 0
    return Math.floor(this.#owner.time.nowMs - connection.touchedAtMs)
  }

  /** Notes that the timeout of the connection's session has restarted on this member. */
  touched(connection: Connection, { timeoutMs }: Session): void {
    const { nowMs } = this.#owner.time
    if (nowMs - connection.touchedAtMs >= provenSilenceMs(timeoutMs)) this.doubt(connection)
    connection.touchedAtMs = nowMs
  }

  /**
   * Marks a session as needing the leader's confirmation that it is still alive. Call this if the
   * leader may have expired the session, or may do so before it gets this member's next report of
   * active sessions.
   */
  doubt(connection: Connection): void {
    connection.doubt = { isAsked: false }
  }

  /**
   * Records that the leader has confirmed that the session is alive, and has restarted its timeout.
   * `doubt` is the value that `connection.doubt` had when this member asked the leader. If that
   * value has changed since then, the answer may be outdated, and the session needs another
   * confirmation.
   */
  confirmed(connection: Connection, doubt: Connection['doubt']): void {
    if (connection.doubt !== doubt) return
    connection.doubt = undefined
    connection.retryOutput()
  }

  /** Whether output may leave now. */
  isOpen({ doubt, session, touchedAtMs }: Connection): boolean {
    // A connection without a live global session owns no ephemeral znodes. It holds no lock, so its
    // output is always safe to send.
    if (session === undefined || session.isLocal || session.isGone) return true
    const isConfirmed = doubt === undefined || !this.#asksLeader
    if (this.#hasLease && isConfirmed && this.#isInWindow(touchedAtMs, session)) return true
    return this.#owner.time.nowMs < this.#serviceEndMs && !this.needsLease(session)
  }

  /**
   * Tries to make it safe to send output that has been withheld from a client. Returns whether the
   * output may be sent now.
   *
   * If the output contains a reply and the client has been silent for too long, this method
   * restarts the session's timeout. That is needed because some clients don't ping while they wait
   * for a reply. Watch notifications alone never restart the timeout. If they did, they would keep
   * the session of a dead client alive.
   */
  tryOpen(connection: Connection, hasReply: boolean): boolean {
    const { session } = connection
    if (session !== undefined && this.#hasLease && !this.isOpen(connection)) {
      if (!this.#isInWindow(connection.touchedAtMs, session)) {
        if (hasReply) this.#owner.touch(connection, session)
        else this.#assumePing(connection, session)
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

  /**
   * Acts as if the client had pinged just in time. Without a ping, the member would start to
   * withhold the client's output. This helps clients that ping only after two thirds of their
   * timeout, such as the Rust crate `zookeeper`. The member assumes at most one ping until it hears
   * from the client again.
   *
   * This is safe for any client: the member sends output for longer, but the session's expiry is
   * postponed by the same amount. If a client is known to ping in time, the member assumes no ping,
   * because doing so would only delay the expiry.
   */
  #assumePing(connection: Connection, session: Session): void {
    if (this.#punctual.has(connection) || this.#isPingAssumed(connection)) return
    const dueMs = connection.touchedAtMs + sendWindowMs(session.timeoutMs, this.#tickMs)
    if (session.isClosing || !this.#isInWindow(dueMs, session)) return
    this.#owner.sessions.global.touch(session, Math.max(dueMs, session.heardAtMs))
    this.#assumedPingMs.set(connection, dueMs)
    connection.touchedAtMs = dueMs
    connection.doubt = { isAsked: false }
  }

  #isPingAssumed(connection: Connection): boolean {
    return this.#assumedPingMs.get(connection) === connection.touchedAtMs
  }

  #isInWindow(touchedAtMs: number, { timeoutMs }: Session): boolean {
    const { config, time } = this.#owner
    if (time.nowMs - touchedAtMs <= sendWindowMs(timeoutMs, this.#tickMs)) return true
    return !config.sessions.holdsNotifications
  }
}
