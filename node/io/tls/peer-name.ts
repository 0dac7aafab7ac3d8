/**
 * Checks whether a certificate belongs to the peer. Like Apache's trust manager, it compares the
 * address first, then the name, which may need a DNS lookup.
 */
import type { X509Certificate } from 'node:crypto'
import { lookup, lookupService, reverse } from 'node:dns/promises'
import { isIP } from 'node:net'
import { memberNamesAt, resolveMember } from '../net/member-lookup.ts'

interface Peer {
  /** Address of the connection, from the operating system; empty if it has closed. */
  readonly address: string
  /** The host name that this member connected to, or undefined for an incoming connection. */
  readonly host: string | undefined
  /** True for a connection between members. */
  readonly isMember?: boolean | undefined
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
 * The result of comparing a certificate with its peer. `nameUnknown` means that DNS has given no
 * name for the peer's address, so the certificate may well be right.
 */
export type NameCheck = 'matches' | 'differs' | 'nameUnknown'

/**
 * Checks whether the certificate contains the peer's address or host name. If the host name is
 * unknown and `mayAskDns` is true, it is found by a reverse lookup of the address.
 *
 * If we connected to a host name, no reverse lookup is made. An impostor at that address could
 * otherwise pass the check with a valid certificate for its own name.
 */
export async function checkPeerName(
  certificate: X509Certificate,
  { address, host, isMember = false }: Peer,
  mayAskDns: boolean,
): Promise<NameCheck> {
  // Remove an IPv6 zone, such as %eth0 in fe80::1%eth0, because addresses in certificates have
  // none.
  const ip = address.replace(/^::ffff:/, '').replace(/%.*/, '')
  // `checkIP` throws if the text is not an address.
  if (isIP(ip) === 0) return 'differs'
  if (certificate.checkIP(ip) !== undefined) return 'matches'
  const isCertified = (name: string): boolean =>
    certificate.checkHost(withoutDot(name)) !== undefined
  if (host !== undefined && isIP(host) === 0) return isCertified(host) ? 'matches' : 'differs'
  if (!mayAskDns) return 'differs'
  const isConfirmed = async (names: readonly string[]): Promise<boolean> => {
    for (const name of names.filter(isCertified)) {
      if ((await addressesOf(name, isMember)).includes(ip)) return true
    }
    return false
  }
  // Members must be able to elect a leader while DNS is down, so try the known names first.
  if (isMember && (await isConfirmed(memberNamesAt(ip)))) return 'matches'
  const names = await namesOf(ip)
  if (names.length === 0) return 'nameUnknown'
  return (await isConfirmed(names)) ? 'matches' : 'differs'
}

/** Completes the sentence "The certificate …" for a peer that has failed the check. */
export function nameProblem(certificate: X509Certificate, check: NameCheck): string {
  const names = `is for ${certificate.subjectAltName ?? certificate.subject}`
  if (check !== 'nameUnknown') return names
  return `${names}, but DNS is down or has no name for the address of the peer, so the two can't be compared`
}

/**
 * Returns all names of an address. It asks the operating system, as Java does, and also DNS.
 * `reverse` alone isn't enough, because it omits the first name on a line of /etc/hosts.
 */
async function namesOf(ip: string): Promise<readonly string[]> {
  const [{ hostname }, others] = await Promise.all([
    // `lookupService` requires a port, which doesn't matter here.
    lookupService(ip, 0).catch(() => ({ hostname: ip })),
    reverse(ip).catch(() => []),
  ])
  return [...new Set([hostname, ...others].filter(name => isIP(name) === 0))]
}

/**
 * Resolves a name, to confirm the result of a reverse lookup. That result can't be trusted by
 * itself: the owner of an address can make a reverse lookup return any name. Only the owner of the
 * name controls which addresses the name resolves to. The addresses of a member are remembered.
 */
async function addressesOf(name: string, isMember: boolean): Promise<readonly string[]> {
  if (isMember) return await resolveMember(name).catch(() => [])
  const found = await lookup(name, { all: true }).catch(() => [])
  return found.map(({ address }) => address)
}
