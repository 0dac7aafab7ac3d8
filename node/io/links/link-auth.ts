/**
 * Authentication between members, on a new connection before its protocol begins (quorum.md
 * "Authentication between members").
 */
import type { Socket } from 'node:net'
import type { Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import type { GssapiClientStart } from '../../../lib/kerberos/sasl-gssapi.ts'
import {
  DigestMd5Client,
  DigestMd5Server,
  makeNonce,
  QUORUM_SASL_SERVICE,
} from '../../../lib/wire/digest-md5.ts'
import type { OnRefusal } from '../../../lib/wire/status/refusals.ts'
import { javaAddress } from '../../auth/ip.ts'
import {
  AcceptingExchange,
  AUTH_REFUSED_REASON,
  type AuthExchange,
  type AuthStep,
  ConnectingExchange,
} from '../../auth/quorum-auth.ts'
import { REFUSING_MECHANISM } from '../../auth/sasl.ts'
import type { Config, QuorumConfig, QuorumSaslConfig } from '../../config/config.ts'
import { systemClock, systemRandom } from '../clock.ts'
import { systemHash } from '../hash.ts'
import type { LinkKerberos } from '../kerberos/member-tickets.ts'
import type { LinkSecurity } from './link-security.ts'

/**
 * Authenticates connections. `onReady` is called when the protocol may begin: at once without
 * authentication, and never if authentication fails. A failed connection is closed. `onReady` must
 * start listening for data on the socket.
 */
export interface LinkAuth {
  /** Authenticates a connection that this member has opened to the member at `host`. */
  opened(socket: Socket, host: string, onReady: () => void): void
  accepted(socket: Socket, onReady: () => void): void
}

export const NO_AUTH: LinkAuth = {
  opened: (_socket, _host, onReady) => onReady(),
  accepted: (_socket, onReady) => onReady(),
}

/**
 * Wraps `security` so that each new connection authenticates before the quorum or election protocol
 * begins.
 */
export function withLinkAuth(security: LinkSecurity, auth: LinkAuth): LinkSecurity {
  return {
    open: (address, keepAlive, onReady) => {
      const begin = (): void => auth.opened(socket, address.host, onReady)
      const socket = security.open(address, keepAlive, begin)
      return socket
    },
    receiver: onReady => security.receiver(socket => auth.accepted(socket, () => onReady(socket))),
  }
}

export type CurrentPasswords = () => Pick<QuorumSaslConfig, 'users' | 'login'> | undefined

/** The authentication between members that a configuration asks for. */
export function linkAuthOf(
  { auth }: Config,
  { sasl, election }: QuorumConfig,
  log: Log,
  kerberos?: LinkKerberos,
  passwords?: CurrentPasswords,
  onRefusal?: OnRefusal,
): LinkAuth {
  if (!sasl.enabled) return NO_AUTH
  const timeoutMs = election.handshakeTimeoutMs
  return new SaslAuth({
    sasl,
    passwords,
    kerberos,
    isFipsMode: auth.fipsMode,
    timeoutMs,
    log,
    onRefusal,
  })
}

interface SaslOptions {
  readonly sasl: Pick<QuorumSaslConfig, 'learnerRequired' | 'serverRequired' | 'users' | 'login'>
  /**
   * Returns the current passwords. Each new connection uses these instead of the passwords in
   * `sasl`.
   */
  readonly passwords?: CurrentPasswords | undefined
  readonly kerberos?: LinkKerberos | undefined
  readonly isFipsMode: boolean
  /** Time limit for the whole exchange. */
  readonly timeoutMs: number
  readonly log: Log
  /** Is told of the incoming connections whose login fails. */
  readonly onRefusal?: OnRefusal | undefined
}

const CLOSED = 'it has closed the connection'

export class SaslAuth implements LinkAuth {
  readonly #options: SaslOptions
  readonly #warnings: WarningLimiter

  constructor(options: SaslOptions) {
    this.#options = options
    this.#warnings = new WarningLimiter(options.log, systemClock)
  }

  opened(socket: Socket, host: string, onReady: () => void): void {
    const { kerberos, sasl, passwords } = this.#options
    const opening = kerberos?.open(host)
    if (opening !== undefined) {
      this.#runWithTicket(socket, opening, onReady)
      return
    }
    const login = sasl.learnerRequired ? (passwords?.() ?? sasl).login : undefined
    if (login === undefined) {
      onReady()
      return
    }
    const credentials = { user: login.user, password: login.password.reveal() }
    const cnonce = makeNonce(systemRandom)
    const side = new DigestMd5Client(systemHash, QUORUM_SASL_SERVICE, credentials, cnonce)
    this.#run(socket, new ConnectingExchange(side), onReady)
  }

  accepted(socket: Socket, onReady: () => void): void {
    const { isFipsMode, kerberos, sasl, passwords } = this.#options
    const { users } = passwords?.() ?? sasl
    const passwordOf = (user: string): string | undefined => users.get(user)?.reveal()
    const side =
      kerberos?.accept() ??
      (isFipsMode
        ? REFUSING_MECHANISM
        : new DigestMd5Server(systemHash, QUORUM_SASL_SERVICE, passwordOf, makeNonce(systemRandom)))
    this.#run(socket, new AcceptingExchange(side, sasl.serverRequired), onReady)
  }

  /**
   * Waits for a Kerberos ticket, and then runs the authentication exchange. A failure to get the
   * ticket isn't logged here, because `MemberTickets` has already logged the reason.
   */
  #runWithTicket(socket: Socket, opening: Promise<GssapiClientStart>, onReady: () => void): void {
    const fail = ({ message }: Error): void => void socket.destroy(new Error(`SASL: ${message}`))
    const limit = setTimeout(
      fail,
      this.#options.timeoutMs,
      new Error('timed out waiting for a Kerberos ticket'),
    )
    const begin = ({ side, token, refused }: GssapiClientStart): void => {
      if (socket.destroyed) return
      // The socket may have ended while we waited for the ticket. The exchange would miss that
      // event, and wait in vain.
      if (socket.readableEnded) fail(new Error(CLOSED))
      else this.#run(socket, new ConnectingExchange(side, token), onReady, refused)
    }
    void opening.finally(() => clearTimeout(limit)).then(begin, fail)
  }

  #run(socket: Socket, exchange: AuthExchange, onReady: () => void, onRefused?: () => void): void {
    const address = socket.remoteAddress
    const onData = (chunk: Buffer): void => take(exchange.push(chunk))
    const onEnd = (): void => take(exchange.end(CLOSED))
    const onError = (): void => void socket.destroy()
    const onTimeout = (): void => take(exchange.end('it has not answered in time'))
    const limit = setTimeout(onTimeout, this.#options.timeoutMs)
    const finish = (): void => {
      clearTimeout(limit)
      socket.off('data', onData).off('end', onEnd).off('error', onError).off('close', finish)
    }
    const take = (step: AuthStep): void => {
      if (step.send.length > 0) socket.write(step.send)
      if (step.state === 'open') return
      finish()
      if (step.state === 'failed') {
        const { reason } = step
        if (reason === AUTH_REFUSED_REASON) onRefused?.()
        // A port scan or health check that sends nothing is not worth a message.
        if (socket.bytesRead > 0) {
          this.#warnings.warn('SASL between members failed', { address, reason })
          // The reason stays out of the record, because it may name the login.
          if (exchange instanceof AcceptingExchange) {
            this.#options.onRefusal?.('memberSasl', javaAddress(address ?? ''))
          }
        }
        socket.on('error', onError)
        const end = (): void => void socket.destroy(new Error(`SASL: ${reason}`))
        // Send the last message before closing, because it tells the other side why authentication
        // failed.
        if (step.send.length > 0) socket.end(end)
        else end()
        return
      }
      this.#options.log.debug('SASL between members', { address, user: step.user })
      if (step.rest.length > 0) socket.unshift(step.rest)
      onReady()
    }
    socket.on('data', onData).on('end', onEnd).on('error', onError).on('close', finish)
    if (exchange.opening.length > 0) socket.write(exchange.opening)
  }
}
