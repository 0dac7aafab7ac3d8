/** What SASL needs from a Kerberos library: GSS-API (RFC 2743), reduced to one mechanism. */

/** Thrown when a call to the Kerberos library fails. The message names the cause. */
export class KerberosError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'KerberosError'
  }
}

/** One side of a login. Its methods never contact the KDC, and throw KerberosError on failure. */
export interface SecurityContext {
  /** Takes the token of the other side. Returns the answer, which is empty if there is none. */
  step(token: Uint8Array): Uint8Array
  /**
   * The client's principal, with its realm. On the server's side, it is known only after `step`.
   */
  readonly client: string
  /** Signs the bytes. */
  wrap(bytes: Uint8Array): Uint8Array
  /** Verifies a token that the other side created with `wrap`, and returns the bytes in it. */
  unwrap(token: Uint8Array): Uint8Array
  close(): void
}

/** The keys of a service. */
export interface GssAcceptor {
  /** The realm of principals that are written without one, or '' if krb5.conf names none. */
  readonly defaultRealm: string
  begin(): SecurityContext
}

/** Where a client gets its tickets. Without a keytab, they come from a ticket cache. */
export interface KerberosLogin {
  /**
   * The principal to log in as. The default is the principal of the ticket cache, or the first
   * principal in the keytab.
   */
  readonly principal: string | undefined
  readonly keytab: string | undefined
  /** The ticket cache to use instead of the user's default one. */
  readonly ticketCache: string | undefined
}

/** The keytab and principal with which a service accepts tickets. */
export interface KerberosService {
  /** If this is undefined, tickets for any principal in the keytab are accepted. */
  readonly principal: string | undefined
  readonly keytab: string
}
