import { type AddressInfo, isIP, type ListenOptions, type Server } from 'node:net'
import { ANY_HOST, isAnyHost } from '../../../lib/wire/config-string.ts'
import { countNewConnection } from '../clock.ts'
import { IP_STACK, resolveMember } from './member-lookup.ts'

/**
 * Returns the `host` option to pass to `server.listen`. For 0.0.0.0 it returns undefined, which
 * means all IPv4 and IPv6 addresses, as in Java. For a name that has both IPv4 and IPv6 addresses,
 * such as localhost, it returns the first IPv4 address. Java would choose the same address, and
 * other members connect to it. Resolved names are cached, so a newly elected leader can open its
 * port without DNS. Rejects if the name doesn't exist.
 */
export async function bindHost(host: string): Promise<string | undefined> {
  if (IP_STACK.isIpv4Only && isAnyHost(host)) return ANY_HOST
  if (host === ANY_HOST) return undefined
  if (isIP(host) !== 0) return host
  return (await resolveMember(host))[0]
}

/** Returns the port that was bound. Rejects with the system's error (EADDRINUSE, EACCES …). */
export function bindPort(server: Server, options: ListenOptions): Promise<number> {
  server.on('connection', countNewConnection)
  return new Promise((resolve, reject) => {
    // Keep this error listener after the port is bound, so that a later failure to accept a socket
    // doesn't stop the process.
    server.on('error', reject)
    server.listen(options, () => resolve((server.address() as AddressInfo).port))
  })
}
