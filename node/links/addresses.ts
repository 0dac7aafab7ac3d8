/**
 * The addresses of members, as they are listed in configurations and in the first message of an
 * election connection.
 */
import {
  type HostPort,
  isAnyHost,
  isLoopback,
  parseHostPort,
  printHostPort,
} from '../../lib/wire/config-string.ts'

/** The addresses of a member in one configuration. Any of them can be used. */
export type MemberAddresses = readonly HostPort[]

/**
 * The maximum number of addresses that a peer may send in its first message. No real member has
 * more, and each address costs a connection attempt.
 */
const NAMED_MAX = 8

/**
 * Formats the addresses as `host:port|host:port...`, as in the first message of an election
 * connection.
 */
export function printAddresses(addresses: MemberAddresses): string {
  return addresses.map(printHostPort).join('|')
}

/**
 * Parses the addresses that a member lists in the first message of an election connection. `from`
 * is the address that the message came from. Wildcard addresses are ignored. Loopback addresses are
 * ignored if the message came from another machine.
 */
export function parseAddresses(text: string, from: string): MemberAddresses {
  const isNear = isLoopback(from.replace(/^::ffff:/, ''))
  return text
    .split('|', NAMED_MAX)
    .flatMap(each => parseHostPort(each) ?? [])
    .filter(({ host }) => !isAnyHost(host) && (isNear || !isLoopback(host)))
}

/** Removes empty sets and duplicates, and keeps the order. */
export function distinctAddresses(
  candidates: readonly MemberAddresses[],
): readonly MemberAddresses[] {
  const distinct = new Map<string, MemberAddresses>()
  for (const addresses of candidates) {
    const name = printAddresses(addresses)
    if (addresses.length > 0 && !distinct.has(name)) distinct.set(name, addresses)
  }
  return [...distinct.values()]
}
