/**
 * Remembers where the client of each session was last connected, and how that connection ended. The
 * leader decides that a session has expired, but only the client's member knows these facts, and
 * that member may be down by then. So learners report each change to the leader in their next ping
 * reply.
 */
import type { Clock } from '../../../lib/base/ports.ts'
import type { PeerId, SessionId } from '../../../lib/wire/ids.ts'
import {
  type ClientNote,
  type ExpiryCause,
  NOTE_TEXT_MAX,
} from '../../../lib/wire/records/client-notes.ts'

/** The reasons for which a member closes the connection of a silent client. */
export const NO_REQUEST_CLOSE_REASON = 'no request within the session timeout'
export const NO_DATA_CLOSE_REASON = 'no data within the session timeout'
/**
 * The maximum number of notes about client connections in one ping reply. The remaining notes are
 * sent with later ping replies.
 */
const REPORT_MAX = 500
/**
 * If a connection ends within this time after this member has stalled, we assume that the stall was
 * the cause.
 */
const AFTER_STALL_MS = 2000

/** A session's newest connection. `connectedAtMs` is a time of this member's monotonic clock. */
export interface LastConnection extends Omit<ClientNote, 'connectedAgoMs' | 'session'> {
  readonly connectedAtMs: number
  /** The link on which another member has reported this connection. */
  readonly link?: number | undefined
}

/** The facts about one of this member's own connections. */
export interface OwnConnection {
  readonly address: string
  readonly identity: string
  readonly connectedAtMs: number
}

interface WhereaboutsOptions {
  readonly me: PeerId
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly attached: (session: SessionId) => OwnConnection | undefined
  readonly isAlive: (session: SessionId) => boolean
}

export class LastConnections {
  readonly #options: WhereaboutsOptions
  /**
   * The newest known connection of each session. This member's open connections have no entry,
   * because they can be looked up.
   */
  readonly #sightings = new Map<SessionId, LastConnection>()
  /**
   * The sessions whose connection has changed since the last report to the leader. Undefined unless
   * this member is a learner.
   */
  #unreported: Set<SessionId> | undefined = undefined
  #stalledAtMs = Number.NEGATIVE_INFINITY

  constructor(options: WhereaboutsOptions) {
    this.#options = options
  }

  /**
   * Called when this member's role changes. Forgets the sessions that have ended. If the member is
   * now a learner, it will report the connections of all its own clients again, because a new
   * leader knows nothing about them yet.
   */
  onRole(isLearner: boolean, attached: Iterable<SessionId>): void {
    for (const [session, sighting] of this.#sightings) {
      if (!this.#options.isAlive(session)) this.#sightings.delete(session)
      else if (sighting.link !== undefined) this.#lose(session, sighting)
    }
    const own = [...this.#sightings].filter(([, { member }]) => member === this.#options.me)
    this.#unreported = isLearner ? new Set([...attached, ...own.map(([id]) => id)]) : undefined
  }

  onStall(): void {
    this.#stalledAtMs = this.#options.clock.monotonicMs()
  }

  /** Called when a client has connected to this member, or has logged in. */
  onChange(session: SessionId): void {
    this.#sightings.delete(session)
    this.#unreported?.add(session)
  }

  /**
   * Records how a session's connection has ended. `isServing` is true if this member has a leader,
   * and the renewal of its lease isn't overdue. If `isServing` is false, this member is recorded as
   * the cause of the disconnection, instead of the client.
   */
  onClosed(
    session: SessionId,
    connection: OwnConnection,
    reason: string,
    isServing: boolean,
  ): void {
    const { clock, isAlive, me } = this.#options
    if (!isAlive(session)) return
    const wasStalled = clock.monotonicMs() - this.#stalledAtMs < AFTER_STALL_MS
    const ofClient =
      reason === NO_REQUEST_CLOSE_REASON || reason === NO_DATA_CLOSE_REASON
        ? 'silent'
        : 'disconnected'
    const cause: ExpiryCause = wasStalled || !isServing ? 'member' : ofClient
    this.#keep(session, {
      ...connection,
      member: me,
      cause,
      reason: reason.slice(0, NOTE_TEXT_MAX),
    })
  }

  hear(link: number, notes: readonly ClientNote[]): void {
    const { clock, isAlive } = this.#options
    const nowMs = clock.monotonicMs()
    for (const { connectedAgoMs, session, ...note } of notes) {
      if (isAlive(session))
        this.#keep(session, { ...note, link, connectedAtMs: nowMs - connectedAgoMs })
    }
  }

  /** Called when the link to a member is lost. That member can no longer report on its clients. */
  onLinkLost(link: number): void {
    for (const [session, sighting] of this.#sightings) {
      if (sighting.link === link) this.#lose(session, sighting)
    }
  }

  forget(session: SessionId): void {
    this.#sightings.delete(session)
    this.#unreported?.delete(session)
  }

  of(session: SessionId): LastConnection | undefined {
    const { attached, me } = this.#options
    const open = attached(session)
    const other = this.#sightings.get(session)
    if (open === undefined || (other !== undefined && other.connectedAtMs > open.connectedAtMs))
      return other
    return { ...open, member: me, cause: 'silent', reason: '' }
  }

  /**
   * Returns the notes about client connections that the leader doesn't have yet, and marks them as
   * reported. The caller sends them in a ping reply.
   */
  takeReport(): readonly ClientNote[] {
    const notes: ClientNote[] = []
    const nowMs = this.#options.clock.monotonicMs()
    for (const session of this.#unreported ?? []) {
      if (notes.length === REPORT_MAX) break
      this.#unreported?.delete(session)
      const sighting = this.of(session)
      if (sighting === undefined) continue
      notes.push({ ...sighting, session, connectedAgoMs: nowMs - sighting.connectedAtMs })
    }
    return notes
  }

  /**
   * Stores what is known about a session's connection. It does nothing if the session is known to
   * have a newer connection on another member. That can happen because a member's report may arrive
   * long after the client has moved away.
   */
  #keep(session: SessionId, sighting: LastConnection): void {
    const known = this.#sightings.get(session)
    const isOther = known !== undefined && known.member !== sighting.member
    if (isOther && known.connectedAtMs > sighting.connectedAtMs) return
    this.#sightings.set(session, sighting)
    this.#unreported?.add(session)
  }

  #lose(session: SessionId, sighting: LastConnection): void {
    const cause = sighting.reason === '' ? 'member' : sighting.cause
    this.#keep(session, { ...sighting, cause, link: undefined })
  }
}
