/** TLS between members (quorum.md "TLS between members"): both sides present a certificate. */
import type { Socket } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import type { Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import type { QuorumConfig } from '../../config/config.ts'
import { systemClock } from '../clock.ts'
import { type LinkSecurity, PLAINTEXT } from '../links/link-security.ts'
import { lookupInOrder } from '../net/address-order.ts'
import { tlsPort } from './acceptor.ts'
import type { TlsCredentials } from './credentials.ts'
import { isNamedBy, serverNameOf } from './peer-name.ts'
import { reasonOf } from './reason.ts'

/**
 * A running ensemble switches to TLS in three steps, and back in reverse order. First all members
 * accept both kinds (`portUnification`). Then all open TLS connections (`sslQuorum`). Then none
 * accepts plaintext.
 */
export function secureLinks(
  credentials: TlsCredentials,
  { enabled, portUnification }: QuorumConfig['tls'],
  log: Log,
): LinkSecurity {
  const warnings = new WarningLimiter(log, systemClock)
  const open: LinkSecurity['open'] = (address, keepAlive, onReady) => {
    const socket = openSecure(credentials, address, keepAlive, onReady)
    // An unreachable member is not logged here, because members reconnect all the time.
    socket.once('connect', () => {
      socket.on('error', error => {
        warnings.warn('a TLS connection to a member failed', {
          ...address,
          error: reasonOf(error),
        })
      })
    })
    return socket
  }
  const port = tlsPort(credentials, log)
  const receiver: LinkSecurity['receiver'] = onReady => {
    const onPlain = (socket: Socket): void => {
      // The next step would lock out members that still use plaintext.
      if (enabled)
        warnings.warn('a member connected without TLS', { address: socket.remoteAddress })
      onReady(socket)
    }
    return port({ onSecure: onReady, onPlain: portUnification ? onPlain : undefined })
  }
  return { open: enabled ? open : PLAINTEXT.open, receiver }
}

function openSecure(
  credentials: TlsCredentials,
  { host, port }: HostPort,
  keepAlive: boolean,
  onReady: () => void,
): Socket {
  const { hostnameVerification, allowReverseDnsLookup } = credentials.config
  const verify = async (): Promise<void> => {
    const rejection = credentials.verifyPeer(socket, 'server')
    if (rejection !== undefined) {
      socket.destroy(new Error(`certificate of ${host}: ${rejection}`))
      return
    }
    const certificate = socket.getPeerX509Certificate()
    const peer = { address: socket.remoteAddress ?? '', host }
    const isNamed =
      !hostnameVerification ||
      (certificate !== undefined && (await isNamedBy(certificate, peer, allowReverseDnsLookup)))
    // The caller may have given up during the DNS lookup.
    if (socket.destroyed) return
    if (isNamed) onReady()
    else socket.destroy(new Error(`certificate of ${host} is for ${certificate?.subjectAltName}`))
  }
  const socket: TLSSocket = connect(
    {
      host,
      port,
      lookup: lookupInOrder,
      secureContext: credentials.context,
      servername: serverNameOf(host),
      // `verify` checks the certificate and the name.
      rejectUnauthorized: false,
      // `verify` also accepts an address, and may ask DNS.
      checkServerIdentity: () => undefined,
    },
    () => void verify(),
  )
  return socket.setNoDelay(true).setKeepAlive(keepAlive)
}
