import dns from 'node:dns/promises'

/**
 * Returns the name that a reverse lookup gives for the address of `host`, like Java's
 * `getCanonicalHostName`, or undefined if there is none.
 */
export async function canonicalHost(host: string): Promise<string | undefined> {
  try {
    // Java prefers IPv4.
    const addresses = await dns.lookup(host, { all: true })
    const { address } = addresses.find(({ family }) => family === 4) ?? addresses[0]!
    const { hostname } = await dns.lookupService(address, 0)
    return hostname === address ? undefined : hostname
  } catch {
    return undefined
  }
}
