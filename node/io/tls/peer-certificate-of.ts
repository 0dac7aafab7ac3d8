import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'

const KNOWN = new WeakMap<TLSSocket, X509Certificate>()

/**
 * Use this in place of `getPeerX509Certificate`. In Node.js 24.9, that method takes the
 * certificates out of the connection, so a second call lacks the issuers or the certificate itself.
 */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | undefined {
  const certificate = KNOWN.get(socket) ?? socket.getPeerX509Certificate()
  if (certificate !== undefined) KNOWN.set(socket, certificate)
  return certificate
}
