/**
 * The configuration of a member: complete and read-only. Defaults are already applied. A field is
 * `undefined` only if that has a meaning of its own. Most fields come from the tables in keys/,
 * where they are explained. This file declares the fields that are derived from those keys.
 */
import type { DigestAlgorithm } from '../../lib/base/ports.ts'
import type { NameRules } from '../../lib/kerberos/names.ts'
import type { KerberosLogin, KerberosService } from '../../lib/kerberos/ports.ts'
import type { HostPort, MemberRole, Membership } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { ReadFile } from './ensemble.ts'
import type { ConfigValues } from './key.ts'
import type { AdminKeys, DashboardKeys, MetricsKeys } from './keys/admin.ts'
import type { ClientKeys, FeatureKeys, SessionKeys } from './keys/basic.ts'
import type { LimitKeys, ThrottleKeys } from './keys/limits.ts'
import type { QuorumKeys, QuorumSaslKeys, QuorumTlsKeys } from './keys/quorum.ts'
import type { AuditKeys, AuthKeys, TlsKeys } from './keys/security.ts'
import type { StorageKeys } from './keys/storage.ts'
import type { Secret } from './secret.ts'

export interface Config {
  /** The file that was read, or undefined if the values came from arguments. */
  readonly configPath: string | undefined
  /**
   * The text of the file with secrets hidden, for `initial_configuration`. Never write this text
   * back to the file, because the secrets would be lost.
   */
  readonly configText: string
  /** The directory for snapshots, epoch files and myid, without `version-2`. */
  readonly dataDir: string
  /** The directory for transaction logs, which is dataDir by default. */
  readonly dataLogDir: string
  readonly tickTimeMs: number
  readonly client: ClientConfig
  readonly sessions: ConfigValues<SessionKeys>
  readonly storage: ConfigValues<StorageKeys>
  readonly limits: LimitsConfig
  readonly throttle: ConfigValues<ThrottleKeys>
  readonly auth: AuthConfig
  readonly jaasFile: JaasFile
  readonly admin: AdminConfig
  readonly metrics: MetricsConfig
  readonly audit: ConfigValues<AuditKeys>
  readonly tls: { readonly client: TlsConfig; readonly quorum: TlsConfig }
  readonly features: ConfigValues<FeatureKeys>
  /** The settings of the ensemble, or undefined on a standalone server. */
  readonly quorum: QuorumConfig | undefined
  /** Effective properties as AdminServer's system_properties shows them; secrets are hidden. */
  readonly properties: ReadonlyMap<string, string>
  /** Warnings for the administrator, none of which prevents the start. */
  readonly warnings: readonly string[]
}

interface ClientConfig extends ConfigValues<ClientKeys> {
  /** The address for plaintext clients, if there is one. */
  readonly plain: HostPort | undefined
  /** The address for TLS clients, if there is one. */
  readonly secure: HostPort | undefined
}

export interface LimitsConfig extends ConfigValues<LimitKeys> {
  readonly maxBufferExtraBytes: number
  /** The size limit for one field of a record. */
  readonly maxFieldBytes: number
}

/**
 * The settings for authentication. If sessionRequireClientSASLAuth is on, `enforce` is set to
 * require SASL. `sasl.superUsers` includes the user from the key `superUser`.
 */
export type AuthConfig = ConfigValues<AuthKeys> & {
  readonly digest: { readonly algorithm: DigestAlgorithm }
  /** The scheme x509 is available if there is a TLS port, or if its provider is configured. */
  readonly x509: { readonly isServed: boolean }
  readonly sasl: ClientLogins & {
    /** The Kerberos service for clients, or undefined if they don't use Kerberos. */
    readonly service: KerberosService | undefined
    /** True if the SASL provider is configured, so that ACLs may name SASL users. */
    readonly isInAcls: boolean
  }
  /**
   * The rules that map Kerberos principals to user names. They are empty unless clients use
   * Kerberos.
   */
  readonly kerberos: { readonly rules: NameRules }
  /**
   * Whether the authentication scheme `ensemble` is on. With that scheme, a client names the
   * ensemble that it expects to reach. If `ensembleNames` is empty, any name is accepted.
   */
  readonly hasEnsembleScheme: boolean
}

/** The passwords and subtrees of clients, which may change while the member runs. */
export interface ClientLogins {
  /** The users that may log in with a password, or undefined if there are none. */
  readonly users: SaslUsers | undefined
  /** Previous passwords that are still accepted while clients switch to the current ones. */
  readonly previousPasswords: SaslUsers
  readonly certificates: {
    /** The user of each subject. */
    readonly users: ReadonlyMap<string, string>
    /** A subject with this ending must belong to a user, so removing the user revokes it. */
    readonly reservedSuffix: string | undefined
  }
  /** The paths to which users are confined. Other users may use the whole tree. */
  readonly subtrees: ReadonlyMap<string, readonly string[]>
  /**
   * The revision number in the JAAS file. The member reports it, so that the program that writes
   * the file can tell when a new version has taken effect.
   */
  readonly revision: number | undefined
}

/**
 * Functions that read the JAAS file again. The sections for clients and for members are read
 * separately, so that a mistake in one doesn't affect the other. Each function throws ConfigError
 * if its sections are invalid.
 */
export interface JaasFile {
  readClients(readFile: ReadFile): ClientLogins
  /**
   * Lists the clients' users even if their section has a mistake, and never throws. Returns
   * undefined if the file is incomplete.
   */
  readClientNames(readFile: ReadFile): ReadonlySet<string> | undefined
  readMembers(readFile: ReadFile): QuorumSaslConfig
}

export type DashboardConfig = ConfigValues<DashboardKeys>

export interface AdminConfig extends ConfigValues<AdminKeys> {
  /** The dashboard's settings, or undefined if it is turned off. */
  readonly dashboard: DashboardConfig | undefined
  /** Whether the AdminServer or the dashboard's own port accepts TLS. */
  readonly hasTls: boolean
}

export interface MetricsConfig extends Omit<ConfigValues<MetricsKeys>, 'provider'> {
  readonly provider: 'default' | 'prometheus'
  /** Empty unless the provider is Prometheus. */
  readonly ports: readonly MetricsPort[]
  /** The TLS settings, or undefined if no metrics port uses HTTPS. */
  readonly tls: TlsConfig | undefined
}

interface MetricsPort {
  readonly port: number
  readonly hasTls: boolean
  readonly isPlaintextAllowed: boolean
}

export interface KeyStoreConfig {
  /** The prefix of the store's configuration keys, such as `ssl.keyStore`, for messages. */
  readonly keys?: string
  readonly path: string
  readonly password: Secret | undefined
  /** A file with the password, which takes precedence over `password`. */
  readonly passwordPath: string | undefined
  readonly type: 'JKS' | 'PEM' | 'PKCS12' | 'BCFKS'
}

export interface TlsConfig extends Omit<ConfigValues<TlsKeys>, 'keyStore' | 'trustStore'> {
  readonly keyStore: KeyStoreConfig | undefined
  readonly trustStore: KeyStoreConfig | undefined
  /**
   * Whether to trust the runtime's built-in CAs if there is no trust store. Otherwise no CA is
   * trusted.
   */
  readonly trustsPublicAuthorities: boolean
  /** Whether the key store and trust store are reloaded when their files change. */
  readonly reloadCertFiles: boolean
}

export interface QuorumConfig extends ConfigValues<QuorumKeys> {
  readonly serverId: PeerId
  /** The role in this member's `server.N` line, or `peerType` if it has no such line. */
  readonly role: MemberRole
  /** The committed configuration, from the `server.N` lines of zoo.cfg or of the dynamic file. */
  readonly membership: Membership
  /** A proposed configuration that an earlier run left in `<zoo.cfg>.dynamic.next`. */
  readonly lastSeen: Membership | undefined
  /**
   * True if the `server.N` lines are in zoo.cfg itself, not in a dynamic file. The first reconfig
   * then writes the dynamic file.
   */
  readonly membershipIsStatic: boolean
  /** True if `membership` is from the data directory, because zoo.cfg has an older one. */
  readonly membershipIsKept: boolean
  /**
   * True if this member's disk is empty and another voter is known to have data. This member then
   * waits to hear from all voters before it elects a leader, instead of giving up on them after a
   * timeout.
   */
  readonly awaitsAllVoters?: boolean
  /** TLS between members. */
  readonly tls: ConfigValues<QuorumTlsKeys>
  readonly sasl: QuorumSaslConfig
}

export interface QuorumSaslConfig extends ConfigValues<QuorumSaslKeys> {
  /** Users that other members may authenticate as; empty unless they use passwords. */
  readonly users: SaslUsers
  /** Undefined unless other members authenticate with Kerberos. */
  readonly service: KerberosService | undefined
  /** The user that this member authenticates as; undefined unless it uses a password. */
  readonly login: SaslLogin | undefined
  /** Undefined unless this member authenticates with Kerberos. */
  readonly kerberosLogin: KerberosLogin | undefined
}

/** Passwords by user name. */
export type SaslUsers = ReadonlyMap<string, Secret>

export interface SaslLogin {
  readonly user: string
  readonly password: Secret
}
