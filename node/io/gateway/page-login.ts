/**
 * The dashboard's login. Browsers ask the user for the password (HTTP Basic). Some browsers don't
 * send the password when they open a WebSocket, so the member also sets a cookie.
 */
import { createHash, createHmac } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import type { Alarm, Log } from '../../../lib/base/ports.ts'
import { PasswordGuessLimiter } from '../../admin/guess-limiter.ts'
import { looksLikePath } from '../../config/secret-typos.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { callerAddress } from '../http/admin-guard.ts'
import { isSameSecret } from '../http/secrets.ts'

export interface LoginRefusal {
  readonly status: number
  readonly reason: string
}

export interface LoginResult {
  /** Why the request is refused, or undefined if it is allowed. */
  readonly refusal?: LoginRefusal
  /** Headers for the response. */
  readonly headers: Readonly<Record<string, string>>
  /** The credentials that the request has matched, for `PageLogin.watch`. */
  readonly credentials?: string
}

/** Ends a connection. `isChanged` is false if the password is only missing or unreadable. */
type EndConnection = (isChanged: boolean) => void

/** How often the files are read while a WebSocket is open. */
const WATCH_MS = 500

const UNKNOWN: LoginResult = {
  refusal: { status: 401, reason: 'log in to see the dashboard' },
  headers: { 'WWW-Authenticate': 'Basic realm="zkcluster dashboard", charset="UTF-8"' },
}

export class PageLogin {
  readonly #folder: string
  readonly #trustsForwardedFor: boolean
  readonly #log: Log
  readonly #guesses = new PasswordGuessLimiter()
  /** The credentials with which each open connection has logged in. */
  readonly #watched = new Map<EndConnection, string>()
  #alarm: Alarm | undefined = undefined
  #logged = ''

  /** `folder` is a mounted Secret of the type kubernetes.io/basic-auth. */
  constructor(folder: string, trustsForwardedFor: boolean, log: Log) {
    this.#folder = folder
    this.#trustsForwardedFor = trustsForwardedFor
    this.#log = log
  }

  /**
   * Reads the files for each request, so that a new password takes effect at once and invalidates
   * old cookies.
   */
  check(request: Pick<IncomingMessage, 'headers' | 'socket'>): LoginResult {
    const { headers, socket } = request
    const expected = this.#read()
    if (expected === undefined) {
      const reason = 'the dashboard has no password yet; the log of the member shows the reason'
      return { refusal: { status: 503, reason }, headers: {} }
    }
    const name = cookieName(headers.host)
    const cookie = createHmac('sha256', expected).update('dashboard').digest('base64url')
    const cookies = (headers.cookie ?? '').split(';').map(each => each.trim())
    if (cookies.some(each => isSameSecret(each, `${name}=${cookie}`)))
      return { headers: {}, credentials: expected }
    const given = /^basic +(\S+)$/i.exec(headers.authorization ?? '')?.[1]
    if (given === undefined) return UNKNOWN
    const address = callerAddress(request, this.#trustsForwardedFor)
    const guess = createHash('sha256').update(given).digest('base64')
    const nowMs = systemClock.monotonicMs()
    const waitS = Math.ceil(this.#guesses.waitMs(address, guess, nowMs) / 1000)
    if (waitS > 0) {
      const reason = `too many wrong passwords from ${address}; try again in ${waitS} s`
      return { refusal: { status: 429, reason }, headers: { 'Retry-After': String(waitS) } }
    }
    if (!isSameSecret(Buffer.from(given, 'base64').toString(), expected)) {
      if (this.#guesses.wasWrong(address, guess, nowMs)) {
        this.#log.warn('wrong password for the dashboard', { address })
      }
      return UNKNOWN
    }
    const isSecure = 'encrypted' in socket || headers['x-forwarded-proto'] === 'https'
    const rules = `Path=/; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`
    return { headers: { 'Set-Cookie': `${name}=${cookie}; ${rules}` }, credentials: expected }
  }

  /** Calls `end` when `credentials` are no longer valid. The returned function cancels that. */
  watch(credentials: string, end: EndConnection): () => void {
    this.#watched.set(end, credentials)
    this.#alarm ??= systemTimers.every(WATCH_MS, () => this.#endOutdated())
    return () => {
      this.#watched.delete(end)
      if (this.#watched.size > 0) return
      this.#alarm?.cancel()
      this.#alarm = undefined
    }
  }

  #endOutdated(): void {
    const expected = this.#read()
    for (const [end, credentials] of this.#watched) {
      if (credentials !== expected) end(expected !== undefined)
    }
  }

  /** Reads the credentials as `username:password`. */
  #read(): string | undefined {
    try {
      const [username = '', password = ''] = ['username', 'password'].map(name =>
        // Strip the line break at the end. Editors append one, and
        // `kubectl create secret --from-file` keeps it.
        readFileSync(join(this.#folder, name), 'utf8').replace(/^\uFEFF|\r?\n$/g, ''),
      )
      if (password !== '') return `${username}:${password}`
      this.#logOnce(`${join(this.#folder, 'password')} is empty`)
    } catch (error) {
      // The value may be the password itself, and the system's message would quote it.
      const { code } = error as NodeJS.ErrnoException
      this.#logOnce(
        looksLikePath(this.#folder)
          ? String(error)
          : `dashboard.credentials must name a folder with the files username and password (${code})`,
      )
    }
    return undefined
  }

  /** Logs each error once, although the files are read for each request. */
  #logOnce(error: string): void {
    if (error === this.#logged) return
    this.#logged = error
    this.#log.warn('the dashboard refuses every log-in: it has no password', { error })
  }
}

/**
 * Returns a cookie name that is specific to the port, because browsers share cookies between all
 * ports of a host, such as two port-forwards.
 */
function cookieName(host: string | undefined): string {
  return `zkcluster-${/:(\d+)$/.exec(host ?? '')?.[1] ?? 'dashboard'}`
}
