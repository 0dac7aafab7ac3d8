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
  /** The name that was connected to; undefined for an incoming connection. */
  readonly host: string | undefined
}

/** Removes the dot at the end of a full name, which certificates do not have. */
function withoutDot(host: string): string {
  return host.replace(/\.$/, '')
}

/**
 * Returns the server name for the TLS handshake, or '' to send none. Java aborts the handshake if
 * it is not a valid host name, and names like `zoo_1` are common.
 */
export function serverNameOf(host: string): string {
  const name = withoutDot(host)
  const isProper = name.split('.').every(label => /^[a-z\d]([a-z\d-]*[a-z\d])?$/i.test(label))
  return isProper && isIP(name) === 0 ? name : ''
}

/**
 * Compares the certificate with the address and the host. If no host is known, `mayAskDns` allows a
 * lookup of the address's names. If the host is known, only that name counts. We don't look up the
 * address in that case, because an impostor at that address could then pass with a valid
 * certificate for its own name.
 */
export async function isNamedBy(
  certificate: X509Certificate,
  { address, host }: Peer,
  mayAskDns: boolean,
): Promise<boolean> {
  // Certificates contain no zones such as %eth0 in fe80::1%eth0.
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
 * Whether a name resolves to the address. A reverse lookup isn't enough, because the owner of an
 * address can give it any name. Only the owner of the name controls which addresses it resolves to.
 */
async function leadsTo(name: string, ip: string): Promise<boolean> {
  const found = await lookup(name, { all: true }).catch(() => [])
  return found.some(({ address }) => address === ip)
}
