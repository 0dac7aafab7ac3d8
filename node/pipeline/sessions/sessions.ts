import type { Clock } from '../../../lib/base/ports.ts'
import type { SessionId, Zxid } from '../../../lib/wire/ids.ts'
import type { Config } from '../../config/config.ts'
import { firstSessionId } from '../../sessions/ids.ts'
import { SessionTracker } from '../../sessions/tracker.ts'
import type { Connection } from '../connections/connection.ts'

/** Apache's standalone server creates its session ids as if it were member 1. */
const STANDALONE_ID = 1

/** The sessions that this member tracks, and their connections. */
export class Sessions {
  /**
   * The global sessions. A leader or standalone member tracks all of them, and a learner tracks
   * those of its own clients.
   */
  global: SessionTracker
  /** Sessions that no other member knows. */
  local: SessionTracker
  readonly attached: Map<SessionId, Connection> = new Map()
  /**
   * The connections that want to resume a session which is being closed. They are told that it has
   * expired once its closeSession is applied.
   */
  readonly awaitingEnd: Map<SessionId, Connection> = new Map()
  /**
   * The connections that have resumed a session whose earlier writes are still in flight, each with
   * the zxid for which it waits.
   */
  readonly awaitingWrites: Map<Connection, Zxid> = new Map()
  readonly #clock: Clock
  readonly #tickTimeMs: number
  #nextId: SessionId

  constructor({ quorum, tickTimeMs }: Config, clock: Clock) {
    this.#clock = clock
    this.#tickTimeMs = tickTimeMs
    this.#nextId = firstSessionId(clock.wallMs(), quorum?.serverId ?? STANDALONE_ID)
    this.global = this.#newTracker()
    this.local = this.#newTracker()
  }

  /** Forgets all sessions. Called when this member starts a new role. */
  startOver(): void {
    this.global = this.#newTracker()
    this.local = this.#newTracker()
  }

  /** An id for a new session. */
  takeId(): SessionId {
    const id = this.#nextId
    this.#nextId = (this.#nextId + 1n) as SessionId
    return this.global.get(id) === undefined ? id : this.takeId()
  }

  #newTracker(): SessionTracker {
    return new SessionTracker(this.#tickTimeMs, this.#clock.monotonicMs())
  }
}
