import type { DigestAlgorithm, Hash } from '../../lib/base/ports.ts'
import { digestId, digestUserName, isDigestId } from '../../lib/wire/digest-id.ts'
import type { Id } from '../../lib/wire/records/data.ts'
import { decodeUtf8 } from '../../lib/wire/utf8.ts'
import { isInNetwork, parseNetwork } from './ip.ts'
import { LongAcls } from './long-acls.ts'
import type { ClientSasl } from './sasl.ts'

/** The result of a client's auth request. */
export type AuthOutcome =
  | { readonly outcome: 'ok'; readonly ids: readonly Id[] }
  /**
   * Results of the scheme `ensemble`. With `rightEnsemble`, the client gave a name of this
   * ensemble. With `anyEnsemble`, the client gave no name, or the member accepts any name. The
   * request succeeds, but adds no id to the connection.
   */
  | { readonly outcome: 'anyEnsemble' | 'rightEnsemble' }
  | { readonly outcome: 'failed' }
  /** The connection is closed without a reply, so that the client tries another ensemble. */
  | { readonly outcome: 'wrongEnsemble' }

/** One authentication scheme (client.md "Authentication and ACLs" and "Permission check"). */
export interface AuthScheme {
  readonly name: string
  /** Whether the scheme's ids prove an identity. In an ACL, `auth` stands for such ids. */
  readonly isAuthenticated: boolean
  isValid(id: string): boolean
  /** Whether the id of a connection satisfies the id of an ACL entry. */
  matches(id: string, aclId: string): boolean
  /** The user name in an id, for whoAmI and the audit log. */
  userName(id: string): string
  authenticate(credentials: Uint8Array | null, connection: Peer): AuthOutcome
}

/** What is known about the other end of a connection. */
interface Peer {
  /** The numeric address, as Java writes it. */
  readonly address: string
  /** The subject of the peer's certificate, in the format that Java uses. */
  readonly subject?: string | undefined
}

interface SchemeOptions {
  readonly hash: Hash
  readonly digestEnabled: boolean
  readonly digestAlgorithm: DigestAlgorithm
  /** The super user's digest as `super:<base64>`, or undefined if there is no such user. */
  readonly superDigest: string | undefined
  /**
   * The accepted ensemble names. An empty list accepts any name, and undefined turns the scheme
   * off.
   */
  readonly ensembleNames: readonly string[] | undefined
  readonly skipAcl: boolean
  /** Undefined if clients can't use SASL. */
  readonly sasl: ClientSasl | undefined
}

const FAILED: AuthOutcome = { outcome: 'failed' }

/** The authentication schemes that a member supports, indexed by name. */
export class AuthSchemes {
  readonly skipAcl: boolean
  readonly sasl: ClientSasl | undefined
  readonly longAcls: LongAcls = new LongAcls()
  readonly #byName = new Map<string, AuthScheme>()

  constructor(options: SchemeOptions) {
    this.skipAcl = options.skipAcl
    this.sasl = options.sasl
    this.add(ipScheme())
    if (options.digestEnabled) this.add(digestScheme(options))
    if (options.ensembleNames !== undefined) this.add(ensembleScheme(options.ensembleNames))
  }

  add(scheme: AuthScheme): void {
    this.#byName.set(scheme.name, scheme)
  }

  get(name: string): AuthScheme | undefined {
    return this.#byName.get(name)
  }

  /**
   * Returns the user name in an id. Returns '' if no `AuthScheme` is registered for the id's
   * scheme, as is the case for `super`.
   */
  userName(id: Id): string {
    return this.#byName.get(id.scheme)?.userName(id.id) ?? ''
  }

  /** Like `userName`, for places that everybody may read. */
  publicName(id: LoginId): string {
    return id.isNameless === true ? '(no user name)' : this.userName(id)
  }
}

interface LoginId extends Id {
  /** Set if digest credentials had no colon. What counts as the name is probably a password. */
  readonly isNameless?: boolean
}

const COLON = 0x3a

function ipScheme(): AuthScheme {
  return {
    name: 'ip',
    isAuthenticated: false,
    isValid: id => parseNetwork(id) !== undefined,
    matches: isInNetwork,
    userName: id => id,
    authenticate: (_credentials, peer) => ({
      outcome: 'ok',
      ids: [{ scheme: 'ip', id: peer.address }],
    }),
  }
}

function digestScheme(options: SchemeOptions): AuthScheme {
  return {
    name: 'digest',
    isAuthenticated: true,
    isValid: isDigestId,
    matches: (id, aclId) => id === aclId,
    userName: digestUserName,
    authenticate: credentials => {
      if (credentials === null) return FAILED
      const id = digestId(options.hash, options.digestAlgorithm, credentials)
      const ids: LoginId[] = []
      if (id === options.superDigest) ids.push({ scheme: 'super', id: '' })
      ids.push({ scheme: 'digest', id, ...(!credentials.includes(COLON) && { isNameless: true }) })
      return { outcome: 'ok', ids }
    },
  }
}

/**
 * The SASL user that matches every ACL entry of the scheme `sasl` (client.md "Permission check").
 */
const SASL_SUPER = 'super'

/**
 * ACLs of scheme sasl. Clients authenticate for this scheme with sasl requests, not with auth
 * requests. An ACL for `wildcard` applies to every SASL user.
 */
export function saslScheme(wildcard: string | undefined): AuthScheme {
  return {
    name: 'sasl',
    isAuthenticated: true,
    // Accept Kerberos principals of the form name[/host]@REALM, and any text without an @.
    isValid: id => !id.includes('@') || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(id),
    matches: (id, aclId) => id === SASL_SUPER || id === aclId || aclId === wildcard,
    userName: id => id,
    authenticate: () => FAILED,
  }
}

/**
 * Creates the scheme `ensemble`, which never adds an id to a connection. Clients use this scheme
 * only to check that they have reached the right ensemble.
 */
function ensembleScheme(names: readonly string[]): AuthScheme {
  return {
    name: 'ensemble',
    isAuthenticated: false,
    isValid: () => false,
    matches: () => false,
    userName: id => id,
    authenticate: credentials => {
      if (names.length === 0 || credentials === null || credentials.length === 0) {
        return { outcome: 'anyEnsemble' }
      }
      const name = decodeUtf8(credentials, 0, credentials.length)
      return { outcome: names.includes(name) ? 'rightEnsemble' : 'wrongEnsemble' }
    },
  }
}
