/**
 * The members of an ensemble as text: the `server.N=` lines of zoo.cfg, of dynamic configuration
 * files, of `/zookeeper/config`, of notifications and of NEWLEADER (client.md "Configuration node",
 * quorum.md "Configuration text").
 */
import { hexDigits, type PeerId } from './ids.ts'

export type MemberRole = 'participant' | 'observer'

/**
 * Where other members reach this member. Hosts are written as configured, without the brackets of
 * IPv6.
 */
export interface QuorumAddress {
  readonly host: string
  readonly quorumPort: number
  readonly electionPort: number
}

/** Host and port of a listener; an IPv6 host has no brackets. */
export interface HostPort {
  readonly host: string
  readonly port: number
}

export interface Member {
  readonly id: PeerId
  /** The member's quorum addresses, sorted by host. There is at least one. */
  readonly addresses: readonly QuorumAddress[]
  readonly role: MemberRole
  /**
   * The client address from the `server.N` line. It is undefined if the line has no client address,
   * which is allowed because clientPort may be in the static file instead.
   */
  readonly clientAddress: HostPort | undefined
  /**
   * The address for TLS clients. Apache's master branch accepts it in a `server.N` line, but 3.9
   * doesn't.
   */
  readonly secureClientAddress?: HostPort
}

/** A group of a hierarchical quorum, written as `group.<id>=1:2:3`. */
interface MemberGroup {
  readonly id: number
  readonly members: readonly PeerId[]
}

/** One configuration of an ensemble. Members and groups are sorted by id. */
export interface Membership {
  readonly members: readonly Member[]
  /** Empty for a majority quorum. */
  readonly groups: readonly MemberGroup[]
  /** The weight of every participant in a hierarchical quorum. Empty for a majority quorum. */
  readonly weights: ReadonlyMap<PeerId, number>
  /**
   * The zxid of the reconfig that created this configuration, or 0 if it comes from a static file.
   */
  readonly version: bigint
}

/** Thrown for an invalid line. The message names key, value and what would be valid. */
export class ConfigStringError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'ConfigStringError'
  }
}

/** Thrown for a configuration that has only observers. */
export class NoParticipantError extends ConfigStringError {}

/** The largest server id. Apache allows any long, but administrators choose small ids. */
export const PEER_ID_MAX = 0x7fff_ffff
/** A configuration with more members than this is refused. */
const MEMBERS_MAX = 1024

/** The host of a client address that names only a port. */
export const ANY_HOST = '0.0.0.0'

const MEMBER_FORM =
  'host:quorumPort:electionPort[:participant|observer][|host:quorumPort:electionPort...]' +
  '[;[clientHost:]clientPort][;[clientHost:]secureClientPort]'

/**
 * Parses the value of a `server.<id>=` line. If `multiAddress` is false, more than one address is
 * refused. Throws ConfigStringError.
 */
export function parseMember(id: PeerId, value: string, multiAddress: boolean): Member {
  const parts = splitAt(value.trim(), ';')
  if (parts.length > 3) throw badMember(id, value, 'it has more than two ";"')
  const addresses: QuorumAddress[] = []
  let role: MemberRole | undefined
  for (const text of parts[0]!.split('|')) {
    const { address, role: own } = parseAddress(id, value, text.trim())
    if (own !== undefined) {
      if (role !== undefined && role !== own) throw badMember(id, value, 'its roles differ')
      role = own
    }
    addresses.push(address)
  }
  if (addresses.length > 1 && !multiAddress) {
    throw badMember(id, value, 'several addresses need multiAddress.enabled=true')
  }
  addresses.sort((a, b) => (a.host < b.host ? -1 : a.host > b.host ? 1 : 0))
  const [, client, secure] = parts
  return {
    id,
    addresses,
    role: role ?? 'participant',
    clientAddress: client ? parseClient(id, value, client.trim()) : undefined,
    ...(secure ? { secureClientAddress: parseClient(id, value, secure.trim()) } : {}),
  }
}

function parseAddress(
  id: PeerId,
  value: string,
  text: string,
): { address: QuorumAddress; role: MemberRole | undefined } {
  const fields = hostAndRest(text)
  if (fields === undefined) throw badMember(id, value, `"${text}" has no host that can be read`)
  const [host, quorumText, electionText, roleText] = fields
  if (host === undefined || host === '' || fields.length < 3 || fields.length > 4) {
    throw badMember(id, value, `"${text}" is not host:quorumPort:electionPort`)
  }
  const quorumPort = parsePort(quorumText!)
  const electionPort = parsePort(electionText!)
  if (quorumPort === undefined) throw badMember(id, value, `"${quorumText}" is not a port`)
  if (electionPort === undefined) throw badMember(id, value, `"${electionText}" is not a port`)
  if (quorumPort === electionPort) {
    throw badMember(id, value, 'quorum port and election port must differ')
  }
  return {
    address: { host, quorumPort, electionPort },
    role: roleText === undefined ? undefined : parseRole(id, value, roleText),
  }
}

function parseRole(id: PeerId, value: string, text: string): MemberRole {
  const role = text.trim().toLowerCase()
  if (role === 'participant' || role === 'observer') return role
  throw badMember(id, value, `role "${text}" is neither participant nor observer`)
}

function parseClient(id: PeerId, value: string, text: string): HostPort {
  const address = parseHostPort(text)
  if (address === undefined) {
    throw badMember(id, value, `client address "${text}" is not [clientHost:]clientPort`)
  }
  return address
}

/** Parses `port`, `host:port` or `[v6]:port`. Returns undefined for anything else. */
export function parseHostPort(text: string): HostPort | undefined {
  const fields = hostAndRest(text)
  if (fields === undefined || fields.length > 2) return undefined
  const host = fields.length === 2 ? fields[0]! : ANY_HOST
  const port = parsePort(fields[fields.length - 1]!)
  return port === undefined || host === '' ? undefined : { host, port }
}

/** Splits at colons, except inside the brackets of an IPv6 host. */
function hostAndRest(text: string): string[] | undefined {
  const fields = text.startsWith('[') ? afterBrackets(text) : splitAt(text, ':')
  // Refuse hosts with a NUL or whitespace, because addresses also come from untrusted peers.
  // Connecting to a host with a NUL throws an exception. A host with a line end would break the
  // configuration text that we print and later parse again.
  return fields === undefined || /[\0\s]/.test(fields[0]!) ? undefined : fields
}

function afterBrackets(text: string): string[] | undefined {
  const end = text.indexOf(']')
  if (end < 0) return undefined
  const rest = text.slice(end + 1)
  if (rest === '') return [text.slice(1, end)]
  return rest.startsWith(':') ? [text.slice(1, end), ...splitAt(rest.slice(1), ':')] : undefined
}

/**
 * Splits a text like Java's `String.split`, which drops empty parts at the end. That matters
 * because templates may produce `server.N` lines that end with an empty role or client port.
 */
function splitAt(text: string, separator: string): string[] {
  const parts = text.split(separator)
  while (parts.length > 1 && parts.at(-1) === '') parts.pop()
  return parts
}

/** Parses a decimal port from 0 to 65535. */
function parsePort(text: string): number | undefined {
  const port = parseDecimal(text)
  return port === undefined || port > 0xffff ? undefined : port
}

function parseDecimal(text: string): number | undefined {
  if (!/^\d{1,10}$/.test(text)) return undefined
  return Number(text)
}

function badMember(id: PeerId, value: string, reason: string): ConfigStringError {
  return new ConfigStringError(`server.${id}=${value}: ${reason}; expected ${MEMBER_FORM}`)
}

/**
 * Parses the id after a prefix, such as 12 in `server.12`. Throws ConfigStringError when it is not
 * a decimal number from 0 to PEER_ID_MAX.
 */
function parseKeyId(key: string, prefix: string): number {
  const id = parseDecimal(key.slice(prefix.length))
  if (id !== undefined && id <= PEER_ID_MAX) return id
  throw new ConfigStringError(
    `${key}: "${key.slice(prefix.length)}" is not an id; expected ${prefix}N with N from 0 ` +
      `to ${PEER_ID_MAX}`,
  )
}

/** Parts of a configuration as they are found, before `completeMembership` checks them together. */
export interface MembershipDraft {
  readonly members: Map<PeerId, Member>
  readonly groups: Map<number, readonly PeerId[]>
  readonly weights: Map<PeerId, number>
  version: bigint
}

export function emptyMembershipDraft(): MembershipDraft {
  return {
    members: new Map(),
    groups: new Map(),
    weights: new Map(),
    version: 0n,
  }
}

/**
 * Adds a `key=value` to the draft. Returns false when the key is not part of a configuration.
 * Throws ConfigStringError.
 */
export function addMembershipLine(
  draft: MembershipDraft,
  key: string,
  value: string,
  multiAddress: boolean,
): boolean {
  if (key.startsWith('server.')) {
    const id = parseKeyId(key, 'server.')
    draft.members.set(id, parseMember(id, value, multiAddress))
  } else if (key.startsWith('group.')) {
    draft.groups.set(parseKeyId(key, 'group.'), parseGroup(key, value))
  } else if (key.startsWith('weight.')) {
    draft.weights.set(parseKeyId(key, 'weight.'), parseWeight(key, value))
  } else if (key === 'version') {
    draft.version = parseVersion(value)
  } else {
    return false
  }
  return true
}

function parseGroup(key: string, value: string): readonly PeerId[] {
  return value.split(':').map(text => {
    const id = parseDecimal(text.trim())
    if (id !== undefined && id <= PEER_ID_MAX) return id
    throw new ConfigStringError(
      `${key}=${value}: "${text}" is not an id; expected ids joined by ":"`,
    )
  })
}

function parseWeight(key: string, value: string): number {
  const weight = parseDecimal(value.trim())
  if (weight !== undefined) return weight
  throw new ConfigStringError(`${key}=${value}: expected a whole number, 0 or more`)
}

/**
 * Parses the version of a configuration. It is hexadecimal without 0x, both in the `version=` line
 * and in the names of dynamic configuration files. Throws ConfigStringError.
 */
export function parseVersion(value: string): bigint {
  const text = value.trim()
  if (/^[0-9a-fA-F]{1,16}$/.test(text)) return BigInt.asIntN(64, BigInt(`0x${text}`))
  throw new ConfigStringError(`version=${value}: expected 1 to 16 hexadecimal digits without 0x`)
}

/**
 * Builds a configuration from the parsed lines in `draft`. Throws ConfigStringError if there are
 * observers but no voter, or if the groups don't match the participants.
 */
export function completeMembership(draft: MembershipDraft): Membership {
  const members = [...draft.members.values()].sort((a, b) => a.id - b.id)
  if (members.length > MEMBERS_MAX) {
    throw new ConfigStringError(`${members.length} server lines; expected at most ${MEMBERS_MAX}`)
  }
  const voters = members.filter(member => member.role === 'participant')
  if (members.length > 0 && voters.length === 0) {
    throw new NoParticipantError(
      `the server lines name ${members.length} observers and no participant; expected at ` +
        'least one participant',
    )
  }
  const groups = [...draft.groups]
    .map(([id, ids]) => ({ id, members: [...ids].sort((a, b) => a - b) }))
    .sort((a, b) => a.id - b.id)
  const hierarchical = groups.length > 0 || draft.weights.size > 0
  return {
    members,
    groups,
    weights: hierarchical ? completeWeights(voters, groups, draft.weights) : new Map(),
    version: draft.version,
  }
}

function completeWeights(
  voters: readonly Member[],
  groups: readonly MemberGroup[],
  given: ReadonlyMap<PeerId, number>,
): Map<PeerId, number> {
  const groupOf = new Map<PeerId, number>()
  for (const group of groups) {
    for (const id of group.members) {
      const other = groupOf.get(id)
      if (other !== undefined) {
        throw new ConfigStringError(
          `group.${group.id}: server ${id} is in group ${other} already; expected exactly ` +
            'one group for each participant',
        )
      }
      groupOf.set(id, group.id)
    }
  }
  const weights = new Map<PeerId, number>()
  for (const voter of voters) {
    if (!groupOf.has(voter.id)) {
      throw new ConfigStringError(
        `server.${voter.id} is in no group.N line; expected exactly one group for each participant`,
      )
    }
    weights.set(voter.id, 1)
  }
  for (const [id, weight] of given) weights.set(id, weight)
  return new Map([...weights].sort(([a], [b]) => a - b))
}

/**
 * Parses a whole configuration: the data of `/zookeeper/config`, or the new members of a reconfig.
 * Both newlines and commas separate entries. Throws ConfigStringError for an invalid entry,
 * including one whose key doesn't belong in a configuration.
 */
export function parseMembership(text: string, multiAddress: boolean): Membership {
  const draft = emptyMembershipDraft()
  for (const raw of text.split(/[\n,]/)) {
    const line = raw.trim()
    if (line === '' || line.startsWith('#')) continue
    const at = line.indexOf('=')
    const key = at < 0 ? line : line.slice(0, at).trim()
    if (at < 0 || !addMembershipLine(draft, key, line.slice(at + 1).trim(), multiAddress)) {
      throw new ConfigStringError(
        `"${line}" is not part of a configuration; expected server.N=, group.N=, ` +
          'weight.N= and version=',
      )
    }
  }
  return completeMembership(draft)
}

/** Like `parseMembership`, but returns undefined if the text is invalid or names no member. */
export function tryParseMembership(text: string | undefined): Membership | undefined {
  try {
    const membership = parseMembership(text ?? '', true)
    return membership.members.length === 0 ? undefined : membership
  } catch (error) {
    if (error instanceof ConfigStringError) return undefined
    throw error
  }
}

/** A host as it is printed: IPv6 in brackets. */
function printHost(host: string): string {
  return host.includes(':') ? `[${host}]` : host
}

/** `host:port`. */
export function printHostPort(address: HostPort): string {
  return `${printHost(address.host)}:${address.port}`
}

/** Compares hosts as they are written, without resolving them. */
export function isSameHostPort(a: HostPort | undefined, b: HostPort): boolean {
  return a?.host === b.host && a.port === b.port
}

/** Formats the value of a `server.N=` line, always including the role. */
export function printMember(member: Member): string {
  const addresses = member.addresses
    .map(a => `${printHost(a.host)}:${a.quorumPort}:${a.electionPort}`)
    .join('|')
  const { clientAddress: plain, secureClientAddress: secure } = member
  const parts = [`${addresses}:${member.role}`]
  if (plain ?? secure) parts.push(plain === undefined ? '' : printHostPort(plain))
  if (secure !== undefined) parts.push(printHostPort(secure))
  return parts.join(';')
}

/** All lines except the version, in the order in which Apache prints them. */
export function printMembershipLines(membership: Membership): string[] {
  const lines: string[] = []
  for (const member of inHashOrder(membership.members, member => member.id)) {
    lines.push(`server.${member.id}=${printMember(member)}`)
  }
  for (const group of inHashOrder(membership.groups, group => group.id)) {
    lines.push(`group.${group.id}=${group.members.join(':')}`)
  }
  for (const [id, weight] of inHashOrder([...membership.weights], ([id]) => id)) {
    lines.push(`weight.${id}=${weight}`)
  }
  return lines
}

/**
 * Formats the data of `/zookeeper/config`, with `version=` as the last line and no final newline.
 */
export function printMembership(membership: Membership): string {
  return [...printMembershipLines(membership), `version=${hexDigits(membership.version)}`].join(
    '\n',
  )
}

/** Formats a dynamic configuration file, with sorted lines, no version and no final newline. */
export function printDynamicFile(membership: Membership): string {
  return printMembershipLines(membership).sort().join('\n')
}

/**
 * Sorts items into the order of a Java HashMap keyed by id, so that our text can be compared with
 * Apache's.
 */
function inHashOrder<T>(items: readonly T[], idOf: (item: T) => number): T[] {
  let capacity = 16
  while (items.length > capacity * 0.75) capacity *= 2
  const bucket = (item: T): number => {
    const id = idOf(item)
    return ((id ^ (id >>> 16)) & (capacity - 1)) >>> 0
  }
  return [...items].sort((a, b) => bucket(a) - bucket(b) || idOf(a) - idOf(b))
}

/**
 * Whether two configurations have the same members, groups and weights, regardless of their
 * versions.
 */
export function hasSameMembers(a: Membership, b: Membership): boolean {
  return printDynamicFile(a) === printDynamicFile(b)
}

/** Whether two configurations have the same members and the same version. */
export function isSameMembership(a: Membership, b: Membership): boolean {
  return a.version === b.version && hasSameMembers(a, b)
}

export function findMember(membership: Membership, id: PeerId): Member | undefined {
  return membership.members.find(member => member.id === id)
}

/** Returns the participants, sorted by id. */
export function votersOf(membership: Membership): readonly Member[] {
  return membership.members.filter(member => member.role === 'participant')
}

/**
 * Returns a message that names a host and port that both members use, or undefined if there is
 * none. Wildcard and loopback hosts never clash, because they refer to each member's own machine.
 */
export function addressClash(a: Member, b: Member): string | undefined {
  const taken = new Set(endpointsOf(a))
  const clash = endpointsOf(b).find(endpoint => taken.has(endpoint))
  return clash === undefined
    ? undefined
    : `${clash} of server.${b.id} is an address of server.${a.id} too`
}

/**
 * Whether two of these members claim the same address. The check takes linear time, because an
 * untrusted client can request a reconfig with many members.
 */
export function hasAddressClash(members: readonly Member[]): boolean {
  const taken = new Set<string>()
  return members.some(member => {
    const endpoints = endpointsOf(member)
    if (endpoints.some(endpoint => taken.has(endpoint))) return true
    for (const endpoint of endpoints) taken.add(endpoint)
    return false
  })
}

function endpointsOf(member: Member): string[] {
  const endpoints: HostPort[] = []
  for (const { host, quorumPort, electionPort } of member.addresses) {
    endpoints.push({ host, port: quorumPort }, { host, port: electionPort })
  }
  if (member.clientAddress !== undefined) endpoints.push(member.clientAddress)
  if (member.secureClientAddress !== undefined) endpoints.push(member.secureClientAddress)
  return endpoints.filter(({ host }) => !isAnyHost(host) && !isLoopback(host)).map(printHostPort)
}

/** Whether a host is the wildcard of IPv4 or IPv6. */
export function isAnyHost(host: string): boolean {
  return host === ANY_HOST || /^[0:]*:[0:]*$/.test(host)
}

/** Whether a host means the local machine. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host.startsWith('127.') || /^[0:]*:0*1$/.test(host)
}
