/**
 * Checks that the configuration keys for authentication, permissions and TLS are consistent with
 * each other.
 */
import type { DigestAlgorithm } from '../../lib/base/ports.ts'
import { hasProvider } from './build-security.ts'
import type { Config } from './config.ts'
import type { ParsedSettings } from './keys.ts'
import { type ConfigFindings, formatSetting } from './problems.ts'
import { JAAS_KEY } from './sasl-users.ts'

export function validateSecurity(
  config: Config,
  read: ParsedSettings,
  findings: ConfigFindings,
): void {
  quorumSaslFlags(read, findings)
  memberPrincipals(read, findings)
  fipsMode(config, findings)
  keyStores(config, findings)
  enforcedSchemes(config, read, findings)
  warnOfOpenAccess(config, findings)
}

/** Checks that the quorum's SASL flags are consistent, even on a standalone server. */
function quorumSaslFlags({ quorumSasl }: ParsedSettings, findings: ConfigFindings): void {
  const { enabled, serverRequired, learnerRequired } = quorumSasl
  if (serverRequired && !(learnerRequired && enabled)) {
    findings.problem(
      'quorum.auth.serverRequireSasl=true: expected ' +
        'quorum.auth.learnerRequireSasl=true and quorum.auth.enableSasl=true',
    )
  } else if (learnerRequired && !enabled) {
    findings.problem('quorum.auth.learnerRequireSasl=true: expected quorum.auth.enableSasl=true')
  }
}

function memberPrincipals({ quorumSasl }: ParsedSettings, findings: ConfigFindings): void {
  for (const principal of quorumSasl.memberPrincipals) {
    if (/^[^/@\s*]+(\/[^/@\s*]+)?@[^/@\s*]+$/.test(principal)) continue
    findings.problem(
      `${formatSetting('quorum.auth.kerberos.memberPrincipals', principal)}: expected ` +
        'principals with their realm between commas, such as zookeeper/_HOST@EXAMPLE.COM',
    )
  }
}

function fipsMode(config: Config, findings: ConfigFindings): void {
  if (!config.auth.fipsMode) return
  const sasl = config.quorum?.sasl
  if (sasl?.login !== undefined && sasl.learnerRequired) {
    findings.problem(
      'quorum.auth.learnerRequireSasl=true: expected fips-mode=false, because FIPS mode ' +
        'refuses DIGEST-MD5',
    )
  } else if (sasl !== undefined && sasl.users.size > 0) {
    findings.warn(
      'quorum.auth.enableSasl=true with fips-mode=true: DIGEST-MD5 is refused, and so are ' +
        'members that authenticate with it; set fips-mode=false',
    )
  }
  if (config.auth.sasl.users !== undefined) {
    findings.warn(
      `${JAAS_KEY} with fips-mode=true: clients cannot use DIGEST-MD5; set fips-mode=false`,
    )
  }
}

/**
 * Refuses TLS settings that lack a key store. Otherwise the member would start, but clients or
 * other members couldn't connect to it with TLS. A rolling restart would then break every member in
 * the same way.
 */
function keyStores(config: Config, findings: ConfigFindings): void {
  const { client, quorum, tls } = config
  if (client.tlsRequired && client.secure === undefined && !client.portUnification) {
    findings.problem(
      'client.tlsRequired=true: expected secureClientPort or client.portUnification=true',
    )
  }
  for (const [isNeeded, setting, prefix, stores] of [
    [client.secure !== undefined, 'secureClientPort', 'ssl.', tls.client],
    [client.portUnification, 'client.portUnification=true', 'ssl.', tls.client],
    [quorum?.tls.enabled, 'sslQuorum=true', 'ssl.quorum.', tls.quorum],
    [quorum?.tls.portUnification, 'portUnification=true', 'ssl.quorum.', tls.quorum],
  ] as const) {
    if (!isNeeded) continue
    if (stores.keyStore === undefined) {
      findings.problem(`${setting}: expected ${prefix}keyStore.location`)
    }
    if (stores.trustStore !== undefined) continue
    if (setting === 'sslQuorum=true') {
      findings.problem(
        'sslQuorum=true: expected ssl.quorum.trustStore.location, with the CA that has issued the ' +
          "members' certificates. Without it, anyone with a certificate from a public CA could " +
          'pose as a member',
      )
    } else if (stores.clientAuth !== 'none') {
      const outcome = stores.trustsPublicAuthorities
        ? 'certificates of all authorities that the runtime trusts are accepted'
        : 'every certificate is refused'
      findings.warn(`${setting} without ${prefix}trustStore.location: ${outcome}`)
    }
  }
}

/** Schemes that a provider of this configuration implements. */
function availableSchemes(config: Config): ReadonlySet<string> {
  const schemes = new Set(['ip'])
  if (config.auth.digest.enabled) schemes.add('digest')
  if (config.auth.x509.isServed) schemes.add('x509')
  if ((config.auth.sasl.users ?? config.auth.sasl.service) !== undefined) schemes.add('sasl')
  if (hasProvider(config.auth, 'Ensemble')) schemes.add('ensemble')
  return schemes
}

function enforcedSchemes(config: Config, read: ParsedSettings, findings: ConfigFindings): void {
  const { enabled, schemes } = config.auth.enforce
  if (!enabled && schemes.length > 0) {
    findings.warn('enforce.auth.schemes has no effect without enforce.auth.enabled=true')
  }
  if (!enabled) return
  if (schemes.length === 0) {
    findings.problem('enforce.auth.enabled=true: expected enforce.auth.schemes')
  }
  const available = availableSchemes(config)
  for (const scheme of schemes) {
    // The scheme `super` needs no provider of its own. Whichever provider authenticates a super
    // user also gives that user an id with this scheme.
    if (available.has(scheme) || scheme === 'super') continue
    if (scheme === 'sasl') {
      const expected = `expected -D${JAAS_KEY}=<path of a JAAS file with a section Server>`
      // If the SASL provider is enabled but the JAAS file is missing, only warn. Apache starts with
      // such a configuration, and the member can still vote.
      if (read.auth.sasl.isRequired || hasProvider(config.auth, 'SASL')) {
        findings.warn(`clients that need SASL are refused: ${expected}`)
      } else findings.problem(`enforce.auth.schemes names sasl: ${expected}`, 'noJaasFile')
    } else {
      findings.problem(
        `enforce.auth.schemes names ${scheme}, which no authentication provider supports: ` +
          `expected ${[...available].join(', ')}`,
      )
    }
  }
  if (schemes.includes('ip')) {
    findings.warn(
      'enforce.auth.schemes names ip, which every connection has, so all clients are accepted',
    )
  }
}

function warnOfOpenAccess(config: Config, findings: ConfigFindings): void {
  if (config.auth.sasl.rootUsers.length > 0 && !config.auth.sasl.isInAcls) {
    findings.problem('sasl.rootUsers: expected an authProvider.N with SASLAuthenticationProvider')
  }
  if (config.auth.skipAcl)
    findings.warn('skipACL=yes: ACLs are not checked, so every client has full access')
  const { superDigest, algorithm } = config.auth.digest
  if (superDigest === undefined || isDigestOf(algorithm, superDigest.reveal())) return
  findings.warn(
    'DigestAuthenticationProvider.superDigest is not a digest (it may be a plain password): there is no super ' +
      `user; expected super:<base64 of the ${algorithm} digest of super:password>`,
  )
}

const BITS: Partial<Record<DigestAlgorithm, number>> = { MD5: 128, SHA1: 160 }

/**
 * Whether `text` has the form `user:digest` with a digest of the right length, so that some
 * password can match it. Apache accepts any text here, even one that can never match.
 */
function isDigestOf(algorithm: DigestAlgorithm, text: string): boolean {
  const digest = /^[^:]+:([A-Za-z0-9+/]+)(={0,2})$/.exec(text)
  if (digest === null) return false
  const [, units = '', padding = ''] = digest
  // If an algorithm isn't in `BITS`, its name ends with its number of bits.
  const bytes = (BITS[algorithm] ?? Number(algorithm.slice(-3))) / 8
  return (
    units.length + padding.length === 4 * Math.ceil(bytes / 3) &&
    padding.length === (3 - (bytes % 3)) % 3
  )
}
