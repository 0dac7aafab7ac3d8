import type { DigestAlgorithm } from '../../../lib/base/ports.ts'
import {
  booleanValue,
  choice,
  family,
  integerValue,
  jvm,
  type Key,
  list,
  optional,
  prefixed,
  property,
  secret,
  text,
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

/** Java's names of digests, and ours. */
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
  /** Enable the `digest` scheme. */
  enabled: Key<boolean> = property('DigestAuthenticationProvider.enabled', booleanValue(true))
  /** Digest of the super user's password, written as `super:<digest>`. */
  superDigest: Key<Secret | undefined> = property(
    'DigestAuthenticationProvider.superDigest',
    secret(),
  )
  /** Hash algorithm of the `digest` scheme. It must be the same on all members. */
  algorithm: Key<string> = property(
    'DigestAuthenticationProvider.digestAlg',
    choice('SHA1', Object.keys(DIGEST_NAMES)),
  )
}

class X509Keys {
  /** Distinguished name of the super user. */
  superUser: Key<string | undefined> = property(
    'X509AuthenticationProvider.superUser',
    optional('text'),
  )
}

class ClientSaslKeys {
  /** SASL name of the super user. */
  superUser: Key<string | undefined> = property('superUser', optional('text'))
  /** Additional super users. `N` can be any suffix. */
  superUsers: Key<readonly string[]> = property('superUser.N', family(text('')))
  /** Password of the SASL user `super`. */
  superPassword: Key<Secret | undefined> = property(
    'SASLAuthenticationProvider.superPassword',
    secret(),
  )
  /** Additional user name that ACL checks accept for every SASL user. */
  letAnySaslUserDoX: Key<string | undefined> = property('letAnySaslUserDoX', optional('text'))
  /** JAAS section for authenticating clients. */
  section: Key<string> = property('sasl.serverconfig', text('Server'))
  /** JAAS file with SASL users or a Kerberos keytab. Without it, SASL is off. */
  path: Key<string | undefined> = jvm('java.security.auth.login.config', optional('path'))
  /** Clients may continue after failed SASL authentication. */
  allowFailedClients: Key<boolean> = property('allowSaslFailedClients', booleanValue(false))
  /** Sessions must authenticate with SASL. */
  isRequired: Key<boolean> = property('sessionRequireClientSASLAuth', booleanValue(false))
  /**
   * Give only these SASL users all permissions on `/`, `/zookeeper` and `/zookeeper/quota`,
   * provided that no znode has ever been created. Specific to zkcluster.
   */
  rootUsers: Key<readonly string[]> = property('sasl.rootUsers', list())
  /** Close the connections of a user that is removed from the JAAS file. Specific to zkcluster. */
  closesRemovedUsers: Key<boolean> = property('sasl.closeRemovedUsers', booleanValue(false))
}

class KerberosKeys {
  /** File with the realms and their KDCs. Defaults to `KRB5_CONFIG`, or else /etc/krb5.conf. */
  configPath: Key<string | undefined> = jvm('java.security.krb5.conf', optional('path'))
  /** Rules that map Kerberos principals to user names. */
  ruleText: Key<string> = property('security.auth_to_local', text('DEFAULT'))
  /** Remove `/host` from the ids of Kerberos principals. */
  removesHost: Key<boolean> = property('kerberos.removeHostFromPrincipal', booleanValue(false))
  /** Remove `@REALM` from the ids of Kerberos principals. */
  removesRealm: Key<boolean> = property('kerberos.removeRealmFromPrincipal', booleanValue(false))
}

class EnforceKeys {
  /** Sessions must authenticate. */
  enabled: Key<boolean> = property('enforce.auth.enabled', booleanValue(false))
  /** Schemes that satisfy `enforce.auth.enabled`. `super` matches any super user. */
  schemes: Key<readonly string[]> = property('enforce.auth.schemes', list())
}

export class AuthKeys {
  /** Class name of an authentication provider. `N` can be any suffix. */
  providers: Key<readonly string[]> = property('authProvider.N', family(choice('', AUTH_PROVIDERS)))
  digest: DigestKeys = new DigestKeys()
  x509: X509Keys = new X509Keys()
  sasl: ClientSaslKeys = new ClientSaslKeys()
  kerberos: KerberosKeys = new KerberosKeys()
  enforce: EnforceKeys = new EnforceKeys()
  /** Names of this ensemble, which clients check with the `ensemble` scheme. */
  ensembleNames: Key<readonly string[]> = property('ensembleAuthName', list())
  /** The AdminServer uses X-Forwarded-For for the `ip` scheme. */
  ipUsesForwardedFor: Key<boolean> = property(
    'IPAuthenticationProvider.usexforwardedfor',
    booleanValue(false),
  )
  /** Skip all ACL checks. */
  skipAcl: Key<boolean> = property('skipACL', yesNo('no'))
  /** The member that receives a write checks ACLs before it forwards it. */
  eagerAclCheck: Key<boolean> = property('enableEagerACLCheck', booleanValue(false))
  /**
   * If you set this to `true`, SASL logins with a password (DIGEST-MD5) are refused. If you leave it
   * out, they work. `false` also makes members verify each other's host names with TLS.
   */
  fipsMode: Key<boolean> = property('fips-mode', booleanValue(true))
}

export class AuditKeys {
  /** Write an audit log. */
  enabled: Key<boolean> = property('audit.enable', booleanValue(false))
  /**
   * Write the audit log to this file instead of the member's log. It is rotated at 10 MB, and ten
   * files are kept. Specific to zkcluster.
   */
  path: Key<string | undefined> = property('audit.file', optional('path'))
}

const STORE_TYPES = ['', 'JKS', 'PEM', 'PKCS12', 'BCFKS'] as const

/** A key or trust store. */
export class StoreKeys {
  /**
   * File with the key and certificate of this member (keyStore), or with the authorities that
   * certify the other side (trustStore).
   */
  path: Key<string | undefined> = property('location', optional('path'))
  /** Password of the store. */
  password: Key<Secret | undefined> = property('password', secret())
  /** File with the store's password. It overrides `password`. */
  passwordPath: Key<string | undefined> = property('passwordPath', optional('path'))
  /** Store type. Defaults to the file extension (.jks .pem .p12 .pfx). BCFKS cannot be read. */
  type: Key<(typeof STORE_TYPES)[number]> = property('type', choice('', STORE_TYPES))
}

/** The names follow `ssl.` or `ssl.quorum.`. */
export class TlsKeys {
  keyStore: StoreKeys = prefixed('keyStore.', new StoreKeys())
  trustStore: StoreKeys = prefixed('trustStore.', new StoreKeys())
  /** Whether the connecting side must present a certificate. */
  clientAuth: Key<'need' | 'want' | 'none'> = property(
    'clientAuth',
    choice('need', ['need', 'want', 'none']),
  )
  /** TLS version. Defaults to the versions that the runtime offers. */
  protocol: Key<string | undefined> = property('protocol', optional('text'))
  /** TLS versions that are accepted. */
  enabledProtocols: Key<readonly string[]> = property('enabledProtocols', list())
  /** Cipher suites, by their names in Java or OpenSSL. */
  cipherSuites: Key<readonly string[]> = property('ciphersuites', list())
  /** Accept SHA-1 signatures and RSA keys as short as 1024 bits. Specific to zkcluster. */
  allowWeakCertificates: Key<boolean> = property('allowWeakCertificates', booleanValue(false))
  /**
   * The certificate must contain the server's host name. Between members with `fips-mode=true`
   * (default), this applies only if the key is set.
   */
  hostnameVerification: Key<boolean> = property('hostnameVerification', booleanValue(true))
  /**
   * The connecting side's certificate must contain its host name. Requires hostnameVerification.
   */
  clientHostnameVerification: Key<boolean> = property(
    'clientHostnameVerification',
    booleanValue(false),
  )
  /** Allow reverse DNS lookups when verifying host names. */
  allowReverseDnsLookup: Key<boolean> = property('allowReverseDnsLookup', booleanValue(false))
  /** Timeout for the first byte on a port that accepts TLS and plaintext. */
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

/** The names follow `metricsProvider.ssl.`. */
export class MetricsTlsKeys {
  keyStore: StoreKeys = TLS_KEYS.keyStore
  trustStore: StoreKeys = TLS_KEYS.trustStore
  /** Scrapers must present a certificate. */
  needsCertificate: Key<boolean> = property('need.client.auth', booleanValue(true))
  /** Scrapers are asked for a certificate. */
  wantsCertificate: Key<boolean> = property('want.client.auth', booleanValue(true))
  enabledProtocols: Key<readonly string[]> = TLS_KEYS.enabledProtocols
  cipherSuites: Key<readonly string[]> = TLS_KEYS.cipherSuites
  allowWeakCertificates: Key<boolean> = TLS_KEYS.allowWeakCertificates
}

export class CertReloadKeys {
  /** Reload the client port's key and trust stores when their files change. */
  client: Key<boolean> = property('client.certReload', booleanValue(true))
  /** Reload the quorum's key and trust stores when their files change. */
  quorum: Key<boolean> = zooCfg('sslQuorumReloadCertFiles', booleanValue(true))
}
