import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'

const KNOWN = new WeakMap<TLSSocket, X509Certificate>()

/**
 * Use this in place of `getPeerX509Certificate`. In Node.js 24.9, that method removes the
 * certificates from the connection, so a second call no longer returns the issuers, or even the
 * peer's own certificate.
 */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | undefined {
  const certificate = KNOWN.get(socket) ?? socket.getPeerX509Certificate()
  if (certificate !== undefined) KNOWN.set(socket, certificate)
  return certificate
}
