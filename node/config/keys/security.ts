import type { DigestAlgorithm } from '../../../lib/base/ports.ts'
import {
  booleanValue,
  choiceValue,
  familyValues,
  integerValue,
  jvmProperty,
  type Key,
  listValue,
  optionalValue,
  property,
  secretValue,
  textValue,
  withKeyPrefix,
  yesNo,
  zooCfg,
} from '../key.ts'
import type { Secret } from '../secret.ts'

const PACKAGE = 'org.apache.zookeeper.server.auth.'

/** Class names of the supported providers. */
const AUTH_PROVIDERS: readonly string[] = [
  `${PACKAGE}DigestAuthenticationProvider`,
  `${PACKAGE}IPAuthenticationProvider`,
  `${PACKAGE}X509AuthenticationProvider`,
  `${PACKAGE}SASLAuthenticationProvider`,
  `${PACKAGE}EnsembleAuthenticationProvider`,
]

/** Maps Java's names for hash algorithms to the names that we use. */
export const DIGEST_NAMES: Readonly<Record<string, DigestAlgorithm>> = {
  SHA1: 'SHA1',
  'SHA-1': 'SHA1',
  SHA: 'SHA1',
  SHA224: 'SHA224',
  'SHA-224': 'SHA224',
  SHA256: 'SHA256',
  'SHA-256': 'SHA256',
  SHA384: 'SHA384',
  'SHA-384': 'SHA384',
  SHA512: 'SHA512',
  'SHA-512': 'SHA512',
  'SHA512/224': 'SHA512/224',
  'SHA-512/224': 'SHA512/224',
  'SHA512/256': 'SHA512/256',
  'SHA-512/256': 'SHA512/256',
  'SHA3-224': 'SHA3-224',
  'SHA3-256': 'SHA3-256',
  'SHA3-384': 'SHA3-384',
  'SHA3-512': 'SHA3-512',
  MD5: 'MD5',
}

class DigestKeys {
  /** Whether clients can use the `digest` authentication scheme. */
  enabled: Key<boolean> = property('DigestAuthenticationProvider.enabled', booleanValue(true))
  /** Digest of the super user's password, written as `super:<digest>`. */
  superDigest: Key<Secret | undefined> = property(
    'DigestAuthenticationProvider.superDigest',
    secretValue(),
  )
  /** Hash algorithm of the `digest` scheme. It must be the same on all members. */
  algorithm: Key<string> = property(
    'DigestAuthenticationProvider.digestAlg',
    choiceValue('SHA1', Object.keys(DIGEST_NAMES)),
  )
}

class X509Keys {
  /** Distinguished name of the super user. */
  superUser: Key<string | undefined> = property(
    'X509AuthenticationProvider.superUser',
    optionalValue('text'),
  )
}

class ClientSaslKeys {
  /** SASL name of the super user. */
  superUser: Key<string | undefined> = property('superUser', optionalValue('text'))
  /** Additional super users. `N` can be any suffix. */
  superUsers: Key<readonly string[]> = property('superUser.N', familyValues(textValue('')))
  /** Password of the SASL user `super`. */
  superPassword: Key<Secret | undefined> = property(
    'SASLAuthenticationProvider.superPassword',
    secretValue(),
  )
  /**
   * A wildcard user name for ACLs. An entry for this name applies to every user that has logged in
   * with SASL.
   */
  letAnySaslUserDoX: Key<string | undefined> = property('letAnySaslUserDoX', optionalValue('text'))
  /** JAAS section for authenticating clients. */
  section: Key<string> = property('sasl.serverconfig', textValue('Server'))
  /** JAAS file with SASL users or a Kerberos keytab. Without it, SASL is off. */
  path: Key<string | undefined> = jvmProperty(
    'java.security.auth.login.config',
    optionalValue('path'),
  )
  /** Whether a client whose SASL authentication fails may continue as an anonymous client. */
  allowFailedClients: Key<boolean> = property('allowSaslFailedClients', booleanValue(false))
  /** Whether the member rejects clients that don't authenticate with SASL. */
  isRequired: Key<boolean> = property('sessionRequireClientSASLAuth', booleanValue(false))
  /**
   * The SASL users to which the ACLs of `/`, `/zookeeper` and `/zookeeper/quota` are restricted.
   * This only applies to a new ensemble, in which no znode has been created yet. Specific to
   * zkcluster.
   */
  rootUsers: Key<readonly string[]> = property('sasl.rootUsers', listValue())
}

class KerberosKeys {
  /**
   * Path of the Kerberos configuration file. Defaults to the variable `KRB5_CONFIG`, or to
   * /etc/krb5.conf.
   */
  configPath: Key<string | undefined> = jvmProperty(
    'java.security.krb5.conf',
    optionalValue('path'),
  )
  /** Rules that map Kerberos principals to user names. */
  ruleText: Key<string> = property('security.auth_to_local', textValue('DEFAULT'))
  /** Whether `/host` is removed from a Kerberos principal to form the user's ID in ACLs. */
  removesHost: Key<boolean> = property('kerberos.removeHostFromPrincipal', booleanValue(false))
  /** Whether `@REALM` is removed from a Kerberos principal to form the user's ID in ACLs. */
  removesRealm: Key<boolean> = property('kerberos.removeRealmFromPrincipal', booleanValue(false))
}

class EnforceKeys {
  /**
   * Whether the member rejects clients that don't authenticate with one of the schemes in
   * `enforce.auth.schemes`.
   */
  enabled: Key<boolean> = property('enforce.auth.enabled', booleanValue(false))
  /**
   * The authentication schemes that a client may use when `enforce.auth.enabled` is set. The scheme
   * `super` stands for any super user.
   */
  schemes: Key<readonly string[]> = property('enforce.auth.schemes', listValue())
}

export class AuthKeys {
  /** Class name of an authentication provider. `N` can be any suffix. */
  providers: Key<readonly string[]> = property(
    'authProvider.N',
    familyValues(choiceValue('', AUTH_PROVIDERS)),
  )
  digest: DigestKeys = new DigestKeys()
  x509: X509Keys = new X509Keys()
  sasl: ClientSaslKeys = new ClientSaslKeys()
  kerberos: KerberosKeys = new KerberosKeys()
  enforce: EnforceKeys = new EnforceKeys()
  /**
   * Names of this ensemble. A client can use the `ensemble` scheme to check that it has connected
   * to the right ensemble.
   */
  ensembleNames: Key<readonly string[]> = property('ensembleAuthName', listValue())
  /**
   * Whether the AdminServer takes the client's address from `X-Forwarded-For` when it checks `ip`
   * ACLs.
   */
  ipUsesForwardedFor: Key<boolean> = property(
    'IPAuthenticationProvider.usexforwardedfor',
    booleanValue(false),
  )
  /** Whether the member skips all ACL checks. */
  skipAcl: Key<boolean> = property('skipACL', yesNo('no'))
  /**
   * Whether the member that receives a write checks the ACL itself, before it forwards the write to
   * the leader.
   */
  eagerAclCheck: Key<boolean> = property('enableEagerACLCheck', booleanValue(false))
  /**
   * If you explicitly set this key to `true`, members reject SASL logins with a password
   * (DIGEST-MD5). If you leave it unset, these logins work. Setting it to `false` also turns on TLS
   * host name verification between members.
   */
  fipsMode: Key<boolean> = property('fips-mode', booleanValue(true))
}

export class AuditKeys {
  /** Whether the member writes an audit log. */
  enabled: Key<boolean> = property('audit.enable', booleanValue(false))
  /**
   * File for the audit log. By default, audit entries go to the member's normal log. The file is
   * rotated at 10 MB, and ten files are kept. Specific to zkcluster.
   */
  path: Key<string | undefined> = property('audit.file', optionalValue('path'))
}

const STORE_TYPES = ['', 'JKS', 'PEM', 'PKCS12', 'BCFKS'] as const

/** A key or trust store. */
export class KeyStoreSettings {
  /**
   * Path of the store. A key store holds this member's private key and certificate, and a trust
   * store holds the CA certificates that it trusts.
   */
  path: Key<string | undefined> = property('location', optionalValue('path'))
  /** Password of this key store or trust store. */
  password: Key<Secret | undefined> = property('password', secretValue())
  /** File that contains the password of the store. It takes precedence over `password`. */
  passwordPath: Key<string | undefined> = property('passwordPath', optionalValue('path'))
  /**
   * Format of the store. By default, the file extension (.jks, .pem, .p12 or .pfx) determines the
   * format. BCFKS isn't supported.
   */
  type: Key<(typeof STORE_TYPES)[number]> = property('type', choiceValue('', STORE_TYPES))
}

/** The TLS keys. Their full names start with `ssl.` or `ssl.quorum.`. */
export class TlsKeys {
  keyStore: KeyStoreSettings = withKeyPrefix('keyStore.', new KeyStoreSettings())
  trustStore: KeyStoreSettings = withKeyPrefix('trustStore.', new KeyStoreSettings())
  /** Whether the connecting side must present a certificate. */
  clientAuth: Key<'need' | 'want' | 'none'> = property(
    'clientAuth',
    choiceValue('need', ['need', 'want', 'none']),
  )
  /** The TLS version to use. By default, TLS 1.2 and 1.3 are both allowed. */
  protocol: Key<string | undefined> = property('protocol', optionalValue('text'))
  /** The TLS versions to accept. */
  enabledProtocols: Key<readonly string[]> = property('enabledProtocols', listValue())
  /** The cipher suites to allow. You can use either their Java or their OpenSSL names. */
  cipherSuites: Key<readonly string[]> = property('ciphersuites', listValue())
  /**
   * Whether certificates may have SHA-1 signatures, or RSA keys as short as 1024 bits. Specific to
   * zkcluster.
   */
  allowWeakCertificates: Key<boolean> = property('allowWeakCertificates', booleanValue(false))
  /**
   * Whether to check that a server's certificate contains the server's host name. Between members,
   * this check is off unless you set this key explicitly or set `fips-mode=false`.
   */
  hostnameVerification: Key<boolean> = property('hostnameVerification', booleanValue(true))
  /**
   * Whether the member checks the host name in the certificate of a peer that connects to it. This
   * needs `hostnameVerification`.
   */
  clientHostnameVerification: Key<boolean> = property(
    'clientHostnameVerification',
    booleanValue(false),
  )
  /** Whether host name verification may use reverse DNS lookups. */
  allowReverseDnsLookup: Key<boolean> = property('allowReverseDnsLookup', booleanValue(false))
  /** How long to wait for the first byte on a port that accepts both TLS and plaintext. */
  handshakeDetectionTimeoutMs: Key<number> = property(
    'handshakeDetectionTimeoutMillis',
    integerValue(5000, 'ms', { min: 1 }),
  )
}

export class MemberTlsKeys extends TlsKeys {
  override clientHostnameVerification: Key<boolean> = property(
    'clientHostnameVerification',
    booleanValue(true),
  )
  override allowReverseDnsLookup: Key<boolean> = property(
    'allowReverseDnsLookup',
    booleanValue(true),
  )
}

const TLS_KEYS = new TlsKeys()

/** The TLS keys for metrics. Their full names start with `metricsProvider.ssl.`. */
export class MetricsTlsKeys {
  keyStore: KeyStoreSettings = TLS_KEYS.keyStore
  trustStore: KeyStoreSettings = TLS_KEYS.trustStore
  /** Whether Prometheus must present a client certificate. */
  needsCertificate: Key<boolean> = property('need.client.auth', booleanValue(true))
  /** Whether the member asks Prometheus for an optional client certificate. */
  wantsCertificate: Key<boolean> = property('want.client.auth', booleanValue(true))
  enabledProtocols: Key<readonly string[]> = TLS_KEYS.enabledProtocols
  cipherSuites: Key<readonly string[]> = TLS_KEYS.cipherSuites
  allowWeakCertificates: Key<boolean> = TLS_KEYS.allowWeakCertificates
}

export class CertReloadKeys {
  /**
   * Whether the member reloads the key store and trust store for clients when their files change.
   */
  client: Key<boolean> = property('client.certReload', booleanValue(true))
  /**
   * Whether the member reloads the key store and trust store for TLS between members when their
   * files change.
   */
  quorum: Key<boolean> = zooCfg('sslQuorumReloadCertFiles', booleanValue(true))
}
