/** Keeps a few connections of clients with certificates, to test a new trust store on them. */
import type { Socket } from 'node:net'
import type { TlsPort } from './acceptor.ts'
import type { TlsCredentials } from './credentials.ts'

const SAMPLE_SIZE = 16

export class AcceptedClients {
  readonly #credentials: TlsCredentials
  /** The open connections, each with the CAs that were trusted when it began. */
  readonly #sample = new Map<Socket, TlsCredentials['authorities']>()

  constructor(credentials: TlsCredentials) {
    this.#credentials = credentials
  }

  /** Returns a port that adds its connections to the sample. */
  watch(port: TlsPort): TlsPort {
    return handlers =>
      port({
        ...handlers,
        onSecure: socket => {
          if (this.#sample.size < SAMPLE_SIZE && this.#needsCertificates) {
            this.#sample.set(socket, this.#credentials.authorities)
            socket.once('close', () => this.#sample.delete(socket))
          }
          handlers.onSecure(socket)
        },
      })
  }

  /** Whether `next` would refuse all clients that have connected before the CAs changed. */
  areAllRefusedBy(next: AcceptedClients | undefined): boolean {
    if (next === undefined || !next.#needsCertificates) return false
    const idsOf = (all: TlsCredentials['authorities']): string =>
      all.map(each => each.fingerprint256).join()
    const trusted = idsOf(next.#credentials.authorities)
    const earlier = [...this.#sample].filter(([, authorities]) => idsOf(authorities) !== trusted)
    return earlier.length > 0 && earlier.every(([socket]) => !next.#credentials.vouchFor(socket))
  }

  get #needsCertificates(): boolean {
    return this.#credentials.config.clientAuth === 'need'
  }
}
