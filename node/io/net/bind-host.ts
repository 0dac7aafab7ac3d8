import { type AddressInfo, isIP, type ListenOptions, type Server } from 'node:net'
import { ANY_HOST, isAnyHost } from '../../../lib/wire/config-string.ts'
import { countNewConnection } from '../clock.ts'
import { IP_STACK, resolveMember } from './member-lookup.ts'

/**
 * The host for `listen` of node:net. Undefined means all addresses, also of IPv6, as Java does for
 * 0.0.0.0. If a name such as localhost has addresses of both kinds, Java listens on the first IPv4
 * address, and other members connect to that. A name that was resolved once needs no DNS later,
 * when a newly elected leader opens its port. Rejects if the name does not exist.
 */
export async function bindHost(host: string): Promise<string | undefined> {
  if (IP_STACK.isIpv4Only && isAnyHost(host)) return ANY_HOST
  if (host === ANY_HOST) return undefined
  if (isIP(host) !== 0) return host
  return (await resolveMember(host))[0]
}

/** Returns the port that was bound. Rejects with the system's error (EADDRINUSE, EACCES …). */
export function bind(server: Server, options: ListenOptions): Promise<number> {
  server.on('connection', countNewConnection)
  return new Promise((resolve, reject) => {
    // The listener stays: a later failure to accept a socket must not stop the process.
    server.on('error', reject)
    server.listen(options, () => resolve((server.address() as AddressInfo).port))
  })
}
