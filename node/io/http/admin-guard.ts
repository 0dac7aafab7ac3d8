/** Decides what an HTTP request may see and change, by credentials, source machine and rate. */
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import {
  PROOF_HEADER,
  PROOFS_MAX,
  proofOf,
  SECRET_SCHEME,
} from '../../../lib/base/io/admin-secret.ts'
import { isLoopback } from '../../../lib/wire/config-string.ts'
import {
  ADMINISTRATOR_REMEDY,
  EVERYTHING,
  type Visibility,
  visibilityFor,
} from '../../admin/details.ts'
import { IntervalLimiter, REMOTE_CHANGE_INTERVAL_MS } from '../../admin/rate-limiter.ts'
import type { AdminView, Authorization, Requester } from '../../admin/view.ts'
import { javaAddress } from '../../auth/ip.ts'
import {
  isFromOtherOrigin,
  mayComeFromWebPage,
  type OwnHostNames,
  originRefusal,
  ownHostNames,
} from './page-origin.ts'
import { isSameSecret } from './secrets.ts'

export interface HttpRefusal {
  readonly status: number
  readonly error: string
}

export interface AdminGuardOptions {
  readonly view: AdminView
  /** Whether the caller's address is taken from X-Forwarded-For (`callerAddress`). */
  readonly trustsForwardedFor: boolean
  /** Names by which browsers reach the member, besides those in the `server.N` lines. */
  readonly hostNames?: readonly string[] | undefined
  /**
   * Returns the subject of the socket's client certificate, which the caller can use to
   * authenticate.
   */
  readonly subjectOf?: ((socket: Socket) => string | undefined) | undefined
  /** The administrator's secret, which grants every right. */
  readonly secret?: string | undefined
}

const UNPROVEN =
  'Not authorized: from another machine this needs the super user of superDigest, a certificate, ' +
  "or a digest user whom the ACL of / names. On the member's own machine, root needs no login"

const REFUSALS: Readonly<Record<Authorization, HttpRefusal | undefined>> = {
  authorized: undefined,
  unauthenticated: { status: 401, error: 'Not authenticated' },
  denied: { status: 403, error: 'Not authorized' },
  unproven: { status: 403, error: UNPROVEN },
}

/** What the commands that hand out or replace all data need, besides the permissions on `/`. */
const DATA_RIGHTS = {
  download: 'a download needs the right to read every znode',
  restore: 'a restore needs the right to change every znode',
  recover:
    'a recovery needs the right to change every znode, and an administrator if there is a super user',
} as const

export type DataRight = keyof typeof DATA_RIGHTS

export class AdminGuard {
  readonly #options: AdminGuardOptions
  readonly #names: OwnHostNames
  readonly #limiters = new Map<string, IntervalLimiter>()

  constructor(options: AdminGuardOptions) {
    this.#options = options
    this.#names = ownHostNames(options.view, options.hostNames)
  }

  /**
   * Checks whether the request comes from a user or program on this machine. A request from a web
   * page counts as local only if this member served the page. A browser on this machine may also
   * show pages of other sites, which must not be trusted.
   */
  isLocal(request: IncomingMessage): boolean {
    if (!isLocal(request) || isFromOtherOrigin(request)) return false
    return !mayComeFromWebPage(request) || originRefusal(request, this.#names) === undefined
  }

  visibility(request: IncomingMessage): Visibility {
    if (this.#hasSecret(request)) return EVERYTHING
    return visibilityFor(this.#options.view, requesterOf(request, this.#options))
  }

  /**
   * Returns a refusal unless the request's credentials grant all permissions on the root znode, and
   * `right` if it is given.
   */
  authorize(request: IncomingMessage, right?: DataRight): HttpRefusal | undefined {
    if (this.#hasSecret(request)) return undefined
    const refusal = this.#checkRoot(request) ?? (right && this.#checkRight(request, right))
    if (refusal === undefined) return undefined
    const { view, trustsForwardedFor } = this.#options
    const detail = `the AdminServer has answered "${refusal.error}"`
    view.refusals.note('adminLogin', callerAddress(request, trustsForwardedFor), detail)
    return refusal
  }

  #hasSecret({ headers, socket }: IncomingMessage): boolean {
    const { secret } = this.#options
    if (secret === undefined) return false
    const login = loginOf(headers.authorization)
    if (login?.scheme === SECRET_SCHEME) return isSameSecret(login.auth ?? '', secret)
    const proofs = headers[PROOF_HEADER]
    if (proofs === undefined) return false
    const expected = proofOf(secret, socket.localAddress, socket.localPort)
    return String(proofs)
      .split(',', PROOFS_MAX)
      .some(proof => isSameSecret(proof, expected))
  }

  #checkRight(request: IncomingMessage, right: DataRight): HttpRefusal | undefined {
    if (this.#options.view.hasRight(right, requesterOf(request, this.#options))) return undefined
    return { status: 403, error: `Not authorized: ${DATA_RIGHTS[right]}. ${ADMINISTRATOR_REMEDY}` }
  }

  #checkRoot(request: IncomingMessage): HttpRefusal | undefined {
    const login = loginOf(request.headers.authorization)
    if (login === undefined) return { status: 401, error: 'Auth info is missing for the command' }
    const { scheme, auth } = login
    const { socket } = request
    const verdict = this.#options.view.authorizeOnRoot(scheme, auth, {
      address: callerAddress(request, this.#options.trustsForwardedFor),
      port: socket.remotePort ?? 0,
      subject: this.#options.subjectOf?.(socket),
      isLocal: this.isLocal(request),
    })
    return REFUSALS[verdict]
  }

  /**
   * Applies the rate limit. Callers on other machines may run each modifying command only once per
   * interval.
   */
  limit(name: string, request: IncomingMessage, nowMs: number): HttpRefusal | undefined {
    if (this.isLocal(request)) return undefined
    let limiter = this.#limiters.get(name)
    if (limiter === undefined) {
      limiter = new IntervalLimiter(REMOTE_CHANGE_INTERVAL_MS)
      this.#limiters.set(name, limiter)
    }
    if (limiter.tryUse(nowMs)) return undefined
    return { status: 429, error: `from other machines, ${name} is accepted once a second` }
  }
}

export function requesterOf(
  request: IncomingMessage,
  { trustsForwardedFor, subjectOf }: Pick<AdminGuardOptions, 'trustsForwardedFor' | 'subjectOf'>,
): Requester {
  const isAddressKnown = trustsForwardedFor || !isForwarded(request)
  return {
    login: loginOf(request.headers.authorization),
    address: isAddressKnown ? callerAddress(request, trustsForwardedFor) : undefined,
    subject: subjectOf?.(request.socket),
  }
}

/** Splits the value of an Authorization header into the scheme and the credentials. */
export function loginOf(header: string | undefined): Requester['login'] {
  if (header === undefined) return undefined
  const at = header.indexOf(' ')
  return at < 0
    ? { scheme: header, auth: null }
    : { scheme: header.slice(0, at), auth: header.slice(at + 1) }
}

/**
 * Returns the caller's address. With `trustsForwardedFor`, that is the last entry of
 * X-Forwarded-For, which the nearest proxy has written.
 */
export function callerAddress(
  { headers, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  trustsForwardedFor: boolean,
): string {
  const forwarded = trustsForwardedFor ? String(headers['x-forwarded-for'] ?? '') : ''
  return javaAddress(forwarded.split(',').at(-1)?.trim() || (socket.remoteAddress ?? ''))
}

/** Headers in which proxies name the original client. */
const FORWARDED = ['forwarded', 'x-forwarded-for', 'x-real-ip', 'via'] as const

function isForwarded({ headers }: IncomingMessage): boolean {
  return FORWARDED.some(name => headers[name] !== undefined)
}

/**
 * Whether the client is on this machine. That is the case if its address is a loopback address, or
 * is the same address that it has connected to.
 */
export function isLocal(request: IncomingMessage): boolean {
  if (isForwarded(request)) return false
  const { remoteAddress, localAddress } = request.socket
  if (remoteAddress === undefined) return false
  return remoteAddress === localAddress || isLoopback(remoteAddress.replace(/^::ffff:/, ''))
}
