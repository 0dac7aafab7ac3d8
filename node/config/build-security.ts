/** Builds the parts of Config about authentication, permissions and TLS. */
import { failInvariant } from '../../lib/base/invariant.ts'
import { type NameRules, parseNameRules, RuleError } from '../../lib/kerberos/names.ts'
import type {
  AuthConfig,
  ClientLogins,
  KeyStoreConfig,
  QuorumSaslConfig,
  SaslUsers,
  TlsConfig,
} from './config.ts'
import type { ConfigValues } from './key.ts'
import { DIGEST_NAMES, type KeyStoreSettings } from './keys/security.ts'
import type { ParsedSettings } from './keys.ts'
import { type ConfigFindings, formatSetting } from './problems.ts'
import { JAAS_KEY, type SaslSections } from './sasl-users.ts'
import type { RawSettings } from './settings.ts'

/** The SASL user whose password can be overridden by `SASLAuthenticationProvider.superPassword`. */
const SUPER_USER = 'super'

export function buildAuth(
  read: ParsedSettings,
  sections: SaslSections,
  hasSecurePort: boolean,
  given: RawSettings,
  findings: ConfigFindings,
): AuthConfig {
  const { auth, client } = read
  const { digest, sasl, enforce } = auth
  if (sasl.isRequired && enforce.schemes.some(scheme => scheme !== 'sasl')) {
    findings.warn('sessionRequireClientSASLAuth=true: enforce.auth.schemes has no effect with it')
  }
  const hasTlsPort = client.portUnification || hasSecurePort
  const isKerberos = sections.isKerberos(sasl.section)
  return {
    ...auth,
    // Reject SASL passwords only if `fips-mode` is set to true explicitly. Up to 3.9.5, Apache
    // accepts SASL passwords by default, so existing configurations with passwords don't set this
    // key. Applying the key's default of true would break them.
    fipsMode: auth.fipsMode && given.has('fips-mode'),
    digest: {
      ...digest,
      algorithm:
        DIGEST_NAMES[digest.algorithm] ??
        failInvariant('every choice has a digest', { algorithm: digest.algorithm }),
    },
    x509: { ...auth.x509, isServed: hasProvider(auth, 'X509') || hasTlsPort },
    sasl: {
      ...sasl,
      ...buildClientLogins(read, sections, findings),
      service: isKerberos ? sections.serviceOf(sasl.section) : undefined,
      path: sections.path,
      isInAcls: hasProvider(auth, 'SASL'),
      superUsers: [sasl.superUser, ...sasl.superUsers].filter(user => user !== undefined),
    },
    kerberos: { ...auth.kerberos, rules: isKerberos ? buildRules(read, findings) : [] },
    // If SASL is required, ignore the other enforced schemes. A connection has to satisfy only one
    // of the enforced schemes. Any client can get a `digest` id, so allowing that scheme would let
    // clients bypass SASL.
    enforce: sasl.isRequired ? { enabled: true, schemes: ['sasl'] } : enforce,
    hasEnsembleScheme: hasProvider(auth, 'Ensemble') || auth.ensembleNames.length > 0,
  }
}

function buildRules({ auth: { kerberos } }: ParsedSettings, findings: ConfigFindings): NameRules {
  try {
    return parseNameRules(kerberos.ruleText)
  } catch (error) {
    if (!(error instanceof RuleError)) throw error
    findings.problem(`security.auth_to_local: ${error.message}`)
    return []
  }
}

/** Whether one of the `authProvider.N` keys names Apache's provider class of this kind. */
export function hasProvider(
  auth: ParsedSettings['auth'],
  kind: 'X509' | 'SASL' | 'Ensemble',
): boolean {
  return auth.providers.some(name => name.endsWith(`.${kind}AuthenticationProvider`))
}

/**
 * Builds the TLS settings for the client port (`client`), or for the links between members and the
 * AdminServer (`quorum`).
 */
export function buildTls(
  read: ParsedSettings,
  side: 'client' | 'quorum',
  given: RawSettings,
  findings: ConfigFindings,
): TlsConfig {
  const isQuorum = side === 'quorum'
  const keys = isQuorum ? read.memberTls : read.tls
  const prefix = isQuorum ? 'ssl.quorum.' : 'ssl.'
  // Before 3.9.6, Apache's members didn't verify each other's host names in FIPS mode, so existing
  // certificates may lack host names. In FIPS mode, we therefore verify host names between members
  // only if `ssl.quorum.hostnameVerification` is set explicitly.
  const isLeftOut = isQuorum && read.auth.fipsMode && !given.has('ssl.quorum.hostnameVerification')
  const hostnameVerification = keys.hostnameVerification && !isLeftOut
  return {
    ...keys,
    keyStore: buildStore(keys.keyStore, `${prefix}keyStore`, findings),
    trustStore: buildStore(keys.trustStore, `${prefix}trustStore`, findings),
    // On the client port, don't fall back to the public CAs if there is no trust store. A client's
    // certificate serves as its identity, and anyone can get a certificate from a public CA.
    trustsPublicAuthorities: isQuorum,
    hostnameVerification,
    // As in Apache, turning off hostnameVerification also turns off clientHostnameVerification.
    clientHostnameVerification: keys.clientHostnameVerification && hostnameVerification,
    reloadCertFiles: read.certReload[side],
  }
}

/**
 * Builds the TLS settings for `metricsProvider.httpsPort`. The host names of scrapers aren't
 * verified.
 */
export function buildMetricsTls(
  { metricsTls: keys, tls }: ParsedSettings,
  findings: ConfigFindings,
): TlsConfig {
  const prefix = 'metricsProvider.ssl.'
  const keyStore = buildStore(keys.keyStore, `${prefix}keyStore`, findings)
  const trustStore = buildStore(keys.trustStore, `${prefix}trustStore`, findings)
  if (keyStore === undefined) {
    findings.problem(`metricsProvider.httpsPort: expected ${prefix}keyStore.location`)
  }
  if (trustStore === undefined && keys.needsCertificate) {
    findings.problem(
      `metricsProvider.httpsPort: expected ${prefix}trustStore.location, or ${prefix}need.client.auth=false`,
    )
  }
  const isWanted = keys.wantsCertificate && trustStore !== undefined
  return {
    ...keys,
    keyStore,
    trustStore,
    clientAuth: keys.needsCertificate ? 'need' : isWanted ? 'want' : 'none',
    protocol: undefined,
    hostnameVerification: false,
    clientHostnameVerification: false,
    allowReverseDnsLookup: false,
    handshakeDetectionTimeoutMs: tls.handshakeDetectionTimeoutMs,
    trustsPublicAuthorities: false,
    reloadCertFiles: true,
  }
}

const TYPE_BY_ENDING: Readonly<Record<string, KeyStoreConfig['type']>> = {
  jks: 'JKS',
  pem: 'PEM',
  p12: 'PKCS12',
  pfx: 'PKCS12',
  bcfks: 'BCFKS',
}

function buildStore(
  { path, type: named, ...store }: ConfigValues<KeyStoreSettings>,
  name: string,
  findings: ConfigFindings,
): KeyStoreConfig | undefined {
  if (path === undefined) return undefined
  const ending = path.slice(path.lastIndexOf('.') + 1).toLowerCase()
  const type = named === '' ? TYPE_BY_ENDING[ending] : named
  if (type === undefined) {
    findings.problem(
      `${formatSetting(`${name}.location`, path)}: the file name does not tell the type; ` +
        `expected names ending in .jks, .pem, .p12, .pfx or .bcfks, or ${name}.type`,
    )
  }
  return { ...store, keys: name, path, type: type ?? 'PEM' }
}

export function buildClientLogins(
  read: ParsedSettings,
  sections: SaslSections,
  findings: ConfigFindings,
): ClientLogins {
  const { section } = read.auth.sasl
  return {
    users: sections.isKerberos(section) ? undefined : buildClientUsers(read, sections, findings),
    subtrees: sections.subtreesOf(section),
    previousPasswords: sections.previousPasswordsOf(section),
    certificates: sections.certificatesOf(section),
    revision: sections.revisionOf(section),
  }
}

/**
 * Reads the clients' SASL users. If the JAAS file has sections only for members, clients have no
 * SASL, as with Apache.
 */
function buildClientUsers(
  { auth, quorumSasl }: ParsedSettings,
  sections: SaslSections,
  findings: ConfigFindings,
): SaslUsers | undefined {
  const { section, superPassword } = auth.sasl
  const isNamed = section !== 'Server'
  if (!isNamed && !sections.has(section)) {
    if (sections.isRead && !quorumSasl.enabled) {
      findings.warn(
        `${JAAS_KEY}: clients have no SASL, because its file lacks the section ${section}; ` +
          `it has ${sections.names}`,
      )
    }
    return undefined
  }
  const users = sections.usersOf(section, isNamed ? `sasl.serverconfig=${section}` : JAAS_KEY)
  if (superPassword === undefined) return users
  if (users.has(SUPER_USER)) return new Map([...users, [SUPER_USER, superPassword]])
  findings.warn(
    'SASLAuthenticationProvider.superPassword has no effect: the JAAS file has no user_super in ' +
      `the section ${section}`,
  )
  return users
}

export function buildQuorumSasl(
  { quorumSasl, quorumSections }: ParsedSettings,
  sections: SaslSections,
): QuorumSaslConfig {
  const none = { users: new Map(), service: undefined, login: undefined, kerberosLogin: undefined }
  if (!quorumSasl.enabled) return { ...quorumSasl, ...none }
  const { server, learner } = quorumSections
  const neededBy = 'quorum.auth.enableSasl=true'
  return {
    ...quorumSasl,
    ...none,
    ...(sections.isKerberos(server)
      ? { service: sections.serviceOf(server) }
      : { users: sections.usersOf(server, neededBy) }),
    ...(sections.isKerberos(learner)
      ? { kerberosLogin: sections.kerberosLoginOf(learner) }
      : { login: sections.loginOf(learner, neededBy) }),
  }
}
