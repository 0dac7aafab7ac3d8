import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { certificateSubjectOf } from '../../auth/distinguished-name.ts'
import { peerCertificateOf } from '../tls/peer-certificate-of.ts'

/**
 * Returns the subject of the peer's certificate in Java's format, or undefined if it has no
 * certificate.
 */
export function peerSubject(socket: Socket | TLSSocket): string | undefined {
  const certificate = 'encrypted' in socket ? peerCertificateOf(socket) : undefined
  return certificate && certificateSubjectOf(certificate.raw)
}
