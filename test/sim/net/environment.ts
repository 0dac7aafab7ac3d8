/**
 * The lasting properties of a network. None of them is a fault: in every environment, all members
 * can reach each other, and an ensemble must work.
 */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { SeededRandom } from '../event-scheduler.ts'
import type { AddressKind, NetRule } from './rules.ts'

export interface Host {
  /** Hosts at the same site are on one LAN. */
  readonly site: number
  /** The addresses of its name, in the order of the name server. */
  readonly addresses: readonly AddressKind[]
  /** `quorumListenOnAllIPs`. */
  readonly listensOnAll: boolean
  /** A proxy, such as Docker's or a sidecar, accepts and then closes if the port isn't open. */
  readonly hasProxy: boolean
  /** How long the lookups of this host take, and how many of them fail. */
  readonly dnsMs: number
  readonly dnsFailurePercent: number
}

export interface Environment {
  /** A host that is missing here is a `PLAIN_HOST`. */
  readonly hosts: ReadonlyMap<PeerId, Host>
  /** The round trip between two sites is the larger of their values. */
  readonly siteRoundTripsMs: readonly number[]
  /** Round trips of TLS and SASL, for which the process that was called must run. */
  readonly handshakeRoundTrips: number
  /** Firewalls and loss. */
  readonly rules: readonly NetRule[]
}

export const PLAIN_HOST: Host = {
  site: 0,
  addresses: ['main'],
  listensOnAll: false,
  hasProxy: false,
  dnsMs: 0,
  dnsFailurePercent: 0,
}

export const LAN: Environment = {
  hosts: new Map(),
  siteRoundTripsMs: [0],
  handshakeRoundTrips: 0,
  rules: [],
}

const ADDRESS_LISTS: readonly (readonly AddressKind[])[] = [
  ['ipv6', 'main'],
  ['ipv6', 'main'],
  ['main', 'spare'],
  ['spare', 'main'],
  ['ipv6', 'main', 'spare'],
]

/** Each difficulty is drawn on its own, so that most environments have only one or two. */
export function drawEnvironment(
  random: SeededRandom,
  ids: readonly PeerId[],
  longestRoundTripMs: number = 300,
): Environment {
  const sites = random.pick([1, 1, 2, 3, ids.length])
  const farthestMs = Math.round(longestRoundTripMs * random.pick([0.1, 0.35, 0.5, 1, 1]))
  const addresses = random.chance(40) ? random.pick(ADDRESS_LISTS) : PLAIN_HOST.addresses
  const listensOnAll = random.chance(30)
  const proxied = random.chance(20) ? random.pick([ids, random.subset(ids)]) : []
  const withBadDns = random.chance(25) ? random.pick([ids, random.subset(ids)]) : []
  const dns = random.pick([
    { dnsMs: 50 },
    { dnsMs: 400 },
    { dnsMs: 2000 },
    { dnsMs: 5, dnsFailurePercent: 30 },
  ])
  const hostOf = (id: PeerId): Host => ({
    ...PLAIN_HOST,
    ...(withBadDns.includes(id) ? dns : {}),
    site: sites === ids.length ? ids.indexOf(id) : random.int(sites),
    addresses,
    listensOnAll,
    hasProxy: proxied.includes(id),
  })
  const rules = addresses.flatMap(address => drawFirewall(random, ids, address))
  if (random.chance(20)) rules.push({ effect: { lossPercent: random.pick([0.1, 1, 2]) } })
  return {
    hosts: new Map(ids.map(id => [id, hostOf(id)])),
    siteRoundTripsMs: Array.from({ length: sites }, (_, site) =>
      site === sites - 1 && site > 0 ? farthestMs : random.int(site === 0 ? 1 : farthestMs + 1),
    ),
    handshakeRoundTrips: random.pick([0, 0, 1, 2, 3]),
    rules,
  }
}

/** Firewalls often know only the address that the administrator had in mind. */
function drawFirewall(
  random: SeededRandom,
  ids: readonly PeerId[],
  address: AddressKind,
): NetRule[] {
  if (address === 'main' || random.chance(25)) return []
  const effect = random.pick(['drop', 'reject'] as const)
  if (random.chance(70)) return [{ address, effect }]
  return random.subset(ids).map(from => ({ from, address, effect }))
}

export function roundTripMs(environment: Environment, a: PeerId, b: PeerId): number {
  const { hosts, siteRoundTripsMs } = environment
  const one = hosts.get(a)?.site ?? 0
  const other = hosts.get(b)?.site ?? 0
  return one === other ? 0 : Math.max(siteRoundTripsMs[one] ?? 0, siteRoundTripsMs[other] ?? 0)
}

/** One line, for a trace or the message of a failure. */
export function describeEnvironment({ hosts, ...rest }: Environment): string {
  return JSON.stringify({ ...rest, hosts: Object.fromEntries(hosts) })
}
