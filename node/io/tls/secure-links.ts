/** TLS between members (quorum.md "TLS between members"): both sides present a certificate. */
import type { Socket } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import type { Log } from '../../../lib/base/ports.ts'
import { explainTlsError } from '../../../lib/base/tls-failure.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import type { QuorumConfig } from '../../config/config.ts'
import { systemClock } from '../clock.ts'
import { type LinkAddress, type LinkSecurity, PLAINTEXT } from '../links/link-security.ts'
import { lookupMember } from '../net/member-lookup.ts'
import { tlsPort } from './acceptor.ts'
import type { TlsCredentials } from './credentials.ts'
import { peerCertificateOf } from './peer-certificate-of.ts'
import { checkPeerName, nameProblem, serverNameOf } from './peer-name.ts'

/**
 * Secures the links. A running ensemble switches to TLS in three steps, and back in reverse order.
 * First, all members accept both TLS and plaintext (`portUnification`). Second, all members use TLS
 * for the connections that they open (`sslQuorum`). Third, all members stop accepting plaintext.
 */
export function secureLinks(
  credentials: TlsCredentials,
  { enabled, portUnification }: QuorumConfig['tls'],
  log: Log,
): LinkSecurity {
  const warnings = new WarningLimiter(log, systemClock)
  const open: LinkSecurity['open'] = (address, keepAlive, onReady) => {
    let isReady = false
    const socket = openSecure(credentials, address, keepAlive, () => {
      isReady = true
      onReady()
    })
    // Log errors only after the socket has connected. Members retry unreachable members all the
    // time, so failed connection attempts aren't logged here.
    socket.once('connect', () => {
      socket.on('error', (error: NodeJS.ErrnoException) => {
        // If an established connection is reset or times out, that isn't a TLS problem, so don't
        // log it here.
        if (isReady && error.syscall !== undefined && !error.code?.includes('PROTO')) return
        const { host, port } = address
        const { text = error.message, raw } = explainTlsError(error) ?? {}
        const facts = { host, port, error: text, openssl: raw }
        warnings.warn('a TLS connection to a member failed', facts)
      })
    })
    return socket
  }
  const port = tlsPort(credentials, log, { ...credentials.config, isMember: true })
  const receiver: LinkSecurity['receiver'] = (onReady, onRefusal) => {
    const onPlain = (socket: Socket): void => {
      // Warn about a member that still uses plaintext. The next step of the switch to TLS turns off
      // `portUnification`, and would lock that member out.
      if (enabled)
        warnings.warn('a member connected without TLS', { address: socket.remoteAddress })
      onReady(socket)
    }
    // Don't log disconnects during the handshake. Members abandon connection attempts that take too
    // long or that they no longer need. A member that doesn't trust a certificate logs the reason
    // itself.
    return port({
      onSecure: onReady,
      onPlain: portUnification ? onPlain : undefined,
      ignoresDisconnects: true,
      onRefusal: (kind, ...rest) =>
        onRefusal?.(kind === 'notZookeeper' ? kind : 'memberTls', ...rest),
    })
  }
  return { open: enabled ? open : PLAINTEXT.open, receiver }
}

function openSecure(
  credentials: TlsCredentials,
  { host, ip = host, port }: LinkAddress,
  keepAlive: boolean,
  onReady: () => void,
): Socket {
  const { hostnameVerification, allowReverseDnsLookup } = credentials.config
  // The code lets `linkFailureOfError` tell this failure from one of the network.
  const refuse = (message: string): void =>
    void socket.destroy(Object.assign(new Error(message), { code: 'CERT_REFUSED' }))
  const verify = async (): Promise<void> => {
    const rejection = credentials.verifyPeer(socket, 'server')
    if (rejection !== undefined) return refuse(`certificate of ${host}: ${rejection}`)
    const certificate = peerCertificateOf(socket)
    if (!hostnameVerification) return socket.destroyed ? undefined : onReady()
    if (certificate === undefined) return refuse(`${host} has no certificate`)
    const peer = { address: socket.remoteAddress ?? '', host, isMember: true }
    const check = await checkPeerName(certificate, peer, allowReverseDnsLookup)
    // The caller may have given up during the DNS lookup.
    if (socket.destroyed) return
    if (check === 'matches') onReady()
    else refuse(`certificate of ${host} ${nameProblem(certificate, check)}`)
  }
  const socket: TLSSocket = connect(
    {
      host: ip,
      port,
      lookup: lookupMember,
      secureContext: credentials.context,
      servername: serverNameOf(host),
      // Turn off Node.js's own check, because our `verify` checks the certificate and the name.
      rejectUnauthorized: false,
      // Turn off Node.js's host name check. Our `verify` does that check instead, because it also
      // accepts an IP address and may use DNS.
      checkServerIdentity: () => undefined,
    },
    () => void verify(),
  )
  return socket.setNoDelay(true).setKeepAlive(keepAlive)
}
