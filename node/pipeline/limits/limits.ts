import { invariant } from '../../../lib/base/invariant.ts'
import type { Metrics } from '../../../lib/base/metrics.ts'
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import type { Config } from '../../config/config.ts'
import { type Connection, Phase } from '../connection.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import type { Operation } from '../ops/operation.ts'
import { Pause } from '../pause.ts'
import type { PipelinePorts } from '../ports.ts'
import type { ForwardedWrite, Waiting, WriteRequest } from '../request.ts'
import { ConnectionLimits } from './connection-limits.ts'
import { ConnectionThrottle } from './connection-throttle.ts'
import { Lanes, UNWEIGHED_BYTES } from './lanes.ts'
import { SessionLimits } from './session-limits.ts'
import { isUnread } from './unread-replies.ts'
import { WritePace } from './write-pace.ts'

/** A request that the throttle has put on hold. A connection has at most one. */
export type ThrottledRequest =
  /** A request, with its whole frame and its `writeWeight`, or 0 for a read. */
  | { readonly bytes: Uint8Array; readonly weight: number; readonly receivedAtMs: number }
  /** A request for a new session, whose timeout is already negotiated. */
  | { readonly timeoutMs: number; readonly receivedAtMs: number }

/**
 * Long writes wait while a learner has this many bytes in flight to its leader. The learner's
 * acknowledgements queue behind those writes on the same link, and a leader drops a learner that
 * acknowledges nothing for too long.
 */
export const FORWARDED_FULL_BYTES: number = 4 << 20
const LONG_WRITE_BYTES: number = 64 << 10
/**
 * How long a forwarded write of a closed connection stays counted. Without this limit, a write that
 * a former leader has lost would stay counted forever, because it is never committed.
 */
const ORPHAN_MAX_MS = 5000

/** Bytes that may pile up on a connection whose frames are not being taken. */
export const UNREAD_REQUESTS_PAUSE_BYTES: number = 1 << 20

/**
 * The limit for the total weight of one connection's requests in flight. Without it, one connection
 * could delay other clients for long, because their writes have to wait for all of these requests.
 * The weight of a write is its `writeWeight`. A long read that waits behind a write counts too,
 * because it is answered together with that write.
 */
export const WEIGHT_MAX: number = 8 << 20
const LONG_READ_WEIGHT: number = WEIGHT_MAX / 16

/** After its leader has refused a write, a learner forwards no writes for this long. */
const ASKED_AGAIN_MS = 1000

/**
 * Back-pressure: all limits on connections, requests and replies. It decides which requests are
 * accepted, which wait and which are refused. `release.ts` resumes those that waited.
 */
export class Limits {
  readonly connections: ConnectionLimits
  readonly connectRequests: ConnectionThrottle
  readonly lanes: Lanes = new Lanes()
  readonly sessions: SessionLimits
  readonly pace: WritePace
  /** The number of requests that were accepted and haven't been answered yet. */
  outstanding = 0
  /**
   * The write that most recently stopped counting as outstanding, which is the one whose reply is
   * being written.
   */
  lastWrite: WriteRequest | ForwardedWrite | undefined = undefined
  /** On a learner, the bytes of the writes that the leader hasn't answered yet. */
  #forwardedBytes = 0
  /** Bytes of the large requests in flight (largeRequestThreshold). */
  #largeBytes = 0
  /**
   * The number of outstanding requests above which connections must wait. It depends on the
   * configuration in force.
   */
  outstandingLimit: number
  /** The requests that the throttle has put on hold, oldest first. */
  readonly throttled: Map<Connection, ThrottledRequest> = new Map()
  /** The connections from which no more requests are accepted for now. */
  readonly heldBack: Set<Connection> = new Set()
  /**
   * Whether a throttled request may fit now. `release` looks at those requests only while this is
   * set.
   */
  mayTakeThrottled = false
  /**
   * The monotonic time until which writes are refused, because the disk of this member or of its
   * leader may soon be too full for the transaction log.
   */
  writesRefusedUntilMs = 0
  readonly #metrics: Metrics
  readonly #clock: Clock
  readonly #timers: Pick<Timers, 'after'>
  readonly #onFreed: () => void
  /** While this many requests are in progress, further ones wait in the order of their arrival. */
  readonly #throttleMax: number
  /** A request above this size counts as large (largeRequestThreshold). */
  readonly #largeAboveBytes: number
  readonly #largeMaxBytes: number
  readonly #memory: MemoryBudget
  /**
   * The weights of forwarded writes whose connection has ended. These writes still count towards
   * the memory limit of their lane until they are committed.
   */
  readonly #orphans = new Map<string, number>()
  /** Sizes of the large requests in flight. */
  readonly #large = new Map<object, number>()

  constructor(
    { limits, throttle }: Config,
    { clock, log, random, timers }: PipelinePorts,
    memory: MemoryBudget,
    metrics: Metrics,
    onFreed: () => void,
  ) {
    this.#metrics = metrics
    this.#clock = clock
    this.#timers = timers
    this.#onFreed = onFreed
    this.outstandingLimit = limits.globalOutstandingLimit
    this.#throttleMax = limitOf(throttle.requests.max)
    this.#largeAboveBytes = limitOf(throttle.largeRequests.thresholdBytes)
    this.#memory = memory
    this.#largeMaxBytes = throttle.largeRequests.maxBytes
    this.connections = new ConnectionLimits(limits, memory, metrics, { clock, log })
    this.connectRequests = new ConnectionThrottle(throttle.connections, random, clock.monotonicMs())
    const ports = { clock, log, timers }
    this.sessions = new SessionLimits(limits.perSession, memory, metrics, ports, onFreed)
    this.pace = new WritePace(clock, timers)
  }

  get forwardedBytes(): number {
    return this.#forwardedBytes
  }

  get largeBytes(): number {
    return this.#largeBytes
  }

  // ------------------------------------------------------------------------- requests in flight

  /** Counts a request as in flight until `answered` is called. */
  taken(request: Waiting): void {
    this.outstanding++
    if (request.waits === 'forwarded') this.#forwardedBytes += request.sizeBytes
  }

  answered(request: Waiting): void {
    this.outstanding--
    this.mayTakeThrottled = true
    invariant(this.outstanding >= 0, 'no request is answered twice')
    if (this.#large.size > 0) this.endLarge(request)
    if (request.heavy !== undefined) {
      request.heavy.connection.weight -= request.heavy.weight
      invariant(request.heavy.connection.weight >= 0, 'the weight of a connection is not negative')
    }
    if (request.heavy?.isInLane === true) this.lanes.leave(request.heavy.weight)
    request.heavy = undefined
    if (request.waits === 'forwarded') this.#forwardedBytes -= request.sizeBytes
    invariant(this.#forwardedBytes >= 0, 'no more bytes are answered than were forwarded')
    if (request.waits === 'commit' || request.waits === 'forwarded') this.lastWrite = request
  }

  /**
   * Handles a request whose connection has ended. A forwarded write still counts, because the
   * leader still holds it.
   */
  abandoned({ sessionId }: Connection, request: Waiting): void {
    if (request.waits === 'forwarded' && request.heavy !== undefined) {
      const key = `${sessionId} ${request.xid}`
      this.#endOrphan(key)
      this.#orphans.set(key, request.heavy.weight)
      request.heavy.isInLane = false
      this.#timers.after(ORPHAN_MAX_MS, () => {
        if (this.#endOrphan(key)) this.#onFreed()
      })
    }
    this.answered(request)
  }

  /** Called when another member's transaction is applied. */
  committed({ clientId, cxid }: Txn): void {
    if (this.#orphans.size > 0) this.#endOrphan(`${clientId} ${cxid}`)
  }

  #endOrphan(key: string): boolean {
    this.lanes.leave(this.#orphans.get(key) ?? 0)
    this.mayTakeThrottled = true
    return this.#orphans.delete(key)
  }

  /**
   * Counts a request in flight towards `WEIGHT_MAX` and its lane, until it is answered. `bytes` is
   * the weight of a write, or the size of another request.
   */
  weigh(connection: Connection, request: Waiting, operation: Operation, bytes: number): void {
    const isLongRead = operation.mayTakeLong && operation.route !== 'write'
    const weight = isLongRead ? Math.max(bytes, LONG_READ_WEIGHT) : bytes
    if (weight <= UNWEIGHED_BYTES) return
    const isInLane = request.waits === 'commit' || request.waits === 'forwarded'
    request.heavy = { connection, weight, isInLane }
    connection.weight += weight
    if (isInLane) this.lanes.enter(weight)
  }

  /** Whether a request of this weight has to wait before it is accepted. */
  mustWait(weight: number): boolean {
    return this.isLaneFull(weight) || this.mustQueue()
  }

  /** Whether a write of this weight has to wait until earlier ones are answered. */
  isLaneFull(weight: number): boolean {
    if (weight <= UNWEIGHED_BYTES) return false
    if (this.lanes.isFull(weight, this.#memory.shares.laneBytes)) return true
    return weight > LONG_WRITE_BYTES && this.#forwardedBytes >= FORWARDED_FULL_BYTES
  }

  throttledBytes(connection: Connection): number {
    const request = this.throttled.get(connection)
    return request !== undefined && 'bytes' in request ? request.bytes.length : 0
  }

  /** Whether a request must queue because request_throttle_max_requests are already in process. */
  mustQueue(): boolean {
    return this.isFull || (this.throttled.size > 0 && this.#throttleMax < Number.POSITIVE_INFINITY)
  }

  get isFull(): boolean {
    return this.outstanding >= this.#throttleMax
  }

  /** Makes a request wait, and with it everything that its connection sends later. */
  throttle(connection: Connection, request: ThrottledRequest): void {
    if ('bytes' in request) this.beginLarge(request, request.bytes.length)
    this.throttled.set(connection, request)
    this.mayTakeThrottled = true
    this.#metrics.request_throttle_wait_count.value++
    this.hold(connection)
  }

  /** Ends the wait of the connection's request, which is returned. */
  unthrottle(connection: Connection): ThrottledRequest | undefined {
    const request = this.throttled.get(connection)
    if (request === undefined) return undefined
    this.throttled.delete(connection)
    this.endLarge(request)
    return request
  }

  /**
   * Whether a write is accepted now. Refused writes get the error code of a member without a
   * quorum, which every client knows. Sessions can still be closed.
   */
  takesWrite(type: number, nowMs: number): boolean {
    return nowMs >= this.writesRefusedUntilMs || type === OpCode.closeSession
  }

  /**
   * Records that the leader has refused a write. Each refusal costs the leader a transaction, so
   * this member refuses further writes itself for a while.
   */
  refusedByLeader(nowMs: number): void {
    this.writesRefusedUntilMs = nowMs + ASKED_AGAIN_MS
  }

  // ----------------------------------------------------------------------------- large requests

  /** Whether a request of this size fits in addition to the large ones in flight. */
  hasCapacityFor(sizeBytes: number): boolean {
    if (sizeBytes <= this.#largeAboveBytes) return true
    return this.#largeBytes + sizeBytes <= this.#largeMaxBytes
  }

  /** Counts a large request as in flight, until `endLarge` is called with the same object. */
  beginLarge(request: object, sizeBytes: number): void {
    if (sizeBytes <= this.#largeAboveBytes) return
    this.#large.set(request, sizeBytes)
    this.#largeBytes += sizeBytes
  }

  endLarge(request: object): void {
    this.#largeBytes -= this.#large.get(request) ?? 0
    this.#large.delete(request)
    invariant(this.#largeBytes >= 0, 'no large request ends twice')
  }

  // ---------------------------------------------------------------------- connections held back

  /** Whether to take the next frame of this connection at once. If not, it is held back. */
  mayRead(connection: Connection): boolean {
    if (!connection.isOpen) return false
    if (this.mustHold(connection)) this.hold(connection)
    if (!connection.isPaused) return true
    if (connection.isPausedExceptFor(Pause.turn)) this.#metrics.request_throttle_wait_count.value++
    return false
  }

  /**
   * Whether to stop accepting requests from this connection for now. The caller needn't poll. Each
   * reason can only end with output for the connection, a drained socket, a memory review or
   * `unthrottle`, and this is checked again after each of those.
   */
  mustHold(connection: Connection): boolean {
    const { phase, waiting } = connection
    // Pause a connection for exceeding `WEIGHT_MAX` only while its oldest request is waiting for
    // the member. Any other request is answered only after the connection resumes, so pausing the
    // connection would block it forever.
    if (connection.weight > WEIGHT_MAX && waitsForMember(waiting.peek())) return true
    if (this.throttled.size > 0 && this.throttled.has(connection)) return true
    if (this.waitsForRoom(connection)) return true
    // globalOutstandingLimit: only connections that already have a request in flight wait.
    if (this.outstanding > this.outstandingLimit && waitsForMember(waiting.peek())) return true
    return phase === Phase.attaching || isUnread(connection)
  }

  /**
   * Whether the connection's next request is a large read that must wait, because there is not
   * enough memory for its reply. Such a read can't wait long: a client gives up after two thirds of
   * its timeout, and may have been idle for one third. So a read becomes overdue within a quarter
   * of the timeout. The deadlines are aligned to the clock, so that waiting reads are served
   * together, and share one version of a znode that changes often.
   */
  waitsForRoom({ session, waiting }: Connection): boolean {
    if (!this.#memory.isShortOfRoom) return false
    const next = waiting.peek()
    if (next?.waits !== 'turn' || next.isLarge !== true || session === undefined) return false
    const quarterMs = session.timeoutMs / 4
    const dueMs = (Math.floor(next.receivedAtMs / quarterMs) + 1) * quarterMs
    return !this.#memory.hasRoom(this.#clock.monotonicMs() >= dueMs)
  }

  /** Reads nothing more from this connection until `release` resumes it. */
  hold(connection: Connection): void {
    this.heldBack.add(connection)
    connection.pause(Pause.backPressure)
  }

  /**
   * Stops reading from a connection that sends too much data while its session is still being
   * created.
   */
  holdIfFlooded(connection: Connection): void {
    if (connection.phase !== Phase.attaching) return
    if (connection.unreadBytes > UNREAD_REQUESTS_PAUSE_BYTES) this.hold(connection)
  }

  /** Forgets a connection that has ended, together with its waiting request. */
  closed(connection: Connection): void {
    this.heldBack.delete(connection)
    this.connections.left(connection)
    if (this.unthrottle(connection) !== undefined) this.#metrics.stale_requests_dropped.value++
  }
}

function waitsForMember(request: Waiting | undefined): boolean {
  if (request?.waits === 'sync') return !request.isAnswered
  return request?.waits === 'commit' || request?.waits === 'forwarded'
}

/** Converts a setting in which 0 or less means no limit. */
function limitOf(value: number): number {
  return value > 0 ? value : Number.POSITIVE_INFINITY
}
