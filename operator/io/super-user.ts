/** Decides how the operator's password travels to a member. */

import { X509Certificate } from 'node:crypto'
import type { ConnectionOptions } from 'node:tls'
import { ZkError } from '../../client/errors.ts'
import type { ConnectOptions } from '../../client/io/connect.ts'
import { askHttp } from '../../lib/base/io/query-member.ts'
import { plainErrorText } from '../../lib/base/tls-failure.ts'
import { type HostPort, printHostPort } from '../../lib/wire/config-string.ts'
import { SESSION_SERVER_NAME } from '../../lib/wire/session-server-name.ts'
import type { Credentials, MemberTrust } from '../ports/ensemble-api.ts'

export interface MemberPorts {
  readonly admin: number
  readonly client: number
}

const PROBE_MS = 5000

interface AdminRoute {
  readonly url: string
  readonly tls?: ConnectionOptions & { readonly agent: false }
}

/** Returns the way to a member's AdminServer. Throws if the member's Secret is unusable. */
export function adminRoute(host: string, port: number, { trust }: Credentials): AdminRoute {
  const address = printHostPort({ host, port })
  if (trust === undefined) return { url: `http://${address}` }
  // Without an agent, no connection is reused whose certificate was checked for another ensemble.
  return { url: `https://${address}`, tls: { ...tlsOptionsOf(trust), agent: false } }
}

/** Returns where and how to open a session as the super user. Rejects with ZkError. */
export async function sessionRoute(
  host: string,
  ports: MemberPorts,
  as: Credentials,
): Promise<{ readonly place: HostPort; readonly options: ConnectOptions }> {
  const login = asSuperUser(as)
  const plain = { place: { host, port: ports.client }, options: login }
  if (as.trust === undefined) return plain
  try {
    const { url, tls } = adminRoute(host, ports.admin, as)
    const { status, text } = await askHttp(`${url}/pod`, PROBE_MS, undefined, undefined, tls)
    // A member of 0.8.0 has sessions only on its client port. It has proved its identity before
    // saying so, which keeps an attacker on the network from forcing this fallback.
    if (status === 200 && !('hasSuperUserSessions' in JSON.parse(text))) return plain
    const options = { ...login, tls: { ...tls, servername: SESSION_SERVER_NAME } }
    return { place: { host, port: ports.admin }, options }
  } catch (error) {
    const reason = `no TLS connection to ${host}: ${plainErrorText(error as Error)}`
    throw new ZkError('connectionLoss', { operation: 'connect', path: undefined }, { reason })
  }
}

export function asSuperUser({ digest }: Credentials): ConnectOptions {
  return { auth: [{ scheme: 'digest', auth: digest }] }
}

/**
 * The operator connects to IP addresses, which certificates don't name. So it accepts a certificate
 * from the members' CA that has the same names as the one in their Secret. The two certificates
 * differ until the member has loaded a renewal.
 */
function tlsOptionsOf({ secretName, certificate, authorities }: MemberTrust): ConnectionOptions {
  if (certificate === '') throw new Error(`Secret ${secretName} has no certificate`)
  const namesOf = (each: X509Certificate): string => each.subjectAltName ?? each.subject
  const expected = namesOf(new X509Certificate(certificate))
  return {
    ca: [authorities, certificate],
    allowPartialTrustChain: true,
    checkServerIdentity: (_host, { raw }) => {
      const found = namesOf(new X509Certificate(raw))
      if (found === expected) return undefined
      return new Error(`its certificate is for ${found}, unlike that in Secret ${secretName}`)
    },
  }
}
