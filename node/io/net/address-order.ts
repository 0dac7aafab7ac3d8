/**
 * Node.js tries the addresses of a name in turn. If a firewall drops IPv6, for example, every
 * connection to a member would first wait for that address. So a silent address is tried last.
 */
import type { LookupAddress } from 'node:dns'
import type { LookupFunction } from 'node:net'
import { lookupMember } from './member-lookup.ts'

/** For each name, the address that last let a connection attempt time out. */
const silent = new Map<string, string>()

export function tryLast(name: string, address: string): void {
  silent.set(name, address)
}

/** Like `lookupMember`, with the silent address at the end. */
export const lookupInOrder: LookupFunction = (name, options, callback) => {
  const rank = ({ address }: LookupAddress): number => Number(address === silent.get(name))
  lookupMember(name, options, (error, found, family) => {
    const ordered = typeof found === 'string' ? found : found.toSorted((a, b) => rank(a) - rank(b))
    callback(error, ordered, family)
  })
}
