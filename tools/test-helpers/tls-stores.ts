/**
 * Shared setup of the TLS tests: key and trust stores in files, and a configuration that names
 * them.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { KeyStoreConfig, TlsConfig } from '../../node/config/config.ts'
import { Authority, LOCALHOST } from './certificates.ts'

/** The folder for all store files. It is removed when the process ends. */
const folder = mkdtempSync(join(tmpdir(), 'zkcluster-tls-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))

export function storeFile(name: string, text: string): KeyStoreConfig {
  const path = join(folder, name)
  writeFileSync(path, text)
  return { path, password: undefined, passwordPath: undefined, type: 'PEM' }
}

export const AUTHORITY: Authority = new Authority('authority')
const server = AUTHORITY.issue({ name: 'server', ...LOCALHOST })

export const TLS_CONFIG: TlsConfig = {
  keyStore: storeFile('server.pem', server.key + server.certificate),
  trustStore: storeFile('authority.pem', AUTHORITY.certificate),
  trustsPublicAuthorities: false,
  clientAuth: 'need',
  protocol: undefined,
  enabledProtocols: [],
  cipherSuites: [],
  allowWeakCertificates: false,
  hostnameVerification: true,
  clientHostnameVerification: false,
  allowReverseDnsLookup: false,
  handshakeDetectionTimeoutMs: 5000,
  reloadCertFiles: false,
}
