/** Translates names of cipher suites: Java and the standards use one name, OpenSSL another. */
import { getCiphers } from 'node:tls'

/**
 * Returns OpenSSL's name for a cipher suite, or undefined if OpenSSL doesn't support the suite.
 * `name` may be OpenSSL's name or the standard one, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.
 */
export function openSslCipher(name: string): string | undefined {
  // Suites of TLS 1.3 have only one name.
  const translated = name.includes('_WITH_') ? translate(name) : name
  return getCiphers().includes(translated.toLowerCase()) ? translated : undefined
}

function translate(name: string): string {
  return name
    .replace(/^(?:TLS|SSL)_/, '')
    .replace('_WITH_', '-')
    .replace(/^RSA-/, '')
    .replace(/(AES|ARIA|CAMELLIA)_(\d+)_/, '$1$2-')
    .replace('-CBC_', '-')
    .replace('_POLY1305_SHA256', '-POLY1305')
    .replaceAll('_', '-')
}
