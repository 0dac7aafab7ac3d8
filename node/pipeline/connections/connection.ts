import type { Timers } from '../../../lib/base/ports.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import type { SaslSide } from '../../../lib/wire/digest-md5.ts'
import type { ErrorCode } from '../../../lib/wire/errors.ts'
import { FrameCutter, type FrameHandler } from '../../../lib/wire/frames/frame.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import { type Acl, type Id, OPEN_ACL } from '../../../lib/wire/records/data.ts'
import type { OnRefusal, RefusalKind } from '../../../lib/wire/status/refusals.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { mayAccess } from '../../auth/acl.ts'
import type { AuthSchemes } from '../../auth/schemes.ts'
import type { AllowedSubtrees } from '../../auth/subtrees.ts'
import type { Config } from '../../config/config.ts'
import type { Session } from '../../sessions/tracker.ts'
import type { AnyPath } from '../../tree/encoded-path.ts'
import { bytesFrom, type EventFeed, type FeedCursor } from '../../tree/watches/event-feed.ts'
import type { Watcher } from '../../tree/watches/watch-table.ts'
import type { Watches } from '../../tree/watches/watches.ts'
import { ReadAhead } from '../limits/read-ahead.ts'
import type { MemoryHolder } from '../memory/held-memory.ts'
import { SMALL_OUTPUT_BYTES, UNREAD_REPLIES_PAUSE_BYTES } from '../memory/policy.ts'
import type { NamespaceTraffic } from '../observe/namespace-traffic.ts'
import type { LoadRanker } from '../observe/ranking.ts'
import type { WaitingRequest } from '../requests/request.ts'
import type { CycleTime } from '../scheduling/cycle.ts'
import type { FairQueue } from '../scheduling/fair-queue.ts'
import { TimeUsage } from '../scheduling/time-usage.ts'
import { ConnectionStats } from './connection-stats.ts'
import { ConnectionOutput, type OutputOwner } from './output.ts'
import { PauseReason } from './pause-reason.ts'

/** The socket behind a connection, as the pipeline sees it. */
export interface Transport {
  /** Sends bytes[0, length). Returns true if the bytes may be reused at once. */
  send(bytes: Uint8Array, length: number): boolean
  /**
   * Sends the parts in one write without copying them. Like `send`, it returns true if the bytes
   * may be reused at once. If it returns false, the code that created the transport must call
   * `Pipeline.drained` after the parts have been sent. The method is called only while no output is
   * queued. A transport that has to copy anyway, such as TLS, doesn't implement it.
   */
  readonly sendParts?: ((parts: readonly Uint8Array[]) => boolean) | undefined
  /**
   * Returns the number of bytes that the operating system hasn't accepted for sending yet. If this
   * number reaches `SMALL_OUTPUT_BYTES`, the code that created the transport must call
   * `Pipeline.drained` after those bytes have been sent.
   */
  queuedBytes(): number
  /** The number of bytes that the transport has received while it was paused. */
  unreadBytes?(): number
  pause(): void
  resume(): void
  /** Closes the connection once all pending output has been sent. */
  end(): void
  /** Closes immediately. */
  destroy(): void
  /** Like `destroy`, but sends a TCP reset if there is a socket. */
  reset?(): void
  /**
   * If true, the code that created this transport tells the memory budget when the socket has
   * closed (`MemoryBudget.forget`). Until then, the socket's unsent output stays counted.
   */
  readonly reportsClose?: boolean
}

export interface RemoteEndpoint {
  /** The numeric address, as Java writes it. */
  readonly address: string
  readonly port: number
  /** Subject of the client's certificate. */
  readonly subject?: string | undefined
}

/** The port that accepted a connection. */
export interface Listener {
  readonly secure: boolean
  /** If true, the port allows only sessions, reads and watches. */
  readonly isReadOnly?: boolean
  /** If true, the port serves only the super user. */
  readonly isForSuperUser?: boolean
}

/** The kind of watch to set: a data watch, a child watch, or both. */
export type WantedWatch = 'data' | 'child' | 'both'

/** What connections need from the pipeline. */
export interface ConnectionOwner extends OutputOwner<Connection> {
  readonly watches: Watches
  readonly schemes: AuthSchemes
  readonly ranking: LoadRanker
  readonly refusals: { readonly note: OnRefusal }
  readonly traffic: Pick<NamespaceTraffic, 'notified'>
  readonly queue: FairQueue<Connection>
  readonly limits: {
    /**
     * Returns the size of the request that a limit is currently holding back on this connection, if
     * there is one.
     */
    throttledBytes(connection: Connection): number
    readonly sessions: {
      readonly watchRefusal: (
        connection: Connection,
        watches: Watches,
        path: AnyPath,
        wanted: WantedWatch,
        isRestored: boolean,
      ) => ErrorCode
    }
  }
  /**
   * Called once when the connection has ended. `isRefused` says that the cause was something that
   * the client sent.
   */
  closed(connection: Connection, reason: string, isRefused: boolean): void
  readonly time: Pick<CycleTime, 'nowMs' | 'wallMs'>
  readonly config: Config
  /**
   * Called when the connection may be able to continue. It is then served at once, or waits for its
   * turn in the `FairQueue`.
   */
  wake(connection: Connection): void
  /** Restarts the timeout of the session. */
  touch(connection: Connection, session: Session): void
  /**
   * `onFrame` and `onBadLength` are like the methods of `FrameHandler`, but also receive the
   * connection.
   */
  onFrame(connection: Connection, bytes: Uint8Array, start: number, end: number): boolean
  onBadLength(connection: Connection, length: number, bytes: Uint8Array): boolean
}

/**
 * When this many bytes from a client are waiting for the connection's turn in the `FairQueue`, the
 * member stops reading from its socket.
 */
export const QUEUED_MAX_BYTES: number = 32 << 10
/** The memory overhead of one received chunk, in addition to its data. */
const CHUNK_BYTES = 256
/**
 * When a connection's pending notifications exceed this size, they are sent at once. Normally they
 * are sent when the member has finished handling the current I/O event.
 */
const EVENTS_LEAVE_BYTES = 64 << 10
/**
 * A connection that falls behind in this many feeds takes its events if it can, because a few
 * events need less memory than their cursors.
 */
const MANY_FEEDS = 96

/** The memory of a connection and its socket, in the process and in the kernel. */
const PLAIN_BYTES: number = 10 << 10
const TLS_BYTES: number = 64 << 10
const ID_BYTES = 64
/**
 * A client's ping counts as overdue after this share of the session timeout. Clients normally ping
 * after a third of the timeout.
 */
const SILENT_PART = 0.4

/** The state of a connection. */
export const ConnectionPhase = {
  /** The connection hasn't sent a ConnectRequest yet, and may send a four-letter word instead. */
  fresh: 0,
  /** The connection's session is being created or checked. No requests are processed meanwhile. */
  attaching: 1,
  attached: 2,
  /** Pending output is still sent; nothing more is read. */
  ending: 3,
  closed: 4,
} as const
export type ConnectionPhase = (typeof ConnectionPhase)[keyof typeof ConnectionPhase]

/**
 * One client connection, with its session, its identities and its pending requests. It uses its
 * socket only through `Transport`, so that the simulator can create connections too.
 */
export class Connection implements Watcher, FrameHandler, MemoryHolder {
  readonly remote: RemoteEndpoint
  /** The SASL user as which the client's certificate has logged it in. */
  certificateUser: string | undefined = undefined
  readonly listener: Listener
  readonly transport: Transport
  readonly stats: ConnectionStats = new ConnectionStats()
  readonly establishedAtMs: number
  phase: ConnectionPhase = ConnectionPhase.fresh
  session: Session | undefined = undefined
  /**
   * The session that the client is trying to resume. It is set while this learner waits for the
   * leader to validate the session.
   */
  wanted: Pick<Session, 'id' | 'timeoutMs'> | undefined = undefined
  /**
   * The identities that the client has for ACL checks. From the start, the list contains the
   * client's address with the scheme `ip`.
   */
  readonly ids: Id[]
  /** The memory used by the identities that the client has added to `ids`. */
  idBytes = 0
  /** The state of the SASL exchange. Undefined until the client sends its first SASL token. */
  sasl: SaslSide | undefined = undefined
  /**
   * The subtrees that the client may access. Set only if its SASL user is confined to certain
   * subtrees (`confinement.ts`).
   */
  subtrees: AllowedSubtrees | undefined = undefined
  /** The writes in flight, and the later requests that have to wait for them, oldest first. */
  readonly waiting: RingQueue<WaitingRequest> = new RingQueue()
  /** Whether the ConnectRequest had the read-only byte, which the reply must then carry too. */
  hasReadOnlyByte = false
  /** When the client was last heard from, by the monotonic clock. */
  heardAtMs: number
  /**
   * When the client's last bytes arrived. `heardAtMs` is the time at which the member handled them,
   * which is later if they had to wait while other clients were served.
   */
  cameAtMs: number
  /** When this connection last restarted its session's timeout, by the monotonic clock. */
  touchedAtMs = 0
  /**
   * Set while this learner is unsure whether the session is still alive. The learner then withholds
   * output until the leader confirms the session (`SendGate`).
   */
  doubt: { isAsked: boolean } | undefined = undefined
  readonly output: ConnectionOutput<Connection>
  /**
   * True once `SessionCloser` has made the client's closeSession wait. Later requests are ignored,
   * because their replies would overtake its reply, with which the connection ends.
   */
  isClosePostponed = false
  /** Whether `drop` has been called. */
  isDropped = false
  /**
   * The reason why the socket was lost, if that happened while the connection was waiting in the
   * `FairQueue`. The connection then gets one last turn to execute the requests that had already
   * arrived, and is closed after that turn.
   */
  brokenBy: string | undefined = undefined
  readonly usage: TimeUsage = new TimeUsage()
  /**
   * The estimated memory of this connection's requests in flight, in bytes. Small requests aren't
   * counted (`PipelineLimits.weigh`).
   */
  weight = 0
  /** A set of `PauseReason` bits. */
  #pauses = 0
  /** The number of `delay` calls whose time isn't over. */
  #delays = 0
  #isSocketPaused = false
  /**
   * Chunks that were read from the socket and are waiting for the connection's turn in the
   * `FairQueue`. `#cutter` splits the input into requests, and may still hold older bytes, which
   * are processed first. `#chunkBytes` is the memory that the chunks use.
   */
  #chunks: Uint8Array[] | undefined = undefined
  #chunkBytes = 0
  /**
   * Bytes that were read from the socket while the connection was paused. They are processed after
   * `#chunks`. Undefined if there are none.
   */
  #readAhead: ReadAhead | undefined = undefined
  #isHungUp = false
  #framesBytes = 0
  readonly #cutter: FrameCutter
  readonly #owner: ConnectionOwner

  constructor(
    owner: ConnectionOwner,
    transport: Transport,
    remote: RemoteEndpoint,
    listener: Listener,
  ) {
    this.#owner = owner
    this.transport = transport
    this.output = new ConnectionOutput<Connection>(owner, this, transport)
    this.remote = remote
    this.listener = listener
    this.establishedAtMs = owner.time.wallMs()
    this.heardAtMs = owner.time.nowMs
    this.cameAtMs = this.heardAtMs
    this.ids = [{ scheme: 'ip', id: remote.address }]
    this.#cutter = new FrameCutter(this, owner.config.limits.maxBufferBytes)
  }

  get sessionId(): SessionId {
    return this.session?.id ?? (0n as SessionId)
  }

  /** The client's `address:port`, for the log. */
  get client(): string {
    return `${this.remote.address}:${this.remote.port}`
  }

  /** The authentication schemes that are used to match `ids` against ACL entries. */
  get schemes(): AuthSchemes {
    return this.#owner.schemes
  }

  get isOpen(): boolean {
    return this.phase < ConnectionPhase.ending
  }

  /** The number of received bytes that are waiting until the connection takes requests again. */
  get unreadBytes(): number {
    return this.#cutter.waitingBytes + this.#chunkBytes + (this.#readAhead?.bytes ?? 0)
  }

  addId(id: Id): void {
    if (this.ids.some(own => own.scheme === id.scheme && own.id === id.id)) return
    // Earlier events are judged by the identities that the client had when they happened.
    this.output.takeEvents()
    this.ids.push(id)
    this.idBytes += ID_BYTES + id.id.length
  }

  /**
   * Handles a chunk of bytes from the socket. The connection may keep `chunk` without copying it.
   * On a busy member, a chunk that completes a request waits for the connection's turn in the
   * `FairQueue`. Other chunks are handled at once, and so are ConnectRequests and four-letter
   * words.
   */
  receive(chunk: Uint8Array, cameAtMs: number, hasTime: boolean): void {
    if (!this.isOpen) return
    if (this.#chunks === undefined) this.cameAtMs = cameAtMs
    const isBlocked = this.isPausedExceptFor(PauseReason.turn)
    if (this.#readAhead !== undefined || (isBlocked && !this.#isSocketPaused)) {
      this.#readAhead ??= new ReadAhead()
      this.#readAhead.add(chunk, this.#takenBytes)
      this.adjustReading()
    } else if (this.#chunks !== undefined || this.isQueued) this.#keepChunk(chunk)
    else if (hasTime || isBlocked || !this.#hasRequestWith(chunk)) this.#cutter.push(chunk)
    else {
      // As in `hangUp`, thousands of idle clients may be leaving at the same time.
      if (isCloseSession(chunk)) this.usage.joinCrowd('comesOrGoes')
      this.#keepChunk(chunk)
      this.awaitTurn()
    }
  }

  #hasRequestWith(chunk?: Uint8Array): boolean {
    return this.phase === ConnectionPhase.attached && this.#cutter.hasFrameWith(chunk)
  }

  #keepChunk(chunk: Uint8Array): void {
    if (this.#chunks === undefined) this.#chunks = [chunk]
    else this.#chunks.push(chunk)
    this.#chunkBytes += chunk.length + CHUNK_BYTES
    this.adjustReading()
  }

  frame(bytes: Uint8Array, start: number, end: number): boolean {
    this.#framesBytes += end - start
    return this.#owner.onFrame(this, bytes, start, end) && this.isOpen && !this.isDropped
  }

  badLength(length: number, bytes: Uint8Array): boolean {
    return this.#owner.onBadLength(this, length, bytes)
  }

  /**
   * Stops processing requests from this connection. The connection then stays open even if the
   * client closes its sending side, because the client may still be waiting for output.
   */
  stopFrames(): void {
    this.#cutter.pause()
  }

  /** Executes the requests that have arrived, until the connection has to pause. */
  takeFrames(): void {
    if (!this.isOpen || this.isPaused || this.phase === ConnectionPhase.attaching) return
    const cutter = this.#cutter
    cutter.resume()
    while (this.#chunks !== undefined && !cutter.isPaused) this.#takeChunk(this.#chunks)
    // The remaining chunks arrived later than the chunks that were just processed, so advance the
    // recorded arrival time. Otherwise the measured latency would keep growing for a client that
    // sends continuously.
    if (this.#chunks !== undefined) this.cameAtMs = Math.max(this.cameAtMs, this.heardAtMs)
    while (this.#readAhead !== undefined && !cutter.isPaused) {
      const chunk = this.#readAhead.take()
      if (this.#readAhead.bytes === 0) this.#readAhead = undefined
      cutter.push(chunk)
    }
    if (this.#isHungUp && !cutter.isPaused) this.close('the client closed its side')
  }

  #takeChunk(chunks: Uint8Array[]): void {
    const chunk = chunks[0]!
    const takenBytes = this.#cutter.offer(chunk)
    if (!this.isOpen) return
    this.#chunkBytes -= takenBytes
    if (takenBytes < chunk.length) {
      chunks[0] = chunk.subarray(takenBytes)
      return
    }
    chunks.shift()
    this.#chunkBytes -= CHUNK_BYTES
    if (chunks.length === 0) this.#chunks = undefined
  }

  /**
   * Called when the client has closed its side. The connection ends after all requests that have
   * already arrived are processed. On a busy member, the connection waits for its turn in the
   * `FairQueue` before it closes, because thousands of clients may leave at the same time.
   */
  hangUp(): void {
    this.#isHungUp = true
    this.usage.joinCrowd('comesOrGoes')
    if (!this.#cutter.isPaused && !this.yieldIfBusy()) this.close('the client closed its side')
  }

  get isHungUp(): boolean {
    return this.#isHungUp
  }

  /** Stops taking requests, for the given reason. Pausing twice for the same reason is harmless. */
  pause(reason: PauseReason): void {
    this.#pauses |= reason
    this.adjustReading()
    this.#cutter.pause()
  }

  /**
   * Removes one reason for pausing. If no other reason is left, the connection continues with the
   * requests that arrived during the pause.
   */
  resume(reason: PauseReason): void {
    if (!this.isPausedFor(reason)) return
    this.clearPause(reason)
    this.#owner.wake(this)
    this.adjustReading()
  }

  /**
   * Takes no requests for a while, because the client has exceeded a rate. `onEnd` is called just
   * before the connection resumes. If several delays overlap, it resumes after the last one.
   */
  delay(ms: number, timers: Pick<Timers, 'after'>, onEnd?: () => void): void {
    this.#delays++
    this.pause(PauseReason.rate)
    timers.after(Math.ceil(ms), () => {
      onEnd?.()
      if (--this.#delays === 0) this.resume(PauseReason.rate)
    })
  }

  /** Like `resume`, but the caller must then call `takeFrames` and `adjustReading` itself. */
  clearPause(reason: PauseReason): void {
    this.#pauses &= ~reason
  }

  get handledBytes(): number {
    return this.#framesBytes + this.output.sentBytes + this.output.length
  }

  get isQueued(): boolean {
    return this.isPausedFor(PauseReason.turn)
  }

  /**
   * Adds the connection to the `FairQueue` if the member is busy. Returns true if the connection
   * now has to wait for its turn there.
   */
  yieldIfBusy(): boolean {
    if (!this.isQueued && this.isOpen && !this.#owner.queue.hasTime()) this.awaitTurn()
    return this.isQueued
  }

  awaitTurn(): void {
    this.#owner.queue.add(this, this.#chunkBytes)
    this.pause(PauseReason.turn)
  }

  /** Whether the member still has requests to execute or replies to send for this connection. */
  get hasWork(): boolean {
    if (this.#chunks !== undefined || this.#readAhead !== undefined) return true
    return this.waiting.peek()?.waits === 'turn' || this.hasLongReply || this.#hasRequestWith()
  }

  /**
   * Pauses or resumes reading from the socket. Reading stops while the connection is paused, unless
   * the member must keep reading to avoid a deadlock (`read-ahead.ts`). If the connection is only
   * waiting for its turn in the `FairQueue`, reading continues until `QUEUED_MAX_BYTES` are
   * buffered.
   */
  adjustReading(): void {
    const isFull = this.isQueued && this.unreadBytes >= QUEUED_MAX_BYTES
    const mustPause = (isFull || this.isPausedExceptFor(PauseReason.turn)) && !this.#mayReadAhead
    if (mustPause === this.#isSocketPaused || !this.isOpen) return
    this.#isSocketPaused = mustPause
    if (mustPause) this.transport.pause()
    else this.transport.resume()
  }

  /**
   * Whether to keep reading from the socket although the connection is paused. We begin to do that
   * only if the socket's send buffer is full, because there could otherwise be a deadlock. The
   * member would wait for the client to read, while the client might be blocked in a send. Pauses
   * for other reasons can't cause a deadlock, because they end even if the client reads nothing.
   */
  get #mayReadAhead(): boolean {
    if (this.isPausedFor(PauseReason.noRole) || this.isPausedFor(PauseReason.drain)) return false
    if (this.#readAhead?.hasCredit === true) return true
    if ((this.#pauses & ~PauseReason.turn) !== PauseReason.backPressure) return false
    if (this.session === undefined) return false
    if (this.socketBytes() < SMALL_OUTPUT_BYTES || !this.#owner.memory.mayReadAhead) return false
    return this.#readAhead?.isFull(this.#takenBytes) !== true
  }

  get #takenBytes(): number {
    return this.sentBytes() - this.socketBytes()
  }

  #closeInput(): void {
    this.#cutter.close()
    this.#chunks = undefined
    this.#chunkBytes = 0
    this.#readAhead?.close()
    this.#readAhead = undefined
  }

  get isPaused(): boolean {
    return this.#pauses !== 0
  }

  isPausedFor(reason: PauseReason): boolean {
    return (this.#pauses & reason) !== 0
  }

  isPausedExceptFor(reason: PauseReason): boolean {
    return (this.#pauses & ~reason) !== 0
  }

  /** Returns the writer to which the next reply is appended. */
  out(): Writer {
    return this.output.writer()
  }

  get replyMaxBytes(): number {
    return this.#owner.memory.replyMaxBytes
  }

  get hasLongReply(): boolean {
    return this.output.isStreaming
  }

  continueLongReply(): void {
    this.output.sendQueued()
  }

  onSignOfLife(): void {
    if (!this.isPausedFor(PauseReason.backPressure)) return
    this.heardAtMs = this.#owner.time.nowMs
    this.keepSession()
  }

  endangeredTimeoutMs(nowMs: number): number | undefined {
    const { session } = this
    if (session === undefined || !this.isPausedFor(PauseReason.backPressure)) return undefined
    const { timeoutMs } = session
    return nowMs - this.heardAtMs >= timeoutMs * SILENT_PART ? timeoutMs : undefined
  }

  /**
   * Restarts the session's timeout while the connection is waiting. The client's pings aren't
   * executed during the wait, so the session could otherwise expire.
   */
  keepSession(): void {
    const { session } = this
    if (session === undefined || session.isGone || !this.isOpen) return
    if (this.isPausedFor(PauseReason.noRole)) return
    this.#owner.touch(this, session)
  }

  notify(frame: Uint8Array, length: number, number: number): void {
    if (!this.isOpen || this.isDropped) return
    this.output.addEvent(frame, length, number)
    this.stats.sent++
    this.#owner.ranking.counts?.event(this, frame, length)
    this.#flushIfManyEvents()
  }

  follow(cursor: FeedCursor): boolean {
    const { output } = this
    if (output.events?.cursors.length === MANY_FEEDS) {
      output.takeEventsIfSendable()
      this.#flushIfManyEvents()
    }
    return output.follow(cursor)
  }

  cursorIn(feed: EventFeed): FeedCursor | undefined {
    return this.output.events?.cursorIn(feed)
  }

  eventBytes(): number {
    return this.output.events?.lagBytes() ?? 0
  }

  busiestWatch(): string | undefined {
    let most: FeedCursor | undefined
    for (const cursor of this.output.events?.cursors ?? []) {
      if (most === undefined || bytesFrom(cursor) > bytesFrom(most)) most = cursor
    }
    return most?.feed.shownPath
  }

  countEvents(count: number, bytes: number): void {
    this.stats.sent += count
    this.#owner.traffic.notified(count, bytes - 4 * count)
    this.#owner.ranking.counts?.eventsOfClient(this, count, bytes)
  }

  #flushIfManyEvents(): void {
    const { output } = this
    // One transaction may cause thousands of events for thousands of clients. Send the events
    // early, so that the clients can read them while the rest are still being produced.
    if (output.length > EVENTS_LEAVE_BYTES) output.flush()
    else output.flushIfLarge()
  }

  /** As `notify`, for an event that the client has missed while it was disconnected. */
  catchUp(frame: Uint8Array, length: number): void {
    this.#owner.traffic.notified(1, length - 4)
    this.notify(frame, length, 0)
  }

  mayRead(acl: readonly Acl[], ids: readonly Id[] = this.ids): boolean {
    return this.isOpen && (acl === OPEN_ACL || mayAccess(this.schemes, acl, Perms.read, ids))
  }

  /**
   * Returns `ok` if the connection may set this watch, and an error code otherwise. `isRestored` is
   * true if the client is restoring the watch with setWatches.
   */
  watchRefusal(
    watches: Watches,
    path: AnyPath,
    wanted: WantedWatch,
    isRestored = false,
  ): ErrorCode {
    return this.#owner.limits.sessions.watchRefusal(this, watches, path, wanted, isRestored)
  }

  get withheldBytes(): number {
    return this.output.withheldBytes
  }

  get withholdsReply(): boolean {
    return this.output.withholdsReply
  }

  /**
   * Schedules another attempt to send withheld output, because the `SendGate` may allow it now. The
   * attempt is made at the end of the current `Pipeline.cycle`.
   */
  retryOutput(): void {
    if (this.withheldBytes > 0) this.out()
    else if (this.output.isBehind) this.#owner.outputs.flushAtEndOfCycle(this)
  }

  baseBytes(): number {
    return (this.listener.secure ? TLS_BYTES : PLAIN_BYTES) + this.idBytes
  }

  watchBytes(): number {
    return this.#owner.watches.bytesOf(this)
  }

  /**
   * Returns the memory that the connection's waiting requests use. Writes in flight aren't
   * included, because closing the connection wouldn't free their memory. They have their own limit
   * (`WriteLanes`).
   */
  requestBytes(): number {
    const { transport, waiting } = this
    let bytes = this.unreadBytes + (transport.unreadBytes?.() ?? 0)
    for (let i = 0; i < waiting.length; i++) {
      const request = waiting.at(i)!
      if (request.waits === 'turn' || request.waits === 'sync') bytes += request.bytes.length
    }
    return bytes + this.#owner.limits.throttledBytes(this)
  }

  queuedBytes(): number {
    if (this.isDropped || this.phase === ConnectionPhase.closed) return 0
    return this.transport.queuedBytes() + this.output.heldBytes
  }

  sentBytes(): number {
    return this.output.sentBytes
  }

  socketBytes(): number {
    return this.transport.queuedBytes()
  }

  /**
   * Discards the pending output and sends nothing more, because memory is short. The connection is
   * closed soon after.
   */
  drop(): void {
    this.isDropped = true
    this.output.close()
    // Reset the socket, because after an orderly close the kernel would keep the unsent data in
    // memory.
    this.transport.reset?.()
    this.transport.destroy()
  }

  /** Reads nothing more, sends the pending output, then ends the connection. */
  endAfterFlush(reason: string): void {
    if (!this.isOpen) return
    const { maxBufferBytes } = this.#owner.config.limits
    this.output.end(Math.max(maxBufferBytes, UNREAD_REPLIES_PAUSE_BYTES))
    this.phase = ConnectionPhase.ending
    this.#closeInput()
    this.transport.end()
    this.#owner.closed(this, reason, false)
  }

  /** Closes the connection at once, without a reply. */
  close(reason: string): void {
    this.#destroy(reason, false)
  }

  /**
   * Like `close`, but sends a TCP reset, for a client that must notice the close at once. An
   * orderly close would be queued behind earlier data, and never arrive if the acknowledgements for
   * that data are being lost.
   */
  reset(reason: string): void {
    if (this.isOpen) this.transport.reset?.()
    this.close(reason)
  }

  /**
   * Like `close`, but logs a warning and records the refusal, because the client isn't told the
   * reason and will retry the same request.
   */
  refuse(reason: string, kind: RefusalKind = 'other'): void {
    if (this.isOpen) this.#owner.refusals.note(kind, this.remote.address, reason)
    this.#destroy(reason, true)
  }

  #destroy(reason: string, isRefused: boolean): void {
    if (!this.isOpen) return
    this.phase = ConnectionPhase.closed
    this.output.close()
    this.#closeInput()
    if (this.#owner.memory.areSocketsLarge) this.transport.reset?.()
    this.transport.destroy()
    this.#owner.closed(this, reason, isRefused)
  }
}

/** Whether the chunk looks like a closeSession, which has only a length, an xid and a type. */
function isCloseSession(chunk: Uint8Array): boolean {
  return chunk.length === 12 && intAt(chunk, 8) === OpCode.closeSession
}
