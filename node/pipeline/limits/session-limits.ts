/** The optional limits of one session: watches, ephemerals and request rate (load.md "Limits"). */
import type { Metrics } from '../../../lib/base/metrics.ts'
import type { Clock, Log, Timers } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex, int64FromWords, NO_ZXID, type SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Config } from '../../config/config.ts'
import { NOT_FOUND } from '../../tree/data-tree.ts'
import type { AnyPath } from '../../tree/encoded-path.ts'
import { WATCH_BYTES } from '../../tree/watches/watch-table.ts'
import type { Watches } from '../../tree/watches/watches.ts'
import type { Connection, WantedWatch } from '../connections/connection.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import type { WriteChecks } from '../writes/write-checks.ts'
import { BURST_MS, RateLimiter } from './rate-limiter.ts'

interface Ports {
  readonly clock: Clock
  readonly log: Log
  readonly timers: Pick<Timers, 'after'>
}

/** A tolerance, so that rounding errors don't cost a session the last request of its burst. */
const ROUNDING_MS = 1e-3

/**
 * Requests that don't count towards the rate. Clients send them automatically, and wouldn't notice
 * a refusal.
 */
const FREE: ReadonlySet<number> = new Set([
  OpCode.ping,
  OpCode.closeSession,
  OpCode.setWatches,
  OpCode.setWatches2,
])

export class SessionLimits {
  readonly hasRate: boolean
  readonly #keys: Config['limits']['perSession']
  readonly #memory: MemoryBudget
  readonly #metrics: Metrics
  readonly #ports: Ports
  readonly #warnings: WarningLimiter
  readonly #onClosed: () => void
  readonly #rate = new RateLimiter()
  /**
   * Counts the ephemeral znodes that a session is about to gain. It is used while one of the
   * session's transactions is being prepared. `count` is the number that this transaction creates.
   * `before` is the number from earlier transactions that are still pending.
   */
  readonly #owned = { zxid: NO_ZXID, count: 0, before: 0, isExact: false }

  /**
   * `onClosed` is called after a timer of this class has closed a connection. Other connections may
   * have been waiting for the resources that this frees. The pipeline normally resumes them at the
   * end of an I/O event (`Pipeline.cycle`), but timers run outside those events.
   */
  constructor(
    keys: Config['limits']['perSession'],
    memory: MemoryBudget,
    metrics: Metrics,
    ports: Ports,
    onClosed: () => void,
  ) {
    this.hasRate = keys.maxRequestsPerSecond > 0
    this.#keys = keys
    this.#memory = memory
    this.#metrics = metrics
    this.#ports = ports
    this.#warnings = new WarningLimiter(ports.log, ports.clock)
    this.#onClosed = onClosed
  }

  /** Resets the state for a new role, which has no pending changes. */
  startOver(): void {
    this.#owned.zxid = NO_ZXID
  }

  /**
   * Returns `ok` if the connection may set this watch, and otherwise the error to send to the
   * client. `session.maxWatches` doesn't apply to watches that a client restores with setWatches
   * after a reconnect. Clients ignore errors from setWatches, so if we refused those watches, the
   * clients would wait for events that never come.
   */
  watchRefusal(
    connection: Connection,
    watches: Watches,
    path: AnyPath,
    wanted: WantedWatch,
    isRestored: boolean,
  ): ErrorCode {
    const { maxWatches } = this.#keys
    const isCounted = maxWatches > 0 && !isRestored
    const bytes = (WATCH_BYTES + path.length) * (wanted === 'both' ? 2 : 1)
    const isFull = !this.#memory.admitsWatch(connection, bytes)
    if (!isFull) this.#memory.charge(bytes)
    if (!isCounted && !isFull) return ErrorCode.ok
    const { data, child } = watches
    let added = 0
    if (wanted !== 'child' && data.modes(path, connection) === 0) added++
    if (wanted !== 'data' && child.modes(path, connection) === 0) added++
    if (added === 0) return ErrorCode.ok
    if (isFull) {
      this.#memory.offenders.refusedWatch(connection)
      return this.#isOld(connection) ? ErrorCode.badArguments : ErrorCode.quotaExceeded
    }
    if (watchCount(watches, connection) + added <= maxWatches) return ErrorCode.ok
    this.#warn(`session.maxWatches=${maxWatches}`, connection.sessionId, connection)
    return this.knownTo(connection, ErrorCode.quotaExceeded)
  }

  /**
   * Returns `ok` if the session may create another ephemeral znode, and otherwise the error.
   * Deletes in the same multi don't free any quota.
   */
  ephemeralRefusal(checks: WriteChecks, session: SessionId): ErrorCode {
    const { maxEphemerals, oldErrorCodes } = this.#keys
    if (maxEphemerals === 0) return ErrorCode.ok
    const { changes, tree } = checks
    const owned = this.#owned
    const applied = tree.ephemerals.countOf(session)
    if (owned.zxid !== changes.zxid) {
      // We need to know how many ephemeral znodes the session will gain from pending transactions.
      // An exact count costs two lookups for each pending change. So first assume that every
      // pending change adds one ephemeral znode. Count exactly only if the session would then reach
      // its limit.
      Object.assign(owned, { zxid: changes.zxid, count: 0, before: changes.size, isExact: false })
    }
    if (!owned.isExact && applied + owned.before + owned.count >= maxEphemerals) {
      owned.before = pendingEphemerals(checks, session)
      owned.isExact = true
    }
    if (applied + owned.before + owned.count < maxEphemerals) {
      owned.count++
      return ErrorCode.ok
    }
    this.#warn(`session.maxEphemerals=${maxEphemerals}`, session, undefined)
    return oldErrorCodes ? ErrorCode.badArguments : ErrorCode.quotaExceeded
  }

  /**
   * Counts a request towards its session's rate limit. Returns `ok`, or the error to send to the
   * client. If `session.refuseAboveRate` is off, a request that exceeds the limit is accepted, and
   * the connection is then paused.
   */
  rateRefusal(connection: Connection, type: number, nowMs: number): ErrorCode {
    if (FREE.has(type)) return ErrorCode.ok
    const { maxRequestsPerSecond, refuseAboveRate } = this.#keys
    const waitMs = this.#rate.waitMs(connection, 1000 / maxRequestsPerSecond, nowMs)
    const isAbove = waitMs > ROUNDING_MS
    if (!isAbove || !refuseAboveRate) this.#rate.take(connection, waitMs, nowMs)
    if (!isAbove) return ErrorCode.ok
    const limit = `session.maxRequestsPerSecond=${maxRequestsPerSecond}`
    this.#warn(limit, connection.sessionId, connection)
    if (refuseAboveRate) {
      this.#metrics.throttled_ops.value++
      return ErrorCode.throttledOp
    }
    connection.delay(waitMs, this.#ports.timers, () => this.#afterDelay(connection, limit))
    return ErrorCode.ok
  }

  /**
   * Returns BadArguments in place of an error code that the client may not know. An unknown code
   * can be fatal: node-zookeeper-client, for example, exits its process.
   *
   * The codes in question are QuotaExceeded and ThrottledOp, which Apache added in 3.7. We assume
   * that a client doesn't know them if its connect request lacks the read-only byte, which Apache
   * added in 3.4.
   */
  knownTo(connection: Connection, err: ErrorCode): ErrorCode {
    const { maxWatches, maxEphemerals } = this.#keys
    const isNew = err === ErrorCode.quotaExceeded || err === ErrorCode.throttledOp
    const hasLimits = this.hasRate || maxWatches > 0 || maxEphemerals > 0
    return isNew && hasLimits && this.#isOld(connection) ? ErrorCode.badArguments : err
  }

  #isOld({ hasReadOnlyByte }: Connection): boolean {
    return this.#keys.oldErrorCodes || !hasReadOnlyByte
  }

  #afterDelay(connection: Connection, limit: string): void {
    const nowMs = this.#ports.clock.monotonicMs()
    // The connection was paused because its client exceeded the rate limit. Reset the arrival time,
    // so that the pause doesn't count towards the member's latency.
    connection.cameAtMs = nowMs
    // Disconnect a client if nothing has been received from it for a whole session timeout. The
    // client may be dead. Executing its queued requests would then keep its session alive.
    if (nowMs - connection.heardAtMs > (connection.session?.timeoutMs ?? 0) + BURST_MS) {
      connection.refuse(
        `its requests have waited longer than its session timeout for ${limit}`,
        'throttled',
      )
      this.#onClosed()
    }
  }

  #warn(limit: string, session: SessionId, connection: Connection | undefined): void {
    const facts = { limit, session: hex(session), client: connection?.client }
    this.#warnings.warn('a session has reached its limit', facts)
  }
}

/**
 * Returns the number of a connection's watches. As in the metric `watch_count`, a non-recursive
 * persistent watch counts twice.
 */
export function watchCount({ data, child }: Watches, connection: Connection): number {
  return data.countOf(connection) + child.countOf(connection)
}

/**
 * How many ephemeral znodes the proposed transactions add to the session. The result is negative if
 * they remove some.
 */
function pendingEphemerals({ changes, tree }: WriteChecks, session: SessionId): number {
  const paths = new Set<string>()
  for (const { path } of changes.ephemeralsOf(session)) paths.add(path)
  let added = 0
  for (const path of paths) {
    const [future, now] = [changes.lookup(path), tree.find(path)]
    if (future !== undefined && int64FromWords(future.ownerHigh, future.ownerLow) === session)
      added++
    if (now !== NOT_FOUND && tree.owner(now) === session) added--
  }
  return added
}
