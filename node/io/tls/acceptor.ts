/**
 * The accepting side of TLS for all ports. It tells TLS from plaintext by the first byte, and hands
 * over sockets that are ready for use (quorum.md "TLS between members").
 */
import type { Socket } from 'node:net'
import {
  createSecureContext,
  createServer,
  type SecureContext,
  type Server,
  type TLSSocket,
} from 'node:tls'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import type { Log } from '../../../lib/base/ports.ts'
import { explainTlsError } from '../../../lib/base/tls-failure.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { type OnRefusal, PROBE_PROTOCOL } from '../../../lib/wire/status/refusals.ts'
import { javaAddress } from '../../auth/ip.ts'
import type { TlsConfig } from '../../config/config.ts'
import { systemClock } from '../clock.ts'
import { alsoOffersTls12 } from './client-hello.ts'
import type { TlsCredentials } from './credentials.ts'
import { peerCertificateOf } from './peer-certificate-of.ts'
import { checkPeerName, nameProblem } from './peer-name.ts'

/** Callbacks for the connections of a port. */
export interface ConnectionHandlers {
  readonly onSecure: (socket: TLSSocket) => void
  /** Receives plaintext connections. Without it, they are closed. */
  readonly onPlain: ((socket: Socket) => void) | undefined
  /**
   * Called before a handshake, which is expensive. If it returns false, the connection is closed
   * instead.
   */
  readonly mayBegin?: (socket: Socket) => boolean
  /** Decides when a handshake begins. By default it begins at once. */
  readonly schedule?: (begin: () => void) => void
  /** If true, a peer that disconnects during the handshake causes no warning. */
  readonly ignoresDisconnects?: boolean
  /** Called when a handshake has ended. */
  readonly onEnd?: (isAccepted: boolean) => void
  /** Called for each connection that is refused. */
  readonly onRefusal?: OnRefusal | undefined
}

interface TlsRefusal {
  readonly kind: 'certificate' | 'tlsHandshake' | 'plaintext' | 'notZookeeper'
  readonly reason: string
  /** OpenSSL's own words, for the log. */
  readonly openssl?: string | undefined
}

/** Creates the handler for new connections of a port with TLS. */
export type TlsPort = (handlers: ConnectionHandlers) => (socket: Socket) => void

/** The first byte of a TLS handshake. No other protocol on these ports starts with it. */
const HANDSHAKE = 0x16
/** Clients and members begin with a small length or a negative version, and probes with text. */
const ZOOKEEPER_FIRST_BYTES: ReadonlySet<number | undefined> = new Set([0x00, 0xff])
const HANDSHAKE_LIMIT_MS = 10_000

const JAVA_HINT =
  'Java also shows none if its certificate is signed with SHA-1, or by an authority that is not trusted here'
const NO_CERTIFICATE = 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE'
/**
 * The `library` that OpenSSL names in errors of the TLS protocol itself. Errors from its other
 * libraries concern signatures and keys.
 */
const TLS_ITSELF = 'SSL routines'
const FORGED = 'its certificate is not signed by the authority of that name'
/**
 * The reason that is logged when a client disconnects during the handshake. With TLS 1.3, clients
 * don't say why they disconnect.
 */
const LEFT =
  'it disconnected during the handshake, as clients do that do not trust this certificate'
const DISCONNECTS: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE'])

/** Requirements for client certificates. */
export interface PeerRules extends Pick<TlsConfig, 'clientAuth' | 'clientHostnameVerification'> {
  /**
   * The configuration line that requires a client certificate, for use in messages. The default is
   * the `clientAuth` setting of the credentials.
   */
  readonly neededBy?: string
  /** True for a port to which other members connect. */
  readonly isMember?: boolean
}

/** Creates a TLS port. `rules` defaults to the rules in the configuration of `credentials`. */
export function tlsPort(
  credentials: TlsCredentials,
  log: Log,
  rules: PeerRules = credentials.config,
): TlsPort {
  return handlers => {
    const acceptor = new Acceptor(credentials, rules, handlers, log)
    return socket => acceptor.take(socket)
  }
}

class Acceptor {
  readonly #credentials: TlsCredentials
  readonly #rules: PeerRules
  readonly #handlers: ConnectionHandlers
  readonly #warnings: WarningLimiter
  /** The TCP sockets on which `zk` has begun a handshake for one of its probes. */
  readonly #probes = new WeakSet<Socket>()
  /** A TLS server that never listens on a port. It gets its sockets from `take`. */
  readonly #server: Server
  /** The TLS options from which `#context` and `#olderContext` were built. */
  #options: TlsCredentials['options'] | undefined
  #context: SecureContext | undefined
  /**
   * A context that is limited to TLS 1.2, if the options allow both 1.2 and 1.3. Otherwise it is
   * the same as `#context`. See `#handshake`.
   */
  #olderContext: SecureContext | undefined

  constructor(
    credentials: TlsCredentials,
    rules: PeerRules,
    handlers: ConnectionHandlers,
    log: Log,
  ) {
    this.#credentials = credentials
    this.#rules = rules
    this.#handlers = handlers
    this.#warnings = new WarningLimiter(log, systemClock)
    this.#server = createServer({
      requestCert: rules.clientAuth !== 'none',
      // With this option, a client that sends no certificate is told by OpenSSL that a certificate
      // is required.
      rejectUnauthorized: rules.clientAuth === 'need',
      handshakeTimeout: HANDSHAKE_LIMIT_MS,
    })
    // Turn off `rejectUnauthorized` on the TLS socket, so that #verify decides whether to accept
    // the certificate. Otherwise, if OpenSSL rejected the certificate, Node.js would close the
    // socket without giving a reason. `keylog` is used because it is the first event of a handshake
    // that provides the TLS socket.
    this.#server.on('keylog', (_line, socket) => {
      Object.assign(socket, { _rejectUnauthorized: false })
    })
    this.#server.on('secureConnection', socket => void this.#judge(socket))
    this.#server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      handlers.onEnd?.(false)
      if (handlers.ignoresDisconnects === true && DISCONNECTS.has(error.code)) {
        socket.destroy()
        return
      }
      // A closed TLS socket no longer has an address, but its underlying TCP socket does.
      this.#refuse(tcpSocketOf(socket), this.#failureOf(error))
    })
  }

  #failureOf(error: NodeJS.ErrnoException): TlsRefusal {
    if (error.code === 'ECONNRESET') return { kind: 'tlsHandshake', reason: LEFT }
    if (error.code === NO_CERTIFICATE) return { kind: 'certificate', reason: this.#missing }
    const { text = error.message, raw: openssl } = explainTlsError(error) ?? {}
    const { library = TLS_ITSELF } = error as { readonly library?: string }
    return library === TLS_ITSELF
      ? { kind: 'tlsHandshake', reason: text, openssl }
      : { kind: 'certificate', reason: FORGED, openssl }
  }

  get #missing(): string {
    const { neededBy = `${this.#credentials.prefix}clientAuth=need` } = this.#rules
    return `it shows no certificate, although ${neededBy}. ${JAVA_HINT}`
  }

  /** Handles a new connection: passes it to one of the callbacks, or closes it. */
  take(socket: Socket): void {
    // Read the address now. Node.js then caches it, so it is still available after the socket has
    // closed.
    void socket.remoteAddress
    const stopWaiting = (): void => {
      clearTimeout(limit)
      socket.off('data', onFirstBytes)
      socket.pause()
    }
    const onFirstBytes = (chunk: Buffer): void => {
      stopWaiting()
      socket.unshift(chunk)
      const begin = (): void => {
        if (socket.destroyed) this.#handlers.onEnd?.(false)
        else this.#handshake(socket, chunk)
      }
      if (chunk[0] !== HANDSHAKE) this.#takePlain(socket, chunk)
      else if (this.#handlers.mayBegin?.(socket) === false) socket.destroy()
      else if (this.#handlers.schedule === undefined) begin()
      else this.#handlers.schedule(begin)
    }
    // A client that sends nothing isn't using TLS, because a TLS client always speaks first.
    const limit = setTimeout(() => {
      stopWaiting()
      this.#takePlain(socket)
    }, this.#credentials.config.handshakeDetectionTimeoutMs)
    socket.once('close', () => clearTimeout(limit))
    socket.on('error', () => socket.destroy())
    socket.on('data', onFirstBytes)
  }

  /**
   * Starts a handshake. We assign the secure context directly to a private field of Node.js's TLS
   * server, because `setSecureContext` would drop the option `allowPartialTrustChain`. Without that
   * option, a client could connect only if its certificate chain led to a trusted root CA.
   */
  #handshake(socket: Socket, hello: Buffer): void {
    const { options, config } = this.#credentials
    // Check for renewed certificates at each handshake, instead of subscribing to changes. We
    // couldn't end such a subscription, because no event tells us when the port has closed.
    if (this.#options !== options) this.#use(options)
    // Use TLS 1.2 if weak certificates are allowed and the client offers that version. This is for
    // Java clients whose certificate is signed with SHA-1. Such a client sends its certificate only
    // if the server lists SHA-1 as acceptable, and OpenSSL doesn't list it with TLS 1.3.
    const isOlder = config.allowWeakCertificates && alsoOffersTls12(hello)
    Object.assign(this.#server, { _sharedCreds: isOlder ? this.#olderContext : this.#context })
    if (hello.includes(PROBE_PROTOCOL)) this.#probes.add(socket)
    this.#server.emit('connection', socket)
  }

  #use(options: TlsCredentials['options']): void {
    this.#options = options
    const more = { honorCipherOrder: true, sessionIdContext: 'zkcluster' }
    this.#context = createSecureContext({ ...options, ...more })
    const allowsOlder = options.minVersion === 'TLSv1.2' && options.maxVersion === 'TLSv1.3'
    this.#olderContext = allowsOlder
      ? createSecureContext({ ...options, ...more, maxVersion: 'TLSv1.2' })
      : this.#context
  }

  #takePlain(socket: Socket, first?: Buffer): void {
    const { onPlain } = this.#handlers
    if (onPlain === undefined) {
      const kind = ZOOKEEPER_FIRST_BYTES.has(first?.[0]) ? 'plaintext' : 'notZookeeper'
      return this.#refuse(socket, { kind, reason: 'it does not speak TLS' })
    }
    onPlain(socket)
    socket.resume()
  }

  /** Passes the connection to its port if the client's certificate is accepted. */
  async #judge(socket: TLSSocket): Promise<void> {
    // Handle errors here, because the socket has no other error listener until it is passed on.
    const fail = (): void => void socket.destroy()
    socket.on('error', fail)
    const rejection = await this.#verify(socket)
    this.#handlers.onEnd?.(rejection === undefined)
    // The client isn't told why it was rejected, because Node.js can't send a TLS alert after the
    // handshake. The reason appears only in our log and our record of refusals.
    if (rejection !== undefined)
      return this.#refuse(socket, { kind: 'certificate', reason: rejection })
    socket.off('error', fail)
    if (!socket.destroyed) this.#handlers.onSecure(socket)
  }

  async #verify(socket: TLSSocket): Promise<string | undefined> {
    const { clientAuth, clientHostnameVerification, isMember } = this.#rules
    const { allowReverseDnsLookup } = this.#credentials.config
    const certificate = peerCertificateOf(socket)
    if (certificate === undefined) return clientAuth === 'need' ? this.#missing : undefined
    const rejection = this.#credentials.verifyPeer(socket, 'client')
    if (rejection !== undefined) return `its certificate: ${rejection}`
    if (!clientHostnameVerification) return undefined
    const peer = { address: socket.remoteAddress ?? '', host: undefined, isMember }
    const check = await checkPeerName(certificate, peer, allowReverseDnsLookup)
    return check === 'matches' ? undefined : `its certificate ${nameProblem(certificate, check)}`
  }

  #refuse(socket: Socket, { kind, ...facts }: TlsRefusal): void {
    const address = socket.remoteAddress
    this.#warnings.warn('a connection was refused', { address, ...omitUndefined(facts) })
    const isProbe = this.#probes.has(tcpSocketOf(socket))
    this.#handlers.onRefusal?.(kind, javaAddress(address ?? ''), facts.reason, isProbe)
    socket.destroy()
  }
}

function tcpSocketOf(socket: Socket): Socket {
  const { _parent: below } = socket as Socket & { readonly _parent?: Socket | null }
  return below ?? socket
}
