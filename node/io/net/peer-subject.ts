import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { subjectOf } from '../../auth/distinguished-name.ts'
import { peerCertificateOf } from '../tls/peer-certificate-of.ts'

/** Subject of the peer's certificate in Java's format; undefined: there is none. */
export function peerSubject(socket: Socket | TLSSocket): string | undefined {
  const certificate = 'encrypted' in socket ? peerCertificateOf(socket) : undefined
  return certificate && subjectOf(certificate.raw)
}
