/** SASL for clients: which clients are accepted, and which ids they get (client.md "SASL"). */

import type { Hash, Random } from '../../lib/base/ports.ts'
import { aclIdOfPrincipal, type PrincipalNaming } from '../../lib/kerberos/names.ts'
import type { GssAcceptor } from '../../lib/kerberos/ports.ts'
import { GssapiServer } from '../../lib/kerberos/sasl-gssapi.ts'
import {
  CLIENT_SASL_SERVICE,
  DigestMd5Server,
  makeNonce,
  type PasswordOf,
  type SaslSide,
} from '../../lib/wire/digest-md5.ts'
import type { Id } from '../../lib/wire/records/data.ts'
import {
  type CertificateLogin,
  type CertificateLogins,
  loginOfCertificate,
} from './certificate-logins.ts'
import type { AllowedSubtrees, AllowedSubtreesLookup } from './subtrees.ts'

export type { PasswordOf }

export interface ClientSaslOptions {
  readonly hash: Hash
  readonly passwordOf: PasswordOf
  readonly subtreesOf?: AllowedSubtreesLookup
  readonly currentCertificates?: () => CertificateLogins
  /** If this is set, all clients must use GSSAPI. Otherwise they all use DIGEST-MD5. */
  readonly kerberos?:
    | { readonly acceptor: GssAcceptor; readonly naming: PrincipalNaming }
    | undefined
  /** In FIPS mode, DIGEST-MD5 is refused. */
  readonly isFipsMode: boolean
  /** The users that pass every ACL check. */
  readonly superUsers: readonly string[]
  /**
   * If true, a client that fails to log in may continue without a SASL identity, unless SASL is
   * enforced.
   */
  readonly allowFailedClients: boolean
}

/** A SASL mechanism that refuses every client. It replaces DIGEST-MD5 in FIPS mode. */
export const REFUSING_MECHANISM: SaslSide = {
  answer: () => ({ outcome: 'failed', reason: 'fips-mode=true refuses DIGEST-MD5' }),
}

export class ClientSasl {
  readonly allowFailedClients: boolean
  /** True with Kerberos, where checking a token takes about as long as a hundred reads. */
  readonly isCostly: boolean
  readonly #options: ClientSaslOptions

  constructor(options: ClientSaslOptions) {
    this.#options = options
    this.allowFailedClients = options.allowFailedClients
    this.isCostly = options.kerberos !== undefined
  }

  /** Begins the SASL exchange of a connection. A connection has at most one. */
  begin(random: Random): SaslSide {
    const { hash, passwordOf, isFipsMode, kerberos } = this.#options
    if (kerberos !== undefined) {
      const { acceptor, naming } = kerberos
      return new GssapiServer(acceptor.begin(), principal => {
        return { user: aclIdOfPrincipal(principal, naming, acceptor.defaultRealm) }
      })
    }
    if (isFipsMode) return REFUSING_MECHANISM
    return new DigestMd5Server(hash, CLIENT_SASL_SERVICE, passwordOf, makeNonce(random))
  }

  /** Whether the user has a password. */
  hasUser(user: string): boolean {
    return this.#options.passwordOf(user) !== undefined
  }

  /** Returns the subtrees that the user is confined to, or undefined if the user isn't confined. */
  subtreesOf(user: string): AllowedSubtrees | undefined {
    return this.#options.subtreesOf?.(user)
  }

  loginOfCertificate(subject: string): CertificateLogin {
    const logins = this.#options.currentCertificates?.()
    return logins && loginOfCertificate(logins, subject, user => this.hasUser(user))
  }

  idsOf(user: string): readonly Id[] {
    const own = { scheme: 'sasl', id: user }
    const isSuper = this.#options.superUsers.includes(user)
    return isSuper ? [own, { scheme: 'super', id: '' }] : [own]
  }
}
