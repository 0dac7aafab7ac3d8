import { invariant } from '../../../lib/base/invariant.ts'
import type { Metrics } from '../../../lib/base/metrics.ts'
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import type { Config } from '../../config/config.ts'
import { type Connection, ConnectionPhase } from '../connections/connection.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import type { MemoryBudget } from '../memory/budget.ts'
import type { Operation } from '../ops/operation.ts'
import type { PipelinePorts } from '../ports.ts'
import type { ForwardedWrite, WaitingRequest, WriteRequest } from '../requests/request.ts'
import { ConnectionLimits } from './connection-limits.ts'
import { ConnectionThrottle } from './connection-throttle.ts'
import { LONG_WRITE_BYTES, UNWEIGHED_BYTES, WriteLanes } from './lanes.ts'
import { SessionLimits } from './session-limits.ts'
import { type ThrottledRequest, ThrottledRequests } from './throttled.ts'
import { hasTooMuchUnreadOutput } from './unread-replies.ts'
import { WritePace } from './write-pace.ts'

/**
 * When a learner has this many bytes of writes in flight to its leader, further writes that are
 * larger than `LONG_WRITE_BYTES` must wait. The reason is that the learner's acknowledgements queue
 * behind the writes on the same link. A leader drops a learner whose acknowledgements are delayed
 * for too long.
 */
export const FORWARDED_FULL_BYTES: number = 4 << 20
/**
 * How long a write that was forwarded to the leader keeps counting towards the memory limit after
 * its connection has closed. It normally stops counting when it is committed. But a write can be
 * lost in a leader change, and would then count forever.
 */
const ORPHAN_MAX_MS = 5000

/** The most input that may pile up on a connection while its session is still being created. */
export const UNREAD_REQUESTS_PAUSE_BYTES: number = 1 << 20

/**
 * The limit for the total weight of one connection's requests in flight. The weight of a write is
 * its estimated memory use (`writeWeight`). Without this limit, one connection could queue so much
 * work that other clients' writes would be delayed for a long time.
 *
 * An expensive read has a weight too if it is queued behind a write. Such a read is queued work as
 * well, because it runs as soon as the write is answered.
 */
export const IN_FLIGHT_WEIGHT_MAX: number = 8 << 20
const LONG_READ_WEIGHT: number = IN_FLIGHT_WEIGHT_MAX / 16
/**
 * Replaces `IN_FLIGHT_WEIGHT_MAX` while other connections wait in the `FairQueue`, so that no write
 * is taken behind an expensive read. A read between two writes can't wait for a turn, because it
 * must not see the second write. Hundreds of such reads would all run when the writes are
 * committed.
 */
const BUSY_WEIGHT_MAX: number = LONG_READ_WEIGHT - 1

/** When the leader has refused a write, a learner stops forwarding writes for this long. */
const ASKED_AGAIN_MS = 1000

/**
 * Enforces all limits on connections, requests and replies. This class decides which requests are
 * accepted, which must wait, and which are refused. The code in `resume.ts` resumes the waiting
 * requests.
 */
export class PipelineLimits {
  readonly connections: ConnectionLimits
  readonly connectRequests: ConnectionThrottle
  readonly lanes: WriteLanes = new WriteLanes()
  readonly sessions: SessionLimits
  readonly pace: WritePace
  /** The number of requests that were accepted and haven't been answered yet. */
  outstanding = 0
  /**
   * The write that was answered most recently. The code that produces a write's reply finds the
   * write's request here.
   */
  lastWrite: WriteRequest | ForwardedWrite | undefined = undefined
  /** On a learner, the bytes of the writes that the leader hasn't answered yet. */
  #forwardedBytes = 0
  /** Bytes of the large requests in flight (largeRequestThreshold). */
  #largeBytes = 0
  /**
   * Connections must wait when more than this many requests are outstanding. The limit depends on
   * the ensemble's current configuration.
   */
  outstandingLimit: number
  readonly throttled: ThrottledRequests = new ThrottledRequests()
  /** The connections from which no more requests are accepted for now. */
  readonly heldBack: Set<Connection> = new Set()
  /**
   * True if one of the waiting requests in `throttled` might now be accepted. The function
   * `resumeHeldWork` looks at those requests only while this is true.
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
  /** While this many requests are in progress, further requests wait in order of arrival. */
  readonly #throttleMax: number
  /** A request above this size counts as large (largeRequestThreshold). */
  readonly #largeAboveBytes: number
  readonly #largeMaxBytes: number
  readonly #memory: MemoryBudget
  readonly #queue: { readonly length: number }
  /**
   * The estimated memory use of each write that was forwarded to the leader, and whose client
   * connection has since ended. Until such a write is committed, it still counts towards the memory
   * limit for writes in flight (`lanes`).
   */
  readonly #orphans = new Map<string, number>()
  /** Sizes of the large requests in flight. */
  readonly #large = new Map<object, number>()

  constructor(
    { limits, throttle }: Config,
    { clock, log, random, timers }: PipelinePorts,
    memory: MemoryBudget,
    queue: { readonly length: number },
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
    this.#queue = queue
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
  taken(request: WaitingRequest): void {
    this.outstanding++
    if (request.waits === 'forwarded') this.#forwardedBytes += request.sizeBytes
  }

  answered(request: WaitingRequest): void {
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
   * Handles a request whose connection has ended. A write that was forwarded to the leader keeps
   * counting towards the memory limit for writes in flight, because the leader still holds it.
   */
  abandoned({ sessionId }: Connection, request: WaitingRequest): void {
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
   * Adds a request's weight to its connection's total, until the request is answered.
   * `IN_FLIGHT_WEIGHT_MAX` limits that total. A write also counts towards the member's memory limit
   * for writes in flight (`lanes`). `bytes` is the estimated memory use of a write, or the size of
   * any other request.
   */
  weigh(
    connection: Connection,
    request: WaitingRequest,
    operation: Operation,
    bytes: number,
  ): void {
    const isLongRead = operation.mayTakeLong && operation.route !== 'write'
    const weight = isLongRead ? Math.max(bytes, LONG_READ_WEIGHT) : bytes
    if (weight <= UNWEIGHED_BYTES) return
    const isInLane = request.waits === 'commit' || request.waits === 'forwarded'
    request.heavy = { connection, weight, isInLane }
    connection.weight += weight
    if (isInLane) this.lanes.enter(weight)
  }

  /**
   * Checks whether a request has to wait before it is accepted. `weight` is the estimated memory
   * use of a write, or 0 for any other request.
   */
  mustWait(weight: number): boolean {
    return this.isLaneFull(weight) || this.mustQueue()
  }

  /**
   * Checks whether a write with this estimated memory has to wait until earlier writes are
   * answered.
   */
  isLaneFull(weight: number): boolean {
    if (weight <= UNWEIGHED_BYTES) return false
    if (this.lanes.isFull(weight, this.#memory.shares.laneBytes)) return true
    return weight > LONG_WRITE_BYTES && this.#forwardedBytes >= FORWARDED_FULL_BYTES
  }

  throttledBytes(connection: Connection): number {
    const request = this.throttled.get(connection)
    return request !== undefined && 'bytes' in request ? request.bytes.length : 0
  }

  /** Checks whether a request must queue because of the limit `request_throttle_max_requests`. */
  mustQueue(): boolean {
    return this.isFull || (this.throttled.size > 0 && this.#throttleMax < Number.POSITIVE_INFINITY)
  }

  get isFull(): boolean {
    return this.outstanding >= this.#throttleMax
  }

  /** Makes a request wait, and with it everything that its connection sends later. */
  throttle(connection: Connection, request: ThrottledRequest): void {
    if ('bytes' in request) this.beginLarge(request, request.bytes.length)
    this.throttled.add(connection, request)
    this.mayTakeThrottled = true
    this.#metrics.request_throttle_wait_count.value++
    this.hold(connection)
  }

  /** Removes the connection's request from `throttled`, and returns that request. */
  unthrottle(connection: Connection): ThrottledRequest | undefined {
    const request = this.throttled.get(connection)
    if (request === undefined) return undefined
    this.throttled.delete(connection)
    this.endLarge(request)
    return request
  }

  /**
   * Checks whether a write is accepted now. A request that closes a session is always accepted.
   * Callers answer refused writes with `notReadOnly`, because every client knows that error from
   * read-only mode.
   */
  takesWrite(type: number, nowMs: number): boolean {
    return nowMs >= this.writesRefusedUntilMs || type === OpCode.closeSession
  }

  /**
   * Records that the leader has refused a forwarded write for lack of disk space. The leader has to
   * create an error transaction for each write that it refuses. To spare the leader that work, this
   * member refuses further writes itself for a while.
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

  /**
   * Checks whether the next frame of this connection may be processed now. If a limit forbids that,
   * the connection is paused.
   */
  mayRead(connection: Connection): boolean {
    if (!connection.isOpen) return false
    if (this.mustHold(connection)) this.hold(connection)
    if (!connection.isPaused) return true
    if (connection.isPausedExceptFor(PauseReason.turn))
      this.#metrics.request_throttle_wait_count.value++
    return false
  }

  /**
   * Checks whether to stop accepting requests from this connection for now. The caller doesn't need
   * to poll, because this method is called again after each event that can end the pause. These
   * events are: output is written for the connection, its socket drains, the memory use is checked,
   * or `unthrottle` is called.
   */
  mustHold(connection: Connection): boolean {
    const { phase, waiting } = connection
    // Pause a connection whose requests in flight exceed `IN_FLIGHT_WEIGHT_MAX`, but only if its
    // oldest request is a write or sync in progress. Writes and syncs complete even while the
    // connection is paused. Any other request is answered only after the connection resumes, so the
    // pause would never end.
    const weightMax = this.#queue.length > 0 ? BUSY_WEIGHT_MAX : IN_FLIGHT_WEIGHT_MAX
    if (connection.weight > weightMax && waitsForMember(waiting.peek())) return true
    if (this.throttled.size > 0 && this.throttled.has(connection)) return true
    if (this.waitsForRoom(connection)) return true
    // If the member has more outstanding requests than globalOutstandingLimit allows, pause the
    // connection. As above, do so only if its oldest request is a write or sync in progress.
    if (this.outstanding > this.outstandingLimit && waitsForMember(waiting.peek())) return true
    return phase === ConnectionPhase.attaching || hasTooMuchUnreadOutput(connection)
  }

  /**
   * Checks whether the connection's next request is a large read that must wait until there is
   * enough memory for its reply.
   *
   * The read must not wait long. A client gives up after two thirds of its session timeout without
   * an answer, and one third may have passed before it sent the read. So each read gets a deadline
   * at most a quarter of the timeout away.
   *
   * The deadlines are rounded to multiples of that quarter, so that many waiting reads are served
   * at the same moment. If a znode changes frequently, their replies can then share one copy of its
   * data.
   */
  waitsForRoom({ session, waiting }: Connection): boolean {
    if (!this.#memory.isShortOfRoom) return false
    const next = waiting.peek()
    if (next?.waits !== 'turn' || next.isLarge !== true || session === undefined) return false
    const quarterMs = session.timeoutMs / 4
    const dueMs = (Math.floor(next.receivedAtMs / quarterMs) + 1) * quarterMs
    return !this.#memory.hasRoom(this.#clock.monotonicMs() >= dueMs)
  }

  /** Reads nothing more from this connection until `resumeHeldWork` resumes it. */
  hold(connection: Connection): void {
    this.heldBack.add(connection)
    connection.pause(PauseReason.backPressure)
  }

  /**
   * Stops reading from a connection that sends too much data while its session is still being
   * created.
   */
  holdIfFlooded(connection: Connection): void {
    if (connection.phase !== ConnectionPhase.attaching) return
    if (connection.unreadBytes > UNREAD_REQUESTS_PAUSE_BYTES) this.hold(connection)
  }

  /** Forgets a connection that has ended, together with its waiting request. */
  closed(connection: Connection): void {
    this.heldBack.delete(connection)
    this.connections.left(connection)
    if (this.unthrottle(connection) !== undefined) this.#metrics.stale_requests_dropped.value++
  }
}

function waitsForMember(request: WaitingRequest | undefined): boolean {
  if (request?.waits === 'sync') return !request.isAnswered
  return request?.waits === 'commit' || request?.waits === 'forwarded'
}

/** Converts a setting in which 0 or less means no limit. */
function limitOf(value: number): number {
  return value > 0 ? value : Number.POSITIVE_INFINITY
}
