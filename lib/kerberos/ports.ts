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
  /** The principal of the client, with its realm; known to a server after `step`. */
  readonly client: string
  /** Signs the bytes. */
  wrap(bytes: Uint8Array): Uint8Array
  /** Verifies a token of `wrap` on the other side, and returns its bytes. */
  unwrap(token: Uint8Array): Uint8Array
  close(): void
}

/** The keys of a service. */
export interface Acceptor {
  /** The realm of principals that are written without one, or '' if krb5.conf names none. */
  readonly defaultRealm: string
  begin(): SecurityContext
}

/** Where a client gets its tickets. Without a keytab, they come from a ticket cache. */
export interface KerberosLogin {
  /**
   * The principal to log in as. By default, it is that of the ticket cache, or the first one in the
   * keytab.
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
