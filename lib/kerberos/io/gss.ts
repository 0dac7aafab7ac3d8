/**
 * Wraps the names, credentials and security contexts of the Kerberos library. Failures are thrown
 * as KerberosError.
 */
import { withoutKeyVersion } from '../key-version.ts'
import {
  type GssAcceptor,
  KerberosError,
  type KerberosService,
  type SecurityContext,
} from '../ports.ts'
import { loadGssLibrary, type OutputParameter, type Pointer } from './library.ts'

/**
 * The OID of the Kerberos mechanism, 1.2.840.113554.1.2.2, and that of its name type (RFC 1964).
 */
const KERBEROS = oid('2a864886f712010202')
const PRINCIPAL_NAME = oid('2a864886f71201020201')
/**
 * Restricts the library to Kerberos. Otherwise it would also negotiate any other installed
 * mechanism.
 */
const ONLY_KERBEROS = { count: 1, elements: KERBEROS }

const INITIATE = 1
const ACCEPT = 2
/** The GSS-API flags for mutual authentication, sequence checks and integrity. */
const FLAGS = 2 | 8 | 32

function oid(hex: string): object {
  const elements = Buffer.from(hex, 'hex')
  return { length: elements.length, elements }
}

function input(bytes: Uint8Array): object {
  return { length: bytes.length, value: bytes }
}

/** The locations of credentials, under the keys `keytab`, `client_keytab` and `ccache`. */
type CredentialStore = Readonly<Record<string, string>>

function storeOf(store: CredentialStore): object {
  const elements = Object.entries(store).map(([key, value]) => ({ key, value }))
  return { count: elements.length, elements: elements.length === 0 ? null : elements }
}

function withName<T>(principal: string | undefined, use: (name: Pointer) => T): T {
  if (principal === undefined) return use(null)
  const name: OutputParameter<Pointer> = [null]
  loadGssLibrary().call('gss_import_name', input(Buffer.from(principal)), PRINCIPAL_NAME, name)
  try {
    return use(name[0])
  } finally {
    loadGssLibrary().call('gss_release_name', name)
  }
}

/**
 * Calls `make` to let the library create a name, and returns that name as text, or '' if none was
 * created.
 */
function nameFrom(make: (name: OutputParameter<Pointer>) => void): string {
  const gss = loadGssLibrary()
  const name: OutputParameter<Pointer> = [null]
  try {
    make(name)
    if (name[0] === null) return ''
    return gss.bytesOf(text => gss.call('gss_display_name', name[0], text, null)).toString()
  } finally {
    if (name[0] !== null) gss.call('gss_release_name', name)
  }
}

/** Adds the default realm to a principal that has none. */
export function withDefaultRealm(principal: string): string {
  return withName(principal, name => {
    return nameFrom(full => loadGssLibrary().call('gss_canonicalize_name', name, KERBEROS, full))
  })
}

function acquire(usage: number, principal: string | undefined, store: CredentialStore): Pointer {
  const credential: OutputParameter<Pointer> = [null]
  withName(principal, name => {
    const rest = [ONLY_KERBEROS, usage, storeOf(store), credential, null, null]
    loadGssLibrary().call('gss_acquire_cred_from', name, 0, ...rest)
  })
  return credential[0]
}

/** Pointers to the objects in the Kerberos library that belong to one security context. */
interface Handles {
  readonly context: OutputParameter<Pointer>
  readonly credential: OutputParameter<Pointer>
}

function release({ context, credential }: Handles): void {
  if (context[0] !== null) loadGssLibrary().call('gss_delete_sec_context', context, null)
  if (credential[0] !== null) loadGssLibrary().call('gss_release_cred', credential)
}

/**
 * Frees security contexts that are garbage-collected without having been closed. That happens when
 * the other side disconnects in the middle of an exchange.
 */
const ABANDONED = new FinalizationRegistry(release)

abstract class Context implements SecurityContext {
  client = ''
  protected readonly handles: Handles = { context: [null], credential: [null] }

  constructor() {
    ABANDONED.register(this, this.handles, this)
  }

  abstract step(token: Uint8Array): Uint8Array

  wrap(bytes: Uint8Array): Uint8Array {
    const [gss, [context]] = [loadGssLibrary(), this.handles.context]
    return gss.bytesOf(token => gss.call('gss_wrap', context, 0, 0, input(bytes), null, token))
  }

  unwrap(token: Uint8Array): Uint8Array {
    const [gss, [context]] = [loadGssLibrary(), this.handles.context]
    return gss.bytesOf(bytes => gss.call('gss_unwrap', context, input(token), bytes, null, null))
  }

  close(): void {
    ABANDONED.unregister(this)
    release(this.handles)
  }
}

function says(error: unknown, cause: RegExp): boolean {
  return error instanceof KerberosError && cause.test(error.message)
}

class ServerContext extends Context {
  readonly #keys: Pointer

  constructor(keys: Pointer) {
    super()
    this.#keys = keys
  }

  step(token: Uint8Array): Uint8Array {
    try {
      return this.#accept(token)
    } catch (first) {
      const unversioned = says(first, /kvno/) && withoutKeyVersion(token)
      if (!unversioned) throw first
      release(this.handles)
      try {
        return this.#accept(unversioned)
      } catch (second) {
        // The second attempt used the ticket without its key version. If that attempt found no
        // matching key either, report the first error. The first error is more helpful, because it
        // names the ticket's real key version.
        throw says(second, /kvno|decrypt/i) ? first : second
      }
    }
  }

  #accept(token: Uint8Array): Uint8Array {
    const gss = loadGssLibrary()
    const start = [this.handles.context, this.#keys, input(token), null]
    const proof = gss.bytesOf(output => {
      this.client = nameFrom(client => {
        gss.call('gss_accept_sec_context', ...start, client, null, output, null, null, null)
      })
    })
    // For some invalid tokens, the library reports no failure, but returns an error token and waits
    // for another attempt. Treat that as a failed login.
    if (this.client === '') throw new KerberosError('the token has no valid ticket')
    return proof
  }
}

/**
 * Opens the keys of a service. Fails if the keytab has no key for the principal. Each log-in reads
 * the keytab again.
 */
export function openAcceptor({ principal, keytab }: KerberosService): GssAcceptor {
  const keys = acquire(ACCEPT, principal, { keytab: `FILE:${keytab}` })
  return { defaultRealm: defaultRealm(), begin: () => new ServerContext(keys) }
}

function defaultRealm(): string {
  try {
    return withDefaultRealm('any').slice('any@'.length)
  } catch (error) {
    if (!(error instanceof KerberosError)) throw error
    return ''
  }
}

/**
 * Tickets in a form that another process can use. The text is secret, because it includes their
 * session keys.
 */
export type PackedTickets = string

/**
 * The client's side of a security context. It asks the KDC only if `tickets` has no valid ticket
 * for the service.
 */
export class ClientContext extends Context {
  /** The remaining life of the ticket; known after `step`. */
  lifeMs = 0
  readonly #service: string

  constructor(tickets: PackedTickets, service: string) {
    super()
    const [gss, { credential }] = [loadGssLibrary(), this.handles]
    this.#service = service
    gss.call('gss_import_cred', input(Buffer.from(tickets, 'base64')), credential)
    this.client = nameFrom(own =>
      gss.call('gss_inquire_cred', credential[0], own, null, null, null),
    )
  }

  step(token: Uint8Array): Uint8Array {
    const [gss, { context, credential }] = [loadGssLibrary(), this.handles]
    const seconds: OutputParameter<number> = [0]
    const answer = withName(this.#service, service => {
      const start = [credential[0], context, service, KERBEROS, FLAGS, 0, null, input(token), null]
      return gss.bytesOf(output =>
        gss.call('gss_init_sec_context', ...start, output, null, seconds),
      )
    })
    this.lifeMs = seconds[0] * 1000
    return answer
  }

  /**
   * The tickets that the context was created with, plus the service ticket that `step` has
   * obtained.
   */
  get tickets(): PackedTickets {
    return pack(this.handles.credential[0])
  }
}

function pack(credential: Pointer): PackedTickets {
  const gss = loadGssLibrary()
  return gss.bytesOf(bytes => gss.call('gss_export_cred', credential, bytes)).toString('base64')
}

/**
 * Returns the ticket-granting ticket for the credentials in `store`. If the store is a keytab, the
 * ticket is requested from the KDC. This function leaks memory, so only the short-lived process in
 * ticket-process.ts may call it.
 */
export function logIn(principal: string | undefined, store: CredentialStore): PackedTickets {
  const found = acquire(INITIATE, principal, store)
  // Copy the credentials to an in-memory cache. For other kinds of cache, `gss_export_cred` doesn't
  // include the tickets in its output.
  const ccache = 'MEMORY:copy'
  const copy = [found, INITIATE, KERBEROS, 1, 0, storeOf({ ccache }), null, null]
  loadGssLibrary().call('gss_store_cred_into', ...copy)
  return pack(acquire(INITIATE, undefined, { ccache }))
}
