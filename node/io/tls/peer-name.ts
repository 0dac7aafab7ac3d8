/**
 * Checks whether a certificate belongs to the peer. Like Apache's trust manager, it compares the
 * address first, then the name, which may need a DNS lookup.
 */
import type { X509Certificate } from 'node:crypto'
import { lookup, lookupService, reverse } from 'node:dns/promises'
import { isIP } from 'node:net'

interface Peer {
  /** Address of the connection, from the operating system; empty if it has closed. */
  readonly address: string
  /** The host name that this member connected to, or undefined for an incoming connection. */
  readonly host: string | undefined
}

/** Removes the dot at the end of a full name, which certificates do not have. */
function withoutDot(host: string): string {
  return host.replace(/\.$/, '')
}

/**
 * Returns the server name to send in the TLS handshake (SNI). Returns '' if `host` isn't a valid
 * host name, because a Java server would then abort the handshake. Invalid names such as `zoo_1`
 * are common.
 */
export function serverNameOf(host: string): string {
  const name = withoutDot(host)
  const isProper = name.split('.').every(label => /^[a-z\d]([a-z\d-]*[a-z\d])?$/i.test(label))
  return isProper && isIP(name) === 0 ? name : ''
}

/**
 * Checks whether the certificate contains the peer's address or host name. If the host name is
 * unknown and `mayAskDns` is true, it is found by a reverse lookup of the address.
 *
 * If we connected to a host name, no reverse lookup is made. An impostor at that address could
 * otherwise pass the check with a valid certificate for its own name.
 */
export async function isNamedBy(
  certificate: X509Certificate,
  { address, host }: Peer,
  mayAskDns: boolean,
): Promise<boolean> {
  // Remove an IPv6 zone, such as %eth0 in fe80::1%eth0, because addresses in certificates have
  // none.
  const ip = address.replace(/^::ffff:/, '').replace(/%.*/, '')
  // `checkIP` throws if the text is not an address.
  if (isIP(ip) === 0) return false
  if (certificate.checkIP(ip) !== undefined) return true
  if (host !== undefined && isIP(host) === 0)
    return certificate.checkHost(withoutDot(host)) !== undefined
  if (!mayAskDns) return false
  for (const name of await namesOf(ip)) {
    if (certificate.checkHost(name) !== undefined && (await leadsTo(name, ip))) return true
  }
  return false
}

/**
 * Returns all names of an address. It asks the operating system, as Java does, and also DNS.
 * `reverse` alone isn't enough, because it omits the first name on a line of /etc/hosts.
 */
async function namesOf(ip: string): Promise<ReadonlySet<string>> {
  const [{ hostname }, others] = await Promise.all([
    // `lookupService` requires a port, which doesn't matter here.
    lookupService(ip, 0).catch(() => ({ hostname: ip })),
    reverse(ip).catch(() => []),
  ])
  return new Set([hostname, ...others].filter(name => isIP(name) === 0))
}

/**
 * Checks whether a name resolves to the address. This confirms the result of a reverse lookup,
 * which can't be trusted by itself: the owner of an address can make a reverse lookup return any
 * name. Only the owner of the name controls which addresses the name resolves to.
 */
async function leadsTo(name: string, ip: string): Promise<boolean> {
  const found = await lookup(name, { all: true }).catch(() => [])
  return found.some(({ address }) => address === ip)
}
