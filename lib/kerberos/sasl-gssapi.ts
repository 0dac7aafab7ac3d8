/**
 * SASL's GSSAPI (RFC 4752) as ZooKeeper uses it: the client proves its principal with a Kerberos
 * ticket, and nothing is encrypted afterwards (client.md "SASL with Kerberos").
 */
import type { SaslAnswer, SaslSide } from '../wire/digest-md5.ts'
import { plainUtf8Bytes } from '../wire/utf8.ts'
import { KerberosError, type SecurityContext } from './ports.ts'

/**
 * The size limit of a token. Active Directory puts a user's groups into the ticket, which can make
 * it this large.
 */
export const TOKEN_MAX_BYTES: number = 64 << 10

/**
 * The size of the message in which a side names its security layers (one byte) and its buffer size
 * (three).
 */
const LAYER_BYTES = 4
const NO_LAYER = 1
/** The security layer and buffer size that Apache offers. */
const OFFER: Uint8Array = Uint8Array.of(NO_LAYER, 1, 0, 0)
const CHOICE: Uint8Array = Uint8Array.of(NO_LAYER, 0, 0, 0)

/** The first byte of a GSS-API token with a ticket (RFC 2743, section 3.1). */
const TICKET_TAG = 0x60
const EMPTY: Uint8Array = new Uint8Array(0)

type Step = (token: Uint8Array) => SaslAnswer

/**
 * The base class for the client's and the server's side of the SASL exchange. It runs the steps in
 * order, and closes the security context after the last one.
 */
abstract class GssapiSide implements SaslSide {
  protected readonly context: SecurityContext
  #next: Step | undefined = token => this.first(token)

  constructor(context: SecurityContext) {
    this.context = context
  }

  protected abstract first(token: Uint8Array): SaslAnswer

  /** Sends `token`. The answer of the other side goes to `next`. */
  protected more(token: Uint8Array, next: Step): SaslAnswer {
    this.#next = next
    return { outcome: 'more', token }
  }

  answer(token: Uint8Array): SaslAnswer {
    const step = this.#next
    if (step === undefined) return failed('the exchange is over')
    this.#next = undefined
    try {
      if (token.length <= TOKEN_MAX_BYTES) return step(token)
      return failed(`a token of ${token.length} bytes; expected at most ${TOKEN_MAX_BYTES}`)
    } catch (error) {
      if (!(error instanceof KerberosError)) throw error
      return failed(error.message)
    } finally {
      if (this.#next === undefined) this.context.close()
    }
  }
}

/** The user that a principal maps to, or the reason why it is refused. */
export type PrincipalAdmission = { readonly user: string } | { readonly reason: string }

export class GssapiServer extends GssapiSide {
  readonly #admit: (principal: string) => PrincipalAdmission

  constructor(context: SecurityContext, admit: (principal: string) => PrincipalAdmission) {
    super(context)
    this.#admit = admit
  }

  protected first(token: Uint8Array): SaslAnswer {
    if (token[0] !== TICKET_TAG) return failed('the token is no Kerberos ticket; expected GSSAPI')
    const proof = this.context.step(token)
    // The server proves its own identity only if the client wants mutual authentication. The client
    // answers that proof with an empty token.
    return proof.length === 0 ? this.#offer() : this.more(proof, () => this.#offer())
  }

  #offer(): SaslAnswer {
    return this.more(this.context.wrap(OFFER), token => this.#finish(token))
  }

  /**
   * Checks which security layer the client has chosen. The token may also contain a user name,
   * which is ignored because nothing has verified it.
   */
  #finish(token: Uint8Array): SaslAnswer {
    const choice = this.context.unwrap(token)
    if (choice.length < LAYER_BYTES || choice[0] !== NO_LAYER) {
      return failed('the client wants a security layer; expected none, or TLS')
    }
    const admission = this.#admit(this.context.client)
    return 'user' in admission
      ? { outcome: 'done', token: null, user: admission.user }
      : failed(admission.reason)
  }
}

/** The client's side of a new exchange, and the first token to send. */
export interface GssapiClientStart {
  readonly side: SaslSide
  readonly token: Uint8Array
  /**
   * Call this if the server has refused the ticket, perhaps because the server has a new key.
   * Returns true if a newer ticket is available or is being fetched.
   */
  readonly refused: () => boolean
}

/** The client's side of the exchange. It always asks for mutual authentication. */
export class GssapiClient extends GssapiSide {
  /** Throws KerberosError. */
  static open(context: SecurityContext, refused: () => boolean): GssapiClientStart {
    return { token: context.step(EMPTY), side: new GssapiClient(context), refused }
  }

  protected first(proof: Uint8Array): SaslAnswer {
    if (proof.length === 0) return failed('the server does not use SASL, or refuses the ticket')
    if (proof[0] !== TICKET_TAG) return failed('the server does not use Kerberos')
    return this.more(this.context.step(proof), token => this.#choose(token))
  }

  /**
   * Answers the server's offer of security layers by choosing no layer. The answer includes the
   * client's principal, because Apache's members require it when another member logs in.
   */
  #choose(token: Uint8Array): SaslAnswer {
    const offer = this.context.unwrap(token)
    if (offer.length !== LAYER_BYTES || (offer[0]! & NO_LAYER) === 0) {
      return failed('the server wants a security layer; expected none')
    }
    const user = this.context.client
    const choice = Uint8Array.from([...CHOICE, ...plainUtf8Bytes(user)])
    return this.more(this.context.wrap(choice), () => ({ outcome: 'done', token: null, user }))
  }
}

function failed(reason: string): SaslAnswer {
  return { outcome: 'failed', reason }
}
