/**
 * Finds the client address of members whose `server.N` lines don't include one. Members on one
 * machine have different ports, so the answer at a guessed address may come from another member.
 */
import { parseAddresses } from '../../../client/addresses.ts'
import { probeServer } from '../../../client/io/sockets.ts'
import { AdminClient, type HttpsSettings } from '../../../lib/base/io/admin-client.ts'
import { type HostPort, isSameHostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import { askIdentity, isSameMember } from '../../../lib/wire/status/admin-identity.ts'
import type { ConnectionSettings } from '../settings.ts'
import { portForMember } from './admin-ports.ts'
import type { MemberAddress } from './member-address.ts'
import { openProbe, tlsOptionsOf } from './probes.ts'

const ADMIN_MS = 500
/** A session id contains only the lowest 8 bits of the id of the member that created it. */
const ID_MASK = 0xff

interface Candidate {
  readonly place: HostPort
  readonly isServing: boolean
  /** The id of the member that answers at `place`, if it is known. */
  readonly id?: number | undefined
}

/**
 * Finds the members' client addresses. It tries the guessed addresses, the servers in `settings`,
 * and the addresses that the AdminServers report.
 */
export async function findClientAddresses(
  members: readonly MemberAddress[],
  settings: ConnectionSettings,
  adminPorts: readonly number[] | undefined,
): Promise<readonly MemberAddress[]> {
  const isShared = ({ place }: MemberAddress): boolean =>
    members.filter(other => isSameHostPort(other.place, place)).length > 1
  const doubtful = members.filter(
    each =>
      each.id !== undefined && each.place.port > 0 && (each.isGuessed === true || isShared(each)),
  )
  if (doubtful.length === 0 || members.length === 1) return members
  const guessed = await identifyAll(
    doubtful.map(({ place }) => place),
    settings,
  )
  const misplaced = doubtful.filter(member => {
    const found = guessed.find(({ place }) => isSameHostPort(place, member.place))
    return found?.id === undefined ? isShared(member) : !isOf(found, member)
  })
  if (misplaced.length === 0) return members
  const reported = await Promise.all(
    misplaced.map(each =>
      reportedPlace(each, portForMember(adminPorts ?? [], members.indexOf(each)), settings),
    ),
  )
  const further = [...reported.flat(), ...parseAddresses(settings.server).servers].filter(
    place => !members.some(member => isSameHostPort(member.place, place)),
  )
  const candidates = [...guessed, ...(await identifyAll(further, settings))]
  const located = members.map((member): MemberAddress => {
    if (!misplaced.includes(member)) return member
    const place = candidates.find(each => isOf(each, member))?.place
    return place === undefined ? { ...member, isUnlocated: true } : { ...member, place }
  })
  // We can find out a server's member id only while it is serving. But if exactly one member still
  // has no address, and exactly one unmatched server isn't serving, that server must be that
  // member.
  const [lost, ...otherLost] = located.filter(({ isUnlocated }) => isUnlocated)
  const [free, ...otherFree] = candidates.filter(
    ({ place, isServing }) =>
      !isServing && !located.some(each => each !== lost && isSameHostPort(each.place, place)),
  )
  if (free === undefined || otherLost.length + otherFree.length > 0) return located
  return located.map(each =>
    each === lost ? { ...each, place: free.place, isUnlocated: false } : each,
  )
}

/** The id of the member that has created a session. It may be missing from `members`. */
export function idOfSession(
  sessionId: bigint,
  members: readonly { readonly id: number }[],
): number {
  const low = Number(sessionId >> 56n) & ID_MASK
  return members.find(({ id }) => (id & ID_MASK) === low)?.id ?? low
}

function isOf(candidate: Candidate, { id = 0 }: MemberAddress): boolean {
  return candidate.id === (id & ID_MASK)
}

async function reportedPlace(
  { id, place: { host }, electionPorts = [] }: MemberAddress,
  port: number,
  https: HttpsSettings,
): Promise<HostPort[]> {
  const stated = await askIdentity(new AdminClient(printHostPort({ host, port }), https), ADMIN_MS)
  if (stated === undefined || !isSameMember({ id, clientPorts: [], electionPorts }, stated))
    return []
  return stated.clientPorts.slice(0, 1).map(at => ({ host, port: at }))
}

async function identifyAll(
  places: readonly HostPort[],
  settings: ConnectionSettings,
): Promise<readonly Candidate[]> {
  const distinct = new Map(places.map(place => [printHostPort(place), place]))
  return await Promise.all([...distinct.values()].map(place => identify(place, settings)))
}

/**
 * Finds out which member answers at an address. `srvr` reports no id, so this opens a session: the
 * first byte of a session id is the id of the member that created it, in Apache ZooKeeper too.
 */
async function identify(place: HostPort, { options }: ConnectionSettings): Promise<Candidate> {
  const name = printHostPort(place)
  const tls = tlsOptionsOf(options)
  const { isServing, mode } = await probeServer({ ...place, address: place.host, name }, tls)
  if (!isServing || mode === 'standalone' || mode === 'read-only') return { place, isServing }
  const zk = await openProbe(name, options).catch(() => undefined)
  const session = zk?.session
  await zk?.close()
  return { place, isServing, id: session && idOfSession(session.id, []) }
}
