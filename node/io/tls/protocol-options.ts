/** Chooses TLS versions, cipher suites and the minimum strength of keys. */
import { DEFAULT_CIPHERS, type SecureContextOptions } from 'node:tls'
import type { TlsConfig } from '../../config/config.ts'
import { openSslCipher } from './cipher-names.ts'
import { KeyStoreError } from './key-stores.ts'

const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const
type Version = (typeof VERSIONS)[number]

/**
 * None of OpenSSL's security levels matches Java's limits for keys and signatures. So we use the
 * lowest level, and weakness.ts refuses the certificates that Java would refuse.
 */
const ANY_STRENGTH = '@SECLEVEL=0'

/**
 * The signature algorithms that we announce in a TLS handshake: the usual ones, followed by those
 * with SHA-1. OpenSSL omits SHA-1 by default. We add it because a Java peer presents its
 * certificate only if the certificate's algorithm is in this list.
 */
const SIGNATURES = [
  'ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:ed448',
  'rsa_pss_rsae_sha256:rsa_pss_rsae_sha384:rsa_pss_rsae_sha512',
  'rsa_pss_pss_sha256:rsa_pss_pss_sha384:rsa_pss_pss_sha512',
  'RSA+SHA256:RSA+SHA384:RSA+SHA512:ECDSA+SHA1:RSA+SHA1',
].join(':')

/**
 * Builds the TLS options. Throws KeyStoreError for invalid values. `prefix` is used to name the
 * configuration key in the error, and is for example `ssl.` or `ssl.quorum.`.
 */
export function protocolOptions(config: TlsConfig, prefix: string): SecureContextOptions {
  const ciphers = ciphersOf(config, prefix)
  const versions = versionsOf(config, prefix, ciphers)
  const range = { minVersion: versions[0]!, maxVersion: versions.at(-1)! }
  const wanted = ciphers.length === 0 ? DEFAULT_CIPHERS : ciphers.join(':')
  if (config.allowWeakCertificates) {
    return { ...range, ciphers: `${wanted}:${ANY_STRENGTH}`, sigalgs: SIGNATURES }
  }
  return ciphers.length === 0 ? range : { ...range, ciphers: wanted }
}

/**
 * Returns the TLS versions in ascending order. TLS 1.3 implies 1.2 as well, unless the versions are
 * listed explicitly.
 */
function versionsOf(
  { enabledProtocols: enabled, protocol }: TlsConfig,
  prefix: string,
  ciphers: readonly string[],
): readonly Version[] {
  const unlisted = protocol === 'TLSv1.2' ? (['TLSv1.2'] as const) : VERSIONS
  const wanted = enabled.length > 0 ? VERSIONS.filter(each => enabled.includes(each)) : unlisted
  if (wanted.length === 0) {
    const key = `${prefix}enabledProtocols`
    throw new KeyStoreError(`${key}=${enabled.join(',')}: expected ${VERSIONS.join(' and ')}`)
  }
  // Drop each TLS version for which no cipher suite is configured. Otherwise OpenSSL would use its
  // default suites for that version.
  const versions = wanted.filter(
    version => ciphers.length === 0 || ciphers.some(cipher => versionOf(cipher) === version),
  )
  if (versions.length > 0) return versions
  const key = `${prefix}ciphersuites`
  throw new KeyStoreError(`${key}=${ciphers.join(',')}: none of them is for ${wanted.join(' or ')}`)
}

/** Returns OpenSSL's names of the configured suites. If the list is empty, OpenSSL chooses. */
function ciphersOf({ cipherSuites }: TlsConfig, prefix: string): readonly string[] {
  const ciphers = cipherSuites.flatMap(name => openSslCipher(name) ?? [])
  if (ciphers.length > 0 || cipherSuites.length === 0) return ciphers
  const key = `${prefix}ciphersuites`
  throw new KeyStoreError(`${key}=${cipherSuites.join(',')}: OpenSSL has none of them`)
}

function versionOf(cipher: string): Version {
  return cipher.startsWith('TLS_') ? 'TLSv1.3' : 'TLSv1.2'
}
