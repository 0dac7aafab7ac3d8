/**
 * The session of a client as a state machine. Its inputs carry the current time, and its actions go
 * out through `SessionOutputs`. The session survives its connections: servers keep it until they
 * have heard nothing from the client for the session timeout.
 */
import type { GssapiClientStart } from '../lib/kerberos/sasl-gssapi.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import { OpCode, Xid } from '../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../lib/wire/reader.ts'
import type { ConnectResponse } from '../lib/wire/records/proto.ts'
import { type Call, type PendingCall, PendingCalls } from './calls.ts'
import { ConnectAttempts } from './connect-attempts.ts'
import { Connection } from './connection.ts'
import { ZkError, type ZkErrorCode } from './errors.ts'
import { LeaderContact } from './leader-contact.ts'
import { type AuthInfo, Login, LoginInterrupted, type LoginPorts, type SaslUser } from './login.ts'
import type { Watches } from './watches.ts'

export type SessionState =
  /** There is no connection at the moment. Requests wait for one. */
  | 'connecting'
  | 'connected'
  /** The server has no quorum and answers only reads. */
  | 'read-only'
  /**
   * A server has reported that the session expired, or no server was reached for 4/3 of the session
   * timeout. The ephemeral znodes are lost. This state is final unless the option `renew` makes the
   * client open a new session.
   */
  | 'expired'
  | 'closed'

export interface SessionOptions {
  /** The requested timeout. Servers have their own limits. */
  readonly timeoutMs: number
  /** Accepts a server without a quorum if there is no other. */
  readonly readOnly: boolean
  /** Opens a new session after the old one has expired. */
  readonly renew: boolean
  /**
   * The maximum size of a request. Longer ones fail locally, because a server would close the
   * connection.
   */
  readonly requestMaxBytes: number
  /** An existing session to resume. */
  readonly session?: Credentials | undefined
  readonly sasl: SaslUser | undefined
  readonly auth: readonly AuthInfo[]
}

/** The effects that the session asks its driver to perform. */
export interface SessionOutputs {
  /** Opens a connection to any server. `opened` or `lost` reports the result. */
  dial(): void
  /** Closes the connection or cancels the attempt to open one. No events follow. */
  hangUp(): void
  /** Asks for a Kerberos ticket for this connection. `ticketCame` reports the result. */
  askForTicket(): void
  /** Sends bytes to the server. The callee may keep the array. */
  send(bytes: Uint8Array): void
  changed(state: SessionState, error: ZkError | undefined): void
  /**
   * Reports that the session may have expired, because the leader may not have heard from the
   * client in time.
   */
  doubted(): void
  /** Reports that the session is known to exist, for the first time or after a doubt. */
  confirmed(): void
}

/** The id and password of a session, with which another connection can resume it. */
export interface Credentials {
  readonly id: bigint
  readonly password: Uint8Array
}

type Phase =
  /** The client waits before the next attempt. */
  | 'backoff'
  | 'dialing'
  /** The client has sent its ConnectRequest, and waits for the response. */
  | 'greeting'
  /** The SASL exchange is in progress. */
  | 'login'
  | 'up'
  | 'over'

const NO_PASSWORD: Uint8Array = new Uint8Array(16)
const ATTEMPT_MAX_MS = 5000
/** How long `close` waits for a server's confirmation. */
const CLOSE_MAX_MS = 3000
/**
 * The longest time for which new requests are held back while the client moves to another server.
 */
const MOVE_MAX_MS = 2000
const CLOSE = { operation: 'close', path: undefined }
/**
 * If the client reaches no server for this many session timeouts, it considers its session expired,
 * as in ZOOKEEPER-4508.
 */
const EXPIRY_TIMEOUTS = 4 / 3
const WATCHES_REFUSED: readonly number[] = [ErrorCode.quotaExceeded, ErrorCode.throttledOp]
const NEVER = Number.POSITIVE_INFINITY

/**
 * A sync request with which the client checks that the leader still knows the session (see
 * `guard`). It is marked as a write only so that it isn't sent again after a reconnect. The new
 * connection sends a sync of its own anyway.
 */
const PROBE: Call = {
  operation: 'sync',
  path: '/',
  type: OpCode.sync,
  isWrite: true,
  write: writer => writer.string('/'),
  answered: () => {},
  failed: () => {},
}

export class Session {
  readonly #options: SessionOptions
  readonly #attempts: ConnectAttempts
  readonly #watches: Watches
  readonly #outputs: SessionOutputs
  readonly #login: Login
  readonly #calls = new PendingCalls()
  readonly #contact = new LeaderContact()
  readonly #connection = new Connection({
    greeted: answer => this.#greeted(answer),
    stream: (xid, bodyBytes) => this.#calls.stream(xid, bodyBytes),
    answered: (xid, zxid, err, reader) => {
      this.#answered(xid, zxid, err, reader)
      this.#moveIfIdle()
    },
  })
  #state: SessionState = 'connecting'
  #phase: Phase = 'backoff'
  #nowMs = 0
  /**
   * When the current phase times out. In the phase `backoff`, this is when the next attempt starts.
   */
  #phaseEndMs = 0
  /** When ConnectRequest was sent. */
  #greetedMs = 0
  #session: Credentials | undefined = undefined
  /**
   * True if this connection asks for a temporary read-only session instead of resuming the real
   * one. The client does that after servers have refused the real session.
   */
  #isTemporarySession = false
  #isReadOnly = false
  #timeoutMs: number
  #lastZxid = 0n
  /** The latest zxid in any event. */
  #lastEventZxid = 0n
  /**
   * The deadline for moving to another server, or undefined if the client isn't moving. During a
   * move, new requests are held back. The client connects to the other server once the requests in
   * flight are answered.
   */
  #moveByMs: number | undefined = undefined
  #closeByMs = NEVER
  /**
   * When the client considers its session expired, unless a server has accepted the session by
   * then.
   */
  #expiresAtMs = NEVER
  /**
   * True from the moment that the client reports that its session may have expired
   * (`SessionOutputs.doubted`), until the session is confirmed again. Also true while there is no
   * session.
   */
  #isDoubted = true
  #end: { readonly code: ZkErrorCode; readonly reason: string | undefined } | undefined = undefined

  constructor(
    options: SessionOptions,
    ports: LoginPorts,
    watches: Watches,
    outputs: SessionOutputs,
  ) {
    this.#options = options
    this.#attempts = new ConnectAttempts(ports.random)
    this.#watches = watches
    this.#outputs = outputs
    this.#login = new Login(options, ports)
    this.#timeoutMs = options.timeoutMs
    this.#session = options.session
  }

  get state(): SessionState {
    return this.#state
  }

  /** True once the session has expired or was closed, and no new one will follow. */
  get isOver(): boolean {
    return this.#phase === 'over'
  }

  /** The timeout negotiated with the server. */
  get timeoutMs(): number {
    return this.#timeoutMs
  }

  /** The id and password of the session, or undefined before the first server has answered. */
  get credentials(): Credentials | undefined {
    return this.#session
  }

  /**
   * The session certainly exists until this time, assuming that the clocks of the client and the
   * servers run at the same speed.
   */
  get certainUntilMs(): number {
    return this.isOver ? Number.NEGATIVE_INFINITY : this.#contact.certainUntilMs(this.#timeoutMs)
  }

  /** The latest zxid in any answer. */
  get lastZxid(): bigint {
    return this.#lastZxid
  }

  // ------------------------------------------------------------------------------------- inputs

  start(nowMs: number): void {
    this.#nowMs = nowMs
    this.#dial()
  }

  /** Sends the ConnectRequest once the requested connection is open. */
  opened(nowMs: number): void {
    this.#nowMs = nowMs
    this.#greetedMs = nowMs
    this.#phase = 'greeting'
    this.#connection.open(nowMs)
    // Normally the client falls back to a read-only session after three servers have refused to
    // resume its real session. If few servers are left, three refusals can take longer than the
    // session lasts. So fall back sooner if the real session is about to expire.
    const isUrgent = nowMs >= this.#expiresAtMs - this.#timeoutMs
    this.#isTemporarySession =
      this.#options.readOnly && this.#session !== undefined && this.#attempts.isRefused(isUrgent)
    const { id, password } = (this.#isTemporarySession ? undefined : this.#session) ?? NO_SESSION
    this.#connection.requests.connect({
      // Include the zxids of watch events. Otherwise a lagging server could accept the client, and
      // show it data from before an event that it has already received.
      lastZxidSeen: maxOf(this.#lastZxid, this.#lastEventZxid),
      timeOut: this.#options.timeoutMs,
      sessionId: id,
      passwd: password,
      readOnly: this.#options.readOnly,
    })
    this.#push()
  }

  received(bytes: Uint8Array, nowMs: number): void {
    this.#nowMs = nowMs
    // If the session may have expired by now, tell the listeners before handling the answers. A
    // timer normally does that, but the timer may be late. The application may already have seen
    // that `isInDoubt` is true. Without this call, the answers could make it false again, and no
    // listener would ever be told.
    this.#emitIfDoubted()
    try {
      this.#connection.received(bytes, nowMs)
    } catch (error) {
      this.#failed(error)
    }
  }

  /**
   * Handles the result of `askForTicket`, and continues the Kerberos login. `opening` has the
   * login's first message. If it is a string, it says why no ticket could be obtained.
   */
  ticketCame(opening: GssapiClientStart | string, nowMs: number): void {
    this.#nowMs = nowMs
    try {
      this.#login.ticketCame(opening, this.#connection.requests)
      this.#push()
    } catch (error) {
      this.#failed(error)
    }
  }

  #failed(error: unknown): void {
    if (error instanceof JuteError) this.#drop(`the server sent ${error.message}`)
    else if (error instanceof LoginInterrupted) this.#drop(error.message)
    else if (error instanceof ZkError) this.#finish('closed', error.code, error)
    else throw error
  }

  /** Handles a connection that has ended or could not be opened. */
  lost(reason: string, nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#phase === 'over') return
    if (this.#phase === 'greeting') this.#attempts.refused()
    this.#disconnected(reason)
  }

  /** Handles timeouts. Must be called at `wakeAtMs`, and may be called at any time. */
  tick(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#phase === 'over') return
    this.#calls.expire(nowMs)
    this.#login.expire(nowMs)
    this.#emitIfDoubted()
    // A listener for the `doubted` report may have closed the client.
    if (this.isOver) return
    if (nowMs >= this.#closeByMs) this.#finish('closed', 'closing')
    else if (nowMs >= this.#expiresAtMs) this.#unreached()
    else if (this.#phase === 'up') this.#keepAlive()
    else if (nowMs < this.#phaseEndMs) return
    else if (this.#phase === 'backoff') this.#dial()
    else this.#drop('the server does not answer')
  }

  get wakeAtMs(): number {
    if (this.#phase === 'over') return NEVER
    const nextActionMs =
      this.#phase === 'up'
        ? Math.min(
            this.#connection.pingAtMs(this.#timeoutMs),
            this.#probeAtMs,
            this.#giveUpAtMs,
            this.#moveByMs ?? NEVER,
          )
        : this.#phaseEndMs
    const doubtMs = this.#contact.doubtMs(this.#timeoutMs)
    const deadlineMs = Math.min(this.#calls.deadlineMs, this.#login.deadlineMs)
    return Math.min(nextActionMs, deadlineMs, this.#closeByMs, this.#expiresAtMs, doubtMs)
  }

  /** Queues a request for the next `flush`. Returns undefined if it failed at once. */
  submit(call: Call, nowMs: number): PendingCall | undefined {
    if (this.#end === undefined && this.#closeByMs === NEVER) {
      return this.#calls.add(call, nowMs + Math.min(this.#timeoutMs, this.#options.timeoutMs))
    }
    const { code, reason } = this.#end ?? { code: 'closing' }
    call.failed(new ZkError(code, call, { reason }))
    return undefined
  }

  /** Sends the waiting requests if there is a connection. */
  flush(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#phase !== 'up' || this.#moveByMs !== undefined) return
    this.#calls.send(this.#connection.requests, this.#options.requestMaxBytes, this.#sent)
    this.#push()
  }

  readonly #sent = (pending: PendingCall): void => {
    const { xid, call } = pending
    pending.sentMs = this.#nowMs
    this.#connection.asked(xid, this.#nowMs)
    this.#contact.asked(xid, call.isWrite || call.type === OpCode.sync, this.#nowMs)
  }

  /**
   * Makes the check that the session is alive stricter. From now on, only answers that involve the
   * leader (writes and syncs) count as evidence. This lasts until `unguard` has been called once
   * for each call of `guard`.
   */
  guard(nowMs: number): void {
    this.#contact.guard(nowMs, this.#timeoutMs)
  }

  unguard(): void {
    this.#contact.unguard()
  }

  addAuth(info: AuthInfo, nowMs: number, done: (error?: ZkError) => void): void {
    this.#nowMs = nowMs
    if (this.#end !== undefined) {
      done(new ZkError(this.#end.code, { operation: 'addAuth', path: undefined }))
      return
    }
    const requests = this.#phase === 'up' ? this.#connection.requests : undefined
    this.#login.add(info, nowMs + this.#timeoutMs, done, requests)
    if (requests !== undefined) this.#push()
  }

  /**
   * Moves to another server as soon as all requests in flight are answered. If that takes too long,
   * the client stays with its current server.
   */
  move(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#phase !== 'up' || this.#moveByMs !== undefined) return
    this.#moveByMs = nowMs + MOVE_MAX_MS
    this.#moveIfIdle()
  }

  /** Closes the session after all pending requests. */
  close(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#phase === 'over' || this.#closeByMs !== NEVER) return
    // If there is no session, just stop the client. Do the same if the user passed an existing
    // session in `options.session` and no server has let this client resume it yet. That session
    // belongs to another client, and must stay open.
    if (this.#session === undefined || this.#session === this.#options.session) {
      this.#finish('closed', 'closing')
      return
    }
    const done = (): void => this.#finish('closed', 'closing')
    const closeByMs = nowMs + CLOSE_MAX_MS
    const call = { ...CLOSE, type: OpCode.closeSession, isWrite: false, write: () => {} }
    this.#calls.add({ ...call, answered: done, failed: () => {} }, closeByMs)
    this.#closeByMs = closeByMs
    this.flush(nowMs)
  }

  /** Stops at once, and leaves the session to the servers. */
  abandon(): void {
    this.#finish('closed', 'closing')
  }

  // ------------------------------------------------------------------------------- connections

  #dial(): void {
    this.#phase = 'dialing'
    this.#phaseEndMs = this.#nowMs + Math.min(ATTEMPT_MAX_MS, this.#options.timeoutMs / 3)
    this.#outputs.dial()
  }

  /** Ends the connection from this side. */
  #drop(reason: string): void {
    if (this.#phase === 'greeting') this.#attempts.refused()
    this.#outputs.hangUp()
    this.#disconnected(reason)
  }

  #disconnected(reason: string): void {
    if (this.#phase === 'up' || this.#phase === 'login') this.#awaitServer()
    this.#phaseEndMs = this.#nowMs + this.#attempts.lost(this.#nowMs)
    this.#phase = 'backoff'
    this.#moveByMs = undefined
    this.#connection.close()
    this.#contact.lost()
    this.#calls.connectionLost(reason)
    this.#become('connecting')
  }

  #awaitServer(): void {
    this.#expiresAtMs = this.#connection.heardMs + this.#timeoutMs * EXPIRY_TIMEOUTS
  }

  /** Gives up because no server has accepted the session in time. */
  #unreached(): void {
    this.#expiresAtMs = NEVER
    // The servers may come back with older data or with none. They would then refuse this client,
    // because it has seen later zxids than theirs. So forget the zxids that the client has seen.
    if (this.#options.renew) [this.#lastZxid, this.#lastEventZxid] = [0n, 0n]
    if (this.#options.renew && this.#session === undefined) return
    this.#expired('the session has expired, because no server was reached within its timeout')
  }

  #become(state: SessionState, error?: ZkError): void {
    if (this.#state === state) return
    this.#state = state
    this.#outputs.changed(state, error)
  }

  /** Stops the state machine for good. No more connections are opened. */
  #finish(state: 'closed' | 'expired', code: ZkErrorCode, error?: ZkError): void {
    if (this.#phase === 'over') return
    this.#end = { code, reason: error?.reason }
    if (this.#phase !== 'backoff') this.#outputs.hangUp()
    this.#phase = 'over'
    this.#connection.close()
    this.#calls.failAll(code, this.#end.reason)
    this.#login.failAll(code)
    this.#become(state, error)
  }

  // ------------------------------------------------------------------------------------ answers

  #greeted({ timeOut, sessionId: id, passwd, readOnly }: ConnectResponse): void {
    if (timeOut <= 0 || id === 0n) {
      if (this.#session === undefined || this.#isTemporarySession) {
        this.#drop('the server refuses a session')
        return
      }
      this.#awaitServer()
      this.#expired()
      return
    }
    this.#attempts.accepted()
    if (this.#isTemporarySession && readOnly !== true) {
      // The client asked for a temporary read-only session, but this server has a quorum and could
      // resume the real session. So close the newly created session, and reconnect.
      this.#ask(1, OpCode.closeSession)
      this.#push()
      this.#drop('another session is not needed')
      // `#drop` has just counted this connection as one on which the server refused the session.
      // Reset that count. A high count would make the next attempt ask for a temporary session
      // again.
      this.#attempts.accepted()
      return
    }
    // Keep the session's credentials only if the server has a quorum. A session that a read-only
    // server creates is unknown to the other servers.
    if (readOnly !== true) {
      this.#session = { id, password: passwd ?? NO_PASSWORD }
      this.#contact.accepted(this.#greetedMs, this.#nowMs)
    }
    this.#expiresAtMs = NEVER
    this.#timeoutMs = timeOut
    this.#isReadOnly = readOnly === true
    this.#phase = 'login'
    const askForTicket = (): void => this.#outputs.askForTicket()
    if (this.#login.begin(this.#connection.requests, askForTicket)) this.#push()
    else this.#goUp()
  }

  #goUp(): void {
    this.#phase = 'up'
    this.#attempts.up(this.#nowMs)
    this.#login.sendAll(this.#connection.requests)
    this.#watches.sendAll(this.#connection.requests, this.#lastZxid)
    this.flush(this.#nowMs)
    this.#become(this.#isReadOnly ? 'read-only' : 'connected')
    this.#watches.restored()
    this.#emitIfCertain()
  }

  #answered(xid: number, zxid: bigint, err: number, reader: Reader): void {
    // An answer normally shows that the session is still alive. An answer from a read-only server
    // doesn't, because a server without a quorum can't know that.
    if (!this.#isReadOnly) {
      this.#contact.answered(xid, err === ErrorCode.ok, this.#nowMs, this.#timeoutMs)
    }
    if (this.#phase === 'login') {
      const isDone = this.#login.saslAnswered(err, reader, this.#connection.requests)
      if (isDone) this.#goUp()
      else this.#push()
    } else if (xid > 0) {
      this.#lastZxid = maxOf(this.#lastZxid, zxid)
      this.#connection.answered(this.#calls.oldestSentMs)
      this.#calls.answer(xid, err, reader)
    } else if (xid === Xid.ping) {
      this.#connection.pingAnswered()
    } else if (xid === Xid.notification) {
      // Don't update `lastZxid` from a watch event. One change can cause several events, and the
      // connection may break before all of them have arrived. When the client restores its watches,
      // the server reports only changes after `lastZxid`. If `lastZxid` already included this
      // change, the remaining events would be lost.
      this.#lastEventZxid = maxOf(this.#lastEventZxid, zxid)
      const type = reader.int()
      reader.int()
      this.#watches.fire(type, reader.text(), zxid)
    } else if (xid === Xid.auth) {
      this.#login.authAnswered(err)
    } else if (xid === Xid.setWatches && WATCHES_REFUSED.includes(err)) {
      // The server has refused to restore the watches, so the application would wait forever for
      // their events. Drop the connection. The next connection tries again to restore the watches,
      // from the same zxid.
      this.#drop('the server refuses to restore the watches')
    }
    this.#emitIfCertain()
  }

  #emitIfDoubted(): void {
    if (!this.#contact.doubts(this.#nowMs, this.#timeoutMs)) return
    this.#isDoubted = true
    this.#outputs.doubted()
  }

  #emitIfCertain(): void {
    if (!this.#isDoubted || this.#nowMs >= this.certainUntilMs) return
    this.#isDoubted = false
    this.#outputs.confirmed()
  }

  #expired(reason?: string): void {
    if (this.#closeByMs !== NEVER) {
      this.#finish('closed', 'closing')
      return
    }
    const error = new ZkError(
      'sessionExpired',
      { operation: 'connect', path: undefined },
      { reason },
    )
    if (!this.#options.renew) {
      this.#finish('expired', 'sessionExpired', error)
      return
    }
    if (this.#phase !== 'backoff') this.#outputs.hangUp()
    this.#phase = 'backoff'
    this.#session = undefined
    this.#contact.forget()
    this.#isDoubted = true
    // Fail the waiting requests instead of sending them in the new session, because they may depend
    // on the ephemeral znodes of the old one.
    this.#calls.failAll('sessionExpired', reason)
    this.#become('expired', error)
    // A listener for the state change above may have closed the client.
    if (!this.isOver) this.#disconnected('the session has expired')
  }

  // ----------------------------------------------------------------------------- while it is up

  get #giveUpAtMs(): number {
    const usualMs = this.#connection.giveUpAtMs(this.#timeoutMs)
    if (this.#isReadOnly) return usualMs
    return Math.min(usualMs, this.#contact.giveUpAtMs(this.#connection.heardMs, this.#timeoutMs))
  }

  get #probeAtMs(): number {
    return this.#isReadOnly ? NEVER : this.#contact.probeAtMs(this.#timeoutMs)
  }

  #keepAlive(): void {
    if (this.#nowMs >= this.#giveUpAtMs) {
      this.#drop('the server does not answer')
      return
    }
    if (this.#nowMs >= (this.#moveByMs ?? NEVER)) {
      this.#moveByMs = undefined
      this.flush(this.#nowMs)
    }
    if (this.#contact.isGuarded && this.#nowMs >= this.#probeAtMs) {
      this.#contact.probed(this.#nowMs, this.#timeoutMs)
      this.submit(PROBE, this.#nowMs)
      this.flush(this.#nowMs)
    }
    if (this.#nowMs < Math.min(this.#connection.pingAtMs(this.#timeoutMs), this.#probeAtMs)) return
    this.#ask(Xid.ping, OpCode.ping)
    this.#push()
  }

  #moveIfIdle(): void {
    if (this.#moveByMs === undefined || this.#calls.sentCount > 0) return
    this.#attempts.moves()
    this.#drop('it moves to another server')
  }

  #ask(xid: number, type: number): void {
    this.#connection.asked(xid, this.#nowMs)
    this.#contact.asked(xid, false, this.#nowMs)
    this.#connection.requests.request(xid, type)
  }

  #push(): void {
    const bytes = this.#connection.take()
    if (bytes !== undefined) this.#outputs.send(bytes)
  }
}

const NO_SESSION: Credentials = { id: 0n, password: NO_PASSWORD }

function maxOf(one: bigint, other: bigint): bigint {
  return one > other ? one : other
}
