/**
 * Turns off the TLS ports that need a key store and have none. Apache starts without those ports.
 * This member does the same, because its other ports and its vote are still useful. A port that
 * requires TLS stays closed, and never falls back to plaintext.
 */
import type { Config } from './config.ts'
import type { ConfigFindings } from './problems.ts'

export function withoutUnusableTls(config: Config, findings: ConfigFindings): Config {
  const { tls } = config
  let { admin, client, quorum } = config
  if (client.secure !== undefined && tls.client.keyStore === undefined) {
    findings.warn('secureClientPort stays closed: expected ssl.keyStore.location')
    client = { ...client, secure: undefined }
  }
  const isUnified = quorum?.tls.portUnification === true && !quorum.tls.enabled
  if (quorum !== undefined && isUnified && tls.quorum.keyStore === undefined) {
    findings.warn(
      'portUnification=true accepts no TLS between members: expected ssl.quorum.keyStore.location',
    )
    quorum = { ...quorum, tls: { ...quorum.tls, portUnification: false } }
  }
  const missing = admin.hasTls ? missingAdminStore(config) : undefined
  if (missing !== undefined) {
    findings.warn(`the AdminServer and the dashboard stay closed: ${missing}`)
    admin = { ...admin, enabled: false, dashboard: undefined, hasTls: false }
  }
  return { ...config, admin, client, quorum }
}

/**
 * Returns a message if the AdminServer lacks a key store or trust store that it needs. The
 * AdminServer uses the `ssl.quorum.*` stores. It needs the trust store only if its own setting
 * `admin.needClientAuth` is true.
 */
function missingAdminStore({ admin, tls }: Config): string | undefined {
  if (tls.quorum.keyStore === undefined) {
    const setting = admin.forceHttps ? 'admin.forceHttps=true' : 'admin.portUnification=true'
    return `expected ssl.quorum.keyStore.location with ${setting}`
  }
  if (!admin.needClientAuth || tls.quorum.trustStore !== undefined) return undefined
  return 'expected ssl.quorum.trustStore.location with admin.needClientAuth=true'
}
