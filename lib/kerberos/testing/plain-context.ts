import { decodeUtf8, plainUtf8Bytes } from '../../wire/utf8.ts'
import { KerberosError, type SecurityContext } from '../ports.ts'

const TAG = 0x60

/**
 * A fake Kerberos security context for the client or the server. It uses no cryptography: a ticket
 * just contains the client's principal.
 */
export class PlainContext implements SecurityContext {
  client: string
  isClosed = false
  readonly #isServer: boolean
  readonly #onStep: () => void

  /** Creates the client's side if `client` is given, and the server's side otherwise. */
  constructor(client?: string, onStep: () => void = () => {}) {
    this.client = client ?? ''
    this.#isServer = client === undefined
    this.#onStep = onStep
  }

  step(token: Uint8Array): Uint8Array {
    this.#onStep()
    if (!this.#isServer) return token.length === 0 ? ticketOf(this.client) : new Uint8Array(0)
    this.client = decodeUtf8(token, 1, token.length)
    if (this.client === 'expired') throw new KerberosError('Ticket expired')
    return Uint8Array.of(TAG)
  }

  wrap(bytes: Uint8Array): Uint8Array {
    return bytes
  }

  unwrap(token: Uint8Array): Uint8Array {
    return token
  }

  close(): void {
    this.isClosed = true
  }
}

export function ticketOf(principal: string): Uint8Array {
  return Uint8Array.from([TAG, ...plainUtf8Bytes(principal)])
}
