/**
 * Expires sessions (client.md "Session expiry"). This file also starts and stops the periodic tasks
 * of the member's current role.
 */
import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { expiryMarginMs } from '../../sessions/lease-times.ts'
import { ENDING_TIMEOUT_MS, type Session } from '../../sessions/tracker.ts'
import { isTtlMarker } from '../../tree/owner.ts'
import { NO_REQUEST_CLOSE_REASON } from '../observe/last-connections.ts'
import type { Pipeline, RoleName } from '../pipeline.ts'
import { proposeCloseSession } from '../writes/prepare.ts'
import { ZnodeReaper } from '../writes/reaper.ts'
import { SessionCloser } from './session-closer.ts'

/**
 * A session gets some extra time after its timeout (`expiryMarginMs`). While a session is about to
 * expire, expiry is checked this many times within that extra time.
 */
const CHECKS_PER_MARGIN = 4
/**
 * One check expires at most this many sessions, and the next check then follows at once. Each
 * expiry is logged, so thousands of them at once would hold up the other clients.
 */
const EXPIRED_AT_ONCE = 100

/**
 * Runs the periodic tasks of the member's current role, which expire sessions and delete empty
 * container znodes.
 */
export class PeriodicRoleTasks {
  readonly #pipeline: Pipeline
  readonly #timers: Timers
  #expiry: Alarm | undefined = undefined
  /**
   * A counter that increases whenever the member's role changes. An expiry check uses it to notice
   * that it was scheduled for an earlier role, and then does nothing.
   */
  #generation = 0
  #reaper: ZnodeReaper | undefined = undefined
  #closer: SessionCloser | undefined = undefined

  constructor(pipeline: Pipeline, timers: Timers) {
    this.#pipeline = pipeline
    this.#timers = timers
  }

  /**
   * Starts the periodic tasks for a new role. A leader or standalone member expires sessions and
   * deletes empty container znodes. A learner expires only its local sessions, and leaves the rest
   * to its leader.
   */
  begin(role: RoleName): void {
    this.end()
    const generation = this.#generation
    const { clock } = this.#pipeline.ports
    const { tickTimeMs } = this.#pipeline.config
    const { sessions, whereabouts } = this.#pipeline
    whereabouts.onRole(role === 'learner', sessions.attached.keys())
    let dueMs = 0
    const expireAfter = (ms: number): void => {
      dueMs = clock.monotonicMs() + ms
      this.#expiry = this.#timers.after(ms, check)
    }
    const expire = (): void => {
      if (generation === this.#generation) expireAfter(expireSessions(this.#pipeline))
    }
    // After the whole process has been paused, sessions look idle although their clients' data is
    // waiting in the sockets. So read the sockets before expiring any session. After such a pause,
    // a leader also waits a whole tick for its learners to report their active sessions. Learners
    // report only in answer to the leader's pings, which are sent twice per tick.
    const check = (): void => {
      const isLate = clock.monotonicMs() - dueMs > tickTimeMs / 2
      if (isLate) whereabouts.onStall()
      if (isLate && role === 'leader') expireAfter(tickTimeMs)
      else if (this.#timers.nextRound === undefined) this.#timers.soon(expire)
      else this.#timers.nextRound(expire)
    }
    if (role === 'leader' || role === 'standalone') {
      this.#closer = new SessionCloser(this.#pipeline, this.#timers)
      this.#pipeline.closer = this.#closer
      this.#reaper = new ZnodeReaper(this.#pipeline, this.#timers)
    }
    expire()
  }

  end(): void {
    this.#generation++
    this.#expiry?.cancel()
    this.#reaper?.stop()
    this.#closer?.stop()
    this.#pipeline.closer = undefined
    this.#expiry = undefined
    this.#reaper = undefined
  }
}

/**
 * Tracks all sessions with a fresh timeout, after a start or an election (client.md "Session
 * expiry").
 */
export function adoptSessions(pipeline: Pipeline): void {
  const { database, ports } = pipeline
  const tracker = pipeline.sessions.global
  const nowMs = ports.clock.monotonicMs()
  for (const [id, timeoutMs] of database.sessions) {
    // If a client stayed connected during the election, its session is already in `tracker`. Keep
    // that entry, because it has the timeout that was negotiated on the client's current
    // connection.
    if (timeoutMs === ENDING_TIMEOUT_MS) tracker.add(id, timeoutMs, nowMs).isClosing = true
    else (tracker.get(id) ?? tracker.add(id, timeoutMs, nowMs)).isInherited = true
  }
  let hasTtl = false
  for (const owner of database.tree.ephemerals.owners()) {
    if (tracker.get(owner as SessionId) !== undefined) continue
    if (isTtlMarker(owner)) {
      hasTtl = true
      continue
    }
    // These ephemeral znodes belong to a session that no longer exists, so nothing else would
    // delete them. Propose a closeSession for that session to delete them (disk.md "Fuzzy snapshots
    // and replay").
    pipeline.cycle(() => {
      proposeCloseSession(pipeline, owner as SessionId)
    })
  }
  if (!hasTtl) return
  ports.log.warn('TTL znodes are taken for ephemeral ones, and do not expire', {
    advice: 'extendedTypesEnabled=true on every member, as where they were created',
  })
}

/** Closes expired sessions; returns the milliseconds until the next check. */
export function expireSessions(pipeline: Pipeline): number {
  const { config, ports, role } = pipeline
  const { global, local } = pipeline.sessions
  pipeline.keepWaitingSessions()
  const nowMs = ports.clock.monotonicMs()
  const marginMs = expiryMarginMs(config.tickTimeMs)
  const waitMs = config.sessions.hasLockGuarantee ? marginMs : 0
  const isOver = (session: Session): boolean => {
    if (session.isClosing) return true
    if (nowMs < session.heardAtMs + session.timeoutMs + waitMs) return false
    return ports.ensemble?.mayExpire(session, nowMs) ?? true
  }
  let count = 0
  const mayExpire = (session: Session): boolean =>
    count < EXPIRED_AT_ONCE && isOver(session) && ++count > 0
  const silent = global.dueBy(nowMs + config.tickTimeMs)
  // A learner expires only local sessions. The leader expires the global ones.
  const due = [
    ...(role === 'learner' ? [] : global.expire(nowMs, mayExpire)),
    ...local.expire(nowMs),
  ]
  if (silent.length + due.length > 0) {
    pipeline.cycle(() => {
      for (const session of silent) disconnectSilent(pipeline, session, nowMs, marginMs)
      for (const session of due) expire(pipeline, session)
    })
  }
  if (count === EXPIRED_AT_ONCE) return 1
  const nextMs = local.untilNextMs(nowMs)
  return silent.length === 0 ? nextMs : Math.min(nextMs, marginMs / CHECKS_PER_MARGIN)
}

/**
 * Resets the connection of a silent client before its session expires, so that the client notices
 * the disconnection. A leader or standalone member resets it as late as possible, because the
 * client may just be pausing. A learner resets it earlier, because a learner doesn't know when the
 * leader will expire the session.
 */
function disconnectSilent(
  { role, sessions }: Pipeline,
  { expiresAtMs, heardAtMs, id, timeoutMs }: Session,
  nowMs: number,
  marginMs: number,
): void {
  if (nowMs < heardAtMs + timeoutMs) return
  if (role !== 'learner' && nowMs < expiresAtMs - marginMs) return
  sessions.attached.get(id)?.reset(NO_REQUEST_CLOSE_REASON)
}

function expire(pipeline: Pipeline, { id, timeoutMs, isLocal }: Session): void {
  const { database, expiries, ports, whereabouts } = pipeline
  const ephemerals = database.tree.ephemerals.countOf(id)
  const facts = { atMs: ports.clock.wallMs(), session: id, timeoutMs, ephemerals }
  const { cause, client, identity, member, why } = expiries.add(facts, whereabouts.of(id))
  const whose = { session: id, client, identity, member }
  ports.log.info('session expired', { ...whose, timeoutMs, ephemerals, isLocal, cause, why })
  pipeline.metrics.stale_sessions_expired.value++
  if (isLocal) {
    pipeline.sessions.local.remove(id)
    pipeline.sessions.attached.get(id)?.close('its session expired')
    whereabouts.forget(id)
  } else {
    proposeCloseSession(pipeline, id)
  }
}
