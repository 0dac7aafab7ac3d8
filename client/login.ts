/** The credentials of a client, which it must send again on each new connection. */
import type { Hash, Random } from '../lib/base/ports.ts'
import type { GssapiClientStart } from '../lib/kerberos/sasl-gssapi.ts'
import {
  CLIENT_SASL_SERVICE,
  DigestMd5Client,
  makeNonce,
  type SaslSide,
} from '../lib/wire/digest-md5.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import type { RequestFrames } from '../lib/wire/frames/client-frames.ts'
import { Xid } from '../lib/wire/opcodes.ts'
import type { Reader } from '../lib/wire/reader.ts'
import { OPERATIONS } from '../lib/wire/records/operations.ts'
import { type Asked, replyError, ZkError, type ZkErrorCode } from './errors.ts'
import { encodeZnodeData } from './znodes.ts'

/** The arguments of addAuth. For `digest`, `auth` is the text `user:password`. */
export interface AuthInfo {
  readonly scheme: string
  readonly auth: Uint8Array
}

/** The user name and password for logging in with SASL DIGEST-MD5. */
export interface SaslUser {
  readonly user: string
  readonly password: string
}

/** Kerberos tickets for the server of the present connection. */
export interface TicketSource {
  /**
   * Gets the first message of a login, which may require asking the KDC. `done` receives that
   * message, or the reason for a failure, and is always called asynchronously.
   */
  open(done: (opening: GssapiClientStart | string) => void): void
}

/** Thrown when the login fails on this connection but may succeed on the next one. */
export class LoginInterrupted extends Error {}

/**
 * Checks the arguments of `addAuth`, and throws ZkError if they can't be encoded. Without this
 * check, invalid credentials would cause an error on every new connection, long after the call.
 */
export function authInfoOf(scheme: string, auth: string | Uint8Array, asked: Asked): AuthInfo {
  if (typeof scheme === 'string') return { scheme, auth: encodeZnodeData(auth, asked) ?? EMPTY }
  throw new ZkError('badArguments', asked, { reason: 'the scheme must be a string' })
}

/**
 * Credentials that were added to the session. `waiting` holds the callback of `addAuth` until the
 * server has answered for the first time.
 */
interface Entry extends AuthInfo {
  waiting: { readonly done: (error?: ZkError) => void; readonly deadlineMs: number } | undefined
}

const SASL = { operation: 'sasl', path: undefined }
const ADD_AUTH = { operation: 'addAuth', path: undefined }
const EMPTY: Uint8Array = new Uint8Array(0)

export interface LoginPorts {
  readonly hash: Hash
  readonly random: Random
  /** Absent if the client does not use Kerberos. */
  readonly tickets?: TicketSource | undefined
}

export class Login {
  readonly #sasl: SaslUser | undefined
  readonly #tickets: TicketSource | undefined
  readonly #hash: Hash
  readonly #random: Random
  readonly #entries: Entry[]
  /** Identities sent on this connection and not answered yet. Answers arrive in order. */
  #unanswered: Entry[] = []
  #side: SaslSide | undefined = undefined
  #opening: GssapiClientStart | undefined = undefined
  /** True once a server has accepted a ticket of this client. */
  #isProven = false

  constructor(
    { sasl, auth }: { readonly sasl: SaslUser | undefined; readonly auth: readonly AuthInfo[] },
    { hash, random, tickets }: LoginPorts,
  ) {
    this.#sasl = sasl
    this.#tickets = tickets
    this.#hash = hash
    this.#random = random
    this.#entries = auth.map(entry => ({ ...entry, waiting: undefined }))
  }

  /**
   * Starts the login on a new connection. Returns whether a SASL exchange has begun, which must
   * finish before other requests are sent. With Kerberos, the exchange continues when `ticketCame`
   * is called.
   */
  begin(requests: RequestFrames, askForTicket: () => void): boolean {
    this.#unanswered = []
    this.#side = undefined
    if (this.#tickets !== undefined) {
      askForTicket()
      return true
    }
    if (this.#sasl === undefined) return false
    const nonce = makeNonce(this.#random)
    this.#side = new DigestMd5Client(this.#hash, CLIENT_SASL_SERVICE, this.#sasl, nonce)
    sendToken(requests, EMPTY)
    return true
  }

  /**
   * Continues a Kerberos login. If no ticket could be obtained, the error depends on whether this
   * client has logged in before. If it hasn't, this method throws ZkError. If it has, the method
   * throws LoginInterrupted, so that the client retries and its session survives an outage of the
   * KDC.
   */
  ticketCame(opening: GssapiClientStart | string, requests: RequestFrames): void {
    if (typeof opening === 'string') {
      throw this.#isProven ? new LoginInterrupted(opening) : saslError(opening)
    }
    this.#opening = opening
    this.#side = opening.side
    sendToken(requests, opening.token)
  }

  /**
   * Handles the server's answer to a SASL token. Returns whether the exchange is complete. Throws
   * ZkError if the server refuses the user or can't prove its own identity. Throws LoginInterrupted
   * instead if a newer Kerberos ticket is available or being fetched. That ticket may work if the
   * server's key has changed.
   */
  saslAnswered(err: number, reader: Reader, requests: RequestFrames): boolean {
    try {
      const isDone = this.#saslAnswered(err, reader, requests)
      this.#isProven ||= isDone
      return isDone
    } catch (error) {
      if (!(error instanceof ZkError) || this.#opening?.refused() !== true) throw error
      throw new LoginInterrupted(error.reason)
    }
  }

  #saslAnswered(err: number, reader: Reader, requests: RequestFrames): boolean {
    if (err !== ErrorCode.ok) throw replyError(err, SASL)
    // With Kerberos, the server's last answer contains no token, and that isn't an error.
    const token = OPERATIONS.sasl.read(reader) ?? (this.#tickets === undefined ? null : EMPTY)
    if (token === null) throw saslError('the server does not use SASL, or did not accept the user')
    const answer = this.#side?.answer(token)
    if (answer === undefined || answer.outcome === 'failed') {
      throw saslError(answer?.reason ?? 'nothing was asked')
    }
    if (answer.outcome === 'more') sendToken(requests, answer.token)
    return answer.outcome === 'done'
  }

  /** Sends all identities on a new connection. */
  sendAll(requests: RequestFrames): void {
    for (const entry of this.#entries) this.#send(entry, requests)
  }

  /** Adds credentials to the session. If `requests` is given, they are also sent at once. */
  add(
    info: AuthInfo,
    deadlineMs: number,
    done: (error?: ZkError) => void,
    requests: RequestFrames | undefined,
  ): void {
    const entry: Entry = { ...info, waiting: { done, deadlineMs } }
    this.#entries.push(entry)
    if (requests !== undefined) this.#send(entry, requests)
  }

  /**
   * Handles the answer to an auth packet. Throws ZkError if the server refuses the identity. The
   * error is final, because the server then closes the connection, and would close every later
   * connection too.
   */
  authAnswered(err: number): void {
    const entry = this.#unanswered.shift()
    if (entry === undefined) return
    const { waiting } = entry
    entry.waiting = undefined
    if (err === ErrorCode.ok) {
      waiting?.done()
      return
    }
    const error = replyError(err, ADD_AUTH)
    waiting?.done(error)
    throw error
  }

  get deadlineMs(): number {
    let first = Number.POSITIVE_INFINITY
    for (const { waiting } of this.#entries) first = Math.min(first, waiting?.deadlineMs ?? first)
    return first
  }

  /**
   * Fails the `addAuth` calls that have waited too long for an answer. The credentials of those
   * calls are still kept, and are sent again on the next connection.
   */
  expire(nowMs: number): void {
    this.#failWhere(
      ({ waiting }) => waiting !== undefined && waiting.deadlineMs <= nowMs,
      'requestTimeout',
    )
  }

  failAll(code: ZkErrorCode): void {
    this.#failWhere(() => true, code)
  }

  #failWhere(isMeant: (entry: Entry) => boolean, code: ZkErrorCode): void {
    for (const entry of this.#entries.filter(isMeant)) {
      const { waiting } = entry
      entry.waiting = undefined
      waiting?.done(new ZkError(code, ADD_AUTH))
    }
  }

  #send(entry: Entry, requests: RequestFrames): void {
    const { scheme, auth } = entry
    requests.ask(Xid.auth, 'auth', { type: 0, scheme, auth })
    this.#unanswered.push(entry)
  }
}

function saslError(reason: string): ZkError {
  return new ZkError('authFailed', SASL, { reason })
}

function sendToken(requests: RequestFrames, token: Uint8Array): void {
  requests.ask(Xid.auth, 'sasl', { token })
}
